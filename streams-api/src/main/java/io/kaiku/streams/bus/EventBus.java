package io.kaiku.streams.bus;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.Counters;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.topic.TopicRules;
import java.util.List;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;

/**
 * Events between services, in one data centre or several, without a broker: each service holds a
 * bus, knows one address of another, and publishes and subscribes to typed topics.
 *
 * <p>Thread-safe; nothing blocks but what says so. Stages fail with {@link
 * io.kaiku.streams.KaikuException}. Handlers run on virtual threads.
 */
public final class EventBus implements AutoCloseable {

  private final Peer peer;
  private final Counters counters;

  private EventBus(Peer peer) {
    this.peer = peer;
    this.counters = peer.counters("bus");
  }

  /** Begins to describe a bus. */
  public static EventBusBuilder builder() {
    return new EventBusBuilder();
  }

  /** The bus of a peer that runs already, and that is stopped with it. */
  public static EventBus of(Peer peer) {
    return new EventBus(peer);
  }

  /** A topic whose rules are as {@code kaiku.gossipsub.topic} says: signed events. */
  public <T> EventTopic<T> topic(String name, Codec<T> codec) {
    return new EventTopic<>(peer.topic(name), codec, this);
  }

  /** A topic with rules of its own, which must be the same at all its members. */
  public <T> EventTopic<T> topic(String name, Codec<T> codec, TopicRules rules) {
    return new EventTopic<>(peer.topic(name, rules), codec, this);
  }

  /** How this bus is called in {@link Event#from} elsewhere. */
  public String id() {
    return peer.id().toString();
  }

  /** The layer below: PeerIds, substreams, raw topics. */
  public Peer peer() {
    return peer;
  }

  /**
   * Stops in order: sends what was published, and lets handlers take what they were given, within
   * {@code kaiku.streams.close.handlers}; what is given up is logged. A handler that calls this is
   * not waited for. Idempotent.
   */
  public CompletionStage<Done> stop() {
    return peer.stop();
  }

  /** {@link #stop}, and waits for it; see {@link Peer#close}. */
  @Override
  public void close() {
    peer.close();
  }

  /**
   * The data centre of a publisher, or an empty text. Waits on the present thread, within {@link
   * Peer#dataCentres}' bound and once only, for the card of one that has just connected.
   */
  String awaitDataCentre(PeerId publisher) {
    String known = peer.dataCentre(publisher);
    return known.isEmpty()
        ? Blocking.join(peer.dataCentres(List.of(publisher))).stream().findFirst().orElse("")
        : known;
  }

  void count(String name) {
    counters.count(name);
  }
}
