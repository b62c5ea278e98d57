package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.ordering.RouterView;
import io.kaiku.gossipsub.core.ordering.StreamDelivery;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Gives {@link StreamDelivery} its view of the router, and batches the heads that it sends. */
final class OrderingAdapter implements RouterView {

  /** The part of an RPC's room for fields other than the payload that a batch may use. */
  private static final int BATCH_ENVELOPE_BYTES = 3_200;

  private static final int MAX_HEADS_RPC_BYTES = 32 << 10;

  /** An upper bound for the encoding of one head. */
  private static final int HEAD_BYTES = 90;

  private static final int SLOT_BYTES = 2 * Long.BYTES;

  private static final long REPAIR_POLL_MS = 10;

  private final RouterContext context;
  private final Map<PeerId, List<Announcement>> heads = new LinkedHashMap<>();

  /** The repairs of the current step, which are not in the send queues yet. */
  private final Map<PeerId, Long> unqueuedRepairBytes = new HashMap<>(2);

  private boolean tickScheduled;
  private boolean repairsScheduled;

  /** A message about heads, and an upper bound for the size of its entries. */
  private record Announcement(StreamControl message, int entryBytes) {}

  OrderingAdapter(RouterContext context) {
    this.context = context;
  }

  void onRepairTimer() {
    repairsScheduled = false;
  }

  void onTick() {
    tickScheduled = false;
  }

  /** Sends the heads of this step, in as few RPCs as the receiver's size limit allows. */
  void flush() {
    unqueuedRepairBytes.clear();
    if (!heads.isEmpty()) {
      heads.forEach(this::flush);
      heads.clear();
    }
  }

  private void flush(PeerId to, List<Announcement> announcements) {
    int maxBytes = Math.min(MAX_HEADS_RPC_BYTES, context.config.topicDefaults().maxDataBytes());
    List<Extension> part = new ArrayList<>();
    int bytes = 0;
    for (Announcement announcement : announcements) {
      StreamControl message = announcement.message;
      int size = 3 * message.topic().length() + HEAD_BYTES + announcement.entryBytes;
      if (!part.isEmpty() && bytes + size > maxBytes) {
        context.out.send(to, Rpc.ofExtensions(Priority.GOSSIP, part));
        part = new ArrayList<>();
        bytes = 0;
      }
      part.add(message);
      bytes += size;
    }
    context.out.send(to, Rpc.ofExtensions(Priority.GOSSIP, part));
  }

  @Override
  public void send(PeerId to, StreamControl message) {
    switch (message) {
      case StreamControl.Heads positions ->
          enqueue(to, positions, positions.heads().size() * HEAD_BYTES);
      case StreamControl.Digests digests ->
          enqueue(to, digests, digests.slots().size() * SLOT_BYTES);
      case StreamControl.Mismatch mismatch ->
          enqueue(to, mismatch, mismatch.slots().size() * SLOT_BYTES);
      case StreamControl.Repair repair -> {
        Rpc rpc = Rpc.ofRepair(repair);
        unqueuedRepairBytes.merge(to, (long) context.network.queueCost(rpc.size()), Long::sum);
        context.out.send(to, rpc);
      }
      case StreamControl.Fetch request ->
          context.out.send(to, Rpc.ofExtensions(Priority.URGENT, List.of(request)));
      case StreamControl.PlainSubscriber notice ->
          context.out.send(to, Rpc.ofExtensions(Priority.CONTROL, List.of(notice)));
    }
  }

  private void enqueue(PeerId to, StreamControl message, int entryBytes) {
    heads
        .computeIfAbsent(to, unused -> new ArrayList<>())
        .add(new Announcement(message, entryBytes));
  }

  @Override
  public long nowMs() {
    return context.nowMs;
  }

  @Override
  public RandomGenerator random() {
    return context.random;
  }

  @Override
  public List<PeerId> subscribers(String topic) {
    return NeighbourTable.ids(context.peers.select(context.subscribersOf(topic), this::isUsable));
  }

  @Override
  public @Nullable PeerId plainSubscriber(String topic) {
    if (!context.topics.configOf(topic).allowsBatches()) {
      return null;
    }
    List<Neighbour> plain =
        context.peers.select(context.subscribersOf(topic), peer -> !peer.streams);
    return plain.isEmpty() ? null : plain.getFirst().id;
  }

  @Override
  public boolean readsDigests(PeerId peer) {
    Neighbour neighbour = context.peers.get(peer);
    return neighbour != null && neighbour.digests;
  }

  @Override
  public boolean isInMesh(String topic, PeerId peer) {
    LocalTopic local = context.topics.get(topic);
    Neighbour neighbour = context.peers.get(peer);
    return local != null && neighbour != null && local.member(neighbour) != null;
  }

  @Override
  public boolean isMember(String topic, PeerId peer) {
    Neighbour neighbour = context.peers.get(peer);
    return neighbour != null && isUsable(neighbour) && context.isMember(topic, peer);
  }

  @Override
  public boolean maySubscribe(String topic, PeerId peer) {
    return context.maySubscribe(topic, peer);
  }

  @Override
  public boolean isRemote(PeerId peer) {
    Neighbour neighbour = context.peers.get(peer);
    return neighbour != null && neighbour.remote;
  }

  @Override
  public boolean isSlow(PeerId peer) {
    return context.network.isSlow(peer);
  }

  @Override
  public boolean isLimited(PeerId peer) {
    return context.network.isLimited(peer);
  }

  @Override
  public long roundTripMs(PeerId peer) {
    return context.network.roundTripMs(peer);
  }

  @Override
  public long queuedRepairBytes(PeerId peer) {
    return unqueuedRepairBytes.getOrDefault(peer, 0L)
        + context.network.queuedBytes(peer, StreamControl.Repair.QUEUE_KEY);
  }

  @Override
  public boolean isValidated(String topic) {
    return context.topics.configOf(topic).validated();
  }

  @Override
  public int maxEventBytes(String topic) {
    return context.topics.configOf(topic).maxDataBytes();
  }

  @Override
  public int maxRepairBytes(String topic) {
    return context.config.maxMessageBytes(context.topics.configOf(topic)) + BATCH_ENVELOPE_BYTES;
  }

  @Override
  public boolean allows(GossipMessage batch) {
    return context.checkMessage(context.topics.configOf(batch.topic()), batch) == null;
  }

  @Override
  public boolean isFromBeforeRestart(GossipMessage message) {
    return context.retained.seen().isBelowRestoredMark(message);
  }

  @Override
  public void dial(PeerId peer) {
    context.out.dial(peer);
  }

  @Override
  public void emit(OrderingEvent event) {
    context.out.emit(new GossipsubEvent.Ordering(event));
  }

  @Override
  public void deliverPlain(Bytes id, GossipMessage message, PeerId from) {
    context.out.emit(new GossipsubEvent.Delivered(id, message, from));
  }

  @Override
  public void scheduleTick() {
    if (!tickScheduled) {
      tickScheduled = true;
      context.out.after(StreamDelivery.TICK_MS, GossipsubTimer.ORDERING);
    }
  }

  @Override
  public void scheduleRepairs() {
    if (!repairsScheduled) {
      repairsScheduled = true;
      context.out.after(REPAIR_POLL_MS, GossipsubTimer.SEND_REPAIRS);
    }
  }

  private boolean isUsable(Neighbour peer) {
    return peer.streams && peer.meetsThreshold(context.thresholds.gossip());
  }
}
