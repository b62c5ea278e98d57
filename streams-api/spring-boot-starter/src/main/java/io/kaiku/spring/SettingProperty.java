package io.kaiku.spring;

import io.kaiku.node.config.ConfigValues;
import io.kaiku.streams.KaikuException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.source.ConfigurationProperty;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName.Form;
import org.springframework.boot.context.properties.source.ConfigurationPropertySource;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.context.properties.source.IterableConfigurationPropertySource;
import org.springframework.core.env.CompositePropertySource;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.EnumerablePropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.util.StringUtils;

/**
 * A property below {@code kaiku.bus.settings}, as its source has it.
 *
 * @param elements the parts of the name after that prefix
 * @param exact false for an environment variable, which has neither case nor punctuation
 */
record SettingProperty(String name, List<String> elements, boolean exact, String value) {
  static final String PREFIX = "kaiku.bus.settings";

  private static final ConfigurationPropertyName PREFIX_NAME = ConfigurationPropertyName.of(PREFIX);
  private static final List<String> PREFIX_ELEMENTS = SettingKeys.split(PREFIX);

  /** Returns the properties of each source, from the lowest precedence to the highest. */
  static List<List<SettingProperty>> bySource(ConfigurableEnvironment environment) {
    List<List<SettingProperty>> layers = new ArrayList<>();
    Set<String> seen = new LinkedHashSet<>();
    for (PropertySource<?> source :
        flatten(environment.getPropertySources().stream()).toList().reversed()) {
      // A source that cannot list its names can still override those of other sources.
      List<String> names =
          source instanceof EnumerablePropertySource<?> listed
              ? Stream.of(listed.getPropertyNames()).filter(SettingProperty::hasPrefix).toList()
              : seen.stream().filter(source::containsProperty).toList();
      seen.addAll(names);
      List<SettingProperty> layer = new ArrayList<>(variables(source, names, environment));
      names.forEach(name -> layer.add(of(name, text(source.getProperty(name), environment))));
      layers.add(layer);
    }
    return layers;
  }

  static SettingProperty of(String name, String value) {
    List<String> elements = SettingKeys.split(name);
    return new SettingProperty(
        name, elements.subList(PREFIX_ELEMENTS.size(), elements.size()), true, value);
  }

  KaikuException invalid(String problem, String remedy) {
    return new KaikuException.Misconfigured(name, "the property " + name + " " + problem, remedy);
  }

  /** Returns the environment variable that a property comes from. */
  static String variableOf(ConfigurationPropertyName name) {
    return String.join("_", elementsOf(name, 0)).toUpperCase(Locale.ROOT);
  }

  private static Stream<PropertySource<?>> flatten(Stream<PropertySource<?>> sources) {
    return sources
        .filter(
            source -> !ConfigurationPropertySources.isAttachedConfigurationPropertySource(source))
        .flatMap(
            source ->
                source instanceof CompositePropertySource composite
                    ? flatten(composite.getPropertySources().stream())
                    : Stream.of(source));
  }

  private static boolean hasPrefix(String name) {
    List<String> elements = SettingKeys.split(name);
    return elements.size() > PREFIX_ELEMENTS.size()
        && elements.stream()
            .limit(PREFIX_ELEMENTS.size())
            .map(ConfigValues::uniform)
            .toList()
            .equals(PREFIX_ELEMENTS);
  }

  /** Returns the properties that Spring finds in a source under other names than the exact ones. */
  private static List<SettingProperty> variables(
      PropertySource<?> source, List<String> exactNames, ConfigurableEnvironment environment) {
    Set<ConfigurationPropertyName> taken = new HashSet<>();
    exactNames.forEach(name -> taken.add(ConfigurationPropertyName.adapt(name, '.')));
    List<SettingProperty> found = new ArrayList<>();
    for (ConfigurationPropertySource adapted : ConfigurationPropertySources.from(List.of(source))) {
      if (adapted instanceof IterableConfigurationPropertySource relaxed) {
        for (ConfigurationPropertyName name : relaxed.filter(PREFIX_NAME::isAncestorOf)) {
          ConfigurationProperty property = relaxed.getConfigurationProperty(name);
          if (property != null && taken.add(name)) {
            found.add(
                new SettingProperty(
                    variableOf(name),
                    elementsOf(name, PREFIX_ELEMENTS.size()),
                    false,
                    text(property.getValue(), environment)));
          }
        }
      }
    }
    return found;
  }

  private static List<String> elementsOf(ConfigurationPropertyName name, int from) {
    return IntStream.range(from, name.getNumberOfElements())
        .mapToObj(index -> name.getElement(index, Form.ORIGINAL))
        .toList();
  }

  /** Leaves the placeholders that Spring cannot resolve to HOCON, which fails on unknown ones. */
  private static String text(@Nullable Object value, ConfigurableEnvironment environment) {
    String text =
        value instanceof Collection<?> items
            ? StringUtils.collectionToCommaDelimitedString(items)
            : Objects.toString(value, "");
    return environment.resolvePlaceholders(text).strip();
  }
}
