package io.kaiku.compat;

import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigRenderOptions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/**
 * The settings below {@code kaiku}. A snapshot holds their defaults and is valid HOCON. A released
 * setting must remain in a {@code reference.conf} or in the table of deprecated settings.
 */
final class SettingsSurface implements Surface {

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
          .map(one -> one.getKey() + " = " + one.getValue().render(ConfigRenderOptions.concise()))
          .sorted()
          .toList();
    }
  }

  @Override
  public Comparison compare(Build current) throws Exception {
    List<String> accepted = new ArrayList<>(keys(describe(current)));
    try (var loader = current.newClassLoader()) {
      Class<?> table = loader.loadClass("io.kaiku.node.config.DeprecatedSettings");
      ((Collection<?>) InternalMethodInvoker.call(table, "keys"))
          .forEach(key -> accepted.add((String) key));
    }
    return released -> Surface.removed(keys(released), accepted);
  }

  private static List<String> keys(List<String> lines) {
    return lines.stream().map(line -> line.substring(0, line.indexOf(" = "))).toList();
  }
}
