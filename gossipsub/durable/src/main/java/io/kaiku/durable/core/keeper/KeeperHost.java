package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.Collection;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs the {@link Keeper}s of the topics that are ordered by publisher. They share one store, which
 * only one thread may use.
 */
public final class KeeperHost
    implements Machine<Keeper.Start, Envelope, KeeperHost.Timer, KeeperHost.Event> {
  private static final KeeperEvent ABANDONED =
      new KeeperEvent.Warning(
          "the topic is in the store but no longer kept, so its events cannot be read and never"
              + " expire; keep it again, or remove it from the stopped store");

  final EventStore store;
  final PageSizer<ReadServer.Client> pages = new PageSizer<>();
  private final Bytes storeId;

  /** The topics that are stored but not kept, without those of their dead letters. */
  final Set<String> abandoned = new TreeSet<>();

  final Map<String, PublisherOrder> keepers = new LinkedHashMap<>();
  private final Outbox<DurableMessage, Keeper.Timer, KeeperEvent> effects = new Outbox<>();

  /** A timer of one topic. */
  public record Timer(String topic, Keeper.Timer timer) {}

  /** An event of one topic. */
  public record Event(String topic, KeeperEvent event) {}

  /** Opens the topics; see {@link Keeper#open}. */
  public KeeperHost(
      List<Keeper.Config> topics, EventStore store, RandomGenerator random, long nowMs) {
    this.storeId = store.id();
    this.store = store;
    topics.forEach(
        config ->
            keepers.put(config.topic(), new PublisherOrder(config, store, pages, random, nowMs)));
    store.topics().stream()
        .filter(
            topic ->
                !keepers.containsKey(topic)
                    && !topic.equals(Envelope.GROUP)
                    && store.topic(topic).stateBytes() + store.topic(topic).bytes() > 0)
        .map(DeadLetterRecord::originOf)
        .forEach(abandoned::add);
  }

  @Override
  public void handle(
      In<Keeper.Start, Envelope, Timer> in, long nowMs, Outbox<Envelope, Timer, Event> out) {
    switch (in) {
      case In.Received(PeerId from, Envelope(String topic, DurableMessage message)) -> {
        if (keepers.containsKey(topic)) {
          step(topic, new In.Received<>(from, message), nowMs, out);
        } else if (message instanceof Describe request) {
          out.send(
              from,
              new Envelope(
                  topic,
                  new Description(
                      request.client(),
                      request.sentMs(),
                      null,
                      0,
                      storeId,
                      Refusal.NOT_KEPT,
                      null,
                      null,
                      null)));
        }
      }
      case In.Fired(Timer timer) when keepers.containsKey(timer.topic) ->
          step(timer.topic, new In.Fired<>(timer.timer), nowMs, out);
      case In.Do(Keeper.Start start) -> {
        abandoned.forEach(topic -> out.emit(new Event(topic, ABANDONED)));
        stepAll(new In.Do<>(start), nowMs, out);
      }
      case In.PeerUp(PeerId peer, PeerLink link) ->
          stepAll(new In.PeerUp<>(peer, link), nowMs, out);
      case In.PeerDown(PeerId peer) -> stepAll(new In.PeerDown<>(peer), nowMs, out);
      default -> {}
    }
  }

  /** Returns the state of a topic; see {@link Keeper#status}. */
  public KeeperStatus status(String topic) {
    return Objects.requireNonNull(keepers.get(topic)).keeper.status();
  }

  /** Returns the manifest of a topic; see {@link Keeper#manifest}. */
  public Manifest manifest(String topic) {
    return Objects.requireNonNull(keepers.get(topic)).keeper.manifest();
  }

  /** Returns its topics, including those of their dead letters. */
  public Set<String> topics() {
    return Collections.unmodifiableSet(keepers.keySet());
  }

  /**
   * Returns the names that no ordered topic can have: those that it keeps, and those that it has
   * kept.
   */
  public List<String> takenNames() {
    return Stream.concat(
            keepers.keySet().stream().map(DeadLetterRecord::originOf), abandoned.stream())
        .distinct()
        .toList();
  }

  /** Returns some peers of release 1.0 that have used a topic during the last day. */
  public List<PeerId> earlierClientsOf(String topic, long nowMs) {
    return Objects.requireNonNull(keepers.get(topic)).earlierClients.recent(nowMs);
  }

  /**
   * Returns the ends of a topic's streams, or null until some keepers have exchanged all that they
   * held at a time.
   */
  public @Nullable List<StreamEnd> commonEnds(
      String topic, Collection<PeerId> members, long sinceMs) {
    PublisherOrder order = keepers.get(topic);
    return order != null && order.keeper.replicator.isUpToDateSince(sinceMs, members::contains)
        ? order.commonEnds(members)
        : null;
  }

  private void stepAll(
      In<Keeper.Start, DurableMessage, Keeper.Timer> in,
      long nowMs,
      Outbox<Envelope, Timer, Event> out) {
    keepers.keySet().forEach(topic -> step(topic, in, nowMs, out));
  }

  private void step(
      String topic,
      In<Keeper.Start, DurableMessage, Keeper.Timer> in,
      long nowMs,
      Outbox<Envelope, Timer, Event> out) {
    Objects.requireNonNull(keepers.get(topic)).keeper.handle(in, nowMs, effects);
    tag(topic, effects, out, true);
  }

  /** Moves the effects of a topic's keeper to those of its host. */
  static void tag(
      String topic,
      Outbox<DurableMessage, Keeper.Timer, KeeperEvent> effects,
      Outbox<Envelope, Timer, Event> out,
      boolean withTicks) {
    effects.drain(
        effect -> {
          switch (effect) {
            case Out.Send(PeerId to, DurableMessage message) ->
                out.send(to, new Envelope(topic, message));
            case Out.After(long delayMs, Keeper.Timer timer) -> {
              if (withTicks || timer != Keeper.Timer.TICK) {
                out.after(delayMs, new Timer(topic, timer));
              }
            }
            case Out.Dial(PeerId peer) -> out.dial(peer);
            case Out.Emit(KeeperEvent event) -> out.emit(new Event(topic, event));
            default -> throw new IllegalStateException("unexpected effect of a keeper: " + effect);
          }
        });
  }
}
