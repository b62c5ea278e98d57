package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** When a node counts as having joined its network. */
class ReadinessCheckTest {
  private final AtomicLong nanos = new AtomicLong();

  @Test
  void theFirstNodeOfANetworkIsReadyUntilItIsGivenSeeds(@TempDir Path directory) {
    try (var peer = peer().dataFolder(directory).startBlocking()) {
      var hasSeeds = new AtomicBoolean();
      var readiness = new ReadinessCheck(peer, hasSeeds::get, nanos::get);
      assertThat(reason(readiness)).isEmpty();

      hasSeeds.set(true);
      assertThat(reason(readiness).orElseThrow()).contains("no seed or other peer is connected");
    }
  }

  @Test
  void aNodeThatDiscoversPeersIsReadyOnlyWithAConnection() {
    var absent =
        "/ip4/127.0.0.1/tcp/1/p2p/"
            + Identity.generate(KeyType.ED25519, new SecureRandom()).peerId();
    try (var other = peer().startBlocking()) {
      needsAConnection(other, builder -> builder.rendezvous(absent), "rendezvous point");
      needsAConnection(other, builder -> builder.relays(absent), "relay");
    }
  }

  private void needsAConnection(Peer other, UnaryOperator<PeerBuilder> discovery, String named) {
    try (var peer = discovery.apply(peer()).startBlocking()) {
      var readiness = new ReadinessCheck(peer, () -> false, nanos::get);
      nanos.addAndGet(ReadinessCheck.REJOIN_TIMEOUT.toNanos());
      assertThat(reason(readiness).orElseThrow()).contains(named);

      Wait.value(peer.connect(other.addresses().getFirst()));
      assertThat(reason(readiness)).isEmpty();
    }
  }

  /** Checked on the settings, because a real peer would send multicast to the test's network. */
  @Test
  void mdnsNeedsAConnection() {
    var defaults = ConfigFactory.load();
    var lan = ConfigFactory.parseString("kaiku.mdns.enabled = on").withFallback(defaults);

    assertThat(ReadinessCheck.discoveryFailure(defaults)).isEmpty();
    assertThat(ReadinessCheck.discoveryFailure(lan).orElseThrow()).contains("local network");
  }

  @Test
  void aRestartedNodeWaitsForItsStoredPeersForALimitedTime(@TempDir Path directory) {
    try (var other = peer().startBlocking();
        var peer = peer().dataFolder(directory).startBlocking()) {
      Wait.value(peer.connect(other.addresses().getFirst()));
      Wait.value(peer.identify(other.id()));
    }

    try (var peer = peer().dataFolder(directory).startBlocking()) {
      var readiness = new ReadinessCheck(peer, () -> false, nanos::get);
      assertThat(reason(readiness).orElseThrow()).contains("data directory");

      nanos.set(ReadinessCheck.REJOIN_TIMEOUT.toNanos());
      assertThat(reason(readiness)).isEmpty();
    }
  }

  private static PeerBuilder peer() {
    return Peer.builder().listen(CommandPeer.LOOPBACK);
  }

  private static Optional<String> reason(ReadinessCheck readiness) {
    return Wait.value(readiness.check());
  }
}
