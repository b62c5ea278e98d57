package io.kaiku.spring;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigUtil;
import io.kaiku.streams.KaikuException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.core.env.ConfigurableEnvironment;

/**
 * Converts the properties below {@code kaiku.bus.settings} to HOCON, with one layer for each
 * property source. Spring's own binding to a map is unsafe for access lists: it merges the items of
 * lists from several sources, and removes characters from the names of topics.
 */
final class SettingsBinder {
  /** Matches a value with quotes, brackets or a substitution, which is passed on as it is. */
  private static final Pattern HOCON = Pattern.compile("^[\\[{]|\"|\\$\\{");

  private static final Pattern UNQUOTED = Pattern.compile("[\\w.\\- ]+");
  private static final Pattern COMMENT = Pattern.compile("\\s(#|//).*");

  /** Matches text that is valid HOCON only because its end is read as a comment. */
  private static final Pattern TRUNCATED = Pattern.compile("[^:=]*(#|//).*");

  private final SettingKeys keys;
  private final List<Config> layers = new ArrayList<>();
  private final Set<List<String>> paths = new HashSet<>();
  private final Set<String> warnings = new LinkedHashSet<>();

  private record Assignment(SettingProperty property, SettingKeys.Key key) {}

  SettingsBinder(KaikuProperties properties, ConfigurableEnvironment environment) {
    KaikuProperties.Durable durable = properties.getDurable();
    keys =
        new SettingKeys(
            Stream.concat(durable.getKeep().stream(), durable.getOutbox().stream()).toList());
    List<List<SettingProperty>> sources = new ArrayList<>(SettingProperty.bySource(environment));
    sources.add(setInCode(properties, environment));
    sources.stream().flatMap(List::stream).filter(SettingProperty::exact).forEach(keys::translate);
    sources.stream().filter(source -> !source.isEmpty()).forEach(this::addLayer);
  }

  /** Returns the settings of each source. A later one overrides those before it. */
  List<Config> layers() {
    return layers;
  }

  /** Returns whether a property names a setting, given by its path below {@code kaiku}. */
  boolean sets(String path) {
    return paths.contains(ConfigUtil.splitPath(path));
  }

  Map<List<String>, String> assumedNames() {
    return keys.assumed();
  }

  Set<String> warnings() {
    return warnings;
  }

  /** Returns the entries that the application has put into the map after Spring has bound it. */
  private static List<SettingProperty> setInCode(
      KaikuProperties properties, ConfigurableEnvironment environment) {
    Map<String, String> bound =
        Binder.get(environment)
            .bind(SettingProperty.PREFIX, Bindable.mapOf(String.class, String.class))
            .orElseGet(HashMap::new);
    return properties.getSettings().entrySet().stream()
        .filter(entry -> !Objects.equals(entry.getValue(), bound.get(entry.getKey())))
        .map(
            entry ->
                SettingProperty.of(SettingProperty.PREFIX + "." + entry.getKey(), entry.getValue()))
        .toList();
  }

  private void addLayer(List<SettingProperty> source) {
    // Sections come first, so that a property for one of their keys overrides them.
    Map<List<String>, List<Assignment>> settings =
        source.stream()
            .map(property -> new Assignment(property, keys.translate(property)))
            .sorted(Comparator.comparingInt(assignment -> assignment.key.path().size()))
            .collect(
                Collectors.groupingBy(
                    assignment -> assignment.key.path(), LinkedHashMap::new, Collectors.toList()));
    Config layer = ConfigFactory.empty();
    for (List<Assignment> assignments : settings.values()) {
      layer = parse(assignments).withFallback(layer);
      checkPath(assignments.getFirst());
    }
    layers.add(layer);
    paths.addAll(settings.keySet());
  }

