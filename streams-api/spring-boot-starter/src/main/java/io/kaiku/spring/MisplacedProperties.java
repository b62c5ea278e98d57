package io.kaiku.spring;

import static io.kaiku.node.config.ConfigValues.uniform;

import io.kaiku.streams.KaikuException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.core.env.Environment;
import org.springframework.core.env.SystemEnvironmentPropertySource;

/** Finds the properties below {@code kaiku} that have no effect on the bus. */
final class MisplacedProperties {
  private static final ConfigurationPropertyName KAIKU = ConfigurationPropertyName.of("kaiku");

  /** The names of the properties below {@code kaiku.bus}, without case and punctuation. */
  private static final List<String> BUS_PROPERTIES = propertiesOf(KaikuProperties.class).toList();

  /**
   * The variables that the library or the launcher reads, and those that Kubernetes gives to every
   * pod for a Service whose name begins with {@code kaiku}.
   */
  private static final Pattern OTHER_VARIABLE =
      Pattern.compile(
          "kaiku\\.(ticket|open|java\\.opts|trust\\.home)"
              + "|kaiku\\.(?!bus\\.)(.+\\.)?(service\\.(host|port(\\..+)?)|port(\\[\\d+]\\..+)?)");

  private MisplacedProperties() {}

  /**
   * Rejects the properties that are certainly misplaced, and returns warnings about the others. An
   * application may keep its own properties below {@code kaiku}, and environment variables may be
   * meant for the {@code kaiku} command.
   *
   * @throws KaikuException.Misconfigured with the correct name of the first misplaced property
   */
  static List<String> reject(Environment environment) {
    List<String> ignored = new ArrayList<>();
    var strict = new UnboundElementsSourceFilter();
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource names) {
        boolean variables = source.getUnderlyingSource() instanceof SystemEnvironmentPropertySource;
        for (ConfigurationPropertyName name : names.filter(KAIKU::isAncestorOf)) {
          if (variables && OTHER_VARIABLE.matcher(name.toString()).matches()) {
            continue;
          }
          rejectTicket(name);
          String correct = correctNameOf(name);
          if (correct != null && strict.apply(source)) {
            throw new KaikuException.Misconfigured(
                name.toString(),
                "the property " + name + " has no effect in Spring's configuration",
                "rename it to " + correct);
          }
          // The library reads its settings from the system properties itself.
          if (!isBound(name) && (variables || !isSetting(name))) {
            ignored.add(variables ? SettingProperty.variableOf(name) : name.toString());
          }
        }
      }
    }
    return ignored.isEmpty()
        ? List.of()
        : List.of(
            "Kaiku ignores "
                + ignored.stream().distinct().sorted().toList()
                + "; check the spelling, and that properties are below kaiku.bus and settings below"
                + " kaiku.bus.settings");
  }

  /** The bus would start open, although it was meant to be closed. */
  private static void rejectTicket(ConfigurationPropertyName name) {
    if (name.toString().matches("kaiku\\.(bus\\.)?ticket")) {
      throw new KaikuException.Misconfigured(
          name.toString(),
          "the property " + name + " has no effect",
          "give the ticket in the variable KAIKU_TICKET, or name its file in"
              + " kaiku.bus.ticket-file");
    }
  }

  private static @Nullable String correctNameOf(ConfigurationPropertyName name) {
    if (isSetting(name)) {
      return (isBusProperty(name.subName(1)) ? "kaiku.bus." : "kaiku.bus.settings.")
          + name.subName(1);
    }
    return BUS_PROPERTIES.contains(name.getElement(1, Form.UNIFORM))
        ? "kaiku.bus." + name.subName(1)
        : null;
  }

  private static boolean isSetting(ConfigurationPropertyName name) {
    String first = name.getElement(1, Form.UNIFORM);
    // The name "proxy" is both a section of the settings and a property of the bus.
    return SettingKeys.sections().contains(first)
        && (name.getNumberOfElements() > 2 || !BUS_PROPERTIES.contains(first));
  }

  private static boolean isBound(ConfigurationPropertyName name) {
    return name.getElement(1, Form.UNIFORM).equals("bus") && isBusProperty(name.subName(2));
  }

  private static boolean isBusProperty(ConfigurationPropertyName name) {
    String text = uniform(name.toString());
    return BUS_PROPERTIES.contains(text.replaceFirst("\\d+$", ""))
        || text.startsWith("settings")
        || text.startsWith("durablekeepers");
  }

  private static Stream<String> propertiesOf(Class<?> type) {
    return Arrays.stream(BeanUtils.getPropertyDescriptors(type))
        .flatMap(
            property -> {
              String name = uniform(property.getName());
              if (property.getWriteMethod() != null) {
                return Stream.of(name);
              }
              return property.getPropertyType().getEnclosingClass() == type
                  ? propertiesOf(property.getPropertyType()).map(name::concat)
                  : Stream.empty();
            });
  }
}
