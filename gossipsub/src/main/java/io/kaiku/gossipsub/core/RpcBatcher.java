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
 * What leaves the router in one step: control messages are gathered per peer and leave at its end,
 * as few RPCs as peers read.
 */
final class RpcBatcher {
  /** Peers read IHAVE from ten RPCs of a peer between two heartbeats; some are left for others. */
  private static final int IHAVE_RPCS = 8;

  /** How many times as many Kaiku peers read, who announce all that they do not push. */
  static final int KAIKU_IHAVE_RPCS = 50;

  private static final int FEEDS_AN_RPC = 100;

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

  /** Sends an RPC as it is. */
  void send(PeerId to, Rpc rpc) {
    out.send(to, rpc);
  }

  void after(long delayMs, GossipsubTimer timer) {
    out.after(delayMs, timer);
  }

  /** Subscriptions in as many RPCs as peers read. */
  List<Rpc> subscriptionRpcs(List<SubOpts> subscriptions) {
    return subscriptions.isEmpty()
        ? List.of()
        : RpcSplitter.PORTABLE.split(Rpc.control(subscriptions, List.of(), List.of()));
  }

  /**
   * Tells every peer of subscriptions of ours: in RPCs that are the same for all, but for the last,
   * which goes together with what else a peer is told.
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

  /** Tells of messages, as many of them as the peer will read. */
  void ihave(Neighbour to, String topic, List<Bytes> ids) {
    if (ids.isEmpty()) {
      return;
    }
    Batch batch = batch(to.id);
    int most = (to.kaiku ? KAIKU_IHAVE_RPCS : IHAVE_RPCS) * RpcSplitter.PORTABLE.maxControlBytes();
    int taken = 0;
    while (taken < ids.size() && batch.ihaveBytes + ids.get(taken).size() + 8 <= most) {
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

  /** Sends what an RPC says, if anything, in as many as peers read. */
  void sendSplit(PeerId to, Rpc rpc) {
    if (!rpc.isEmpty()) {
      RpcSplitter.PORTABLE.split(rpc).forEach(part -> send(to, part));
    }
  }

  /** Sends what was gathered. */
  void flush() {
    if (!batches.isEmpty()) {
      batches.forEach(this::flush);
      batches.clear();
    }
  }

  private void flush(PeerId to, Batch batch) {
    sendSplit(to, Rpc.control(batch.subscriptions, batch.grafts, batch.prunes));
    for (int i = 0; i < batch.feeds.size(); i += FEEDS_AN_RPC) {
      send(
          to,
          Rpc.ofExtensions(
              Rpc.Priority.CONTROL,
              batch.feeds.subList(i, Math.min(batch.feeds.size(), i + FEEDS_AN_RPC))));
    }
    sendSplit(to, Rpc.gossip(batch.ihave, batch.iwant));
  }

  private Batch batch(PeerId peer) {
    return batches.computeIfAbsent(peer, unused -> new Batch());
  }
}
