package io.kaiku.spring;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashMap;
import java.util.Map;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.boot.test.context.FilteredClassLoader;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.core.env.AbstractEnvironment;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.PropertySource;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.core.env.SystemEnvironmentPropertySource;
import org.springframework.core.io.ByteArrayResource;

/** Creates property sources, and applications in which each source overrides those before it. */
final class Sources {
  private Sources() {}

  static PropertySource<?> yaml(String text) {
    try {
      return new YamlPropertySourceLoader()
          .load(
              "yaml" + text.hashCode(),
              new ByteArrayResource(text.getBytes(StandardCharsets.UTF_8)))
          .getFirst();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  static PropertySource<?> properties(String... assignments) {
    Map<String, Object> values = split(assignments);
    return new MapPropertySource("properties" + values.hashCode(), values);
  }

  static PropertySource<?> variables(String... assignments) {
    return new SystemEnvironmentPropertySource(
        StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME, split(assignments));
  }

  static ConfigurableEnvironment environment(PropertySource<?>... sources) {
    var environment = new AbstractEnvironment() {};
    add(environment, sources);
    return environment;
  }

  static ApplicationContextRunner application(PropertySource<?>... sources) {
    return new ApplicationContextRunner()
        .withConfiguration(AutoConfigurations.of(KaikuAutoConfiguration.class))
        .withClassLoader(new FilteredClassLoader("org.springframework.boot.health"))
        .withPropertyValues("kaiku.bus.listen=/memory/0")
        .withInitializer(context -> add(context.getEnvironment(), sources));
  }

  private static void add(ConfigurableEnvironment environment, PropertySource<?>... sources) {
    for (PropertySource<?> source : sources) {
      environment.getPropertySources().addFirst(source);
    }
  }

  private static Map<String, Object> split(String... assignments) {
    Map<String, Object> values = new LinkedHashMap<>();
    for (String assignment : assignments) {
      String[] parts = assignment.split("=", 2);
      values.put(parts[0], parts[1]);
    }
    return values;
  }
}
