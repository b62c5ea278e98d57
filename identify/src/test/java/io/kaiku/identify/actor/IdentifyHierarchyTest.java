package io.kaiku.identify.actor;

import static io.kaiku.identify.actor.LoopbackPeers.connect;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.node.PeerHandle;
import java.time.Duration;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.apache.pekko.actor.Kill;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Identify and ping are siblings under one supervisor, and each recovers without the other. */
class IdentifyHierarchyTest {
  @AutoClose private final LoopbackPeers peers = new LoopbackPeers();
  private final IdentifyModule identify = new IdentifyModule(IdentifySettings.load());
  private final PingModule ping = new PingModule(PingSettings.load());
  private final PeerHandle alice = peers.start(1, identify, ping);
  private final PeerHandle bob =
      peers.start(
          2, new IdentifyModule(IdentifySettings.load()), new PingModule(PingSettings.load()));
  private final Queue<PingModule.Result> results = new ConcurrentLinkedQueue<>();

  @Test
  void bothRunUnderTheIdentifySupervisor() {
    var identifyPath = alice.protocol(identify).current().path();
    var pingPath = alice.protocol(ping).current().path();

    assertThat(identifyPath.toString()).endsWith("/identify/identify");
    assertThat(pingPath.toString()).endsWith("/identify/ping");
    assertThat((Object) pingPath.parent()).isEqualTo(identifyPath.parent());
  }

  @Test
  void crashOfIdentifyLeavesPingRunning() {
    var crashed = new CompletableFuture<Void>();
    identify.onObservedAddress(
        (connection, address) -> {
          if (crashed.complete(null)) {
            throw new IllegalStateException("a crash on purpose");
          }
        });
    var resume = new CompletableFuture<Void>();
    var pings = ping.ping(alice, bob.id(), 2, Duration.ZERO, result -> Wait.value(resume));

    connect(alice, bob);
    Wait.value(crashed);
    assertThat(Wait.value(identify.identify(alice, bob.id())).peer()).isEqualTo(bob.id());

    resume.complete(null);
    Wait.value(pings); // a restart of ping would have failed it
  }

  @Test
  void crashOfPingFailsItsCallsAndLeavesIdentifyRunning() {
    connect(alice, bob);
    Wait.value(identify.identify(alice, bob.id()));
    var identifyActor = alice.protocol(identify).current();
    var pings = ping.ping(alice, bob.id(), 2, Duration.ofHours(1), results::add);
    Wait.untilAsserted(() -> assertThat(results).hasSize(1));

    signal(alice.protocol(ping).current(), Kill.getInstance());

    assertThatThrownBy(() -> Wait.value(pings)).hasMessageContaining("was stopped");
    assertThat(Wait.value(identify.identify(alice, bob.id())).record())
        .as("identify still remembers the last record, so this one is not new")
        .isNull();
    assertThat(alice.protocol(identify).current()).isSameAs(identifyActor);
  }

  @Test
  void pingRequestedWhileNoActorRunsIsServedByTheReplacement() {
    connect(alice, bob);
    var stopped = alice.protocol(ping).current();
    signal(stopped, PoisonPill.getInstance());
    peers.kit().createTestProbe().expectTerminated(stopped, Duration.ofSeconds(20));

    Wait.value(ping.ping(alice, bob.id(), 2, Duration.ZERO, results::add));

    assertThat(results).hasSize(2).hasOnlyElementsOfType(PingModule.Result.Pong.class);
  }

  private static void signal(ActorRef<?> actor, Object message) {
    Adapter.toClassic(actor).tell(message, org.apache.pekko.actor.ActorRef.noSender());
  }
}
