package io.kaiku.lab.bench.soak;

import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.HistoryEntry;
import io.kaiku.lab.faults.HistoryEntry.Kind;
import io.kaiku.lab.faults.LabEvent;
import io.kaiku.lab.faults.Participant;
import io.kaiku.lab.faults.Pause;
import io.kaiku.lab.faults.Traffic;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Short-lived buses, each with a new key. Every visitor subscribes, publishes and calls. In turn,
 * visitors also publish and replay a durable event, join the shared subscription, or serve calls
 * and join the queue group.
 */
final class Visits {
  private static final Logger LOG = LoggerFactory.getLogger(Visits.class);
  private static final List<String> DATA_CENTRES = List.of("eu", "us", "ap");
  private static final Duration STAY = Duration.ofSeconds(2);
  private static final int NUMBERED_EVENTS = 5;

  private final BusSetup setup;
  private final Map<String, List<String>> borders;
  private final Consumer<HistoryEntry> history;
  private final SplittableRandom random;
  private int visits;

  Visits(
      BusSetup setup,
      Map<String, List<String>> borders,
      Consumer<HistoryEntry> history,
      long seed) {
    this.setup = setup;
    this.borders = borders;
    this.history = history;
    this.random = new SplittableRandom(seed);
  }

  /** Runs a visit, which needs the publishers' traffic, and records whether it has failed. */
  void visit(int round) throws InterruptedException {
    String name = "visitor-" + ++visits;
    var event = new LabEvent(name, round, 1);
    history.accept(new HistoryEntry(name, Kind.SENT, Traffic.VISIT, event, 0, 0, 0));
    boolean consumes = visits % 4 == 1;
    // Each site has subscriptions of its own, and the shared one is in us.
    String site =
        consumes && !borders.isEmpty()
            ? "us"
            : DATA_CENTRES.get(random.nextInt(DATA_CENTRES.size()));
    var own =
        new BusSetup(
            site,
            setup.listen(),
            borders.getOrDefault(site, setup.seeds()),
            null,
            setup.settings());
    try (var visitor = new Participant(name, own.start(), history)) {
      await(visitor.subscribe(Traffic.NUMBERED, Traffic.PLAIN));
      await(visitor.firstEvent());
      await(SoakWorker.readyToSend(visitor));
      await(visitor.send(Traffic.CALL, round));
      switch (visits % 8) {
        case 4 -> {
          // Only a few, because keepers remember each stream for hours.
          Instant since = Instant.now().minusSeconds(1);
          Optional<LabEvent> stored = await(visitor.send(Traffic.DURABLE, round));
          if (stored.isPresent()) {
            await(visitor.replayUntil(since, stored.get()));
          }
        }
        case 1, 5 -> stay(SoakWorker.consume(visitor, Traffic.BILLING, !borders.isEmpty()));
        case 2, 6 -> stay(SoakWorker.serve(visitor));
        default -> await(visitor.send(Traffic.PLAIN, round));
      }
      for (int i = 0; i < NUMBERED_EVENTS; i++) {
        // Closing the bus must deliver these.
        var unused = visitor.send(Traffic.NUMBERED, round);
      }
    } catch (ExecutionException | TimeoutException e) {
      LOG.warn("{} has failed", name, e);
      history.accept(new HistoryEntry(name, Kind.FAILED, Traffic.VISIT, event, 0, 0, 0));
    }
  }

  private void stay(CompletionStage<?> ready)
      throws InterruptedException, ExecutionException, TimeoutException {
    await(ready);
    Pause.of(Duration.ofMillis(random.nextLong(STAY.toMillis())));
  }

  private static <T> T await(CompletionStage<T> stage)
      throws InterruptedException, ExecutionException, TimeoutException {
    return stage.toCompletableFuture().get(Participant.TIMEOUT.toSeconds(), TimeUnit.SECONDS);
  }
}