  /** Parses all that one source assigns to one setting. */
  private Config parse(List<Assignment> assignments) {
    Assignment first = assignments.getFirst();
    boolean indexed = assignments.stream().noneMatch(each -> each.key.item().isEmpty());
    Map<List<String>, SettingProperty> items = new HashMap<>();
    for (Assignment each : assignments) {
      SettingProperty other = items.put(indexed ? each.key.item() : List.of(), each.property);
      if (other != null && !other.value().equals(each.property.value())) {
        throw each.property.invalid("contradicts " + other.name(), "remove one of them");
      }
    }
    try {
      return ConfigFactory.parseString(
          "kaiku."
              + ConfigUtil.joinPath(first.key.path())
              + " = "
              + (indexed ? list(assignments) : value(first)),
          ConfigParseOptions.defaults().setOriginDescription(first.property.name()));
    } catch (ConfigException e) {
      throw new KaikuException.Misconfigured(first.property.name(), e);
    }
  }

  private String list(List<Assignment> assignments) {
    SortedMap<Integer, String> items = new TreeMap<>();
    for (Assignment each : assignments) {
      List<String> item = each.key.item();
      int index = Integer.parseInt(item.getFirst());
      String value = scalar(each.property, each.property.value());
      if (item.size() == 1) {
        items.put(index, value);
      } else {
        // HOCON merges adjacent objects.
        items.merge(
            index,
            "{" + ConfigUtil.joinPath(item.subList(1, item.size())) + " = " + value + "\n}",
            String::concat);
      }
    }
    Assignment first = assignments.getFirst();
    if (items.lastKey() >= items.size() && paths.contains(first.key.path())) {
      throw first.property.invalid(
          "overrides only a part of a list", "give the whole list, starting at index 0");
    }
    return "[" + String.join("\n", items.values()) + "\n]";
  }

  private static String value(Assignment assignment) {
    String text = assignment.property.value();
    Object example = assignment.key.example();
    boolean isList = example instanceof List || SettingKeys.isKeepers(assignment.key.path());
    // Spring reads an empty YAML list or map as an empty string, and "off" as false.
    if (text.isEmpty() && (isList || example instanceof Map)) {
      return isList ? "[]" : "{}";
    }
    if (text.equals("false")
        && (Objects.equals(example, "off") || Objects.equals(example, "auto"))) {
      return "off";
    }
    if (isList && !HOCON.matcher(text).find() && !text.equals("auto") && !text.equals("null")) {
      return Stream.of(COMMENT.matcher(text).replaceFirst("").split(","))
          .map(item -> scalar(assignment.property, item))
          .collect(Collectors.joining(", ", "[", "]"));
    }
    return scalar(assignment.property, text);
  }

  private static String scalar(SettingProperty property, String value) {
    if (HOCON.matcher(value).find()) {
      return value;
    }
    String text = COMMENT.matcher(value).replaceFirst("").strip();
    if (text.isEmpty()) {
      throw property.invalid(
          "has an empty value", "remove it, or write \"\" for an empty text (in YAML, '\"\"')");
    }
    if (TRUNCATED.matcher(text).matches()) {
      throw property.invalid(
          "contains # or //, which starts a comment in HOCON",
          "enclose the value in double quotes (in YAML, '\"…\"')");
    }
    return UNQUOTED.matcher(text).matches() ? text : ConfigUtil.quoteString(text);
  }

  private void checkPath(Assignment assignment) {
    List<String> path = assignment.key.path();
    // The library rejects unknown keys only within its sections, because a module can add one.
    if (!SettingKeys.sections().contains(path.getFirst())) {
      warnings.add(
          "the property "
              + assignment.property.name()
              + " has no effect unless a custom protocol reads it; Kaiku's sections are "
              + new TreeSet<>(SettingKeys.sections()));
    }
    if (assignment.property.value().isEmpty()
        && (SettingKeys.isKeepers(path)
            || ConfigUtil.joinPath(path).startsWith("swarm.gater.allow-"))) {
      warnings.add(
          "the property " + assignment.property.name() + " is empty, so it excludes no peer");
    }
    for (int length = 1; length <= path.size(); length++) {
      List<String> prefix = path.subList(0, length);
      List<String> others = keys.lookalikes(prefix);
      if (!others.isEmpty()) {
        warnings.add(
            "the settings of "
                + ConfigUtil.joinPath(prefix)
                + " do not apply to "
                + others
                + ", because names are compared exactly");
      }
    }
  }
}
