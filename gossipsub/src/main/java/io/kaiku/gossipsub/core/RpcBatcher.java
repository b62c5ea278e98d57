package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.IHave;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.gossipsub.core.rpc.Rpc.SubOpts;
import io.kaiku.gossipsub.core.rpc.RpcSplitter;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The router's output during one step. Control messages are batched per peer and sent at the end of
 * the step, in as few RPCs as the limits of other implementations allow.
 */
final class RpcBatcher {
  /**
   * The maximum number of IHAVE RPCs in a batch. Peers accept ten per heartbeat, and the rest is
   * left for IHAVEs outside the batch.
   */
  private static final int MAX_IHAVE_RPCS = 8;

  /**
   * The maximum number of IHAVE RPCs in a batch between Kaiku peers, and the factor by which their
   * limit per heartbeat is raised. They need more because they announce every message that they do
   * not push.
   */
  static final int KAIKU_IHAVE_RPCS = 50;

  private static final int FEEDS_PER_RPC = 100;

  private final Map<PeerId, Batch> batches = new LinkedHashMap<>();
  private Outbox<Rpc, GossipsubTimer, GossipsubEvent> out = new Outbox<>();

  private static final class Batch {
    final List<SubOpts> subscriptions = new ArrayList<>(1);
    final List<String> grafts = new ArrayList<>(1);
    final List<Prune> prunes = new ArrayList<>(0);
    final List<IHave> ihave = new ArrayList<>(0);
    final List<Bytes> iwant = new ArrayList<>(0);
    final List<Extension> feeds = new ArrayList<>(0);
    int ihaveBytes;
  }

  void begin(Outbox<Rpc, GossipsubTimer, GossipsubEvent> outbox) {
    out = outbox;
  }

  void emit(GossipsubEvent event) {
    out.emit(event);
  }

  /** Sends an RPC without batching or splitting it. */
  void send(PeerId to, Rpc rpc) {
    out.send(to, rpc);
  }

  void dial(PeerId peer) {
    out.dial(peer);
  }

  void after(long delayMs, GossipsubTimer timer) {
    out.after(delayMs, timer);
  }

  /** Splits subscriptions into RPCs that every implementation accepts. */
  List<Rpc> subscriptionRpcs(List<SubOpts> subscriptions) {
    return subscriptions.isEmpty()
        ? List.of()
        : RpcSplitter.PORTABLE.split(Rpc.control(subscriptions, List.of(), List.of()));
  }

  /**
   * Sends subscriptions to several peers. All peers share the same RPC instances, except that the
   * last RPC is merged into a peer's pending control messages if there are any.
   */
  void announce(Iterable<Neighbour> peers, List<SubOpts> subscriptions) {
    List<Rpc> parts = subscriptionRpcs(subscriptions);
    if (parts.isEmpty()) {
      return;
    }
    for (Neighbour peer : peers) {
      parts.subList(0, parts.size() - 1).forEach(part -> send(peer.id, part));
      Batch batch = batches.get(peer.id);
      if (batch == null) {
        send(peer.id, parts.getLast());
      } else {
        batch.subscriptions.addAll(parts.getLast().subscriptions());
      }
    }
  }

  void graft(PeerId to, String topic) {
    batch(to).grafts.add(topic);
  }

  void prune(PeerId to, Prune prune) {
    batch(to).prunes.add(prune);
  }

  /** Adds an IHAVE with as many of the ids as the peer accepts. */
  void ihave(Neighbour to, String topic, List<Bytes> ids) {
    if (ids.isEmpty()) {
      return;
    }
    Batch batch = batch(to.id);
    int maxBytes =
        (to.kaiku ? KAIKU_IHAVE_RPCS : MAX_IHAVE_RPCS) * RpcSplitter.PORTABLE.maxControlBytes();
    int taken = 0;
    while (taken < ids.size() && batch.ihaveBytes + ids.get(taken).size() + 8 <= maxBytes) {
      batch.ihaveBytes += ids.get(taken).size() + 8;
      taken++;
    }
    if (taken > 0) {
      batch.ihave.add(new IHave(topic, ids.subList(0, taken)));
    }
  }

  void iwant(PeerId to, Bytes id) {
    batch(to).iwant.add(id);
  }

  void feed(PeerId to, Extension.Feed feed) {
    batch(to).feeds.add(feed);
  }

  /** Sends an RPC unless it is empty, split into parts that every implementation accepts. */
  void sendSplit(PeerId to, Rpc rpc) {
    if (!rpc.isEmpty()) {
      RpcSplitter.PORTABLE.split(rpc).forEach(part -> send(to, part));
    }
  }

  /** Sends the batches of this step. */
  void flush() {
    if (!batches.isEmpty()) {
      batches.forEach(this::flush);
      batches.clear();
    }
  }

  private void flush(PeerId to, Batch batch) {
    sendSplit(to, Rpc.control(batch.subscriptions, batch.grafts, batch.prunes));
    for (int i = 0; i < batch.feeds.size(); i += FEEDS_PER_RPC) {
      send(
          to,
          Rpc.ofExtensions(
              Rpc.Priority.CONTROL,
              batch.feeds.subList(i, Math.min(batch.feeds.size(), i + FEEDS_PER_RPC))));
    }
    sendSplit(to, Rpc.gossip(batch.ihave, batch.iwant));
  }

  private Batch batch(PeerId peer) {
    return batches.computeIfAbsent(peer, unused -> new Batch());
  }
}
