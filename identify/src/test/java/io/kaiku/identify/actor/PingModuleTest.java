package io.kaiku.identify.actor;

import static io.kaiku.identify.actor.LoopbackPeers.await;
import static io.kaiku.identify.actor.LoopbackPeers.connect;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.identify.actor.PingModule.Result;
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
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class PingModuleTest {
  private final LoopbackPeers world = new LoopbackPeers();
  private final PingSettings settings = PingSettings.load();
  private final PingModule ours = new PingModule(settings);
  private final PingModule theirs = new PingModule(settings);
  private final ConcurrentLinkedQueue<Result> results = new ConcurrentLinkedQueue<>();

  @AfterEach
  void stop() {
    world.close();
  }

  private static Bytes bytes(int size) {
    var bytes = new byte[size];
    IntStream.range(0, size).forEach(i -> bytes[i] = (byte) i);
    return Bytes.wrap(bytes);
  }

  private static RawStream open(PeerHandle from, PeerHandle to) {
    return new RawStream(await(connect(from, to).open(List.of(PingModule.PROTOCOL))));
  }

  @Test
  void measuresRoundTrips() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    connect(alice, bob);
    await(ours.ping(alice, bob.id(), 5, Duration.ZERO, results::add));

    assertThat(results)
        .hasSize(5)
        .allSatisfy(
            result ->
                assertThat(result)
                    .isInstanceOfSatisfying(
                        Result.Pong.class, pong -> assertThat(pong.roundTrip()).isPositive()));
  }

  @Test
  void answersOnOneSubstreamAsOftenAsItIsAsked() {
    var alice = world.start(1);
    var bob = world.start(2, theirs);
    var raw = open(alice, bob);
    raw.write(bytes(32));
    assertThat(await(raw.atLeast(32))).isEqualTo(bytes(32));
    raw.write(bytes(20)).write(bytes(32 * 100 + 12));
    assertThat(await(raw.atLeast(32 * 102)).size()).isEqualTo(32 * 102);
    raw.finish();

    assertThat(await(raw.all()).size()).isEqualTo(32 * 102);
  }

  @Test
  void aSubstreamThatEndsInsideAPingIsReset() {
    var alice = world.start(1);
    var bob = world.start(2, theirs);
    for (int size : List.of(31, 33)) {
      var raw = open(alice, bob);
      raw.write(bytes(size)).finish();

      assertThat(await(raw.substream().closed()).code())
          .as("%d bytes", size)
          .isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    }
  }

  @Test
  void answersTwoSubstreamsOfAPeerAndResetsTheThird() {
    var alice = world.start(1);
    var bob = world.start(2, theirs);
    var first = open(alice, bob);
    var second = open(alice, bob);
    assertThat(await(first.write(bytes(32)).atLeast(32))).isEqualTo(bytes(32));
    assertThat(await(second.write(bytes(32)).atLeast(32))).isEqualTo(bytes(32));
    for (int i = 0; i < 62; i++) {
      assertThat(endOf(connect(alice, bob))).contains("RESOURCE_LIMIT_EXCEEDED");
    }
    assertThat(await(first.write(bytes(32)).atLeast(64)).size()).isEqualTo(64);

    await(first.finish().all());
    world.awaitTrue(() -> assertThat(endOf(connect(alice, bob))).isEqualTo("answered"));
  }

  /** What becomes of another substream to ping on; whether it is reset early or late is a race. */
  private static String endOf(Connection connection) {
    return await(
        connection
            .open(List.of(PingModule.PROTOCOL))
            .thenCompose(
                substream -> {
                  var raw = new RawStream(substream).write(bytes(32));
                  var answered = raw.atLeast(32).thenApply(pong -> "answered");
                  var ended = substream.closed().thenApply(end -> end.code().toString());
                  return answered.applyToEither(ended, first -> first);
                })
            .exceptionally(Throwable::getMessage));
  }

  @Test
  void aWrongAnswerFailsThePingAndTheNextOneOpensASubstreamAnew() {
    var alice = world.start(1, ours);
    var mallory = world.start(3);
    var opened = new AtomicInteger();
    var reset = new ConcurrentLinkedQueue<ErrorCode>();
    var unused =
        mallory
            .swarm()
            .handle(
                List.of(PingModule.PROTOCOL),
                substream -> {
                  opened.incrementAndGet();
                  substream.closed().thenAccept(end -> reset.add(end.code()));
                  new RawStream(substream).write(bytes(32));
                });
    connect(alice, mallory);
    await(ours.ping(alice, mallory.id(), 3, Duration.ZERO, results::add));

    assertThat(results).hasSize(3).allMatch(result -> result instanceof Result.Failed);
    assertThat(opened).hasValue(3);
    world.awaitTrue(() -> assertThat(reset).hasSize(3).containsOnly(ErrorCode.PROTOCOL_VIOLATION));
  }

  @Test
  void aSubstreamThatTheOtherSideEndsBetweenPingsIsNoFailure() {
    var alice = world.start(1, ours);
    var bob = world.start(2);
    var opened = new AtomicInteger();
    var unused =
        bob.swarm()
            .handle(
                List.of(PingModule.PROTOCOL),
                substream -> {
                  opened.incrementAndGet();
                  answerOnce(substream);
                });
    connect(alice, bob);
    await(ours.ping(alice, bob.id(), 3, Duration.ZERO, results::add));

    assertThat(results).hasSize(3).allMatch(result -> result instanceof Result.Pong);
    assertThat(opened).hasValue(3);
  }

  private static void answerOnce(Substream substream) {
    var raw = new RawStream(substream);
    raw.atLeast(32)
        .thenAccept(
            ping -> {
              raw.write(ping);
              raw.finish();
            });
  }

  @Test
  void aPingWithoutAnswerFailsAtItsDeadline() {
    var impatient =
        new PingModule(
            PingSettings.parse(
                ConfigFactory.parseString("deadline = 50ms")
                    .withFallback(ConfigFactory.load().getConfig("kaiku.ping"))));
    var alice = world.start(1, impatient);
    var bob = world.start(2);
    Consumer<Substream> silent = RawStream::new;
    var unused = bob.swarm().handle(List.of(PingModule.PROTOCOL), silent);
    connect(alice, bob);
    await(impatient.ping(alice, bob.id(), 2, Duration.ZERO, results::add));

    assertThat(results).hasSize(2);
    assertThat(results.peek())
        .isInstanceOfSatisfying(
            Result.Failed.class,
            failed -> assertThat(failed.reason()).contains("no answer after 50 ms"));
  }

  @Test
  void aPeerThatCannotBeReachedFailsEveryPing() {
    var alice = world.start(1, ours);
    var gone = world.start(2);
    await(gone.stop());
    await(ours.ping(alice, gone.id(), 2, Duration.ZERO, results::add));

    assertThat(results).hasSize(2).allMatch(result -> result instanceof Result.Failed);
  }

  @Test
  void aPeerWithoutPingFailsEveryPing() {
    var alice = world.start(1, ours);
    var bob = world.start(2);
    connect(alice, bob);

    await(ours.ping(alice, bob.id(), 1, Duration.ZERO, results::add));

    assertThat(results).hasSize(1).allMatch(result -> result instanceof Result.Failed);
  }

  @Test
  void whoeverPingsAPeerWaitsForTheOneBefore() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    connect(alice, bob);
    for (var request :
        IntStream.range(0, 100)
            .mapToObj(i -> ours.ping(alice, bob.id(), 1, Duration.ZERO, results::add))
            .toList()) {
      await(request);
    }

    assertThat(results).hasSize(100).allMatch(result -> result instanceof Result.Pong);
  }

  @Test
  void whoCancelsLetsTheNextOneBegin() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    connect(alice, bob);
    var first = ours.ping(alice, bob.id(), 2, Duration.ofHours(1), results::add);
    var second = ours.ping(alice, bob.id(), 1, Duration.ZERO, results::add);
    world.awaitTrue(() -> assertThat(results).hasSize(1));

    first.toCompletableFuture().cancel(true);

    await(second);
    assertThat(results).hasSize(2).allMatch(result -> result instanceof Result.Pong);
  }

  @Test
  void whoPingsWhenPingIsStoppedIsTold() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    connect(alice, bob);
    var first = ours.ping(alice, bob.id(), 2, Duration.ofHours(1), results::add);
    var second = ours.ping(alice, bob.id(), 2, Duration.ofHours(1), results::add);
    world.awaitTrue(() -> assertThat(results).hasSize(1));

    Adapter.toClassic(alice.protocol(ours).current())
        .tell(PoisonPill.getInstance(), org.apache.pekko.actor.ActorRef.noSender());

    for (var request : List.of(first, second)) {
      assertThatThrownBy(() -> await(request)).hasMessageContaining("was stopped");
    }
  }

  @Test
  void aStoppedPeerPingsNobody() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    await(alice.stop());

    assertThatThrownBy(() -> await(ours.ping(alice, bob.id(), 1, Duration.ZERO, results::add)))
        .hasMessageContaining("was stopped");
  }

  @Test
  void aCallerWhoThrowsFailsAlone() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    connect(alice, bob);
    var actor = alice.protocol(ours).current();
    var broken =
        ours.ping(
            alice,
            bob.id(),
            2,
            Duration.ZERO,
            result -> {
              throw new IllegalStateException("a bug of the caller");
            });
    var sound = ours.ping(alice, bob.id(), 2, Duration.ZERO, results::add);

    assertThatThrownBy(() -> await(broken)).hasMessageContaining("a bug of the caller");
    await(sound);
    assertThat(results).hasSize(2).allMatch(result -> result instanceof Result.Pong);
    assertThat(alice.protocol(ours).current()).isSameAs(actor);
  }

  @Test
  void answersAgainAfterItsActorWasKilled() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    connect(alice, bob);
    var killed = bob.protocol(theirs).current();
    Adapter.toClassic(killed)
        .tell(PoisonPill.getInstance(), org.apache.pekko.actor.ActorRef.noSender());
    world.kit().createTestProbe().expectTerminated(killed);

    await(ours.ping(alice, bob.id(), 1, Duration.ZERO, results::add));
    assertThat(results).hasSize(1).allMatch(result -> result instanceof Result.Pong);
  }

  @Test
  void closesASubstreamOnWhichNothingComes() {
    var hasty =
        new PingModule(
            PingSettings.parse(
                ConfigFactory.parseString("serve.idle = 50ms")
                    .withFallback(ConfigFactory.load().getConfig("kaiku.ping"))));
    var alice = world.start(1);
    var bob = world.start(2, hasty);
    var raw = open(alice, bob);

    assertThat(await(raw.substream().closed()).code()).isEqualTo(ErrorCode.NO_ERROR);
  }

  @Test
  void refusesSettingsThatCannotWork() {
    var reference = ConfigFactory.load().getConfig("kaiku.ping");
    for (var wrong :
        List.of(
            "deadline = 0s", "serve.idle = 0s", "serve.max-per-peer = 0", "serve.max-total = 1")) {
      var config = ConfigFactory.parseString(wrong).withFallback(reference);
      assertThatThrownBy(() -> PingSettings.parse(config))
          .as(wrong)
          .isInstanceOf(IllegalArgumentException.class);
    }
  }
}
