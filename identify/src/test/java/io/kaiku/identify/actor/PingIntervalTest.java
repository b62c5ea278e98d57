package io.kaiku.identify.actor;

import static io.kaiku.identify.actor.LoopbackPeers.connect;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.identify.actor.PingModule.Result;
import java.time.Duration;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.pekko.actor.testkit.typed.javadsl.ManualTime;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Runs pings in an actor system whose scheduler never ticks. */
@Tag("system")
class PingIntervalTest {

  /** The actor scheduler would round the interval up to its tick. */
  @Test
  void shortIntervalDoesNotDependOnTheActorScheduler() {
    assertAllEchoed(3, Duration.ofMillis(1));
  }

  @Test
  void noIntervalFollowsTheLastPing() {
    assertAllEchoed(1, Duration.ofSeconds(Long.MAX_VALUE));
  }

  private static void assertAllEchoed(int count, Duration interval) {
    var results = new ConcurrentLinkedQueue<Result>();
    try (var peers = new LoopbackPeers(ManualTime.config())) {
      var module = new PingModule(PingSettings.load());
      var alice = peers.start(1, module);
      var bob = peers.start(2, new PingModule(PingSettings.load()));
      connect(alice, bob);
      Wait.value(module.ping(alice, bob.id(), count, interval, results::add));
    }

    assertThat(results).hasSize(count).allMatch(result -> result instanceof Result.Pong);
  }
}
