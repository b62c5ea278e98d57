package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.StreamControl.Head;
import io.kaiku.gossipsub.core.rpc.StreamControl.Heads;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Announces this peer's positions to its neighbours, so that they notice a lost last batch and know
 * where to fetch it.
 *
 * <p>A position is announced at the heartbeat after it has changed, and again after 1, 2, 4, …
 * heartbeats, because an announcement can be lost too. A publisher announces its own streams to all
 * subscribers. Other streams go to the mesh and to a few random subscribers. A new subscriber is
 * sent all positions.
 */
final class HeadAnnouncer {

  /** The number of subscribers outside the mesh that are sent heads at each heartbeat. */
  private static final int RANDOM_TARGETS = 3;

  /** The most heads of a topic that are sent at once; the most recent ones are chosen. */
  private static final int MAX_HEADS = RepairPeer.MAX_HINTS;

  private final OrderingContext context;
  private final RouterView router;
  private final Map<String, Set<PeerId>> newSubscribers = new LinkedHashMap<>();
  private final Set<OrderedStream> repaired = new LinkedHashSet<>();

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
  void onRepaired(OrderedStream stream) {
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

  void heartbeat() {
    for (String topic : context.streams.topics()) {
      List<OrderedStream> due = new ArrayList<>();
      for (OrderedStream stream : context.streams.streamsOf(topic)) {
        if (Integer.bitCount(stream.quietHeartbeats++) <= 1) {
          due.add(stream);
        }
      }
      if (!due.isEmpty()) {
        announce(topic, due);
      }
    }
  }

  private void announce(String topic, List<OrderedStream> streams) {
    List<Head> all = heads(streams.stream());
    List<Head> own = heads(streams.stream().filter(this::isOwn));
    List<PeerId> subscribers = router.subscribers(topic);
    for (PeerId peer : subscribers) {
      boolean chosen =
          router.isInMesh(topic, peer)
              || router.random().nextInt(subscribers.size()) < RANDOM_TARGETS;
      send(peer, topic, chosen ? all : own);
    }
  }

  /**
   * Returns the positions of this peer's own streams, and those that it can prove with a batch.
   * Events that the validator has not accepted are announced only when an accepted one follows.
   */
  private List<Head> heads(Stream<OrderedStream> streams) {
    long nowMs = context.nowMs();
    return streams
        .filter(stream -> isOwn(stream) || stream.batches.floorKey(headOf(stream).last()) != null)
        .sorted(Comparator.comparingLong(stream -> nowMs - stream.receivedMs))
        .limit(MAX_HEADS)
        .map(this::headOf)
        .toList();
  }

  private Head headOf(OrderedStream stream) {
    return !isOwn(stream) && router.isValidated(stream.id.topic())
        ? stream.toAcceptedHead(context.nowMs())
        : stream.toHead(context.nowMs());
  }

  private boolean isOwn(OrderedStream stream) {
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
