package io.kaiku.compat;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * A line of {@code releases.txt}, and the files that are committed for it. Every release has its
 * stored data, but only the newest has snapshots of its interfaces.
 *
 * @param home the directory {@code deploy/compat}
 */
record Release(Path home, String commit, String version) {

  /** Returns all releases, the newest first. */
  static List<Release> all(Path home) throws IOException {
    return SourceTree.entries(home.resolve("releases.txt")).reversed().stream()
        .map(line -> line.split(" +"))
        .map(words -> new Release(home, words[0], words[1]))
        .toList();
  }

  static Release newest(Path home) throws IOException {
    return all(home).getFirst();
  }

  private Path directory() {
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
   * Returns what the working tree must find in a sample: what the release itself has found, with
   * those changes of {@code changed-findings.txt} whose item a later upgrade step names.
   */
  List<String> expectedIn(String sample) throws IOException {
    List<String> lines = new ArrayList<>(samples().found(sample));
    UpgradeSteps steps = upgradeSteps();
    for (String entry : SourceTree.entries(home.resolve("changed-findings.txt"))) {
      String[] columns = entry.split(" {2,}");
      if (columns[0].equals(sample) && steps.names().contains(columns[1])) {
        lines.replaceAll(line -> line.replaceFirst(columns[2], columns[3]));
      }
    }
    return lines;
  }

  /** Returns the file that describes all that the release offers of a surface. */
  Path offeredFile(Surface surface) {
    return directory().resolve("offered").resolve(surface.name() + ".txt");
  }

  /** Returns the file that lists the items of a surface that the release's documentation shows. */
  Path documentedFile(Surface surface) {
    return directory().resolve("documented").resolve(surface.name() + ".txt");
  }

  List<String> offered(Surface surface) throws IOException {
    return Files.readAllLines(offeredFile(surface));
  }

  List<String> documented(Surface surface) throws IOException {
    return Files.readAllLines(documentedFile(surface));
  }

  /** Returns the steps of all later versions, from the changelog of the working tree. */
  UpgradeSteps upgradeSteps() throws IOException {
    return UpgradeSteps.after(version, Files.readString(home.resolve("../../CHANGELOG.md")));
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
    return Build.in(Path.of(directory));
  }
}
