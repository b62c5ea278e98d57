package io.kaiku.compat;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigRenderOptions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * The settings below {@code kaiku}. A snapshot holds their defaults and is valid HOCON. A released
 * setting must keep its default. Keys in files that a {@code reference.conf} includes are aliases,
 * and do not count.
 */
final class SettingsSurface implements Surface {
  /** Its default contains the version. */
  private static final String AGENT_VERSION = "kaiku.identify.agent-version";

  @Override
  public String name() {
    return "settings";
  }

  @Override
  public List<String> describe(Build build) throws IOException {
    try (var loader = build.newClassLoader()) {
      return ConfigFactory.parseResources(loader, "reference.conf")
          .withOnlyPath("kaiku")
          .resolve()
          .entrySet()
          .stream()
          .filter(one -> "reference.conf".equals(one.getValue().origin().resource()))
          .map(one -> one.getKey() + " = " + one.getValue().render(ConfigRenderOptions.concise()))
          .sorted()
          .toList();
    }
  }

  @Override
  public List<String> shown(List<String> released, UserDocs docs) {
    return shownKeys(released.stream().map(SettingsSurface::keyOf).toList(), docs);
  }

  /** Returns the keys whose end the documentation shows, because its tables omit the sections. */
  static List<String> shownKeys(List<String> keys, UserDocs docs) {
    Set<String> words = docs.words("[a-z][a-z0-9-]*(\\.[a-z0-9-]+)*");
    return keys.stream()
        .filter(key -> words.stream().anyMatch(word -> ("." + key).endsWith("." + word)))
        .toList();
  }

  @Override
  public List<Break> breaks(List<String> released, Build current) throws Exception {
    List<String> offered = describe(current);
    List<Break> breaks = new ArrayList<>();
    for (String line : released) {
      String key = keyOf(line);
      if (!offered.contains(line) && !key.equals(AGENT_VERSION)) {
        breaks.add(
            offered.stream()
                .filter(now -> keyOf(now).equals(key))
                .map(
                    now ->
                        new Break(
                            key, line + ": is now" + now.substring(key.length() + 2), List.of(key)))
                .findFirst()
                .orElse(Break.removed(key, key)));
      }
    }
    return breaks;
  }

  static String keyOf(String line) {
    return line.substring(0, line.indexOf(" = "));
  }
}
