package io.kaiku.spring;

import io.kaiku.kernel.addr.Protocol;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.util.StringUtils;

/** Starts the bus that Spring's properties describe, and reports those that have no effect. */
final class BusFactory {
  private static final Logger LOG = LoggerFactory.getLogger(BusFactory.class);

  private final KaikuProperties properties;
  private final ConfigurableEnvironment environment;
  private final SettingsBinder settings;
  private final List<String> warnings;

  BusFactory(KaikuProperties properties, ConfigurableEnvironment environment) {
    this.properties = properties;
    this.environment = environment;
    warnings = new ArrayList<>(MisplacedProperties.reject(environment));
    settings = new SettingsBinder(properties, environment);
    warnings.addAll(settings.warnings());
    check("network", properties.getNetwork(), "node.network");
    check("data-centre", properties.getDataCentre(), "peers.data-centre");
    check("data-directory", properties.getDataDirectory(), "node.data-folder");
    check("network-key-file", properties.getNetworkKeyFile(), "node.network-key-file");
    check("members-file", properties.getMembersFile(), "node.members-file");
    check("ticket-file", properties.getTicketFile(), "trust.ticket-file");
    check("service-certificates", properties.getServiceCertificates(), "trust.directory");
    check("proxy", properties.getProxy(), "proxy.url");
    check("durable.directory", properties.getDurable().getDirectory(), "durable.directory");
    checkList("durable.keep", properties.getDurable().getKeep(), "durable.keep");
    checkList("listen", properties.getListen(), "node.listen");
    for (String name : System.getProperties().stringPropertyNames()) {
      if (name.matches("kaiku(\\.[\\w-]+)+")
          && settings.sets(name.replaceAll("^kaiku\\.|\\.\\d+$", ""))) {
        warnings.add(
            "kaiku.bus.settings overrides the system property " + name + "; move it there");
      }
    }
  }

  /** Fails if properties that restrict the bus are set, although the application creates it. */
  static void rejectUnapplied(KaikuProperties properties, EventBus bus) {
    boolean isInMemory =
        !bus.peer().addresses().isEmpty()
            && bus.peer().addresses().stream().allMatch(address -> address.has(Protocol.MEMORY));
    if (!isInMemory // The test kit's bus replaces that of the properties on purpose.
        && (!properties.getSettings().isEmpty()
            || StringUtils.hasText(properties.getMembersFile())
            || StringUtils.hasText(properties.getNetworkKeyFile())
            || StringUtils.hasText(properties.getTicketFile())
            || StringUtils.hasText(properties.getServiceCertificates())
            || StringUtils.hasText(properties.getProxy()))) {
      throw new KaikuException.Misconfigured(
          "kaiku.bus",
          "the settings, members, ticket, certificates, network key and proxy below kaiku.bus do"
              + " not apply to the application's own EventBus bean",
          "replace the bean with an EventBusCustomizer, or remove those properties");
    }
  }

  List<String> warnings() {
    return warnings;
  }

  EventBus start(List<EventBusCustomizer> customizers) {
    warnings.forEach(LOG::warn);
    EventBusBuilder builder = properties.toBuilder();
    settings.layers().forEach(builder.peer()::config);
    if (!settings.sets("node.name")) {
      Optional.ofNullable(environment.getProperty("spring.application.name"))
          .ifPresent(builder.peer()::name);
    }
    customizers.forEach(customizer -> customizer.customize(builder));
    EventBus bus = builder.startBlocking();
    try {
      bus.peer().runtime().assumeNames(settings.assumedNames(), bus.durableTopics());
      return bus;
    } catch (RuntimeException e) {
      bus.close();
      throw e;
    }
  }

  private void checkList(String property, List<String> values, String setting) {
    if (!values.isEmpty() || environment.containsProperty("kaiku.bus." + property)) {
      check(property, String.join(",", values), setting);
    }
  }

  /** Checks a property that is a short form of a setting. */
  private void check(String property, @Nullable String value, String setting) {
    if (value == null) {
      return;
    }
    String name = "kaiku.bus." + property;
    String longForm = SettingProperty.PREFIX + "." + setting;
    if (value.isBlank()) {
      warnings.add(name + " is empty, so " + longForm + " or its default applies");
    } else if (value.contains("${")) {
      throw new KaikuException.Misconfigured(
          name,
          "the value " + value + " has an unresolved placeholder",
          "define the property that it names");
    } else if (settings.sets(setting)) {
      throw new KaikuException.Misconfigured(
          name, name + " would override " + longForm, "remove one of them");
    }
  }
}
