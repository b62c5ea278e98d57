package io.kaiku.identify.actor;

import static io.kaiku.identify.actor.LoopbackPeers.connect;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.identify.actor.PingModule.Result;
import io.kaiku.identify.core.Ping;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.PeerHandle;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class PingModuleTest {
  @AutoClose private final LoopbackPeers peers = new LoopbackPeers();
  private final PingSettings settings = PingSettings.load();
  private final PingModule aliceModule = new PingModule(settings);
  private final PingModule bobModule = new PingModule(settings);
  private final ConcurrentLinkedQueue<Result> results = new ConcurrentLinkedQueue<>();

  private static Bytes bytes(int size) {
    var bytes = new byte[size];
    IntStream.range(0, size).forEach(i -> bytes[i] = (byte) i);
    return Bytes.wrap(bytes);
  }

  private static RawStream open(PeerHandle from, PeerHandle to) {
    return new RawStream(Wait.value(connect(from, to).open(List.of(Ping.PROTOCOL))));
  }

  @Test
  void measuresRoundTrips() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    connect(alice, bob);
    Wait.value(aliceModule.ping(alice, bob.id(), 5, Duration.ZERO, results::add));

    assertThat(results)
        .hasSize(5)
        .allSatisfy(
            result ->
                assertThat(result)
                    .isInstanceOfSatisfying(
                        Result.Pong.class, pong -> assertThat(pong.roundTrip()).isPositive()));
  }

  @Test
  void echoesManyPingsOnOneStream() {
    var alice = peers.start(1);
    var bob = peers.start(2, bobModule);
    var raw = open(alice, bob);
    raw.write(bytes(32));
    assertThat(Wait.value(raw.readAtLeast(32))).isEqualTo(bytes(32));
    raw.write(bytes(20)).write(bytes(32 * 100 + 12));
    assertThat(Wait.value(raw.readAtLeast(32 * 102)).size()).isEqualTo(32 * 102);
    raw.closeWrite();

    assertThat(Wait.value(raw.readToEnd()).size()).isEqualTo(32 * 102);
  }

  @Test
  void resetsAStreamThatEndsInsideAPing() {
    var alice = peers.start(1);
    var bob = peers.start(2, bobModule);
    for (int size : List.of(31, 33)) {
      var raw = open(alice, bob);
      raw.write(bytes(size)).closeWrite();

      assertThat(Wait.value(raw.substream().closed()).code())
          .as("%d bytes", size)
          .isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    }
  }

  @Test
  void servesTwoStreamsPerPeerAndResetsTheThird() {
    var alice = peers.start(1);
    var bob = peers.start(2, bobModule);
    var first = open(alice, bob);
    var second = open(alice, bob);
    assertThat(Wait.value(first.write(bytes(32)).readAtLeast(32))).isEqualTo(bytes(32));
    assertThat(Wait.value(second.write(bytes(32)).readAtLeast(32))).isEqualTo(bytes(32));
    for (int i = 0; i < 62; i++) {
      assertThat(outcomeOfAnotherStream(connect(alice, bob))).contains("RESOURCE_LIMIT_EXCEEDED");
    }
    assertThat(Wait.value(first.write(bytes(32)).readAtLeast(64)).size()).isEqualTo(64);

    Wait.value(first.closeWrite().readToEnd());
    Wait.untilAsserted(
        () -> assertThat(outcomeOfAnotherStream(connect(alice, bob))).isEqualTo("answered"));
  }

  /**
   * Pings on a new stream and returns "answered" or the error. A reset may arrive during or after
   * negotiation.
   */
  private static String outcomeOfAnotherStream(Connection connection) {
    return Wait.value(
        connection
            .open(List.of(Ping.PROTOCOL))
            .thenCompose(
                substream -> {
                  var raw = new RawStream(substream).write(bytes(32));
                  var answered = raw.readAtLeast(32).thenApply(pong -> "answered");
                  var ended = substream.closed().thenApply(end -> end.code().toString());
                  return answered.applyToEither(ended, first -> first);
                })
            .exceptionally(Throwable::getMessage));
  }

  @Test
  void wrongEchoFailsThePingAndTheNextPingOpensANewStream() {
    var alice = peers.start(1, aliceModule);
    var mallory = peers.start(3);
    var opened = new AtomicInteger();
    var reset = new ConcurrentLinkedQueue<ErrorCode>();
    var unused =
        mallory
            .swarm()
            .handle(
                List.of(Ping.PROTOCOL),
                substream -> {
                  opened.incrementAndGet();
                  substream.closed().thenAccept(end -> reset.add(end.code()));
                  new RawStream(substream).write(bytes(32));
                });
    connect(alice, mallory);
    Wait.value(aliceModule.ping(alice, mallory.id(), 3, Duration.ZERO, results::add));

    assertThat(results).hasSize(3).allMatch(result -> result instanceof Result.Failed);
    assertThat(opened).hasValue(3);
    Wait.untilAsserted(
        () -> assertThat(reset).hasSize(3).containsOnly(ErrorCode.PROTOCOL_VIOLATION));
  }

  @Test
  void reopensAStreamThatWasClosedBetweenPings() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2);
    var opened = new AtomicInteger();
    var unused =
        bob.swarm()
            .handle(
                List.of(Ping.PROTOCOL),
                substream -> {
                  opened.incrementAndGet();
                  echoOnce(substream);
                });
    connect(alice, bob);
    Wait.value(aliceModule.ping(alice, bob.id(), 3, Duration.ZERO, results::add));

    assertThat(results).hasSize(3).allMatch(result -> result instanceof Result.Pong);
    assertThat(opened).hasValue(3);
  }

  private static void echoOnce(Substream substream) {
    var raw = new RawStream(substream);
    raw.readAtLeast(32)
        .thenAccept(
            ping -> {
              raw.write(ping);
              raw.closeWrite();
            });
  }

  @Test
  void timesOutWithoutAResponse() {
    var shortTimeout =
        new PingModule(
            PingSettings.parse(
                ConfigFactory.parseString("timeout = 50ms")
                    .withFallback(ConfigFactory.load().getConfig("kaiku.ping"))));
    var alice = peers.start(1, shortTimeout);
    var bob = peers.start(2);
    Consumer<Substream> silent = RawStream::new;
    var unused = bob.swarm().handle(List.of(Ping.PROTOCOL), silent);
    connect(alice, bob);
    Wait.value(shortTimeout.ping(alice, bob.id(), 2, Duration.ZERO, results::add));

    assertThat(results).hasSize(2);
    assertThat(results.peek())
        .isInstanceOfSatisfying(
            Result.Failed.class,
            failed -> assertThat(failed.reason()).contains("no response within 50 ms"));
  }

  @Test
  void aPeerThatCannotBeReachedFailsEveryPing() {
    var alice = peers.start(1, aliceModule);
    var stopped = peers.start(2);
    Wait.value(stopped.stop());
    Wait.value(aliceModule.ping(alice, stopped.id(), 2, Duration.ZERO, results::add));

    assertThat(results).hasSize(2).allMatch(result -> result instanceof Result.Failed);
  }

  @Test
  void aPeerWithoutPingFailsEveryPing() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2);
    connect(alice, bob);

    Wait.value(aliceModule.ping(alice, bob.id(), 1, Duration.ZERO, results::add));

    assertThat(results).hasSize(1).allMatch(result -> result instanceof Result.Failed);
  }

  @Test
  void concurrentCallsForOnePeerRunInSequence() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    connect(alice, bob);
    for (var request :
        IntStream.range(0, 100)
            .mapToObj(i -> aliceModule.ping(alice, bob.id(), 1, Duration.ZERO, results::add))
            .toList()) {
      Wait.value(request);
    }

    assertThat(results).hasSize(100).allMatch(result -> result instanceof Result.Pong);
  }

  @Test
  void cancellingACallStartsTheNextOne() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    connect(alice, bob);
    var first = aliceModule.ping(alice, bob.id(), 2, Duration.ofHours(1), results::add);
    var second = aliceModule.ping(alice, bob.id(), 1, Duration.ZERO, results::add);
    Wait.untilAsserted(() -> assertThat(results).hasSize(1));

    first.toCompletableFuture().cancel(true);

    Wait.value(second);
    assertThat(results).hasSize(2).allMatch(result -> result instanceof Result.Pong);
  }

  @Test
  void pendingCallsFailWhenTheActorStops() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    connect(alice, bob);
    var first = aliceModule.ping(alice, bob.id(), 2, Duration.ofHours(1), results::add);
    var second = aliceModule.ping(alice, bob.id(), 2, Duration.ofHours(1), results::add);
    Wait.untilAsserted(() -> assertThat(results).hasSize(1));

    Adapter.toClassic(alice.protocol(aliceModule).current())
        .tell(PoisonPill.getInstance(), org.apache.pekko.actor.ActorRef.noSender());

    for (var request : List.of(first, second)) {
      assertThatThrownBy(() -> Wait.value(request)).hasMessageContaining("was stopped");
    }
  }

  @Test
  void failsAfterTheLocalPeerStopped() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    Wait.value(alice.stop());

    assertThatThrownBy(
            () -> Wait.value(aliceModule.ping(alice, bob.id(), 1, Duration.ZERO, results::add)))
        .hasMessageContaining("was stopped");
  }

  @Test
  void throwingListenerFailsOnlyItsOwnCall() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    connect(alice, bob);
    var actor = alice.protocol(aliceModule).current();
    var broken =
        aliceModule.ping(
            alice,
            bob.id(),
            2,
            Duration.ZERO,
            result -> {
              throw new IllegalStateException("a bug of the caller");
            });
    var healthy = aliceModule.ping(alice, bob.id(), 2, Duration.ZERO, results::add);

    assertThatThrownBy(() -> Wait.value(broken)).hasMessageContaining("a bug of the caller");
    Wait.value(healthy);
    assertThat(results).hasSize(2).allMatch(result -> result instanceof Result.Pong);
    assertThat(alice.protocol(aliceModule).current()).isSameAs(actor);
  }

  @Test
  void respondsAgainAfterItsActorWasKilled() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    connect(alice, bob);
    var killed = bob.protocol(bobModule).current();
    Adapter.toClassic(killed)
        .tell(PoisonPill.getInstance(), org.apache.pekko.actor.ActorRef.noSender());
    peers.kit().createTestProbe().expectTerminated(killed);

    Wait.value(aliceModule.ping(alice, bob.id(), 1, Duration.ZERO, results::add));
    assertThat(results).hasSize(1).allMatch(result -> result instanceof Result.Pong);
  }

  @Test
  void closesAnIdleStream() {
    var shortIdle =
        new PingModule(
            PingSettings.parse(
                ConfigFactory.parseString("serve.idle-timeout = 50ms")
                    .withFallback(ConfigFactory.load().getConfig("kaiku.ping"))));
    var alice = peers.start(1);
    var bob = peers.start(2, shortIdle);
    var raw = open(alice, bob);

    assertThat(Wait.value(raw.substream().closed()).code()).isEqualTo(ErrorCode.NO_ERROR);
  }

  @Test
  void rejectsInvalidSettings() {
    var reference = ConfigFactory.load().getConfig("kaiku.ping");
    for (var invalid :
        List.of(
            "timeout = 0s",
            "serve.idle-timeout = 0s",
            "serve.max-per-peer = 0",
            "serve.max-total = 1")) {
      var config = ConfigFactory.parseString(invalid).withFallback(reference);
      assertThatThrownBy(() -> PingSettings.parse(config))
          .as(invalid)
          .isInstanceOf(IllegalArgumentException.class);
    }
  }
}
