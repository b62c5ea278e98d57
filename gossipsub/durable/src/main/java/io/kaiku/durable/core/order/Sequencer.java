package io.kaiku.durable.core.order;

import com.google.protobuf.InvalidProtocolBufferException;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Mark;
import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginPlace;
import io.kaiku.durable.core.rpc.OriginVector;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSite;
import io.kaiku.durable.core.rpc.ValueDecoder;
import io.kaiku.durable.proto.LogWire;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Applies the entries of a log: it keeps the catalogue of topics, and turns batches into records.
 * Its state, called the <em>tables</em>, and its records depend only on those entries, so they are
 * the same at all keepers of a group. The leader checks local conditions, such as its disk space or
 * its settings, before it proposes a command.
 */
public final class Sequencer {
  /**
   * If an entry's clock is more than this behind the log's time, the log's time is considered wrong
   * and is set back.
   */
  private static final long MAX_CLOCK_RETREAT_MS = 300_000;

  private static final int MAX_REIGNS = 256;
  private static final long MAX_DEVICE_BYTES = 32 << 20;

  private static final long SWEEP_MS = 1_000;

  private final NavigableMap<String, TopicEntry> entries = new TreeMap<>();
  private final Map<String, TopicTables> topics = new TreeMap<>();
  private final Map<String, RowTable> rows = new TreeMap<>();

  /**
   * The recent reigns (see {@link LogEntry}), each keyed by the index after the last entry of the
   * previous reign.
   */
  private final NavigableMap<Long, Long> reigns = new TreeMap<>();

  private Roster roster;
  private long revision;
  private long index;
  private long timeMs;
  private long ageMs;
  private long ids;
  private long producers;
  private boolean hasLatestRules;

  /** Receives the effects of an entry, in the order of its commands. */
  public interface Output {
    /** Takes a new record; see {@link Ruling.Next}. */
    void onRecord(KeptBatch record, long lost);

    /** Takes the result of a batch, which is never {@link Ruling.Next}. */
    void onResult(Batch batch, Ruling ruling);

    /** Takes the description of events that this site of a replicated topic lacks for good. */
    default void onLoss(String topic, String text) {}
  }

  /**
   * What the records of one entry share.
   *
   * @param endsBefore for each stream that this entry has extended, its last number before the
   *     entry
   */
  record Step(long timeMs, long ageMs, long nonce, Map<StreamId, Long> endsBefore) {}

  /** Creates an empty catalogue. */
  public Sequencer(Roster roster) {
    this.roster = roster;
    this.revision = roster.version();
  }

  /** Returns a number that rises with each change of a topic or of the roster. */
  public long revision() {
    return revision;
  }

  public Roster roster() {
    return roster;
  }

  public NavigableMap<String, TopicEntry> entries() {
    return Collections.unmodifiableNavigableMap(entries);
  }

  /** Returns the tables of an ordered topic or of its dead letters, or null. */
  public @Nullable TopicTables tablesOf(String topic) {
    return topics.get(topic);
  }

  public long timeMs() {
    return timeMs;
  }

  /** Returns the running time; see {@link LogEntry}. */
  public long ageMs() {
    return ageMs;
  }

  /** Returns whether the last entry {@linkplain LogEntry#hasLatestRules had the latest rules}. */
  public boolean hasLatestRules() {
    return hasLatestRules;
  }

  /** Returns the number of event IDs in all tables. */
  public long ids() {
    return ids;
  }

  /** Returns the topic that remembers the most event IDs, or an empty string. */
  public String topicWithMostIds() {
    return topics.entrySet().stream()
        .max(Comparator.comparingInt(topic -> topic.getValue().ids()))
        .map(Map.Entry::getKey)
        .orElse("");
  }

  /** Returns the rows of each topic that is a table. */
  public Map<String, RowTable> rows() {
    return Collections.unmodifiableMap(rows);
  }

  /** Returns the number of batches in all tables of producers. */
  public long producers() {
    return producers;
  }

  /** Returns the last entry that was applied. */
  public Mark mark() {
    return reigns.isEmpty() ? Mark.START : markOf(index, reigns.lastEntry());
  }

  /**
   * Returns the mark of an entry. It includes the index at which the reign began, because a member
   * with entries that the log has lost can go on to apply the next reign.
   */
  private static Mark markOf(long index, Map.Entry<Long, Long> reign) {
    return new Mark(index, reign.getValue() + reign.getKey());
  }

