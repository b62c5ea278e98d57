package io.kaiku.durable.core.order;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Lineage;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.proto.LogWire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * What the sequencer remembers of one topic, or of its dead letters. All of it also follows from
 * the topic's records.
 */
public final class TopicTables {
  final ProducerTable producers = new ProducerTable();
  final IdTable ids = new IdTable();
  final DeviceTable devices = new DeviceTable();
  private final OriginTable origins = new OriginTable();
  private final QuotaTable quotas = new QuotaTable();
  private final Map<StreamId, StreamEnd> ends = new TreeMap<>();

  /** The stream with the highest term in each lane. */
  private final Map<Long, StreamId> heads = new HashMap<>();

  private final @Nullable RowTable rows;
  private final String name;
  private final BooleanSupplier hasLatestRules;
  private TopicEntry entry;
  private int term;

  /** The duplicates of a batch, and their {@linkplain Receipt#originals originals}. */
  private record Repeats(Bytes bitmap, List<Long> originals) {
    static final Repeats NONE = new Repeats(Bytes.EMPTY, List.of());
  }

  TopicTables(String name, TopicEntry entry, BooleanSupplier hasLatestRules) {
    this.hasLatestRules = hasLatestRules;
    this.name = name;
    this.entry = entry;
    this.rows = entry.spec().table() != null && name.equals(entry.name()) ? new RowTable() : null;
  }

  /** Returns the rows of a table, or null for any other topic. */
  public @Nullable RowTable rows() {
    return rows;
  }

  public TopicEntry entry() {
    return entry;
  }

  /** Returns whether it exchanges records with other sites. Dead letters stay in their site. */
  public boolean isReplicated() {
    return entry.site().isReplicated() && name.equals(entry.name());
  }

  private String home() {
    return entry.site().name();
  }

  /** Returns the origins, which only a replicated topic has. */
  public OriginTable origins() {
    return origins;
  }

  /** Returns the ends of the streams that may still have events. */
  public Collection<StreamEnd> ends() {
    return Collections.unmodifiableCollection(ends.values());
  }

  public @Nullable StreamEnd endOf(StreamId stream) {
    return ends.get(stream);
  }

  /** Returns the last offset of a lane, or 0. */
  public long lastOffset(long lane) {
    StreamEnd head = headOf(lane);
    return head == null ? 0 : LogStream.offsetOf(head.stream(), head.last());
  }

  /** Returns the place of the event with an offset, or null if no known stream has it. */
  public @Nullable EventRef eventAt(long offset) {
    for (StreamEnd end : ends.values()) {
      long number = offset - LogStream.offsetOf(end.stream(), 0);
      if (number >= 1 && number <= end.last()) {
        return new EventRef(end.stream(), number);
      }
    }
    return null;
  }

  /** Returns whether a publisher's stream has had a batch recently. */
  public boolean knows(StreamId stream) {
    return producers.knows(stream);
  }

  /**
   * Returns the events of an author since a time. They are counted only in dead letters, and while
   * the topic has a quota.
   */
  public long eventsOf(PeerId author, long horizonMs) {
    return quotas.eventsOf(author, horizonMs);
  }

  /** Returns the number of remembered event IDs. */
  public int ids() {
    return ids.size();
  }

  /** Returns the number of batches in the producer table. */
  public int producers() {
    return producers.size();
  }

  /**
   * Returns whether the next batch of a stream that is stored up to {@code stable} replaces a batch
   * in the producer table.
   */
  public boolean releasesBatch(StreamId stream, long stable) {
    return producers.releasesBatch(stream, stable);
  }

  /** Returns the authors whose events are counted. */
  public Set<PeerId> authors() {
    return quotas.authors();
  }

  /** Returns how far back the records reach that matter for retries, duplicates and rows. */
  public long memoryMs() {
    return rows != null
        ? Batch.MAX_NUMBER
        : Math.max(ProducerTable.MEMORY_MS, entry.spec().deduplicationMs());
  }

