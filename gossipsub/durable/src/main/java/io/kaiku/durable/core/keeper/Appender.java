package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.TopicTables;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.SignedBatches;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Checks new batches against the rights and limits of a topic, and writes them to the store. */
final class Appender {
  private static final long TABLE_LOG_RATIO = 8;
  private static final long TABLE_LOG_SLACK_BYTES = 256 << 20;

  /**
   * How long the disk counts as full after a failed write. It exceeds the interval of a publisher's
   * retries.
   */
  private static final long FULL_MS = 5_000;

  // One consumer gives up the events of all publishers, so its default quota is higher than theirs.
  private static final long DEAD_LETTERS_PER_QUOTA = 10;
  private static final long MIN_DEAD_LETTER_QUOTA = 100_000;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final Limit quotaLimit;

  private final long maxDeadLetters;
  private long fullUntilMs = Long.MIN_VALUE;

  Appender(KeeperContext context, StreamIndex streams, long maxDeadLetters) {
    this.context = context;
    this.streams = streams;
    this.maxDeadLetters = maxDeadLetters;
    this.quotaLimit =
        DeadLetterRecord.isDeadLetters(context.topic) ? Limit.DEAD_LETTERS : Limit.PUBLISHER_EVENTS;
  }

  /** Returns the most events of one peer, or 0 for no limit. */
  private long quota() {
    long perPublisher = context.manifest.retention().maxEventsPerPublisher();
    if (quotaLimit == Limit.PUBLISHER_EVENTS) {
      return perPublisher;
    }
    return maxDeadLetters > 0 || perPublisher == 0
        ? maxDeadLetters
        : Math.max(MIN_DEAD_LETTER_QUOTA, DEAD_LETTERS_PER_QUOTA * perPublisher);
  }

  /** Returns the usage of the limits at which batches are refused. */
  List<Limit.Usage> usage() {
    List<Limit.Usage> usage = new ArrayList<>(context.order.usage());
    if (context.isPostbox && !context.order.isSealed()) {
      usage.add(new Limit.Usage(Limit.RECIPIENTS, streams.all().size(), StreamIndex.MAX_STREAMS));
    }
    if (context.manifest.table() == null ? maxLogBytes() < Long.MAX_VALUE : isOverSizeLimit()) {
      usage.add(new Limit.Usage(Limit.SIZE, streams.retainedBytes(), maxLogBytes()));
    }
    if (quota() > 0) {
      usage.add(highestUsage());
    }
    return usage;
  }

  /** Returns why a peer's new batches would be refused now, or null. */
  @Nullable Refusal refusalFor(PeerId publisher) {
    Refusal denial = context.rights.forecastFor(publisher);
    Refusal common = denial != null ? denial : refusalForPublishers();
    if (common != null) {
      return common;
    }
    return isOverQuota(publisher, 0) ? quotaLimit.refusal() : null;
  }

  private boolean isOverQuota(PeerId publisher, long admitted) {
    return quota() > 0 && eventsOf(publisher) + admitted >= quota();
  }

  /** Returns how many events of a publisher count against its quota. */
  private long eventsOf(PeerId author) {
    if (context.order.isSealed()) {
      return 0;
    }
    TopicTables tables = context.group.tablesOf(context.topic);
    return tables == null ? streams.eventsOf(author) : tables.eventsOf(author, context.horizonMs);
  }

  /** Returns the publishers whose events count against a quota. */
  private Set<PeerId> authors() {
    if (context.order.isSealed()) {
      return Collections.emptySet();
    }
    TopicTables tables = context.group.tablesOf(context.topic);
    return tables == null ? streams.authors() : tables.authors();
  }

  /** Returns the usage of the publisher that is nearest to its quota. */
  private Limit.Usage highestUsage() {
    return authors().stream()
        .map(author -> Map.entry(author, eventsOf(author)))
        .max(Map.Entry.comparingByValue())
        .map(
            most -> new Limit.Usage(quotaLimit, most.getValue(), quota(), most.getKey().toString()))
        .orElse(new Limit.Usage(quotaLimit, 0, quota()));
  }

  /**
   * Returns why the leader of an ordered topic refuses a new batch, after some events of its stream
   * that are not stored yet.
   */
  @Nullable Refusal refusalAfter(long admitted, StreamId stream) {
    Refusal refusal = refusalFor(stream.author());
    return refusal == null && isOverQuota(stream.author(), admitted)
        ? quotaLimit.refusal()
        : refusal;
  }

