package io.kaiku.spring;

import static io.kaiku.node.config.ConfigValues.uniform;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigUtil;
import io.kaiku.streams.KaikuException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Translates the names of properties to the paths of settings. The keys of {@code reference.conf}
 * match in any of Spring's spellings. Names that the user has chosen, such as those of topics, stay
 * as they are written.
 */
final class SettingKeys {
  /** The key that stands for any name in {@link #SCHEMA}. */
  private static final String NAME = "*";

  /** The defaults below {@code kaiku}, with the lists and named sections that have no default. */
  private static final Map<String, Object> SCHEMA =
      ConfigFactory.parseString(
              """
              kaiku {
                durable.topic { keepers."*" = [], publishers = [], readers = [], managers = [] }
                durable.topics."*" = ${kaiku.durable.topic}
                streams.topics."*" = ${kaiku.gossipsub.topic} { publishers = [], subscribers = [] }
                services.access."*" { servers = [], callers = [] }
                services.address-book."*" = []
                services.groups."*"."*" = []
              }
              """)
          .withFallback(
              ConfigFactory.defaultReferenceUnresolved(KaikuException.class.getClassLoader())
                  .withOnlyPath("kaiku"))
          .resolve()
          .getObject("kaiku")
          .unwrapped();

  private static final Pattern ELEMENT =
      Pattern.compile("\\[(?:\"[^\"]*\"|[^\\]\"])*+]|\"(?:\\\\.|[^\"\\\\])*+\"|[^.\\[]+");
  private static final Pattern INDEX = Pattern.compile("\\d{1,9}");

  /** The names whose spelling is known, by section. */
  private final Map<List<String>, Set<String>> spellings = new HashMap<>();

  private final Map<List<String>, String> assumed = new LinkedHashMap<>();

  /**
   * The place of a value.
   *
   * @param path the path of the setting below {@code kaiku}
   * @param example a value of the setting's type, or null if the setting is unknown
   * @param item the index in a list, followed by the path within that item; or empty
   */
  record Key(List<String> path, @Nullable Object example, List<String> item) {}

  /** Creates a translator that knows the spelling of some topics. */
  SettingKeys(Collection<String> topics) {
    for (String section : List.of("streams.topics", "durable.topics", "services.groups")) {
      spellings.put(ConfigUtil.splitPath(section), new TreeSet<>(topics));
    }
  }

  static Set<String> sections() {
    return SCHEMA.keySet();
  }

  /** Splits a name at its dots and brackets. The elements keep their brackets and quotes. */
  static List<String> split(String name) {
    return ELEMENT.matcher(name).results().map(MatchResult::group).toList();
  }

  /**
   * Maps the path of each name that occurs only in an environment variable, and whose spelling is
   * therefore assumed, to that variable.
   */
  Map<List<String>, String> assumed() {
    return assumed;
  }

  /** Returns the other known spellings of the name at the end of a path. */
  List<String> lookalikes(List<String> path) {
    return spellings.getOrDefault(path.subList(0, path.size() - 1), Set.of()).stream()
        .filter(
            name -> !name.equals(path.getLast()) && uniform(name).equals(uniform(path.getLast())))
        .toList();
  }

