package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PeerFixture;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.stream.IntStream;
import org.apache.pekko.actor.ActorRef;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/**
 * Complete peers on the in-memory transport: gating, pruning, churn, and restarts of the swarm
 * actor.
 */
class SwarmLifecycleTest {

  @AutoClose
  private final PeerFixture peers =
      new PeerFixture(
          """
          kaiku.node.identify-timeout = 1ms  # so that even brief connections get their actors
          kaiku.node.restart { min-backoff = 20ms, max-backoff = 100ms }
          kaiku.swarm.connections { low = 3, high = 5, grace = 0s, prune-interval = 50ms }
          kaiku.swarm.limits.peer.connections.total = 2
          """);

  @Test
  void deniedPeerIsNeitherDialedNorAccepted() {
    PeerHandle alice = peers.start(Keys.of(1));
    PeerHandle bob = peers.start(Keys.of(2));
    PeerFixture.connect(alice, bob);
    Connection connection = alice.swarm().peer(bob.id()).orElseThrow().connections().getFirst();

    alice.swarm().gate(gater -> gater.deny(bob.id()));

    assertThat(Wait.value(connection.closed().toCompletableFuture()).code())
        .isEqualTo(ErrorCode.GATED);
    assertThat(failure(alice.swarm().dial(PeerFixture.address(bob)).toCompletableFuture()))
        .isInstanceOf(SwarmException.DialFailed.class)
        .hasMessageContaining("kaiku.swarm.gater.deny-peers");
    CompletableFuture<Connection> other =
        bob.swarm().dial(PeerFixture.address(alice)).toCompletableFuture();
    Wait.untilAsserted(
        () -> assertThat(other.isCompletedExceptionally() || closed(other)).isTrue());
    assertThat(alice.swarm().peers()).isEmpty();
  }

  @Test
  void pruningKeepsProtectedAndValuablePeers() {
    PeerHandle hub = peers.start(Keys.of(100));
    List<PeerHandle> others = IntStream.range(1, 6).mapToObj(i -> peers.start(Keys.of(i))).toList();
    others.forEach(other -> PeerFixture.connect(hub, other));
    Registration needed = hub.swarm().protect(others.get(0).id());
    hub.swarm().value(others.get(1).id(), 100);
    assertThat(hub.swarm().peers()).hasSize(5);

    PeerFixture.connect(hub, peers.start(Keys.of(6)));

    Wait.untilAsserted(() -> assertThat(hub.swarm().peers()).hasSize(3));
    assertThat(hub.swarm().peer(others.get(0).id())).isPresent();
    assertThat(hub.swarm().peer(others.get(1).id())).isPresent();
    needed.close();
  }

  @Test
  void connectionChurnLeavesNoState() {
    PeerHandle alice = peers.start(Keys.of(1));
    PeerHandle bob = peers.start(Keys.of(2));
    for (int i = 0; i < 200; i++) {
      Connection connection =
          Wait.value(alice.swarm().dial(PeerFixture.address(bob)).toCompletableFuture());
      alice.swarm().disconnect(bob.id(), new Reason(ErrorCode.NO_ERROR, "a test"));
      Wait.value(connection.closed().toCompletableFuture());
    }

    Wait.untilAsserted(
        () -> {
          assertThat(alice.swarm().peers()).isEmpty();
          assertThat(bob.swarm().peers()).isEmpty();
        });
    var known = alice.peerstore().ask((store, nowMs) -> store.snapshot(nowMs).size());
    assertThat(Wait.value(known.toCompletableFuture())).isEqualTo(1);
  }

  /**
   * Each dial succeeds or fails, however often its actor is killed, and dialing works afterwards.
   */
  @Test
  void everyDialCompletesWhileTheSwarmIsKilledRepeatedly() {
    PeerHandle alice = peers.start(Keys.of(1));
    List<PeerHandle> others = IntStream.range(2, 6).mapToObj(i -> peers.start(Keys.of(i))).toList();
    List<CompletableFuture<Connection>> dials = new ArrayList<>();

    for (int round = 0; round < 25; round++) {
      for (PeerHandle other : others) {
        dials.add(alice.swarm().dial(PeerFixture.address(other)).toCompletableFuture());
        alice.swarm().disconnect(other.id(), new Reason(ErrorCode.NO_ERROR, "a test"));
      }
      kill(alice, round % 2 == 0 ? "swarm" : "swarm/remote-*");
    }

    for (CompletableFuture<Connection> dial : dials) {
      String outcome = Wait.value(dial.handle((connection, cause) -> "completed"));
      assertThat(outcome).isEqualTo("completed");
    }
    for (PeerHandle other : others) {
      Wait.untilAsserted(
          () ->
              assertThat(
                      Wait.value(
                          alice.swarm().dial(PeerFixture.address(other)).toCompletableFuture()))
                  .isNotNull());
    }
  }

  private void kill(PeerHandle of, String path) {
    Adapter.toClassic(peers.system)
        .actorSelection("/system/kaiku-" + of.id() + "-*/" + path)
        .tell(PoisonPill.getInstance(), ActorRef.noSender());
  }

  private static boolean closed(CompletableFuture<Connection> dial) {
    return dial.isDone() && dial.join().closed().toCompletableFuture().isDone();
  }

  private static Throwable failure(CompletableFuture<?> stage) {
    Throwable cause =
        Wait.value(
            stage.handle(
                (value, failed) -> failed == null ? new AssertionError("it succeeded") : failed));
    return cause instanceof CompletionException && cause.getCause() != null
        ? cause.getCause()
        : cause;
  }
}