  /**
   * Returns the ID by which an event is deduplicated, or an empty string. A dead letter is never a
   * duplicate.
   */
  public String idOf(Batch.Entry event) {
    return identifyingHeadersOf(event).getOrDefault(TopicSpec.ID_HEADER, "");
  }

  /** Returns the headers of an event, or none if it cannot be a duplicate. */
  private Map<String, String> identifyingHeadersOf(Batch.Entry event) {
    if (event.attributes().size() <= TopicSpec.ID_HEADER.length()
        || entry.spec().deduplicationMs() == 0
        || DeadLetterRecord.isDeadLetters(name)) {
      return Collections.emptyMap();
    }
    Map<String, String> headers = EventAttributes.decode(event.attributes()).headers();
    return headers.containsKey(TopicSpec.REPUBLISHED_HEADER) ? Collections.emptyMap() : headers;
  }

  /** Decides on a batch without changing anything. */
  public Ruling rule(Batch batch, long stable, long timeMs) {
    StreamEnd adopted = ends.get(batch.stream());
    if (adopted != null && batch.last() <= adopted.last()) {
      return new Ruling.Stored(Receipt.withoutOffsets(batch));
    }
    return producers.rule(batch, Math.max(stable, adopted == null ? 0 : adopted.last()), timeMs);
  }

  /** Makes the record of a batch that is the {@linkplain Ruling.Next next} of its stream. */
  KeptBatch append(LogCommand.Publish command, Sequencer.Step step) {
    Batch batch = command.batch();
    StreamEnd head = headFor(batch, step);
    Repeats repeats =
        addIds(
            batch,
            LogStream.offsetOf(head.stream(), head.last() + 1),
            step.ageMs(),
            index -> false);
    KeptBatch record =
        appendOwn(
            head, batch, command.stable(), new RowTable.Effects(repeats.bitmap, Bytes.EMPTY), step);
    rememberAuthor(record, repeats);
    return record;
  }

  /** Makes the record of the leader's copies. */
  KeptBatch append(LogCommand.Copy command, Sequencer.Step step) {
    return appendOwn(
        headFor(command.batch(), step), command.batch(), 0, RowTable.Effects.COPIES, step);
  }

  private KeptBatch appendOwn(
      StreamEnd head, Batch batch, long acknowledged, RowTable.Effects given, Sequencer.Step step) {
    long stampMs = Math.max(step.timeMs(), lowestStampIn(head.stream(), batch));
    OriginPlace place =
        isReplicated()
            ? origins.nextPlace(OriginPlace.originOf(head.stream()), home(), step.timeMs(), stampMs)
            : null;
    KeptBatch record = recordAfter(head, batch, acknowledged, given, place, stampMs, step);
    remember(record);
    return record;
  }

  /** Returns the lowest stamp that gives a stream's next batch the highest version of its lane. */
  private long lowestStampIn(StreamId stream, Batch batch) {
    if (!hasLatestRules.getAsBoolean()) {
      return 0;
    }
    if (isReplicated()) {
      return origins.stampAboveOthers(OriginPlace.originOf(stream));
    }
    StreamEnd last = headOf(LogStream.laneOf(batch.stream()));
    return last == null ? 0 : last.stampMs() + (last.stream().equals(stream) ? 0 : 1);
  }

  /** Makes the record of an import that {@linkplain OriginTable#takeTurn has its turn}. */
  KeptBatch append(LogCommand.Import command, Sequencer.Step step) {
    KeptBatch record =
        recordAfter(
            headFor(command.batch(), step),
            command.batch(),
            command.acknowledged(),
            new RowTable.Effects(command.duplicates(), command.copies()),
            command.place(),
            command.place().stampMs(),
            step);
    rememberStored(record);
    return record;
  }

