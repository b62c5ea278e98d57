package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Inspect;
import io.kaiku.durable.core.rpc.DurableMessage.Report;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimDisk;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.random.RandomGenerator;

/** A lone keeper on a simulated disk, which responds to each request at once. */
final class HostFixture {
  static final PeerId SELF = SimPeer.numbered(0);
  static final long DAY_MS = 86_400_000;

  private final RandomGenerator random = new SplittableRandom(1);
  final SimDisk disk = new SimDisk(random);
  final EventStore store = LogStore.open(disk, random, new LogStore.Options(1 << 20, 0, 1 << 20));

  /** The warnings so far, each after the name of its topic. */
  final List<String> warnings = new ArrayList<>();

  private final Outbox<Envelope, KeeperHost.Timer, KeeperHost.Event> out = new Outbox<>();
  private KeeperHost host;
  private Keeper.Config config;
  private long nowMs = 1;

  static Manifest manifest(long version, Manifest.Retention retention) {
    return new Manifest(
        version, new TreeMap<>(Map.of(SELF, "")), List.of(), 1, 1, retention, Manifest.Access.OPEN);
  }

  /** Starts the keeper, or restarts it on the same store. */
  void start(String name, Manifest manifest) {
    start(
        new Keeper.Config(
            name, SELF, manifest, Keeper.Succession.CHECKED, 0, message -> true, ms -> ms));
  }

  void start(Keeper.Config next) {
    config = next;
    host = new KeeperHost(List.of(config), store, random, nowMs, out);
    step(new In.Do<>("start"));
  }

  /** Lets time pass, and returns what the keeper sends then. */
  List<DurableMessage> advance(long durationMs) {
    nowMs += durationMs;
    return step(new In.Fired<>(new KeeperHost.Timer(config.topic(), Keeper.Timer.TICK)));
  }

  DurableMessage request(PeerId from, DurableMessage request) {
    return send(from, request).getFirst();
  }

  List<DurableMessage> send(PeerId from, DurableMessage request) {
    return step(new In.Received<>(from, new Envelope(config.topic(), request)));
  }

  KeeperStatus status() {
    return ((Report) request(SELF, new Inspect(1, false))).status();
  }

  /** Publishes events in a new stream. */
  Ack publish(PeerId author, int events) {
    var writer =
        new StreamWriter(
            config.topic(),
            new MessageAuthor(author.bytes(), Bytes.EMPTY, signed -> Bytes.utf8("signature"), 1),
            random);
    for (int i = 0; i < events; i++) {
      writer.add(new Batch.Entry(Bytes.EMPTY, Bytes.utf8("event")));
    }
    Batch batch =
        writer
            .seal(SignaturePolicy.STRICT_SIGN, false, config.clock().applyAsLong(nowMs))
            .validBatch();
    return (Ack)
        request(author, new Append(batch.stream().epoch(), 0, List.of(batch.message().encoded())));
  }

  private List<DurableMessage> step(In<?, Envelope, KeeperHost.Timer> in) {
    host.beginStep(nowMs);
    host.handle(in);
    host.handle(new In.Fired<>(new KeeperHost.Timer(config.topic(), Keeper.Timer.SYNC)));
    List<DurableMessage> sent = new ArrayList<>();
    for (var effect : out.effects()) {
      if (effect instanceof Out.Send(PeerId to, Envelope envelope)) {
        sent.add(overTheWire(envelope));
      } else if (effect
          instanceof Out.Emit(KeeperHost.Event(String name, KeeperEvent.Warning(String text)))) {
        warnings.add(name + ": " + text);
      }
    }
    out.drain(effect -> {});
    return sent;
  }

  private static DurableMessage overTheWire(Envelope envelope) {
    try {
      return Objects.requireNonNull(Envelope.decode(envelope.encode())).message();
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }
}
