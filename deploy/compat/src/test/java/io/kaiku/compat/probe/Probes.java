package io.kaiku.compat.probe;

import io.kaiku.lab.faults.Pause;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventLog;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.TopicDefinition;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** What the probes share. Their waits do not expire, because the parent limits each step. */
final class Probes {
  static final String LOOPBACK = "/ip4/127.0.0.1/tcp/0";

  /** For methods that require a timeout. One wait can span the starts of several other probes. */
  static final Duration UNTIL_KILLED = Duration.ofMinutes(30);

  /** Executes the words of a line. */
  interface Command {
    void execute(List<String> words) throws Exception;
  }

  private Probes() {}

  /**
   * Executes each line of the standard input, and prints {@code done LINE} after it. A failure ends
   * the process, even if peers still run.
   */
  static void executeLines(Command command) {
    try (var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8))) {
      for (String line; (line = in.readLine()) != null; print("done", line)) {
        command.execute(List.of(line.split(" ")));
      }
    } catch (Exception | LinkageError e) {
      e.printStackTrace(System.out);
      System.exit(1);
    }
  }

  static <T> T await(CompletionStage<T> stage) {
    return stage.toCompletableFuture().join();
  }

  static void awaitUntil(Callable<Boolean> condition) throws Exception {
    while (!condition.call()) {
      Pause.of(Duration.ofMillis(50));
    }
  }

  /** Waits until the keepers have stored a position after the last event for a subscription. */
  static void awaitHandled(EventLog<?> topic, String subscription) throws Exception {
    awaitUntil(
        () ->
            await(topic.status()).subscriptions().stream()
                .anyMatch(status -> status.name().equals(subscription) && status.lag() == 0));
  }

  /** Declares a replicated topic, which fails until the keepers of its sites know each other. */
  static void awaitDeclared(EventBus bus, TopicDefinition topic) throws Exception {
    awaitUntil(() -> await(bus.catalogue().declare(topic).handle((done, error) -> error == null)));
  }

  static <T> List<Message<T>> replay(EventLog<T> topic) {
    List<Message<T>> messages = new CopyOnWriteArrayList<>();
    await(topic.replay(Start.beginning()).forEach(messages::add));
    return messages;
  }

  /** Returns all events in their order, each as {@code VALUE@OFFSET}. */
  static List<String> valuesAndOffsets(EventLog<String> topic) {
    return replay(topic).stream().map(event -> event.value() + "@" + event.offset()).toList();
  }

  /** Returns the status of a topic, or prints why its keepers do not report it yet. */
  static Optional<LogStatus> statusOf(EventLog<?> topic) {
    try {
      return Optional.of(await(topic.status()));
    } catch (CompletionException e) {
      print("waiting", String.valueOf(e.getCause()));
      return Optional.empty();
    }
  }

  /**
   * Returns whether a group has a leader, and no member lacks an event that another has announced.
   * It compares no counts, because only members of release 1.2 include duplicates in them.
   */
  static boolean hasCaughtUp(LogStatus status) {
    return status.leader().isPresent()
        && status.keepers().stream()
            .allMatch(
                keeper -> keeper.upToDate() && keeper.problem().isEmpty() && keeper.behind() == 0);
  }

  /** Returns whether the members of one release have caught up, and have equally many events. */
  static boolean isReplicated(LogStatus status) {
    return hasCaughtUp(status)
        && status.keepers().stream().map(LogStatus.Keeper::events).distinct().count() == 1;
  }

  static String addressOf(Peer peer) {
    return peer.addresses().getFirst().toString();
  }

  /** Prints a word that identifies the kind of line, and the values separated by spaces. */
  static void print(String word, Object... values) {
    System.out.println(
        Stream.of(values).map(String::valueOf).collect(Collectors.joining(" ", word + " ", "")));
  }
}
