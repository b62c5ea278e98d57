package io.kaiku.architecture.access;

import io.kaiku.spring.EventBusCustomizer;
import io.kaiku.spring.KaikuAutoConfiguration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.boot.context.config.ConfigDataEnvironmentPostProcessor;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** A way to give a bus its access lists. */
enum ListSource {
  /** {@link Site} passes the lists when it opens a topic, a group or a service. */
  CODE,
  HOCON,
  YAML,
  /** The active profile shortens the lists of the default one. */
  PROFILE,
  /** Variables shorten the lists in YAML. */
  ENVIRONMENT,
  /**
   * A policy grants the outsider all but one right for each route. The visitors are listed members
   * without certificates, so they cannot know it.
   */
  POLICY;

  /**
   * Starts the owner of a site.
   *
   * @param keys the settings below {@code kaiku} that hold a list
   */
  EventBus start(Site site, List<String> keys, EventBusCustomizer options) throws IOException {
    List<String> all = Stream.concat(site.listed.stream(), site.outsider.ids().stream()).toList();
    String lists = entries("kaiku.bus.settings.", keys, site.listed);
    String wider = entries("kaiku.bus.settings.", keys, all);
    return switch (this) {
      case CODE -> plain(site, options, "");
      case HOCON -> plain(site, options, entries("kaiku.", keys, site.listed));
      case POLICY -> plain(site, options, SitePolicy.settingsOf(site, all));
      case YAML -> spring(site, options, lists, Map.of());
      case PROFILE ->
          spring(
              site,
              options,
              wider + "---\nspring.config.activate.on-profile: production\n" + lists,
              Map.of());
      case ENVIRONMENT ->
          spring(
              site,
              options,
              wider,
              keys.stream()
                  .collect(
                      Collectors.toMap(
                          key ->
                              "KAIKU_BUS_SETTINGS_"
                                  + key.replace('.', '_').toUpperCase(Locale.ROOT),
                          key -> String.join(",", site.listed))));
    };
  }

  /** Returns lines that are valid both in HOCON and in YAML. */
  private static String entries(String prefix, List<String> keys, List<String> peers) {
    return keys.stream()
        .map(key -> prefix + key + ": [\"" + String.join("\", \"", peers) + "\"]\n")
        .collect(Collectors.joining());
  }

  private static EventBus plain(Site site, EventBusCustomizer options, String hocon) {
    EventBusBuilder builder = EventBus.builder().config(hocon);
    options.customize(builder);
    return site.closing(builder.startBlocking());
  }

  private static EventBus spring(
      Site site, EventBusCustomizer options, String yaml, Map<String, Object> variables)
      throws IOException {
    Path file = Files.writeString(site.directory.resolve("application.yml"), yaml);
    var environment = new StandardEnvironment();
    environment
        .getPropertySources()
        .addFirst(
            new SystemEnvironmentPropertySource(
                StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME, variables));
    environment
        .getPropertySources()
        .addFirst(
            new MapPropertySource(
                "arguments",
                Map.of(
                    "spring.config.location",
                    file.toUri().toString(),
                    "spring.profiles.active",
                    "production")));
    ConfigDataEnvironmentPostProcessor.applyTo(environment);
    var context = site.closing(new AnnotationConfigApplicationContext());
    context.setEnvironment(environment);
    context.registerBean(EventBusCustomizer.class, () -> options);
    context.register(KaikuAutoConfiguration.class);
    context.refresh();
    return context.getBean(EventBus.class);
  }
}
