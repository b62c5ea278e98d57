package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.store.Batches;
import io.kaiku.gossipsub.core.ordering.StreamWriter;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.SignaturePolicy;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A sequencer with one topic, and its output. */
final class SequencerFixture implements Sequencer.Output {
  static final String TOPIC = "orders";
  static final long WINDOW_MS = 120_000;
  static final long MAX_AGE_MS = 3_600_000;
  static final PeerId PEER = Batches.stream(TOPIC, 1).author();
  static final TopicSpec SPEC =
      new TopicSpec(
          new Manifest.Retention(MAX_AGE_MS, Long.MAX_VALUE, false, 1_000),
          Manifest.Access.OPEN,
          0,
          0,
          WINDOW_MS,
          0);
  static final Roster ROSTER =
      new Roster(1, GroupPlan.of(PEER, "eu").keepers(), GroupPlan.of(PEER, "eu"), true);

  final Sequencer sequencer;
  final List<LogEntry> log = new ArrayList<>();
  final List<KeptBatch> records = new ArrayList<>();
  long clockMs = 1_800_000_000_000L;
  long ageMs;
  long reign = 7;
  long lost;
  boolean hasLatestRules = true;
  private Ruling result;
  private int writers;

  SequencerFixture() {
    this(new Sequencer(ROSTER));
    apply(put(0, SPEC));
  }

  SequencerFixture(Sequencer sequencer) {
    this.sequencer = sequencer;
  }

  static LogCommand put(long expectedVersion, TopicSpec spec) {
    return new LogCommand.Put(
        expectedVersion, new TopicEntry(TOPIC, 0, 0, spec, TopicEntry.Origin.CREATED));
  }

  long version() {
    return sequencer.entries().get(TOPIC).version();
  }

  void pass(long durationMs) {
    clockMs += durationMs;
    ageMs += durationMs;
  }

  void apply(LogCommand... commands) {
    apply(new LogEntry(reign, log.size(), clockMs, ageMs, List.of(commands), hasLatestRules));
  }

  void apply(LogEntry entry) {
    log.add(entry);
    sequencer.apply(sequencer.mark().index() + 1, entry, this);
  }

  StreamWriter writer(String topic) {
    return writer(topic, ++writers);
  }

  static StreamWriter writer(String topic, int epoch) {
    return new StreamWriter(
        topic,
        new MessageAuthor(PEER.bytes(), Bytes.EMPTY, Sha256::of, 1),
        Batches.stream(topic, epoch).epoch());
  }

  /** Seals an event for each ID. An empty one stands for none. */
  Batch seal(StreamWriter writer, String... ids) {
    for (String id : ids) {
      writer.add(
          new Batch.Entry(
              new EventAttributes("", "", id.isEmpty() ? Map.of() : Map.of(TopicSpec.ID_HEADER, id))
                  .encode(),
              Bytes.utf8(id)));
    }
    return writer.seal(SignaturePolicy.STRICT_SIGN, false, clockMs).validBatch();
  }

  /** Seals the events of a device that may repeat some number of its latest ones. */
  Batch sealFor(String device, int outbox, StreamWriter writer, String... ids) {
    for (String id : ids) {
      var headers =
          Map.of(
              TopicSpec.ID_HEADER,
              id,
              DeviceEvents.DEVICE_HEADER,
              device,
              DeviceEvents.OUTBOX_HEADER,
              "" + outbox);
      writer.add(new Batch.Entry(new EventAttributes("", "", headers).encode(), Bytes.utf8(id)));
    }
    return writer.seal(SignaturePolicy.STRICT_SIGN, false, clockMs).validBatch();
  }

  Ruling publish(Batch batch, long stable) {
    apply(new LogCommand.Publish(batch, stable));
    return result;
  }

  /** Publishes from a new process. */
  Receipt publish(String topic, String... ids) {
    return ((Ruling.Stored) publish(seal(writer(topic), ids), 0)).receipt();
  }

  @Override
  public void onRecord(KeptBatch record, long lostEvents) {
    records.add(record);
    lost += lostEvents;
  }

  @Override
  public void onResult(Batch batch, Ruling ruling) {
    result = ruling;
  }
}
