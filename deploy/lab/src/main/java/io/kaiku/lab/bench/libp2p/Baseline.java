package io.kaiku.lab.bench.libp2p;

import io.kaiku.lab.bench.compare.BenchOptions;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The {@code --baseline} option, which adds another build of Kaiku as a contender. */
public final class Baseline {
  @Option(
      names = "--baseline",
      paramLabel = "DIR",
      description =
          "Also measure another build of Kaiku, in alternating rounds. DIR contains its jars,"
              + " directly or in lib/. Both builds run with this JVM and without the AOT cache.")
  private @Nullable Path directory;

  public boolean isSet() {
    return directory != null;
  }

  /**
   * Returns this build and, if the option is given, the baseline with the same arguments. An AOT
   * cache fits only one of the two, so neither uses it.
   */
  public List<Contender> withCurrent(Contender current, BenchOptions options) throws IOException {
    if (directory == null) {
      return List.of(current);
    }
    var classPath = classPath(directory);
    options.require(
        classPath.isPresent(),
        "--baseline " + directory + " contains no jars; specify the lib directory of a build");
    var uncached = current.withoutClassCache();
    return List.of(uncached, uncached.withClassPath(Contender.BASELINE, classPath.orElseThrow()));
  }

  /**
   * Returns the class path of the build in a directory. Also accepts the layout of {@code
   * deploy/compat/build-release}: classes/ beside lib/.
   */
  private static Optional<String> classPath(Path directory) throws IOException {
    var entries = new ArrayList<String>();
    for (var parent : List.of(directory, directory.resolve("lib"))) {
      if (Files.isDirectory(parent)) {
        try (var files = Files.list(parent)) {
          files
              .map(Path::toString)
              .filter(name -> name.endsWith(".jar"))
              .sorted()
              .forEach(entries::add);
        }
      }
    }
    if (entries.isEmpty()) {
      return Optional.empty();
    }
    if (Files.isDirectory(directory.resolve("classes"))) {
      entries.addFirst(directory.resolve("classes").toString());
    }
    return Optional.of(String.join(File.pathSeparator, entries));
  }
}
