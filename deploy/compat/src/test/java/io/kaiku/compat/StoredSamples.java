package io.kaiku.compat;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.compat.probe.Samples;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/**
 * The data that a release has written with {@link Samples}, and what that release has found when it
 * read the data again. Every later build must find the same, except where an upgrade step announces
 * a change.
 *
 * <p>Events, records, grants, cards and certificates expire, so libfaketime sets the reader's clock
 * to an hour after the data was written.
 */
record StoredSamples(Path directory) {
  private static final String DATA = "data";
  private static final String DUMP = "database.sql";
  private static final String WRITTEN = "written.txt";
  private static final String FOUND = "found";

  boolean exist() {
    return Files.exists(directory.resolve(FOUND));
  }

  /**
   * Records the samples of a release.
   *
   * @param database the JDBC URL of an empty database, with only parameters that libpq also has
   * @param work an empty directory
   */
  void record(Build release, String database, Path work) throws Exception {
    try (var writer = start(release, Map.of(), database, work)) {
      for (String name : Samples.NAMES) {
        writer.execute("write " + name);
      }
      writer.finish();
    }
    // A store creates its reserve of disk space again, which is 16 MiB of noise.
    for (Path file : SourceTree.files(work)) {
      if (file.endsWith("reserve")) {
        Files.delete(file);
      }
    }
    SourceTree.copyOwnerOnly(work, directory.resolve(DATA));
    Files.writeString(directory.resolve(WRITTEN), Instant.now() + "\n");
    runOnDump("pg_dump", database, "--no-owner");
    Map<String, List<String>> found = read(release, Samples.NAMES, database, work);
    Files.createDirectories(directory.resolve(FOUND));
    for (var sample : found.entrySet()) {
      Files.write(fileOf(sample.getKey()), sample.getValue());
    }
  }

  /** Returns the names of the samples that the release has recorded. */
  List<String> names() throws IOException {
    try (var samples = Files.list(directory.resolve(DATA))) {
      return samples.map(sample -> sample.getFileName().toString()).sorted().toList();
    }
  }

  /** Returns what the release itself has found in a sample. */
  List<String> found(String name) throws IOException {
    return Files.readAllLines(fileOf(name));
  }

  /** Restores all samples into an empty database and directory. */
  void restore(String database, Path work) throws IOException, InterruptedException {
    restoreFiles(work);
    runOnDump("psql", database, "--set=ON_ERROR_STOP=1");
  }

  void restoreFiles(Path work) throws IOException {
    SourceTree.copyOwnerOnly(directory.resolve(DATA), work);
  }

  /** Returns what a build finds in some of the restored samples, by their names. */
  Map<String, List<String>> read(Build build, List<String> names, String database, Path work)
      throws Exception {
    return readAfter(Duration.ofHours(1), build, names, database, work);
  }

  /** Reads the samples with a clock that is some time after their recording. */
  Map<String, List<String>> readAfter(
      Duration age, Build build, List<String> names, String database, Path work) throws Exception {
    Instant time = Instant.parse(Files.readString(directory.resolve(WRITTEN)).strip()).plus(age);
    long offset = Duration.between(Instant.now(), time).toSeconds();
    Map<String, String> clock =
        Map.of(
            "LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1",
            "FAKETIME", String.format(Locale.ROOT, "%+d", offset),
            "FAKETIME_DONT_FAKE_MONOTONIC", "1",
            "FAKETIME_FORCE_MONOTONIC_FIX", "0");
    try (var reader = start(build, clock, database, work)) {
      if (Duration.between(time, Instant.parse(reader.await("time"))).toHours() != 0) {
        throw new IllegalStateException(
            "the reader's clock was not set; install the package libfaketime");
      }
      Map<String, List<String>> found = new LinkedHashMap<>();
      for (String name : names) {
        found.put(name, reader.execute("read " + name, "found").stream().sorted().toList());
      }
      reader.finish();
      return found;
    }
  }

  private static ProbeProcess start(
      Build build, Map<String, String> environment, String database, Path work) throws Exception {
    String brokerClassPath = System.getProperty("java.class.path");
    return ProbeProcess.probe(
        build, environment, Samples.class, work.toString(), database, brokerClassPath);
  }

  private Path fileOf(String name) {
    return directory.resolve(FOUND).resolve(name + ".txt");
  }

  private void runOnDump(String program, String database, String option)
      throws IOException, InterruptedException {
    Process process =
        new ProcessBuilder(
                program,
                option,
                "--file=" + directory.resolve(DUMP),
                "--dbname=" + database.substring("jdbc:".length()))
            .redirectErrorStream(true)
            .start();
    String output = new String(process.getInputStream().readAllBytes(), UTF_8);
    if (process.waitFor() != 0) {
      throw new IOException(program + " failed: " + output);
    }
  }
}