  /** Returns whether an entry has been applied, or is too old to tell. */
  public boolean hasApplied(Mark mark) {
    Map.Entry<Long, Long> reign = reigns.floorEntry(mark.index());
    return mark.index() <= index && (reign == null || markOf(mark.index(), reign).equals(mark));
  }

  /** Applies the entry that follows the {@link #mark}. */
  public void apply(long entryIndex, LogEntry entry, Output output) {
    advance(entryIndex, entry);
    var step = new Step(timeMs, ageMs, entry.reign() + index, new HashMap<>());
    for (LogCommand command : entry.commands()) {
      switch (command) {
        case LogCommand.Publish publish ->
            output.onResult(publish.batch(), publish(publish, step, output));
        case LogCommand.Import imported -> importBatch(imported, step, output);
        case LogCommand.Skip skip -> skip(skip, output);
        case LogCommand.Confirm confirm -> confirm(confirm);
        case LogCommand.Copy copy -> copy(copy, step, output);
        case LogCommand.SkipAll(String topic, long id, OriginVector ends) ->
            Optional.ofNullable(replicated(topic, id))
                .ifPresent(tables -> tables.origins().skipAll(ends, ageMs));
        case LogCommand.Recreate(long version, String name)
            when version != 0 && versionOf(name) == version -> {
          TopicEntry old = Objects.requireNonNull(entries.get(name));
          remove(name);
          put(old.with(old.site().with(TopicSite.State.NEW)), entry.reign());
          count();
        }
        case LogCommand.Put put when versionOf(put.entry().name()) == put.expectedVersion() ->
            put(put.entry(), entry.reign());
        case LogCommand.Delete(long version, String name)
            when version != 0 && versionOf(name) == version -> {
          remove(name);
          revision++;
          count();
        }
        case LogCommand.Adopt adopt -> adopt(adopt);
        case LogCommand.SetRoster(long version, Roster next) when roster.version() == version ->
            roster = next.withVersion(++revision);
        case LogCommand.Checkpoint() -> {
          topics.values().forEach(tables -> tables.expire(timeMs, ageMs));
          expireDevices();
          count();
        }
        default -> {}
      }
    }
  }

  private void advance(long entryIndex, LogEntry entry) {
    if (reigns.isEmpty() || reigns.lastEntry().getValue() != entry.reign()) {
      reigns.put(index + 1, entry.reign());
      if (reigns.size() > MAX_REIGNS) {
        reigns.pollFirstEntry();
      }
    }
    if (hasLatestRules != entry.hasLatestRules()) {
      hasLatestRules = entry.hasLatestRules();
      topics.values().forEach(TopicTables::forgetAdditions);
    }
    index = entryIndex;
    timeMs =
        entry.clockMs() < timeMs - MAX_CLOCK_RETREAT_MS
            ? entry.clockMs()
            : Math.max(timeMs, entry.clockMs());
    boolean sweeps = ids > 0 && entry.ageMs() / SWEEP_MS > ageMs / SWEEP_MS;
    ageMs = Math.max(ageMs, entry.ageMs());
    if (sweeps) {
      topics.values().forEach(tables -> tables.expireIds(ageMs));
      count();
    }
  }

  /** Beyond their common limit, the tables of all topics shrink by the same factor. */
  private void expireDevices() {
    long total = topics.values().stream().mapToLong(tables -> tables.devices.bytes()).sum();
    for (TopicTables tables : topics.values()) {
      tables.devices.expire(
          ageMs, tables.devices.bytes() * MAX_DEVICE_BYTES / Math.max(total, MAX_DEVICE_BYTES));
    }
  }

  private void count() {
    ids = topics.values().stream().mapToLong(tables -> tables.ids.size()).sum();
    producers = topics.values().stream().mapToLong(tables -> tables.producers.size()).sum();
  }

  private Ruling publish(LogCommand.Publish command, Step step, Output output) {
    TopicTables tables = topics.get(command.batch().stream().topic());
    if (tables == null) {
      return new Ruling.Rejected(Refusal.NOT_KEPT);
    }
    Ruling ruling = tables.rule(command.batch(), command.stable(), timeMs);
    if (!(ruling instanceof Ruling.Next(long lost))) {
      return ruling;
    }
    // The other sites may already have been told that they have all its events.
    if (tables.isReplicated() && tables.entry().site().isRemoved()) {
      return new Ruling.Rejected(Refusal.SITE_REMOVED);
    }
    // The batch was admitted just before the table got another home.
    TableRules rules = tables.rows() == null ? null : tables.entry().spec().table();
    if (rules != null && !rules.isWrittenIn(tables.entry().site())) {
      return new Ruling.Rejected(Refusal.NOT_HOME);
    }
    // The batch was admitted just before the topic joined other sites.
    if (hasLatestRules
        && tables.isReplicated()
        && tables.entry().site().state() != TopicSite.State.ACTIVE) {
      return new Ruling.Rejected(Refusal.SITE_RECOVERING);
    }
    account(tables, -1);
    KeptBatch record = tables.append(command, step);
    account(tables, 1);
    output.onRecord(record, lost);
    return new Ruling.Stored(tables.producers.lastReceiptOf(command.batch().stream()));
  }