  /** Returns why the lists or the policy forbid a stream, or null. */
  @Nullable Refusal denialOf(StreamId id) {
    // Even a grant to a PeerId needs the credential, with which the service name in a batch is
    // compared.
    if (!context.rights.authorizer.admits(id.author())) {
      return Refusal.POLICY_PENDING;
    }
    return DeadLetterRecord.isDeadLetters(context.topic) && !context.visibleTo(id.author()).test(id)
        ? Refusal.DENIED
        : context.rights.check(id.author(), context.rights.publish);
  }

  /** Readers take the service name of a stored batch as verified. */
  private boolean hasTrueName(Batch batch) {
    Authorizer authorizer = context.rights.authorizer;
    PeerId author = batch.stream().author();
    return !authorizer.needsPolicy()
        || (batch.service().isEmpty() && (authorizer.isMember(author) || authorizer.admitsAnyone()))
        || batch.service().equals(authorizer.serviceOf(author));
  }

  /**
   * Returns the batches of a request, or null unless all are valid batches of a stream. Each needs
   * a signature, because the log may refuse the successor that would vouch for it.
   */
  @Nullable List<Batch> verify(StreamId id, Append request) {
    List<KeptBatch> batches =
        SignedBatches.verify(
            context.topic, request.batches(), id.author()::equals, message -> true);
    return batches != null
            && batches.stream()
                .allMatch(
                    batch ->
                        batch.stream().equals(id)
                            && hasTrueName(batch.signed())
                            && batch.signed().largestEventBytes() <= maxEventBytes()
                            && context.isSigned.test(batch.signed().message()))
        ? batches.stream().map(KeptBatch::signed).toList()
        : null;
  }

  /** Returns why the new batches of every publisher would be refused now, or null. */
  @Nullable Refusal refusalForPublishers() {
    Refusal refusal = refusalForAll();
    return refusal != null || DeadLetterRecord.isDeadLetters(context.topic)
        ? refusal
        : refusalOfSite();
  }

  private @Nullable Refusal refusalOfSite() {
    TableRules table = context.manifest.table();
    return table == null || table.isWrittenIn(context.manifest.site())
        ? context.manifest.site().refusal()
        : Refusal.NOT_HOME;
  }

  /** Returns why all new batches would be refused now, including imports, or null. */
  @Nullable Refusal refusalForAll() {
    if (!context.manifest.isKeeper(context.self)) {
      return Refusal.RETIRED;
    }
    if (context.rights.authorizer.ruleOut(context.self, null, context.rights.keep) != null) {
      return Refusal.KEEPER_DENIED;
    }
    if (context.isClockBehind()) {
      return Refusal.CLOCK_BEHIND;
    }
    if (isOverSizeLimit()) {
      return Refusal.SIZE_LIMIT;
    }
    if (context.nowMs < fullUntilMs) {
      return Refusal.DISK_FULL;
    }
    return context.order.refusal(context.manifest);
  }

  boolean isOverSizeLimit() {
    return maxLogBytes() < Long.MAX_VALUE && streams.retainedBytes() >= maxLogBytes();
  }

  /**
   * Returns the size of the log at which it refuses batches. The limit of a table applies to its
   * rows, so its log reaches this size only while a subscription or a site holds it.
   */
  private long maxLogBytes() {
    Manifest.Retention retention = context.manifest.retention();
    if (retention.table() == null) {
      return retention.discardsOldest() ? Long.MAX_VALUE : retention.maxBytes();
    }
    return retention.maxBytes() > Long.MAX_VALUE / (2 * TABLE_LOG_RATIO)
        ? Long.MAX_VALUE
        : TABLE_LOG_RATIO * retention.maxBytes() + TABLE_LOG_SLACK_BYTES;
  }

  /** Returns the size limit, which leaves room for the dead letter of each event. */
  private int maxEventBytes() {

    return (context.isPostbox ? Mailbox.MAX_EVENT_BYTES : Manifest.MAX_EVENT_BYTES)
        + (DeadLetterRecord.isDeadLetters(context.topic) ? DeadLetterRecord.OVERHEAD_BYTES : 0);
  }

  /**
   * Adds a verified batch that overlaps nothing in the store. Returns false if there is no space.
   */
  boolean write(KeptBatch batch) {
    return writeSome(List.of(batch.toStored())) > 0;
  }

  /** Adds some leading batches of a run, and returns their number, or 0 if there is no space. */
  int writeSome(List<StoredBatch> run) {
    int count;
    try {
      count = context.store.appendSome(run);
    } catch (StoreException.Full e) {
      onFull(e);
      return 0;
    }
    fullUntilMs = Long.MIN_VALUE;
    streams.onStoreChanged(run.getFirst().stream());
    return count;
  }

  void onFull(StoreException.Full cause) {
    if (context.nowMs >= fullUntilMs) {
      context.out.emitFull(cause);
    }
    fullUntilMs = context.nowMs + FULL_MS;
  }
}
