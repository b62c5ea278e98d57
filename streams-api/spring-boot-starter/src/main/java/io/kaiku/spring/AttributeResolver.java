package io.kaiku.spring;

import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.KaikuException;
import java.time.Duration;
import java.time.temporal.TemporalAccessor;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeansException;
import org.springframework.beans.factory.config.BeanExpressionContext;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.source.ConfigurationPropertyName;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.NestedExceptionUtils;

/** Resolves the placeholders and expressions in the text attributes of Kaiku's annotations. */
final class AttributeResolver {
  private static final Pattern PLACEHOLDER = Pattern.compile("\\$\\{([^:{}]+)(:[^{}]*)?}");

  private final ConfigurableApplicationContext context;

  AttributeResolver(ConfigurableApplicationContext context) {
    this.context = context;
  }

  /** Returns the value of an attribute that cannot be a list. */
  String one(String attribute, String text) {
    Object value = evaluate(attribute, text);
    if (value instanceof Collection<?> list) {
      if (list.size() != 1) {
        throw invalid(attribute, text, "is the list " + list, "give it one value");
      }
      value = list.iterator().next();
    }
    return toText(attribute, text, value);
  }

  /** Returns the parsed value of an attribute. The parser's exception states the remedy. */
  <T> T one(String attribute, String text, Function<String, T> parser) {
    String value = one(attribute, text);
    try {
      return parser.apply(value);
    } catch (IllegalArgumentException e) {
      throw new KaikuException.Misconfigured(
          attribute,
          "the " + attribute + " is \"" + value + "\"",
          String.valueOf(e.getMessage()),
          e);
    }
  }

  /** Returns the distinct names in an attribute. A placeholder or an expression may be a list. */
  List<String> all(String attribute, String... texts) {
    return Arrays.stream(texts)
        .flatMap(text -> namesIn(attribute, text).stream())
        .distinct()
        .toList();
  }

  private List<String> namesIn(String attribute, String text) {
    Object value = evaluate(attribute, text);
    if (text.equals(value)) {
      if (text.contains(",")) {
        throw new KaikuException.Misconfigured(
            attribute,
            "the "
                + attribute
                + " \""
                + text
                + "\" of a handler would be one name that contains a comma",
            "for a list, use a placeholder or an expression such as #{{'a', 'b'}}; for one name,"
                + " use #{{'a,b'}}");
      }
      return List.of(text);
    }
    List<String> names =
        value instanceof Collection<?> list
            ? list.stream().map(element -> toText(attribute, text, element).strip()).toList()
            : Arrays.stream(toText(attribute, text, value).split(",", -1))
                .map(String::strip)
                .toList();
    if (names.isEmpty() || names.contains("")) {
      throw invalid(
          attribute, text, "is empty or has an empty element", "give it one or more names");
    }
    if (names.size() > 1
        && !((text.startsWith("${") || text.startsWith("#{")) && text.endsWith("}"))) {
      throw invalid(
          attribute,
          text,
          "adds text to a list, which gives " + names,
          "put the complete names into the list");
    }
    return names;
  }

  private @Nullable Object evaluate(String attribute, String text) {
    try {
      List<String> indexed = indexedValues(text);
      if (!indexed.isEmpty()) {
        return indexed;
      }
      String resolved = context.getEnvironment().resolveRequiredPlaceholders(text);
      ConfigurableBeanFactory beans = context.getBeanFactory();
      Object value =
          Objects.requireNonNull(beans.getBeanExpressionResolver())
              .evaluate(resolved, new BeanExpressionContext(beans, null));
      return value instanceof Object[] array ? Arrays.asList(array) : value;
    } catch (IllegalArgumentException | BeansException e) {
      throw new KaikuException.Misconfigured(
          attribute,
          "the "
              + attribute
              + " \""
              + text
              + "\" cannot be resolved: "
              + Causes.describe(NestedExceptionUtils.getMostSpecificCause(e)),
          "define the property, or correct the expression",
          e);
    }
  }

  /**
   * Returns the YAML list that a placeholder names, or an empty list. Spring cannot resolve a
   * placeholder to such a list, and would use the placeholder's default.
   */
  private List<String> indexedValues(String text) {
    Matcher placeholder = PLACEHOLDER.matcher(text);
    if (!placeholder.matches()
        || !context.getEnvironment().containsProperty(placeholder.group(1) + "[0]")) {
      return List.of();
    }
    return Binder.get(context.getEnvironment())
        .bind(
            ConfigurationPropertyName.adapt(placeholder.group(1), '.'),
            Bindable.listOf(String.class))
        .orElse(List.of());
  }

  private static String toText(String attribute, String text, @Nullable Object value) {
    if (value instanceof CharSequence
        || value instanceof Number
        || value instanceof Enum
        || value instanceof UUID
        || value instanceof Duration
        || value instanceof TemporalAccessor) {
      return value.toString();
    }
    throw invalid(
        attribute,
        text,
        value == null ? "is null" : "is a " + value.getClass().getName(),
        "let the expression return text");
  }

  private static KaikuException invalid(
      String attribute, String text, String problem, String remedy) {
    return new KaikuException.Misconfigured(
        attribute, "the " + attribute + " \"" + text + "\" " + problem, remedy);
  }
}
