package io.kaiku.durable.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.group.GroupLog;
import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.keeper.EarlierStore;
import io.kaiku.durable.core.keeper.KeeperConfig;
import io.kaiku.durable.core.keeper.KeeperEvent;
import io.kaiku.durable.core.keeper.KeeperTimer;
import io.kaiku.durable.core.keeper.TaggedEvent;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.CatalogueRequest;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.durable.file.FileDisk;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimPeer;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** A keeper without other peers, whose time and requests a test gives. It closes its store. */
public final class ScriptedKeeper implements AutoCloseable {
  public static final PeerId SELF = SimPeer.numbered(0);

  /** A topic in the settings, which the sample stores have converted from publisher order. */
  public static final String LEGACY = "legacy";

  static final long START_MS = 1_700_000_000_000L;

  private static final Manifest.Retention RETENTION =
      new Manifest.Retention(86_400_000, 1 << 30, false);
  private static final TopicSpec SPEC =
      new TopicSpec(RETENTION, Manifest.Access.OPEN, 0, 0, 120_000, 0);

  final EventStore store;

  /** The entries that it has proposed as the only member of a group. */
  final List<GroupLog.Event> log = new ArrayList<>();

  private final RandomGenerator random;
  private final KeeperPeer peer;
  private final List<DurableMessage> sent = new ArrayList<>();
  private final List<KeeperTimer> ticks = new ArrayList<>();
  private long nowMs;

  /**
   * Starts the keeper.
   *
   * @param start counts the starts on this store, which are a minute apart
   */
  public ScriptedKeeper(EventStore store, int start) {
    this.store = store;
    this.random = new SplittableRandom(start);
    this.nowMs = 60_000L * start;
    var config =
        new CatalogueConfig(
            SELF,
            "",
            List.of(),
            new TreeMap<>(
                Map.of(
                    LEGACY,
                    new CatalogueConfig.Configured(SPEC.withSettingsVersion(1), new TreeMap<>()))),
            List.of(),
            (manager, any) -> true,
            ScriptedKeeper::configOf,
            () -> {
              throw new AssertionError("it has no table");
            },
            ms -> START_MS + ms,
            (group, founds, applied) -> new SoloLog(),
            "",
            CatalogueConfig.Limits.DEFAULT);
    peer = new KeeperPeer(config, store, random, nowMs);
    step(new In.Do<>(KeeperPeer.Command.START));
    runOneSecond();
  }

  /** Opens the log store in a data directory. */
  public static EventStore open(Path data) {
    return LogStore.open(
        FileDisk.open(data.resolve("events")),
        new SplittableRandom(1),
        new LogStore.Options(1 << 20, 0, 1 << 20));
  }

  /** Adds an empty topic with publisher order, as release 1.2 stores it. */
  public static void addUnconverted(EventStore store, String topic) {
    var manifest =
        new Manifest(
            1, new TreeMap<>(Map.of(SELF, "")), List.of(), 1, 1, RETENTION, Manifest.Access.OPEN);
    EarlierStore.putManifest(store, topic, manifest);
    EarlierStore.putManifest(store, DeadLetterRecord.topicFor(topic), manifest);
  }

  private static KeeperConfig configOf(String topic, Manifest manifest) {
    return new KeeperConfig(topic, SELF, manifest, 0, message -> true, ms -> START_MS + ms);
  }

  public void declare(String topic) {
    assertThat(manage(CatalogueRequest.declare(topic, SPEC)).outcome())
        .isEqualTo(CatalogueReply.Outcome.DONE);
  }

  CatalogueReply manage(CatalogueRequest request) {
    return request(Envelope.GROUP, new Manage(1, nowMs, request), Managed.class).body();
  }

  /** Publishes a batch in a new stream. Each event has its text as its ID. */
  public List<Receipt> publish(String topic, String... events) {
    var author = new MessageAuthor(SELF.bytes(), Bytes.EMPTY, signed -> Bytes.utf8("signature"), 1);
    var writer = new StreamWriter(topic, author, random);
    for (String event : events) {
      var attributes = new EventAttributes("", "", Map.of(TopicSpec.ID_HEADER, event));
      writer.add(new Batch.Entry(attributes.encode(), Bytes.utf8(event)));
    }
    return append(writer.seal(SignaturePolicy.STRICT_SIGN, false, START_MS + nowMs).validBatch());
  }

