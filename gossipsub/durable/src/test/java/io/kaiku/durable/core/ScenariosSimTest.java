package io.kaiku.durable.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.simkit.SimDisk;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Runs the scripts in {@code scenarios/}, which show how a group behaves. A line with {@code >} is
 * a command, and the indented lines below it are its expected output. Each keeper has the name of
 * its data centre.
 */
class ScenariosSimTest {
  private final Map<String, SimKeeper> keepers = new LinkedHashMap<>();
  private final DurableWorld world = DurableWorld.ordered(1, 3);
  private final SimPublisher publisher = world.addPublisher();
  private SimDisk backup;

  @ParameterizedTest
  @ValueSource(strings = {"failover", "replacement", "restore"})
  void aScriptShowsWhatHappens(String name) throws IOException {
    world.keepers.forEach(keeper -> keepers.put(keeper.dataCentre, keeper));
    List<String> script =
        Files.readAllLines(Path.of("src/test/resources/scenarios", name + ".txt"));
    List<String> actual = new ArrayList<>();
    for (String line : script) {
      if (!line.startsWith("  ")) {
        actual.add(line);
      }
      if (line.startsWith("> ")) {
        List<String> words = List.of(line.split(" "));
        execute(
            words.get(1),
            words.subList(2, words.size()),
            output -> actual.add("  " + withNames(output)));
      }
    }

    Path result = Files.write(Path.of("target", name + ".txt"), actual);
    assertThat(actual).as("the transcript in %s", result).isEqualTo(script);
  }

  private void execute(String command, List<String> arguments, Consumer<String> out) {
    List<SimKeeper> named =
        arguments.stream().filter(keepers::containsKey).map(keepers::get).toList();
    switch (command) {
      case "new" -> arguments.forEach(name -> keepers.put(name, world.addKeeper(name)));
      case "start" -> named.forEach(SimKeeper::start);
      case "kill" -> named.forEach(SimKeeper::kill);
      case "wipe" -> named.forEach(SimKeeper::wipe);
      case "stall", "resume" ->
          named.forEach(keeper -> keeper.isLogStalled = command.equals("stall"));
      case "cut-off" -> world.partition(named.getFirst(), publisher);
      case "heal" -> world.net.heal();
      case "back-up" -> backup = named.getFirst().disk.copy();
      case "restore" -> named.getFirst().restore(backup);
      case "force" -> named.getFirst().force();
      case "plan" ->
          world.operator().perform(world.operator().requestFor(SimOperator.planOf(named, "")));
      case "found" -> world.operator().found(named);
      case "wait" -> world.run(1_000 * Long.parseLong(arguments.getFirst()));
      case "publish" -> {
        publisher.publish(1);
        world.run(1_000);
        acknowledgements(out);
      }
      case "acknowledgements" -> acknowledgements(out);
      case "read" -> read(named.getFirst(), out);
      case "status" -> status(out);
      default -> throw new AssertionError("unknown command " + command);
    }
  }

  private void acknowledgements(Consumer<String> out) {
    while (!publisher.receipts.isEmpty()) {
      out.accept(
          "event "
              + publisher.acknowledged.removeFirst().number()
              + " has offset "
              + publisher.receipts.removeFirst().offset());
    }
    publisher.open.forEach(number -> out.accept("event " + number + " waits"));
    publisher.failures().forEach(out);
  }

  private void read(SimKeeper keeper, Consumer<String> out) {
    var replay = world.startReplay(DurableWorld.TOPIC, DurableWorld.BEGINNING);
    replay.mutedTo = peer -> !peer.equals(keeper.id);
    for (Replay.Event event : world.finish(replay)) {
      if (event instanceof Replay.Events(KeptBatch batch, int from)) {
        out.accept(
            String.format(
                Locale.ROOT,
                "stream %d, offset %d: event %d",
                LogStream.termOf(batch.stream()),
                LogStream.offsetOf(batch.stream(), batch.first()),
                SimPublisher.eventAt(batch.signed(), from).number()));
      }
    }
  }

  private void status(Consumer<String> out) {
    keepers.forEach((name, keeper) -> out.accept(name + ": " + stateOf(keeper)));
    world
        .leader()
        .map(leader -> leader.groupStatus().progress())
        .ifPresent(
            progress ->
                out.accept(
                    "group: "
                        + (progress.isEmpty() ? "healthy" : progress.replaceFirst(";.*", ""))));
  }

  private String stateOf(SimKeeper keeper) {
    return keeper.isAlive()
        ? keeper
            .machine()
            .problem()
            .orElse(roleOf(keeper) + ", holds " + keeper.status().report().getHeld())
        : "down";
  }

  private static String roleOf(SimKeeper keeper) {
    GroupStatus status = keeper.groupStatus();
    if (keeper.log == null) {
      return status.roster() == null ? "waiting" : "lone";
    }
    if (keeper.logFiles.last().listeners().stream()
        .anyMatch(copy -> copy.peer().equals(keeper.id))) {
      return "listener";
    }
    return status.leader() == null ? "knows no leader" : keeper.log.leads() ? "leader" : "follower";
  }

  private String withNames(String text) {
    String named = text;
    for (SimKeeper keeper : world.keepers) {
      named = named.replace(keeper.id.toString(), keeper.dataCentre);
    }
    return named;
  }
}
