package io.kaiku.swarm.dial;

import static io.kaiku.swarm.FakePeerIds.peer;
import static io.kaiku.swarm.FakePeerIds.publicAddress;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.swarm.dial.DialCommand.AttemptFailed;
import io.kaiku.swarm.dial.DialCommand.Dial;
import io.kaiku.swarm.dial.DialCommand.Established;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * Random requests on a random network. Every request gets exactly one result, every established
 * connection is used, kept or closed, all limits hold, and no state remains at the end.
 */
class DialerFuzzTest {
  private static final int PEERS = 12;

  static IntStream seeds() {
    return IntStream.range(0, 300);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void everyRequestCompletesAndNothingLeaks(int seed) {
    new World(seed).run();
  }

  /**
   * A runtime that honours the contract of {@link DialEvent} but responds in random order and at
   * random times.
   */
  private static final class World {
    private final Random random;
    private final DialConfig config;
    private final DialerDriver driver;
    private final TreeSet<Long> waiting = new TreeSet<>();
    private final TreeMap<Long, DialEvent.StartAttempt> attempts = new TreeMap<>();
    private final TreeMap<Long, DialEvent.Resolve> resolutions = new TreeMap<>();
    private final TreeSet<Long> stopped = new TreeSet<>();
    private final TreeMap<Long, PeerId> established = new TreeMap<>();
    private int handled;
    private long requestId;

    World(int seed) {
      random = new Random(seed);
      int attemptsAtOnce = 1 + random.nextInt(10);
      config =
          DialerDriver.config(
              new DialConfig.Concurrency(attemptsAtOnce, 1 + random.nextInt(attemptsAtOnce), 6, 4),
              new DialConfig.BackOff(
                  Duration.ofSeconds(5), Duration.ofSeconds(1), Duration.ofMinutes(5), 20),
              new DialConfig.Names(8, 2, random.nextBoolean()));
      driver = new DialerDriver(config);
    }

    void run() {
      for (int step = 0; step < 400; step++) {
        act();
        processEvents();
      }
      finish();
    }

    private void act() {
      switch (random.nextInt(10)) {
        case 0, 1, 2 -> dial();
        case 3 -> pick(waiting).ifPresent(this::cancel);
        case 4, 5 -> pick(attempts.keySet()).ifPresent(this::completeAttempt);
        case 6 -> pick(resolutions.keySet()).ifPresent(this::completeLookup);
        case 7 -> driver.connected(peer(random.nextInt(PEERS)), random.nextInt(4) == 0);
        case 8 -> driver.advance(random.nextInt(400));
        default -> driver.advance(random.nextInt(5_000));
      }
    }

    private void dial() {
      List<Multiaddr> addresses = new ArrayList<>();
      for (int i = random.nextInt(6); i > 0; i--) {
        addresses.add(randomAddress());
      }
      DialTarget target =
          random.nextInt(5) == 0 && !addresses.isEmpty()
              ? new DialTarget.AnyPeerAt(addresses.getFirst())
              : new DialTarget.Peer(peer(random.nextInt(PEERS)));
      waiting.add(++requestId);
      driver.command(new Dial(requestId, target, addresses, List.of(), random.nextInt(4) == 0));
    }

    private Multiaddr randomAddress() {
      return switch (random.nextInt(6)) {
        case 0 -> Multiaddr.of("/dns4/n" + random.nextInt(5) + ".example/tcp/1");
        case 1 -> Multiaddr.of("/ip4/0.0.0.0/tcp/" + random.nextInt(3));
        case 2 -> Multiaddr.of("/ip4/10.0.0." + random.nextInt(5) + "/tcp/1");
        case 3 -> publicAddress(random.nextInt(9)).withPeerId(peer(random.nextInt(PEERS)));
        default -> publicAddress(random.nextInt(9));
      };
    }

    private void cancel(long waiter) {
      waiting.remove(waiter);
      driver.command(new DialCommand.Cancel(waiter));
    }

    private void completeAttempt(long id) {
      DialEvent.StartAttempt attempt = attempts.remove(id);
      if (random.nextInt(3) > 0) {
        AttemptError error = List.of(AttemptError.values()).get(random.nextInt(6));
        driver.command(new AttemptFailed(id, error, "no luck", Optional.empty()));
      } else {
        PeerId remote =
            attempt.expected().isPresent() && random.nextInt(8) > 0
                ? attempt.expected().get()
                : peer(random.nextInt(PEERS));
        established.put(id, remote);
        driver.command(new Established(id, remote));
      }
    }

    private void completeLookup(long id) {
      resolutions.remove(id);
      if (random.nextBoolean()) {
        driver.command(new DialCommand.ResolveFailed(id, "no such name"));
      } else {
        List<Multiaddr> found = new ArrayList<>();
        for (int i = random.nextInt(12); i > 0; i--) {
          found.add(randomAddress());
        }
        driver.command(new DialCommand.Resolved(id, found));
      }
    }

    /** Processes the dialer's new events and checks that each is valid. */
    private void processEvents() {
      for (; handled < driver.events.size(); handled++) {
        DialEvent event = driver.events.get(handled);
        switch (event) {
          case DialEvent.StartAttempt attempt -> attempts.put(attempt.attemptId(), attempt);
          case DialEvent.StopAttempt(long id) -> assertThat(stopped.add(id)).as("%s", id).isTrue();
          case DialEvent.Resolve resolve -> resolutions.put(resolve.lookupId(), resolve);
          case DialEvent.CloseConnection(long id) -> assertThat(established.remove(id)).isNotNull();
          case DialEvent.KeepConnection(long id, PeerId peer) ->
              assertThat(established.remove(id)).isEqualTo(peer);
          case DialEvent.Succeeded won -> {
            won.requestIds().forEach(this::completed);
            won.attemptId()
                .ifPresent(id -> assertThat(established.remove(id)).isEqualTo(won.peer()));
          }
          case DialEvent.Failed failed -> {
            failed.requestIds().forEach(this::completed);
            assertThat(failed.failure().message()).hasSizeBetween(20, 6_000);
          }
          case DialEvent.WrongPeer wrong -> assertThat(wrong.expected()).isNotNull();
        }
      }
      assertThat(established).as("every connection is used, kept or closed").isEmpty();
      checkLimits();
    }

    private void completed(long requestId) {
      assertThat(waiting.remove(requestId)).as("request %s", requestId).isTrue();
    }

    private void checkLimits() {
      Dialer.Stats stats = driver.dialer.stats();
      assertThat(stats.attempts()).isLessThanOrEqualTo(config.concurrency().attempts());
      assertThat(stats.dials()).isLessThanOrEqualTo(config.concurrency().maxDials());
      assertThat(stats.waiters()).isEqualTo(waiting.size());
      assertThat(stats.backingOff()).isLessThanOrEqualTo(config.backOff().maxAddresses());
      long live = attempts.keySet().stream().filter(id -> !stopped.contains(id)).count();
      assertThat(stats.attempts()).as("attempts in flight").isEqualTo((int) live);
    }

    /** Checks that every request times out even if the dialer gets no more responses. */
    private void finish() {
      driver.advance(config.timeout().toMillis());
      processEvents();
      assertThat(waiting).isEmpty();
      for (Map.Entry<Long, DialEvent.StartAttempt> late : Map.copyOf(attempts).entrySet()) {
        established.put(late.getKey(), peer(1));
        driver.command(new Established(late.getKey(), peer(1)));
        attempts.remove(late.getKey());
        processEvents();
      }
      Dialer.Stats stats = driver.dialer.stats();
      assertThat(stats).isEqualTo(new Dialer.Stats(0, 0, 0, 0, stats.backingOff()));
    }

    private Optional<Long> pick(Set<Long> from) {
      List<Long> all = List.copyOf(from);
      return all.isEmpty() ? Optional.empty() : Optional.of(all.get(random.nextInt(all.size())));
    }
  }
}