  List<Receipt> append(Batch batch) {
    var append = new Append(batch.stream().epoch(), 0, List.of(batch.message().encoded()));
    Ack ack = request(batch.stream().topic(), append, Ack.class);
    assertThat(ack.refusal()).isNull();
    return ack.receipts();
  }

  /** Returns the stored batches of a topic, in the order in which readers get them. */
  List<KeptBatch> batches(String name) {
    TopicStore topic = store.topic(name);
    return Batches.readAll(topic).stream()
        .sorted(Comparator.comparingInt(batch -> LogStream.termOf(batch.stream())))
        .map(batch -> Objects.requireNonNull(KeptBatch.read(topic, batch.stream(), batch.first())))
        .toList();
  }

  /** Returns the events of a topic that are not duplicates, each as {@code term/offset text}. */
  public List<String> events(String topic) {
    List<String> events = new ArrayList<>();
    for (KeptBatch batch : batches(topic)) {
      for (int i = 0; i < batch.count(); i++) {
        if (!batch.isDuplicate(i)) {
          long offset = LogStream.offsetOf(batch.stream(), batch.first() + i);
          events.add(
              LogStream.termOf(batch.stream())
                  + "/"
                  + offset
                  + " "
                  + batch.entry(i).payload().utf8());
        }
      }
    }
    return events;
  }

  <T extends DurableMessage> T request(String topic, DurableMessage request, Class<T> response) {
    sent.clear();
    step(new In.Received<>(SELF, new Envelope(topic, request)));
    runOneSecond();
    assertThat(sent).hasAtLeastOneElementOfType(response);
    return sent.stream().filter(response::isInstance).map(response::cast).toList().getFirst();
  }

  private void runOneSecond() {
    for (int tick = 0; tick < 4; tick++) {
      nowMs += 250;
      List<KeeperTimer> due = List.copyOf(ticks);
      ticks.clear();
      due.forEach(timer -> step(new In.Fired<>(timer)));
    }
  }

  private void step(In<KeeperPeer.Command, Envelope, KeeperTimer> in) {
    var out = new Outbox<Envelope, KeeperTimer, TaggedEvent>();
    peer.handle(in, nowMs, out);
    for (var effect : out.effects()) {
      switch (effect) {
        case Out.Send(PeerId to, Envelope envelope) -> sent.add(envelope.message());
        case Out.After(long delayMs, KeeperTimer timer) when delayMs == 0 ->
            step(new In.Fired<>(timer));
        case Out.After(long delayMs, KeeperTimer timer) -> ticks.add(timer);
        case Out.Emit(TaggedEvent event) ->
            assertThat(event.event())
                .isNotInstanceOfAny(KeeperEvent.Loss.class, KeeperEvent.Failed.class);
        default -> {}
      }
    }
  }

  /** Stops the keeper without the checkpoint of a clean stop. */
  void abort() {
    peer.abort();
  }

  @Override
  public void close() {
    try (store) {
      peer.close();
    }
  }

  /** The new log of a group of one, which commits each proposal at once. */
  private final class SoloLog implements GroupLog {
    private final Queue<GroupLog.Event> events =
        new ArrayDeque<>(
            List.of(new Voters(List.of(new Voter(SELF, 1)), List.of()), new Leader(SELF, 1)));

    @Override
    public GroupLog.@Nullable Event poll() {
      return events.poll();
    }

    @Override
    public boolean isWithin(long replica, long term) {
      return true;
    }

    @Override
    public boolean isCurrent(long term) {
      return events.isEmpty();
    }

    @Override
    public long replica() {
      return 1;
    }

    @Override
    public Optional<String> failure() {
      return Optional.empty();
    }

    @Override
    public void propose(long term, Bytes entry) {
      log.add(new Committed(log.size() + 1L, entry));
      events.add(log.getLast());
    }

    @Override
    public void saveSnapshot(long index, Bytes tables) {}

    @Override
    public void setVoters(Voters from, Voters to) {}

    @Override
    public void handOver(Voter successor) {}

    @Override
    public void allow(Set<PeerId> peers) {}

    @Override
    public void close() {}
  }
}
