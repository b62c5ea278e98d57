package io.kaiku.durable.core.keeper;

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
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.random.RandomGenerator;

/** Runs the {@link Keeper}s of all topics in one store, which only one thread may use. */
public final class KeeperHost
    implements Machine<Keeper.Start, Envelope, KeeperHost.Timer, KeeperHost.Event> {
  private static final KeeperEvent ABANDONED =
      new KeeperEvent.Warning(
          "the topic is in the store but no longer kept, so its events cannot be read and never"
              + " expire; keep it again, or remove it from the stopped store");

  private final Bytes storeId;

  /** The topics that are stored but not kept, without those of their dead letters. */
  private final List<String> abandoned;

  private final Map<String, Keeper> keepers = new LinkedHashMap<>();
  private final Outbox<DurableMessage, Keeper.Timer, KeeperEvent> effects = new Outbox<>();

  /** A timer of one topic. */
  public record Timer(String topic, Keeper.Timer timer) {}

  /** An event of one topic. */
  public record Event(String topic, KeeperEvent event) {}

  /** Opens the topics; see {@link Keeper#Keeper}. */
  public KeeperHost(
      List<Keeper.Config> topics, EventStore store, RandomGenerator random, long nowMs) {
    this.storeId = store.id();
    var pages = new PageSizer<ReadServer.Client>();
    topics.forEach(
        config -> keepers.put(config.topic(), new Keeper(config, store, pages, random, nowMs)));
    this.abandoned =
        store.topics().stream()
            .filter(topic -> !keepers.containsKey(topic))
            .map(DeadLetterRecord::originOf)
            .distinct()
            .toList();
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
                      request.client(), request.sentMs(), null, 0, storeId, Refusal.NOT_KEPT)));
        }
      }
      case In.Fired(Timer timer) -> step(timer.topic, new In.Fired<>(timer.timer), nowMs, out);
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
    return Objects.requireNonNull(keepers.get(topic)).status();
  }

  /** Returns the manifest of a topic; see {@link Keeper#manifest}. */
  public Manifest manifest(String topic) {
    return Objects.requireNonNull(keepers.get(topic)).manifest();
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
    Objects.requireNonNull(keepers.get(topic)).handle(in, nowMs, effects);
    effects.drain(
        effect -> {
          switch (effect) {
            case Out.Send(PeerId to, DurableMessage message) ->
                out.send(to, new Envelope(topic, message));
            case Out.After(long delayMs, Keeper.Timer timer) ->
                out.after(delayMs, new Timer(topic, timer));
            case Out.Dial(PeerId peer) -> out.dial(peer);
            case Out.Emit(KeeperEvent event) -> out.emit(new Event(topic, event));
            default -> throw new IllegalStateException("unexpected effect of a keeper: " + effect);
          }
        });
  }
}
