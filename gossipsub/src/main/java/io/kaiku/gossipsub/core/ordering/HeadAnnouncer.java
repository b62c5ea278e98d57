package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.ordering.TimeSlots.Slot;
import io.kaiku.gossipsub.core.rpc.StreamControl.Digests;
import io.kaiku.gossipsub.core.rpc.StreamControl.Head;
import io.kaiku.gossipsub.core.rpc.StreamControl.Heads;
import io.kaiku.gossipsub.core.rpc.StreamControl.Mismatch;
import io.kaiku.gossipsub.core.rpc.StreamControl.SlotDigest;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Announces this peer's positions to its neighbours, so that they notice a lost last batch and know
 * where to fetch it.
 *
 * <p>A position is announced at the heartbeat after it has changed, and again after 1, 2, 4, …
 * heartbeats, because an announcement can be lost too. A publisher announces its own streams to all
 * subscribers. Other streams go to the mesh and to a few random subscribers. A new subscriber is
 * sent all positions.
 *
 * <p>If many positions are due, the digests of their {@link TimeSlots} are sent instead, and the
 * positions only to a neighbour whose digests differ. The traffic then depends on the losses, not
 * on the number of publishers.
 */
final class HeadAnnouncer {

  /** Up to this many heads are sent as they are, which reveals a loss sooner than digests do. */
  private static final int MAX_LISTED = 8;

  /** The number of subscribers outside the mesh that are sent heads at each heartbeat. */
  private static final int RANDOM_TARGETS = 3;

  /** The most heads of a topic that are sent at once; the most recent ones are chosen. */
  private static final int MAX_HEADS = RepairPeer.MAX_HINTS;

  private final OrderingContext context;
  private final RouterView router;
  private final Map<String, Set<PeerId>> newSubscribers = new LinkedHashMap<>();
  private final Set<NumberedStream> repaired = new LinkedHashSet<>();

  /**
   * The mismatches since the last heartbeat. Each costs a scan of a topic, so repeats are dropped.
   */
  private final Set<Request> answered = new HashSet<>();

  private record Request(String topic, PeerId peer, boolean repeated) {}

  /**
   * A compact announcement of stream heads: digests, and in full the heads of the local peer's
   * streams and of those that no digest covers.
   */
  private record Summary(List<Head> heads, List<Digests> digests) {}

  HeadAnnouncer(OrderingContext context) {
    this.context = context;
    this.router = context.router;
  }

  /**
   * Sends all positions of a topic at the next tick, which limits how often a peer can cause it.
   */
  void onSubscribed(String topic, PeerId peer) {
    if (context.streams.topics().contains(topic)) {
      newSubscribers.computeIfAbsent(topic, unused -> new LinkedHashSet<>()).add(peer);
      router.scheduleTick();
    }
  }

  /** Announces a position within the data centre at the next tick: the gap is often shared. */
  void onRepaired(NumberedStream stream) {
    repaired.add(stream);
    router.scheduleTick();
  }

  void tick() {
    newSubscribers.forEach(
        (topic, peers) -> {
          List<Head> heads = heads(context.streams.streamsOf(topic).stream());
          router.subscribers(topic).stream()
              .filter(peers::contains)
              .forEach(peer -> send(peer, topic, heads));
        });
    newSubscribers.clear();
    repaired.stream()
        .collect(
            Collectors.groupingBy(
                stream -> stream.id.topic(), LinkedHashMap::new, Collectors.toList()))
        .forEach(
            (topic, streams) -> {
              List<Head> heads = heads(streams.stream());
              router.subscribers(topic).stream()
                  .filter(peer -> !router.isRemote(peer))
                  .forEach(peer -> send(peer, topic, heads));
            });
    repaired.clear();
  }

  /** Requests the heads of the slots in which a neighbour has other batches than this peer. */
  void onDigests(PeerId from, Digests digests) {
    String topic = digests.topic();
    if (context.isJoined(topic) && router.isMember(topic, from)) {
      List<SlotDigest> different =
          digests.slots().stream()
              .filter(slot -> context.slots.differs(topic, slot, context.nowMs()))
              .toList();
      if (!different.isEmpty()) {
        router.send(from, new Mismatch(topic, different, digests.repeated()));
      }
    }
  }