  private void copy(LogCommand.Copy command, Step step, Output output) {
    TopicTables tables = topics.get(command.batch().stream().topic());
    if (tables != null
        && tables.entry().id() == command.topicId()
        && tables.entry().site().refusal() == null) {
      output.onRecord(tables.append(command, step), 0);
    }
  }

  private @Nullable TopicTables replicated(String topic, long id) {
    TopicTables tables = topics.get(topic);
    return tables != null && tables.isReplicated() && tables.entry().id() == id ? tables : null;
  }

  private void importBatch(LogCommand.Import command, Step step, Output output) {
    String topic = command.batch().stream().topic();
    TopicTables tables = replicated(topic, command.topicId());
    OriginPlace place = command.place();
    if (tables == null
        || !tables
            .origins()
            .takeTurn(command.after(), place.first(), place.endAfter(command.batch().count()))) {
      return;
    }
    if (tables.closeIfOpen(place.origin()) || tables.origins().isForked(place)) {
      output.onLoss(topic, explainRollback(place.site()));
    }
    account(tables, -1);
    KeptBatch record = tables.append(command, step);
    account(tables, 1);
    output.onRecord(record, 0);
  }

  private static String explainRollback(String site) {
    return "the store of the site "
        + site
        + " has been rolled back without a restore, so the sites may have different events of"
        + " that time";
  }

  private void skip(LogCommand.Skip command, Output output) {
    TopicTables tables = replicated(command.topic(), command.topicId());
    OriginEnd end = command.end();
    if (tables == null || !tables.origins().takeTurn(command.after(), 1, end)) {
      return;
    }
    if (tables.closeIfOpen(end.origin())) {
      output.onLoss(command.topic(), explainRollback(end.site()));
    }
    long missed = tables.origins().skip(end, command.isLoss(), ageMs);
    if (missed > 0) {
      output.onLoss(
          command.topic(),
          missed
              + " events of the site "
              + end.site()
              + " were deleted in all reachable sites before this one could import them; raise the"
              + " topic's retention above the longest outage");
    }
  }

  private void confirm(LogCommand.Confirm command) {
    TopicTables tables = replicated(command.topic(), command.topicId());
    if (tables != null && tables.entry().site().all().contains(command.site())) {
      tables.origins().confirm(command.site(), command.held());
    }
  }

  private void account(TopicTables tables, long sign) {
    ids += sign * tables.ids.size();
    producers += sign * tables.producers.size();
  }

  private long versionOf(String name) {
    TopicEntry entry = entries.get(name);
    return entry == null ? 0 : entry.version();
  }

  private void put(TopicEntry given, long reign) {
    TopicEntry old = entries.get(given.name());
    given.names().stream()
        .map(topics::get)
        .filter(Objects::nonNull)
        .forEach(tables -> tables.closeEnded(timeMs));
    revision = Math.max(revision, given.version()) + 1;
    set(
        new TopicEntry(
            given.name(),
            old == null ? (reign + revision) << 1 | 1 : old.id(),
            revision,
            given.spec(),
            old == null ? given.origin() : old.origin(),
            given.site()));
  }

  private void adopt(LogCommand.Adopt command) {
    TopicEntry old = entries.get(command.name());
    if (old != null && !old.isOrdered() && old.version() == command.expectedVersion()) {
      set(
          new TopicEntry(
              old.name(), old.id(), ++revision, old.spec(), TopicEntry.Origin.CONVERTED));
      Stream.concat(command.events().stream(), command.deadLetters().stream())
          .forEach(
              end ->
                  Objects.requireNonNull(topics.get(end.stream().topic()))
                      .setEnd(
                          new StreamEnd(
                              end.stream(), end.last(), end.timeMs(), ageMs, Bytes.EMPTY)));
    }
  }

  private void set(TopicEntry entry) {
    entries.put(entry.name(), entry);
    if (entry.isOrdered()) {
      entry
          .names()
          .forEach(
              name ->
                  topics
                      .computeIfAbsent(
                          name, same -> new TopicTables(name, entry, this::hasLatestRules))
                      .change(entry));
      RowTable table = Objects.requireNonNull(topics.get(entry.name())).rows();
      if (table != null) {
        rows.put(entry.name(), table);
      }
    }
  }