  private StreamEnd headFor(Batch batch, Sequencer.Step step) {
    long lane = LogStream.laneOf(batch.stream());
    StreamEnd head = headOf(lane);
    if (head != null && continues(head, step.timeMs())) {
      return head;
    }
    var stream = new LogStream(entry.id(), lane, term + 1, lastOffset(lane), step.nonce());
    return new StreamEnd(stream.idIn(name), 0, 0, 0, Bytes.EMPTY);
  }

  private KeptBatch recordAfter(
      StreamEnd head,
      Batch batch,
      long acknowledged,
      RowTable.Effects given,
      @Nullable OriginPlace place,
      long stampMs,
      Sequencer.Step step) {
    long last = head.last();
    RowTable.Effects effects = given;
    if (rows != null) {
      long origin = OriginPlace.originOf(head.stream());
      EventVersion version =
          place == null
              ? new EventVersion(stampMs, origin, last + 1)
              : new EventVersion(place.stampMs(), place.origin(), place.first());
      boolean isOwn = version.origin() == origin;
      effects =
          rows.apply(
              batch,
              new RowTable.Place(
                  LogStream.offsetOf(head.stream(), last + 1), version, step.ageMs()),
              isOwn ? RowTable.Source.LOCAL : RowTable.Source.IMPORT,
              given,
              isOwn);
    }
    return KeptBatch.of(
        new KeptBatch.Header(
            head.stream(),
            last + 1,
            step.timeMs(),
            step.ageMs(),
            acknowledged,
            last - step.endsBefore().computeIfAbsent(head.stream(), same -> last),
            effects.duplicates(),
            head.hash(),
            place == null ? null : origins.lineageOf(place, home(), last, batch.count()),
            place == null ? stampMs - step.timeMs() : 0,
            rows == null ? Bytes.EMPTY : effects.copies()),
        batch);
  }

  private boolean isOpen(long origin) {
    StreamEnd head = headOf(0);
    return head != null && head.isOpen() && OriginPlace.originOf(head.stream()) == origin;
  }

  /**
   * Closes the open stream if it is that of an origin, and returns whether it was. Another site can
   * only have more of it if this one has lost records, whose numbers it must not use again.
   */
  boolean closeIfOpen(long origin) {
    boolean wasOpen = isOpen(origin);
    if (wasOpen) {
      setEnd(Objects.requireNonNull(headOf(0)).closed());
    }
    return wasOpen;
  }

  /**
   * Returns whether a record with this time may extend a stream. Timestamps must not decrease
   * within a stream, and keepers and readers may forget a stream whose events have all expired.
   */
  private boolean continues(StreamEnd end, long timeMs) {
    return end.isOpen() && end.timeMs() <= timeMs && timeMs - end.timeMs() <= maxAgeMs();
  }

  /** Repeats the effect of a stored record. */
  void replay(KeptBatch record) {
    if (rows != null) {
      KeptBatch.Header header = record.header();
      var place =
          new RowTable.Place(
              LogStream.offsetOf(record.stream(), record.first()),
              record.version(),
              header.ageMs());
      var effects = new RowTable.Effects(header.duplicates(), header.copies());
      var unused =
          rows.apply(record.signed(), place, RowTable.Source.REPLAY, effects, !record.isImported());
    }
    rememberStored(record);
  }

  private void rememberStored(KeptBatch record) {
    remember(record);
    if (record.hasCopies()) {
      return;
    }
    Lineage lineage = record.lineage();
    if (lineage == null || !record.isImported()) {
      rememberAuthor(record, addIds(record));
    } else if (lineage.place().site().equals(lineage.home())) {
      rememberRecovered(record, record.timeMs() - lineage.place().timeMs());
    }
  }

