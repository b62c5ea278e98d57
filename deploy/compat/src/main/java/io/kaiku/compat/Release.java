package io.kaiku.compat;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.compat.probe.Pki;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/**
 * A line of {@code releases.txt}, and the files that are committed for it.
 *
 * @param home the directory {@code deploy/compat}
 */
record Release(Path home, String commit) {

  /** Returns all releases, the newest first. */
  static List<Release> all(Path home) throws IOException {
    return SourceTree.entries(home.resolve("releases.txt")).reversed().stream()
        .map(commit -> new Release(home, commit))
        .toList();
  }

  Path directory() {
    return home.resolve("releases").resolve(commit);
  }

  /** Returns the directory of the key files and other files that the release's code wrote. */
  Path files() {
    return directory().resolve("files");
  }

  /** Returns the event stores and other data that the release's code wrote, if it has keepers. */
  StoredSamples samples() {
    return new StoredSamples(directory().resolve("samples"));
  }

  /**
   * Returns whether it has ordered topics, keeper groups and certificates, which came with 1.1.0.
   */
  boolean hasGroups() throws IOException {
    return SourceTree.entries(directory().resolve("api.txt"))
        .contains("io.kaiku.streams.bus.TopicCatalogue");
  }

  /** Returns the lines without an effect that it signs. Releases after 1.1.0 refuse them. */
  String ineffectivePolicyLines() {
    return commit.equals("0fc4bb79") ? Pki.INEFFECTIVE_LINES : "";
  }

  Path snapshotFile(Surface surface) {
    return directory().resolve(surface.name() + ".txt");
  }

  List<String> snapshot(Surface surface) throws IOException {
    Path file = snapshotFile(surface);
    if (!Files.exists(file)) {
      throw new IOException(file + " is missing; run deploy/compat/run --record " + commit);
    }
    return Files.readAllLines(file);
  }

  /** Returns the incompatible changes that are accepted, as the report prints them. */
  List<String> accepted() throws IOException {
    Path file = directory().resolve("accepted.txt");
    return Files.exists(file) ? SourceTree.entries(file) : List.of();
  }

  /** Builds the release from the git history, unless it is cached. */
  Build build() throws IOException, InterruptedException {
    Process script =
        new ProcessBuilder(home.resolve("build-release").toString(), commit)
            .redirectError(ProcessBuilder.Redirect.INHERIT)
            .start();
    String directory = new String(script.getInputStream().readAllBytes(), UTF_8).strip();
    if (script.waitFor() != 0) {
      throw new IOException("release " + commit + " could not be built");
    }
    return Build.in(Path.of(directory), directory().resolve("api.txt"));
  }
}