  private void remove(String name) {
    Objects.requireNonNull(entries.remove(name)).names().forEach(topics::remove);
    rows.remove(name);
  }

  /**
   * Begins a new log with the catalogue of a store. The tables of the topics that it still has are
   * kept.
   */
  public void restart(Map<String, TopicEntry> stored, Roster next, long storedRevision) {
    for (TopicEntry entry : List.copyOf(entries.values())) {
      TopicEntry other = stored.get(entry.name());
      if (other == null || other.id() != entry.id()) {
        remove(entry.name());
      }
    }
    stored.values().forEach(this::set);
    roster = next;
    revision = storedRevision;
    index = 0;
    hasLatestRules = true;
    reigns.clear();
    count();
  }

  /** Makes the replicated topics recover what this copy of the store lacks, before they go on. */
  public void markRestored() {
    for (TopicEntry entry : List.copyOf(entries.values())) {
      if (entry.site().isReplicated()) {
        put(entry.with(entry.site().with(TopicSite.State.RESTORED)), 0);
      }
    }
  }

  /** Returns the lowest version of the formats that can hold its topics. */
  public int formatVersion() {
    return rows.isEmpty()
        ? LogEntry.versionFor(
            entries.values().stream().anyMatch(entry -> entry.site().isReplicated()))
        : LogEntry.VERSION;
  }

  /** Repeats the effect of a record that was stored after these tables. */
  public void replay(KeptBatch record) {
    TopicTables tables = Objects.requireNonNull(topics.get(record.stream().topic()));
    account(tables, -1);
    tables.replay(record);
    account(tables, 1);
    timeMs = Math.max(timeMs, record.timeMs());
    ageMs = Math.max(ageMs, record.header().ageMs());
  }

  /** Returns the tables. Equal states have equal encodings. */
  public Bytes encode() {
    var wire =
        LogWire.Tables.newBuilder()
            .setVersion(formatVersion())
            .setIndex(index)
            .setTimeMs(timeMs)
            .setAgeMs(ageMs)
            .setRevision(revision)
            .setRules(hasLatestRules ? LogEntry.VERSION : 0)
            .setRoster(roster.toWire());
    reigns.forEach((first, reign) -> wire.addReigns(new Mark(first, reign).toWire()));
    entries.values().forEach(entry -> wire.addEntries(entry.toWire()));
    topics.values().forEach(tables -> wire.addTopics(tables.toWire()));
    return ProtoBytes.encode(wire.build());
  }

  /** Restores a sequencer from the result of {@link #encode}. */
  public static Sequencer decode(Bytes encoded) throws MalformedException {
    return restore(parse(encoded));
  }

  /** Returns only the catalogue of encoded tables, without rebuilding the indexes of their rows. */
  public static Map<String, TopicEntry> entriesOf(Bytes encoded) throws MalformedException {
    return restore(parse(encoded).toBuilder().clearTopics().build()).entries();
  }

  private static LogWire.Tables parse(Bytes encoded) throws MalformedException {
    LogWire.Tables wire;
    try {
      wire = LogWire.Tables.parseFrom(ProtoBytes.toByteString(encoded));
    } catch (InvalidProtocolBufferException e) {
      throw new MalformedException("the tables are malformed: " + e.getMessage(), e);
    }
    LogEntry.checkVersion(wire.getVersion());
    return wire;
  }

  private static Sequencer restore(LogWire.Tables wire) throws MalformedException {
    var sequencer = new Sequencer(Roster.fromWire(wire.getRoster()));
    sequencer.hasLatestRules = wire.getRules() == LogEntry.VERSION;
    sequencer.index = wire.getIndex();
    sequencer.timeMs = wire.getTimeMs();
    sequencer.ageMs = wire.getAgeMs();
    sequencer.revision = wire.getRevision();
    wire.getReignsList().forEach(first -> sequencer.reigns.put(first.getIndex(), first.getReign()));
    ValueDecoder.each(wire.getEntriesList(), TopicEntry::fromWire).forEach(sequencer::set);
    for (LogWire.TopicTables topic : wire.getTopicsList()) {
      TopicTables tables = sequencer.topics.get(topic.getName());
      if (tables == null) {
        throw new MalformedException("the tables have a topic that their catalogue lacks");
      }
      tables.restore(topic);
    }
    sequencer.count();
    return sequencer;
  }
}
