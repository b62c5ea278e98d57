package io.kaiku.compat;

import io.kaiku.streams.Keys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.SortedMap;
import java.util.TreeMap;

/** The processes a, b and c, which keep the topic {@code orders} and can each run any build. */
final class Replicas implements AutoCloseable {
  private final Class<?> program;
  private final Path directory;
  private final String settings;
  private final SortedMap<String, ProbeProcess> running = new TreeMap<>();

  /** Prepares for a probe that takes its name, its data directory, settings, and seeds. */
  Replicas(Class<?> program, Path directory) throws IOException {
    this.program = program;
    this.directory = directory;
    List<String> keepers = new ArrayList<>();
    for (String name : List.of("a", "b", "c")) {
      Path key = Files.createDirectories(directory.resolve(name)).resolve("key");
      keepers.add(Keys.plain(key).loadOrCreate().peerId().toString());
    }
    settings =
        "kaiku.durable.topics.orders { version = 1, delay-leases = off, keepers.eu = "
            + keepers
            + " }";
  }

  SortedMap<String, ProbeProcess> running() {
    return Collections.unmodifiableSortedMap(running);
  }

  /** Starts a replica, after it has stopped any running one with that name. */
  ProbeProcess start(String name, Build build) throws Exception {
    stop(name);
    List<String> arguments =
        new ArrayList<>(List.of(name, directory.resolve(name).toString(), settings));
    for (ProbeProcess seed : running.values()) {
      arguments.add(seed.await("address"));
    }
    ProbeProcess replica = ProbeProcess.probe(build, program, arguments.toArray(String[]::new));
    running.put(name, replica);
    return replica;
  }

  void stop(String name) {
    try (ProbeProcess replica = running.remove(name)) {
      if (replica != null) {
        replica.finish();
      }
    }
  }

  @Override
  public void close() {
    running.values().forEach(ProbeProcess::close);
  }
}
