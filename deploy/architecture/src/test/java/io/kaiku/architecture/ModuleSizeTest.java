package io.kaiku.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

/** Checks that no module has more main code than {@code module-sizes.txt} allows. */
class ModuleSizeTest {
  @Test
  void everyModuleIsWithinItsLimit() {
    Manual repository = Manual.read(Path.of("../..").toAbsolutePath().normalize());
    Map<String, Long> sizes = new TreeMap<>();
    for (Path file : repository.files()) {
      String path = file.toString().replace('\\', '/');
      if (path.matches(".*/src/main/.*\\.java")) {
        sizes.merge(moduleOf(path), repository.text(file).lines().count(), Long::sum);
      }
    }
    Map<String, Long> limits = new TreeMap<>();
    Manual.readString(Path.of("module-sizes.txt"))
        .lines()
        .filter(line -> !line.startsWith("#"))
        .map(line -> line.split(" +", 2))
        .forEach(row -> limits.put(row[0], Long.valueOf(row[1])));

    assertThat(limits.keySet()).as("the modules in module-sizes.txt").isEqualTo(sizes.keySet());
    assertThat(excesses(sizes, limits))
        .as("simplify the module, or raise its limit in deploy/architecture/module-sizes.txt")
        .isEmpty();
  }

  @Test
  void oneLineAboveTheLimitIsFound() {
    assertThat(excesses(Map.of("full", 100L, "over", 101L), Map.of("full", 100L, "over", 100L)))
        .containsExactly("over has 101 lines, but its limit is 100");
  }

  /** Counts the small projects of the shop together, and likewise those of the embedding check. */
  private static String moduleOf(String path) {
    return path.replaceFirst("/src/main/.*", "")
        .replaceFirst("^(deploy/(shop|embedding))/.*", "$1");
  }

  private static List<String> excesses(Map<String, Long> sizes, Map<String, Long> limits) {
    List<String> excesses = new ArrayList<>();
    sizes.forEach(
        (module, lines) -> {
          long limit = limits.getOrDefault(module, 0L);
          if (lines > limit) {
            excesses.add(module + " has " + lines + " lines, but its limit is " + limit);
          }
        });
    return excesses;
  }
}
