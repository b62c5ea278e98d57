package io.kaiku.compat;

import io.kaiku.streams.Keys;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;

/** The keepers of the topic {@code orders} and their clients, which can each run any build. */
final class Replicas implements AutoCloseable {
  static final List<String> KEEPERS = List.of("a", "b", "c");

  private final Class<?> program;
  private final WorkDirectory work = new WorkDirectory();
  final Path directory = work.path();
  private final String settings;
  private final SortedMap<String, ProbeProcess> running = new TreeMap<>();

  /**
   * Prepares the keepers a, b and c for a probe that takes its name, its data directory, settings,
   * and seeds.
   */
  Replicas(Class<?> program) throws IOException {
    this(program, KEEPERS);
  }

  /** Prepares the given keepers. Without any, the topic is not in the settings. */
  Replicas(Class<?> program, List<String> keeperNames) throws IOException {
    this.program = program;

    List<String> keepers = new ArrayList<>();
    for (String name : keeperNames) {
      keepers.add(idOf(name));
    }
    settings =
        keepers.isEmpty()
            ? ""
            : "kaiku.durable.topics.orders { version = 1, delay-leases = off, keepers.eu = "
                + keepers
                + " }\nkaiku.durable.catalogue { enabled = on, managers = all }";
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

  /** Starts all keepers with publisher order, and converts their topic as before an upgrade. */
  void startGroup(Build release) throws Exception {
    List<String> ids = new ArrayList<>();
    for (String name : KEEPERS) {
      start(name, release);
      ids.add("eu=" + idOf(name));
    }
    require(release, "group found " + String.join(" ", ids), "healthy");
    require(release, "topics convert orders", "has one order");
  }

  /** Runs the command of a build against the running replicas, and returns its output. */
  List<String> command(Build build, String words) throws Exception {
    List<String> arguments = new ArrayList<>(List.of(words.split(" ")));
    for (ProbeProcess seed : running.values()) {
      arguments.addAll(List.of("--seed", seed.await("address")));
    }
    try (var command = ProbeProcess.start(build, Map.of(), "io.kaiku.app.Main", arguments)) {
      return command.awaitOutput();
    }
  }

  void require(Build build, String words, String result) throws Exception {
    List<String> output = command(build, words);
    if (output.stream().noneMatch(line -> line.contains(result))) {
      throw new IllegalStateException("kaiku " + words + " has failed: " + output + warnings());
    }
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
  public void close() throws IOException {
    running.values().forEach(ProbeProcess::close);
    work.close();
  }
}
