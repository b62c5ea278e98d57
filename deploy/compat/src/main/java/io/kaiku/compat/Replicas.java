package io.kaiku.compat;

import io.kaiku.streams.Keys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;

/** The keepers of the topic {@code orders} and their clients, which can each run any build. */
final class Replicas implements AutoCloseable {
  private final Class<?> program;
  private final Path directory;
  private final String settings;
  private final SortedMap<String, ProbeProcess> running = new TreeMap<>();

  /**
   * Prepares the keepers a, b and c for a probe that takes its name, its data directory, settings,
   * and seeds.
   */
  Replicas(Class<?> program, Path directory) throws IOException {
    this(program, directory, List.of("a", "b", "c"));
  }

  /** Prepares the given keepers. Without any, the topic is not in the settings. */
  Replicas(Class<?> program, Path directory, List<String> keeperNames) throws IOException {
    this.program = program;
    this.directory = directory;
    List<String> keepers = new ArrayList<>();
    for (String name : keeperNames) {
      keepers.add(idOf(name));
    }
    settings =
        keepers.isEmpty()
            ? ""
            : "kaiku.durable.topics.orders { version = 1, delay-leases = off, keepers.eu = "
                + keepers
                + " }";
  }

  String idOf(String name) throws IOException {
    Path key = Files.createDirectories(directory.resolve(name)).resolve("key");
    return Keys.plain(key).loadOrCreate().peerId().toString();
  }

  SortedMap<String, ProbeProcess> running() {
    return Collections.unmodifiableSortedMap(running);
  }

  /** Starts a replica, after it has stopped any running one with that name. */
  ProbeProcess start(String name, Build build) throws Exception {
    return start(name, build, "");
  }

  ProbeProcess start(String name, Build build, String moreSettings) throws Exception {
    stop(name);
    List<String> arguments =
        new ArrayList<>(
            List.of(name, directory.resolve(name).toString(), settings + "\n" + moreSettings));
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

  /** Returns the last warnings of the running replicas, each after a line break. */
  String warnings() {
    var text = new StringBuilder();
    running.forEach(
        (name, replica) ->
            replica
                .warnings()
                .forEach(line -> text.append('\n').append(name).append(": ").append(line)));
    return text.toString();
  }

  /** Sends SIGKILL to a running replica. */
  void kill(String name) {
    Objects.requireNonNull(running.remove(name)).close();
  }

  @Override
  public void close() {
    running.values().forEach(ProbeProcess::close);
  }
}
