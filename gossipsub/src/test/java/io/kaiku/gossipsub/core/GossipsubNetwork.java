package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.GossipsubCommand.CompleteValidation;
import io.kaiku.gossipsub.core.GossipsubCommand.Publish;
import io.kaiku.gossipsub.core.GossipsubCommand.Subscribe;
import io.kaiku.gossipsub.core.GossipsubCommand.ValidationResult;
import io.kaiku.gossipsub.core.GossipsubEvent.DropReason;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import io.kaiku.simkit.Topology;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.random.RandomGenerator;

/** A simulated network of routers that records the deliveries of their messages. */
final class GossipsubNetwork {
  static final String TOPIC = "orders";

  final SimNetwork<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> net;
  final Map<PeerId, Gossipsub> routers = new LinkedHashMap<>();
  final Map<Bytes, BitSet> deliveries = new LinkedHashMap<>();
  final LongSummaryStatistics latencyMs = new LongSummaryStatistics();
  long duplicates;

  private final GossipsubConfig config;
  private final Map<Bytes, Long> publishedMs = new LinkedHashMap<>();
  private final Map<PeerId, MessageAuthor> authors = new LinkedHashMap<>();
  private long published;

  /**
   * The reasons for which a router may drop input even from an honest peer, because RPCs can be
   * lost or be sent in both directions at the same time.
   */
  private static final List<DropReason> EXPECTED =
      List.of(
          DropReason.DUPLICATE,
          DropReason.BROKEN_PROMISE,
          DropReason.NOT_JOINED,
          DropReason.EARLY_GRAFT);

  GossipsubNetwork(long seed, GossipsubConfig config) {
    this.config = config;
    this.net = SimNetwork.seeded(seed, this::spawn);
    net.digest(rpc -> rpc.encoded().hashCode()).protocol("/meshsub/1.1.0").watch(this::observe);
  }

  /** Returns randomly connected subscribers of one topic, after their meshes have formed. */
  static GossipsubNetwork settled(long seed, GossipsubConfig config, int peers, int degree) {
    var world = new GossipsubNetwork(seed, config);
    world.net.latency(Latency.uniform(10, 120)).add(peers).wire(Topology.randomRegular(degree));
    world.net.peers().forEach(world::subscribe);
    world.net.runForMs(10_000);
    return world;
  }

  void subscribe(SimPeer<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> peer) {
    net.command(peer, new Subscribe(List.of(TOPIC)));
  }

  void publish(int peer) {
    Bytes data = Bytes.utf8("message " + published);
    net.command(
        net.peer(peer),
        new Publish(
            published++,
            authors
                .computeIfAbsent(net.peer(peer).id(), GossipsubNetwork::author)
                .create(TOPIC, data, config.topicDefaults().policy(), false)));
  }

  Gossipsub router(int peer) {
    return routers.get(net.peer(peer).id());
  }

  /** Returns the share of the expected deliveries to live peers that took place. */
  double deliveredShare() {
    return deliveredShareSince(0);
  }

  /** Like {@link #deliveredShare}, for the messages published at or after a time. */
  double deliveredShareSince(long sinceMs) {
    long due = 0;
    long delivered = 0;
    for (var message : deliveries.entrySet()) {
      if (publishedMs.get(message.getKey()) >= sinceMs) {
        for (var peer : net.peers()) {
          if (peer.alive()) {
            due++;
            delivered += message.getValue().get(peer.index()) ? 1 : 0;
          }
        }
      }
    }
    assertThat(due).isPositive();
    return (double) delivered / due;
  }

  /** Asserts that the meshes are symmetric, connected and within the configured degrees. */
  void assertMeshes() {
    for (var peer : net.peers()) {
      if (peer.alive()) {
        var mesh = routers.get(peer.id()).meshOf(TOPIC);
        assertThat(peer.neighbours()).containsAll(mesh);
        assertThat(mesh)
            .as("mesh of %s at %d ms", peer, net.nowMs())
            .hasSizeBetween(config.mesh().dLow(), config.mesh().dHigh() + config.mesh().d())
            .allMatch(other -> routers.get(other).meshOf(TOPIC).contains(peer.id()));
      }
    }
  }

  private Machine<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> spawn(
      PeerId self, RandomGenerator random) {
    var router = new Gossipsub(self, config, new TestNetworkStatus(), random);
    routers.put(self, router);
    return router;
  }

  /** Returns an author with a dummy signature, which is cheap enough for thousands of peers. */
  static MessageAuthor author(PeerId self) {
    Bytes signature = Bytes.wrap(new byte[64]);
    return new MessageAuthor(
        self.bytes(), Bytes.wrap(new byte[36]), message -> signature, 1L << 60);
  }

  private void observe(
      SimPeer<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> peer,
      Object in,
      Iterable<Out<Rpc, GossipsubTimer, GossipsubEvent>> out,
      long nowMs) {
    for (var effect : out) {
      if (effect instanceof Out.Emit<Rpc, GossipsubTimer, GossipsubEvent>(var event)) {
        observe(peer, event, nowMs);
      }
    }
  }

  private void observe(
      SimPeer<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> peer,
      GossipsubEvent event,
      long nowMs) {
    switch (event) {
      case GossipsubEvent.Validate validate ->
          net.command(peer, new CompleteValidation(validate.ticket(), ValidationResult.ACCEPT));
      case GossipsubEvent.Delivered(var id, var message, var from) when from.equals(peer.id()) -> {}
      case GossipsubEvent.Delivered(var id, var message, var from) -> {
        BitSet reached = deliveries.get(id);
        if (reached.get(peer.index())) {
          throw new AssertionError("delivered twice to " + peer);
        }
        reached.set(peer.index());
        latencyMs.accept(nowMs - publishedMs.get(id));
      }
      case GossipsubEvent.Published(var token, var result) -> {
        Bytes id = result.id();
        var reached = new BitSet();
        reached.set(peer.index());
        deliveries.put(id, reached);
        publishedMs.put(id, nowMs);
      }
      case GossipsubEvent.Dropped(var from, var reason, var count, var topic) -> {
        if (!EXPECTED.contains(reason)) {
          throw new AssertionError(peer + " dropped " + count + " of " + from + ": " + reason);
        }
        duplicates += reason == DropReason.DUPLICATE ? count : 0;
      }
      case GossipsubEvent.PublishRejected rejected -> throw new AssertionError(rejected);
      case GossipsubEvent.TopicChanged ignored -> {}
      case GossipsubEvent.Unclaimed ignored -> {}
      default -> throw new AssertionError(event);
    }
  }
}
