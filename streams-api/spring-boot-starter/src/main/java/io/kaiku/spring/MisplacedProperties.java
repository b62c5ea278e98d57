package io.kaiku.spring;

import com.typesafe.config.ConfigFactory;
import io.kaiku.streams.KaikuException;
import java.util.Arrays;
import java.util.Set;
import org.springframework.beans.BeanUtils;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.boot.context.properties.source.UnboundElementsSourceFilter;
import org.springframework.core.env.Environment;

/**
 * Rejects properties that are meant for Kaiku but are not below {@code kaiku.bus}, where they would
 * have no effect. An application may keep other properties below {@code kaiku}.
 */
final class MisplacedProperties {
  private static final ConfigurationPropertyName KAIKU = ConfigurationPropertyName.of("kaiku");

  private MisplacedProperties() {}

  /**
   * Checks all sources except system properties, which the library reads itself, and environment
   * variables, which may be meant for the {@code kaiku} command.
   *
   * @throws KaikuException.Misconfigured with the correct name of the first misplaced property
   */
  static void reject(Environment environment) {
    // Unlike defaultReference, this leaves out the system properties, which may set kaiku.bus.
    Set<String> sections =
        ConfigFactory.defaultReferenceUnresolved(KaikuException.class.getClassLoader())
            .getObject("kaiku")
            .keySet();
    var checked = new UnboundElementsSourceFilter();
    for (ConfigurationPropertySource source : ConfigurationPropertySources.get(environment)) {
      if (source instanceof IterableConfigurationPropertySource names && checked.apply(source)) {
        names.stream().filter(KAIKU::isAncestorOf).forEach(name -> check(name, sections));
      }
    }
  }

  private static void check(ConfigurationPropertyName name, Set<String> sections) {
    String first = name.getElement(1, Form.UNIFORM);
    // The name "proxy" is both a section of the settings and a property of the bus.
    boolean isSetting =
        sections.contains(first) && (name.getNumberOfElements() > 2 || !isBusProperty(first));
    if (isSetting || isBusProperty(first)) {
      throw new KaikuException.Misconfigured(
          name.toString(),
          "the property " + name + " has no effect in Spring's configuration",
          "rename it to kaiku.bus." + (isSetting ? "settings." : "") + name.subName(1));
    }
  }

  private static boolean isBusProperty(String name) {
    return Arrays.stream(BeanUtils.getPropertyDescriptors(KaikuProperties.class))
        .anyMatch(
            property ->
                property.getWriteMethod() != null && property.getName().equalsIgnoreCase(name));
  }
}
