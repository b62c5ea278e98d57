package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Inspect;
import io.kaiku.durable.core.rpc.DurableMessage.Report;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicSpec;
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

  private KeeperPeer host;
  private final List<KeeperTimer> ticks = new ArrayList<>();
  private KeeperConfig config;
  private long nowMs = 1;

  static Manifest manifest(long version, Manifest.Retention retention) {
    return new Manifest(
        version, new TreeMap<>(Map.of(SELF, "")), List.of(), 1, 1, retention, Manifest.Access.OPEN);
  }

  /** Starts the keeper, or restarts it on the same store. */
  void start(String name, Manifest manifest) {
    start(new KeeperConfig(name, SELF, manifest, 0, message -> true, ms -> ms));
  }

  void start(KeeperConfig next) {
    config = next;
    Manifest manifest = next.manifest();
    var spec = new TopicSpec(manifest.retention(), manifest.access(), 0, 0, 0, manifest.version());
    var settings = new TreeMap<String, CatalogueConfig.Configured>();
    settings.put(
        DeadLetterRecord.originOf(next.topic()),
        new CatalogueConfig.Configured(spec, manifest.keepers()));
    var catalogue =
        new CatalogueConfig(
            SELF,
            "",
            List.of(),
            settings,
            List.of(),
            (peer, request) -> false,
            (name, own) -> new KeeperConfig(name, SELF, own, 0, next.isSigned(), next.clock()),
            () -> {
              throw new AssertionError("it has no table");
            },
            next.clock(),
            null,
            "it is a fixture",
            CatalogueConfig.Limits.DEFAULT);
    if (host != null) {
      host.close();
    }
    ticks.clear();
    host = new KeeperPeer(catalogue, store, random, nowMs);
    step(new In.Do<>(KeeperPeer.Command.START));
  }

  /** Lets time pass, and returns what the keeper sends then. */
  List<DurableMessage> advance(long durationMs) {
    nowMs += durationMs;
    List<KeeperTimer> due = List.copyOf(ticks);
    ticks.clear();
    // An idle topic gets a tick only now and then, and a request would get a response.
    List<DurableMessage> sent = send(SELF, new DurableMessage.Defined(0, 0, 0));
    due.forEach(timer -> sent.addAll(step(new In.Fired<>(timer))));
    return sent;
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

  private List<DurableMessage> step(In<KeeperPeer.Command, Envelope, KeeperTimer> in) {
    var out = new Outbox<Envelope, KeeperTimer, TaggedEvent>();
    host.handle(in, nowMs, out);
    List<DurableMessage> sent = new ArrayList<>();
    for (var effect : out.effects()) {
      switch (effect) {
        case Out.Send(PeerId to, Envelope envelope) -> sent.add(overTheWire(envelope));
        case Out.After(long delayMs, KeeperTimer timer) when delayMs == 0 ->
            sent.addAll(step(new In.Fired<>(timer)));
        case Out.After(long delayMs, KeeperTimer timer) -> ticks.add(timer);
        case Out.Emit(TaggedEvent(String name, KeeperEvent.Warning(String text))) ->
            warnings.add(name + ": " + text);
        default -> {}
      }
    }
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
