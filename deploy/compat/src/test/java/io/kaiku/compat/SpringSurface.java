package io.kaiku.compat;

import java.io.IOException;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.SortedSet;
import java.util.TreeSet;

/** The properties of the Spring Boot starter, read from the getters of the class that it binds. */
final class SpringSurface implements Surface {
  private static final String PROPERTIES = "io/kaiku/spring/KaikuProperties";

  @Override
  public String name() {
    return "spring";
  }

  @Override
  public List<String> describe(Build build) throws IOException {
    SortedSet<String> keys = new TreeSet<>();
    addKeys(build.classFiles(), PROPERTIES, "kaiku.bus", keys);
    return List.copyOf(keys);
  }

  private static void addKeys(
      Map<String, byte[]> classes, String type, String prefix, SortedSet<String> keys) {
    byte[] file = classes.get(type);
    if (file == null) {
      throw new IllegalStateException("the class " + type + " is not on the class path");
    }
    for (var method : ApiTypes.read(file).methods) {
      if (method.name.matches("(get|is)[A-Z].*")) {
        String words = method.name.replaceFirst("get|is", "").replaceAll("\\B(?=[A-Z])", "-");
        String key = prefix + "." + words.toLowerCase(Locale.ROOT);
        if (method.desc.startsWith("()L" + PROPERTIES + "$")) {
          addKeys(classes, method.desc.replaceAll("^\\(\\)L|;$", ""), key, keys);
        } else {
          keys.add(key);
        }
      }
    }
  }

  @Override
  public List<String> shown(List<String> released, UserDocs docs) {
    return SettingsSurface.shownKeys(released, docs);
  }

  @Override
  public List<Break> breaks(List<String> released, Build current) throws IOException {
    List<String> offered = describe(current);
    return released.stream()
        .filter(key -> !offered.contains(key))
        .map(key -> Break.removed(key, key))
        .toList();
  }
}