  /**
   * Sends the heads that some digests stood for. A busy stream has left its slot by the time that
   * the slot is first announced, so the response then includes the heads of all later slots.
   */
  void onMismatch(PeerId from, Mismatch mismatch) {
    String topic = mismatch.topic();
    if (mismatch.slots().isEmpty()
        || !context.streams.topics().contains(topic)
        || !router.subscribers(topic).contains(from)
        || !answered.add(new Request(topic, from, mismatch.repeated()))) {
      return;
    }
    var slots = new TreeSet<Long>();
    mismatch.slots().forEach(digest -> slots.add(digest.slot()));
    Predicate<Slot> isWanted =
        slot -> mismatch.repeated() ? slots.contains(slot.number) : slot.number >= slots.first();
    send(
        from,
        topic,
        heads(
            context.streams.streamsOf(topic).stream()
                .filter(stream -> stream.slot != null && isWanted.test(stream.slot))));
  }

  void heartbeat() {
    long nowMs = context.nowMs();
    answered.clear();
    for (String topic : context.streams.topics()) {
      List<NumberedStream> due = new ArrayList<>();
      for (NumberedStream stream : context.streams.streamsOf(topic)) {
        if (Integer.bitCount(stream.quietHeartbeats++) <= 1) {
          due.add(stream);
        }
        if (stream.bytes == 0) {
          stream.slot = null;
        } else if (stream.slot != null) {
          stream.slot.retain(nowMs);
        }
      }
      List<Slot> settled = context.slots.takeSettled(topic, nowMs);
      if (!due.isEmpty()) {
        announce(topic, due, summarise(topic, due, settled));
      }
    }
    context.slots.expire(nowMs);
  }

  private void announce(String topic, List<NumberedStream> due, @Nullable Summary summary) {
    List<Head> all = null;
    List<Head> own = heads(due.stream().filter(this::isOwn));
    List<PeerId> subscribers = router.subscribers(topic);
    for (PeerId peer : subscribers) {
      boolean chosen =
          router.isInMesh(topic, peer)
              || router.random().nextInt(subscribers.size()) < RANDOM_TARGETS;
      if (!chosen) {
        send(peer, topic, own);
      } else if (summary != null && router.readsDigests(peer)) {
        send(peer, topic, summary.heads);
        summary.digests.forEach(digests -> router.send(peer, digests));
      } else {
        all = all == null ? heads(due.stream()) : all;
        send(peer, topic, all);
      }
    }
  }

  /**
   * Returns the digests that stand for the due heads, or null if they would save too little. A head
   * in a slot that is still changing follows when that slot has settled.
   *
   * @param settled the slots that have not been announced in their current state
   */
  private @Nullable Summary summarise(String topic, List<NumberedStream> due, List<Slot> settled) {
    if (due.size() <= MAX_LISTED || settled.size() > Digests.MAX_SLOTS) {
      return null;
    }
    List<NumberedStream> listed = new ArrayList<>();
    Set<Slot> repeated = new LinkedHashSet<>();
    for (NumberedStream stream : due) {
      Slot slot = stream.slot;
      if (isOwn(stream) || slot == null || stream.slotHead != headOf(stream).last()) {
        listed.add(stream);
      } else if (!slot.isPending()) {
        repeated.add(slot);
      }
    }
    settled.forEach(repeated::remove);
    return repeated.size() > Digests.MAX_SLOTS
        ? null
        : new Summary(
            heads(listed.stream()),
            Stream.of(digests(topic, settled, false), digests(topic, repeated, true))
                .filter(digests -> !digests.slots().isEmpty())
                .toList());
  }

  private static Digests digests(String topic, Collection<Slot> slots, boolean repeated) {
    return new Digests(topic, slots.stream().map(Slot::digest).toList(), repeated);
  }

  /**
   * Returns the positions of this peer's own streams, and those that it can prove with a batch.
   * Events that the validator has not accepted are announced only when an accepted one follows.
   */
  private List<Head> heads(Stream<NumberedStream> streams) {
    long nowMs = context.nowMs();
    return streams
        .filter(stream -> isOwn(stream) || stream.retainsUpTo(headOf(stream).last()))
        .sorted(Comparator.comparingLong(stream -> nowMs - stream.receivedMs))
        .limit(MAX_HEADS)
        .map(this::headOf)
        .toList();
  }

  private Head headOf(NumberedStream stream) {
    return !isOwn(stream) && router.isValidated(stream.id.topic())
        ? stream.toAcceptedHead(context.nowMs())
        : stream.toHead(context.nowMs());
  }

  private boolean isOwn(NumberedStream stream) {
    return stream.id.author().equals(context.self);
  }

  private void send(PeerId to, String topic, List<Head> heads) {
    for (int i = 0; i < heads.size(); i += Heads.MAX_HEADS) {
      router.send(
          to,
          new Heads(topic, heads.subList(i, Math.min(heads.size(), i + Heads.MAX_HEADS)), false));
    }
  }
}