  /**
   * Translates a property. Exact properties must be translated first, because environment variables
   * take the spelling of names from them.
   */
  Key translate(SettingProperty property) {
    List<String> rest = new ArrayList<>(property.elements());
    List<String> path = new ArrayList<>();
    Object node = SCHEMA;
    int lastName = -1;
    while (!rest.isEmpty()) {
      Map<?, ?> section = node instanceof Map<?, ?> map ? map : Map.of();
      boolean named = section.containsKey(NAME);
      String next = rest.getFirst();
      if (next.startsWith("[")) {
        String content = rest.removeFirst().substring(1, next.length() - 1);
        boolean includesKey =
            rest.isEmpty() && section.get(NAME) instanceof Map && !property.value().startsWith("{");
        rest.addAll(
            0,
            named && !includesKey && !content.contains("\"")
                ? List.of(ConfigUtil.quoteString(content))
                : split(content));
        continue;
      }
      if (!path.isEmpty()
          && INDEX.matcher(unquote(next)).matches()
          && (!named || isKeeperIndex(path, rest))) {
        return new Key(path, node, rest.stream().map(SettingKeys::unquote).toList());
      }
      if (named) {
        lastName = path.size();
        path.add(takeName(List.copyOf(path), rest, property));
        node = section.get(NAME);
      } else {
        String key = takeKnown(section.keySet(), rest, property);
        if (key == null && lastName >= 0 && lastName == path.size() - 1) {
          rejectSplitName(path, section, rest, property);
        }
        path.add(key == null ? unquote(rest.removeFirst()) : key);
        node =
            path.equals(List.of("dht", "instances"))
                ? Map.of(NAME, section)
                : section.get(path.getLast());
      }
    }
    return new Key(path, node, List.of());
  }

  /** Keepers are either a list, or lists by data centre. */
  private static boolean isKeeperIndex(List<String> path, List<String> rest) {
    return rest.size() == 1 && isKeepers(path);
  }

  static boolean isKeepers(List<String> path) {
    return path.getFirst().equals("durable") && path.getLast().equals("keepers");
  }

  private String takeName(List<String> section, List<String> rest, SettingProperty property) {
    Set<String> known = spellings.computeIfAbsent(section, unused -> new TreeSet<>());
    if (property.exact()) {
      String name = unquote(rest.removeFirst());
      known.add(name);
      return name;
    }
    String name = takeKnown(known, rest, property);
    if (name == null) {
      name = rest.removeFirst();
      List<String> path = new ArrayList<>(section);
      path.add(name);
      assumed.put(path, property.name());
    }
    return name;
  }

  /**
   * Removes the elements that spell one of some keys, and returns that key. In an environment
   * variable, an underscore can also stand for punctuation within a key, so the longest match wins.
   */
  private static @Nullable String takeKnown(
      Set<?> keys, List<String> rest, SettingProperty property) {
    for (int length = property.exact() ? 1 : rest.size(); length > 0; length--) {
      List<String> words = rest.subList(0, length);
      String wanted = uniform(String.join("", words));
      List<String> matches =
          keys.stream().map(Object::toString).filter(key -> uniform(key).equals(wanted)).toList();
      if (matches.size() > 1 && property.exact()) {
        matches = matches.stream().filter(words::contains).toList();
      }
      if (matches.size() > 1) {
        throw property.invalid(
            "can mean any of " + matches, "set it in a file, with the exact name");
      }
      if (!matches.isEmpty()) {
        words.clear();
        return matches.getFirst();
      }
    }
    return null;
  }

  /**
   * Fails if the elements after a name seem to continue it. Joining them instead would turn a
   * misplaced key into the name of a topic that is never used.
   */
  private static void rejectSplitName(
      List<String> path, Map<?, ?> section, List<String> rest, SettingProperty property) {
    for (int end = 1; end <= rest.size(); end++) {
      List<String> after = new ArrayList<>(rest.subList(end, rest.size()));
      boolean endsName =
          after.isEmpty()
              ? section.isEmpty()
              : section.isEmpty()
                  ? INDEX.matcher(uniform(after.getFirst())).matches()
                  : takeKnown(section.keySet(), after, property) != null;
      if (endsName) {
        String name = path.getLast() + "." + String.join(".", rest.subList(0, end));
        throw property.invalid(
            "has the unknown key " + rest.getFirst() + " after the name " + path.getLast(),
            property.exact()
                ? "write a name with dots in brackets, and in YAML also in quotes: \"["
                    + name
                    + "]\""
                : "set it in a file, because a variable cannot spell a name with punctuation");
      }
    }
  }

  private static String unquote(String element) {
    return element.startsWith("\"") ? ConfigUtil.splitPath(element).getFirst() : element;
  }
}
