package io.kaiku.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.NameResolver;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.PeerFixture;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/**
 * Tests messages that reach a swarm actor after its restart but were meant for the actor before the
 * restart.
 */
class SwarmRestartTest {

  @AutoClose
  private final PeerFixture peers = new PeerFixture("kaiku.node.restart.min-backoff = 10ms");

  /**
   * The swarm actor's DNS lookup ids start at 1 again after a restart, so a late result of an old
   * lookup can have the id of a new one.
   */
  @Test
  void resolutionForAnEarlierIncarnationIsIgnored() throws InterruptedException {
    ManualResolver names = new ManualResolver();
    PeerHandle alice = start(names);
    PeerHandle bob = peers.start(Keys.of(2), "/ip4/127.0.0.1/tcp/0", peers.transports);
    PeerHandle carol = peers.start(Keys.of(3), "/ip4/127.0.0.1/tcp/0", peers.transports);
    CompletableFuture<Connection> first = dial(alice, "bob.test");
    CompletableFuture<List<Multiaddr>> bobLookup = names.nextLookup();

    var unused = dial(alice, "broken.test");
    assertThatThrownBy(() -> Wait.value(first)).hasMessageContaining("interrupted");
    CompletableFuture<Connection> second = dial(alice, "carol.test");
    CompletableFuture<List<Multiaddr>> carolLookup = names.nextLookup();
    bobLookup.complete(bob.self().listenAddresses());
    carolLookup.complete(carol.self().listenAddresses());

    PeerId reached = Wait.value(second).remotePeer();
    assertThat(reached).isEqualTo(carol.id());
  }

  private PeerHandle start(NameResolver names) {
    TransportFactory transports =
        (identity, network, keys) ->
            new TransportFactory.Transports(
                peers.transports.create(identity, network, keys).all(), names);
    return peers.start(Keys.of(1), "/memory/0", transports);
  }

  private static CompletableFuture<Connection> dial(PeerHandle from, String name) {
    return from.swarm().dial(Multiaddr.of("/dns4/" + name + "/tcp/1")).toCompletableFuture();
  }

  /** A resolver whose lookups the test completes. */
  private static final class ManualResolver implements NameResolver {
    private final BlockingQueue<CompletableFuture<List<Multiaddr>>> lookups =
        new LinkedBlockingQueue<>();

    CompletableFuture<List<Multiaddr>> nextLookup() throws InterruptedException {
      return Objects.requireNonNull(lookups.poll(1, TimeUnit.MINUTES), "no lookup was started");
    }

    @Override
    public CompletionStage<List<Multiaddr>> resolve(Multiaddr name, int maxAddresses) {
      if (name.toString().contains("broken")) {
        throw new IllegalStateException("a broken resolver, which restarts the swarm");
      }
      CompletableFuture<List<Multiaddr>> result = new CompletableFuture<>();
      lookups.add(result);
      return result;
    }

    @Override
    public void close() {}
  }
}
