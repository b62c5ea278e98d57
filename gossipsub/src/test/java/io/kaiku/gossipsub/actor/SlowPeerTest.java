package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.actor.GossipsubCluster.Node;
import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.PeerHandle;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Flow;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A peer that subscribes and then does not read what it is sent. */
@Tag("system")
class SlowPeerTest {
  private static final int MESSAGES = 120;
  private static final int PAYLOAD = 60_000;

  @AutoClose private final GossipsubCluster peers = new GossipsubCluster();
  private final CompletableFuture<Substream> unread = new CompletableFuture<>();

  @Test
  void aStalledPeerDoesNotDelayOtherSubscribers() {
    Node alice = peers.start(1);
    Node bob = peers.start(2);
    PeerHandle mallory = peers.startPlain(3);
    mallory.swarm().handle(Gossipsub.PROTOCOLS, unread::complete);
    CollectingSink atBob = CollectingSink.ofOthers();
    bob.pubSub().join("t", atBob);
    alice.pubSub().join("t", null);
    GossipsubCluster.connect(bob.handle(), alice.handle());
    GossipsubCluster.connect(mallory, alice.handle());
    subscribeOnly(mallory, alice.handle().id());
    Wait.value(unread);
    Wait.untilAsserted(
        () ->
            assertThat(alice.pubSub().state("t").peers())
                .containsExactlyInAnyOrder(bob.handle().id(), mallory.id()));

    List<PublishResult> results = new ArrayList<>();
    for (int i = 0; i < MESSAGES; i++) {
      int expected = i + 1;
      results.add(Wait.value(alice.pubSub().publish("t", Bytes.wrap(new byte[PAYLOAD]), 0)));
      Wait.untilAsserted(() -> assertThat(atBob.messages()).hasSize(expected));
    }

    assertThat(results)
        .allSatisfy(
            published -> assertThat(published.acknowledged()).containsExactly(bob.handle().id()));
    assertThat(results.getLast().sent()).containsExactly(mallory.id());
    assertThat(alice.handle().swarm().peer(mallory.id())).isPresent();
  }

  private static void subscribeOnly(PeerHandle from, PeerId to) {
    Substream substream = Wait.value(from.swarm().open(to, Gossipsub.PROTOCOLS));
    substream.outbound().onSubscribe(new Unlimited());
    substream
        .outbound()
        .onNext(Rpc.control(List.of(new SubOpts("t", true)), List.of("t"), List.of()).framed());
  }

  private static final class Unlimited implements Flow.Subscription {
    @Override
    public void request(long n) {}

    @Override
    public void cancel() {}
  }
}