  /**
   * Takes a record that this site had lost, and has imported from another. Its publisher may still
   * repeat it, or publish its events again. Other imports stay out of these tables, whose windows a
   * catch-up would distort.
   */
  private void rememberRecovered(KeptBatch record, long elapsedMs) {
    Batch batch = record.signed();
    Repeats repeats = elapsedMs <= entry.spec().deduplicationMs() ? addIds(record) : Repeats.NONE;
    if (batch.first() > producers.lastOf(batch.stream())
        && (producers.knows(batch.stream()) || elapsedMs <= ProducerTable.MEMORY_MS)) {
      producers.add(record, repeats.originals);
    }
  }

  /**
   * Remembers the IDs of a stored record. Its bitmap decides which events are duplicates, because
   * the tables may have forgotten or retained other IDs than when it was written.
   */
  private Repeats addIds(KeptBatch record) {
    Repeats found =
        addIds(
            record.signed(),
            LogStream.offsetOf(record.stream(), record.first()),
            record.header().ageMs(),
            record::isDuplicate);
    return found.bitmap.equals(record.header().duplicates()) ? found : Repeats.NONE;
  }

  private static Bytes laneOf(Batch batch) {
    return Bytes.wrap(
        ByteBuffer.allocate(Long.BYTES).putLong(LogStream.laneOf(batch.stream())).array());
  }

  /** Returns whether an event of a batch has the ID of a stored one. */
  public boolean knowsId(Batch batch, int index) {
    String id = idOf(batch.entry(index));
    return !id.isEmpty()
        && ids.offsetOf(Sha256.of(laneOf(batch).concat(Bytes.utf8(id)))) != IdTable.ABSENT;
  }

  /** Remembers the IDs of a batch that begins at an offset, and returns those that were known. */
  private Repeats addIds(Batch batch, long offset, long ageMs, IntPredicate isSkipped) {
    expireIds(ageMs);
    if (!batch.hasAttributes()) {
      return Repeats.NONE;
    }
    Bytes lane = laneOf(batch);
    var duplicates = new BitSet();
    List<Long> originals = new ArrayList<>();
    for (int index = 0; index < batch.count(); index++) {
      Map<String, String> headers = identifyingHeadersOf(batch.entry(index));
      String id = headers.getOrDefault(TopicSpec.ID_HEADER, "");
      if (id.isEmpty()) {
        continue;
      }
      Bytes hash = Sha256.of(lane.concat(Bytes.utf8(id)));
      DeviceTable.Sender device = DeviceTable.Sender.of(headers);
      boolean isRepeat = device != null && devices.contains(device, hash.beLong(0));
      long original = ids.offsetOf(hash);
      if (isRepeat || isSkipped.test(index) || original != IdTable.ABSENT) {
        duplicates.set(index);
        originals.add(Math.max(0, original));
      } else {
        ids.add(hash, offset + index, ageMs);
      }
      if (device != null) {
        devices.add(device, hash.beLong(0), ageMs);
      }
    }
    return duplicates.isEmpty()
        ? Repeats.NONE
        : new Repeats(Bytes.wrap(duplicates.toByteArray()), List.copyOf(originals));
  }

  private void remember(KeptBatch record) {
    setEnd(
        new StreamEnd(
            record.stream(),
            record.last(),
            record.timeMs(),
            record.header().ageMs(),
            record.hash(),
            record.header().stampLeadMs()));
    if (isReplicated()) {
      origins.add(record, home());
    }
  }

  private void rememberAuthor(KeptBatch record, Repeats repeats) {
    producers.add(record, repeats.originals);
    if (entry.spec().retention().maxEventsPerPublisher() > 0
        || DeadLetterRecord.isDeadLetters(name)) {
      long events =
          IntStream.range(0, record.count())
              .filter(index -> !(hasLatestRules.getAsBoolean() && record.isDuplicate(index)))
              .count();
      quotas.add(record.signed().stream().author(), events, record.timeMs(), maxAgeMs());
    }
  }

  /** Sets the end of a stream. A stream with a higher term closes the previous one of its lane. */
  public void setEnd(StreamEnd end) {
    LogStream added = ends.put(end.stream(), end) == null ? LogStream.of(end.stream()) : null;
    if (added != null) {
      term = Math.max(term, added.term());
      StreamEnd head = headOf(added.lane());
      if (head == null || LogStream.termOf(head.stream()) < added.term()) {
        heads.put(added.lane(), end.stream());
        if (head != null) {
          ends.put(head.stream(), head.closed());
        }
      }
    }
  }

  private @Nullable StreamEnd headOf(long lane) {
    StreamId head = heads.get(lane);
    return head == null ? null : ends.get(head);
  }

  private long maxAgeMs() {
    return entry.spec().retention().maxAgeMs();
  }

  /**
   * Closes the streams that the present retention has ended, so that a longer one does not revive
   * them.
   */
  void closeEnded(long timeMs) {
    ends.replaceAll((stream, end) -> continues(end, timeMs) ? end : end.closed());
  }

  void change(TopicEntry changed) {
    boolean wasReplicated = isReplicated();
    entry = changed;
    origins.retainSites(changed.site());
    if (isReplicated() && !wasReplicated) {
      logEnds().forEach(end -> origins.adopt(end, home()));
    }
  }

  /** Returns the origins that an ordinary topic would have as a site. */
  public OriginVector asOrigins(String site) {
    var held = new OriginVector();
    logEnds().forEach(end -> held.raise(end.asOrigin(site)));
    return held;
  }

  private Stream<StreamEnd> logEnds() {
    return ends.values().stream().filter(end -> LogStream.termOf(end.stream()) > 0);
  }

  void expireIds(long ageMs) {
    ids.expire(ageMs - entry.spec().deduplicationMs());
  }

  /**
   * Removes old rows. The last stream of a topic stays, because the next offset follows from it.
   */
  void expire(long timeMs, long ageMs) {
    producers.expire(ageMs);
    quotas.expire(timeMs - maxAgeMs());
    origins.expire(ageMs, maxAgeMs(), entry.site(), this::isOpen);
    ends.values()
        .removeIf(
            end ->
                timeMs - end.timeMs() > 2 * maxAgeMs()
                    && ageMs - end.ageMs() > maxAgeMs()
                    && !end.stream().equals(heads.get(0L)));
    heads.values().removeIf(head -> !ends.containsKey(head));
  }

  /**
   * Forgets what only the latest version of the tables holds. All keepers do so when the rules
   * change, because those that have restarted under the earlier rules lack it.
   */
  void forgetAdditions() {
    producers.forgetAdditions();
    ids.forgetOffsets();
    ends.replaceAll(
        (stream, end) -> new StreamEnd(stream, end.last(), end.timeMs(), end.ageMs(), end.hash()));
  }

  LogWire.TopicTables toWire() {
    var wire = LogWire.TopicTables.newBuilder();
    if (isReplicated()) {
      wire.setOrigins(origins.toWire());
    }
    if (rows != null) {
      rows.addTo(wire);
    }
    return wire.setName(name)
        .setTerm(term)
        .addAllStreams(ends.values().stream().map(StreamEnd::toWire).toList())
        .addAllProducers(producers.toWire(hasLatestRules.getAsBoolean()))
        .addAllIds(ids.toWire(hasLatestRules.getAsBoolean()))
        .addAllAuthors(quotas.toWire())
        .addAllDevices(devices.toWire())
        .build();
  }

  void restore(LogWire.TopicTables wire) throws MalformedException {
    term = wire.getTerm();
    StreamEnd.fromWire(name, wire.getStreamsList()).forEach(this::setEnd);
    producers.restore(name, wire.getProducersList());
    ids.restore(wire.getIdsList());
    quotas.restore(wire.getAuthorsList());
    devices.restore(wire.getDevicesList());
    origins.restore(wire.getOrigins());
    if (rows != null) {
      rows.restore(wire);
    }
  }
}
