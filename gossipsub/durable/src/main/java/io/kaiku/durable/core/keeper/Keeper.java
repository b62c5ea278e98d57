package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Append;
import io.kaiku.durable.core.rpc.DurableMessage.Define;
import io.kaiku.durable.core.rpc.DurableMessage.Defined;
import io.kaiku.durable.core.rpc.DurableMessage.Describe;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Heartbeat;
import io.kaiku.durable.core.rpc.DurableMessage.Inspect;
import io.kaiku.durable.core.rpc.DurableMessage.Intervene;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Located;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.PagePart;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesce;
import io.kaiku.durable.core.rpc.DurableMessage.Quiesced;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.DurableMessage.ReplicaChanges;
import io.kaiku.durable.core.rpc.DurableMessage.Report;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.proto.Wire;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.PeerLink;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.IntSupplier;
import java.util.function.LongUnaryOperator;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Stores and replicates one durable topic, and serves its readers. Its {@link TopicOrder} decides
 * which events are stable.
 *
 * <p>It calls its store directly, so it must run on a thread that may block. Requests only write.
 * One sync follows for all that have arrived, and only then is an event announced or a request
 * answered (see {@link StateSync}).
 */
final class Keeper {

  private static final long EXPIRY_MS = 1_000;
  private static final long GIVE_UP_TIMEOUT_MS = 10_000;

  /** Offsets are forgotten in two rounds, which must fit between daily restarts. */
  private static final long FORGET_MS = 4 * 3_600_000;

  /** The time in which the scrub verifies all batches. */
  private static final long SCRUB_PASS_MS = 86_400_000;

  private static final long MIN_SCRUB_BYTES = 4 << 10;

  /** The most rounds that the scrub makes up for, because an idle topic has few ticks. */
  private static final long MAX_SCRUB_ROUNDS = 60;

  private static final long MIN_IDLE_ROUNDS = 5;

  final KeeperContext context;
  final StreamIndex streams;
  final Appender appender;
  final TopicWriter records;
  final RowCleaner cleaner;
  final Replicator replicator;
  private final LongUnaryOperator clock;

  final KeeperAccess lists;
  final SubscriptionTable subscriptions;
  private final RequestGuard requests;
  final Trimmer trimmer;
  final TrimLimits limits;
  private final Holds holds;
  private final Expiry expiry;
  private final WarningLog warnings;
  private final ReadServer reads;
  private final StateSync state;
  private final GrantServer grants;
  private final RowServer rows;
  private final StatusReporter reporter;
  private final Shared shared;
  private final Map<StreamId, Ranges> givingUp = new LinkedHashMap<>();
  private long giveUpMs;
  private boolean syncScheduled;

  /** Whether trimming has left records for its next step. */
  private boolean isTrimming;

  /** Why it refuses all requests, or null. */
  private @Nullable Refusal halt;

  private long expiryDueMs;
  private long forgetDueMs;
  private long scrubDueMs = Long.MIN_VALUE;

  /**
   * What the keepers of one store share.
   *
   * @param activeTopics returns the number of ordered topics that are in use
   * @param keepers returns the keeper of a topic, or null
   */
  record Shared(
      RandomGenerator random,
      PageSizer<ReadServer.Client> pages,
      QuiescentMembers quiescent,
      IntSupplier activeTopics,
      Function<String, @Nullable Keeper> keepers) {}

  Keeper(KeeperConfig config, KeeperContext context, Shared shared) {
    this.context = context;
    this.shared = shared;
    clock = config.clock();
    state = new StateSync(context);
    SavedState saved = context.load();
    streams = new StreamIndex(context, () -> ofSibling(other -> other.streams));
    streams.load(saved);
    lists = new KeeperAccess(context, streams, saved, config.declared());
    appender = new Appender(context, streams, config.maxDeadLetters());
    records = new TopicWriter(context, streams, appender);
    replicator =
        new Replicator(context, streams, appender, records, shared.random.nextLong(1L << 40));
    subscriptions = new SubscriptionTable(context, streams, saved);
    grants = new GrantServer(context, subscriptions, config.leaseDelayMs());
    requests = new RequestGuard(context, subscriptions);
    var retentionClock = new RetentionClock(context, saved.clock);
    trimmer = new Trimmer(context, streams, subscriptions, replicator);
    limits = new TrimLimits(context, streams, trimmer);
    holds =
        new Holds(
            context,
            streams,
            subscriptions,
            replicator,
            trimmer,
            () -> ofSibling(other -> other.holds));
    rows = new RowServer(context, streams);
    cleaner = new RowCleaner(context, rows);
    expiry = new Expiry(context, retentionClock, streams, subscriptions, holds, rows);
    reads =
        new ReadServer(
            context,
            streams,
            subscriptions,
            expiry,
            shared.pages,
            shared.random.nextLong(1, Long.MAX_VALUE));
    reporter =
        new StatusReporter(
            context, streams, appender, replicator, subscriptions, reads, holds, retentionClock);
    warnings = new WarningLog(context, reporter::health);
    expiryDueMs = context.nowMs;
    forgetDueMs = context.nowMs;
  }

  /**
   * Returns a part of the keeper of its dead letters, or if it keeps those, of their topic's
   * keeper.
   */
  private <T> @Nullable T ofSibling(Function<Keeper, T> part) {
    String topic = context.topic;
    Keeper sibling =
        shared.keepers.apply(
            DeadLetterRecord.isDeadLetters(topic)
                ? DeadLetterRecord.originOf(topic)
                : DeadLetterRecord.topicFor(topic));
    return sibling == null ? null : part.apply(sibling);
  }

  /** Handles an input of its host. {@link #beginStep} must precede it. */
  void handle(In<?, Envelope, KeeperTimer> in) {
    if (halt != null) {
      syncScheduled = false;
      state.onPollFired();
      if (in instanceof In.Received(PeerId from, Envelope(String topic, DurableMessage request))) {
        refuse(from, request, halt);
      }
      return;
    }
    try {
      dispatch(in);
    } catch (StoreException.Full e) {
      onStateFull(in, e);
    } catch (StoreException.Failed e) {
      halt = Refusal.STORE_FAILED;
      context.out.emit(new KeeperEvent.Failed(String.valueOf(e.getMessage())));
    }
  }

  /** Prepares its parts for calls at a time. */
  void beginStep(long nowMs) {
    context.nowMs = nowMs;
    context.clockMs = clock.applyAsLong(nowMs);

    if (lists.refresh()) {
      reads.onAccessChanged();
    }
  }

  boolean isHalted() {
    return halt != null;
  }

  /** Refuses all requests for a reason, or with null, serves them again. */
  void halt(@Nullable Refusal reason) {
    halt = reason;
  }

  /** Refuses a request whose state did not fit. Everything else goes on. */
  private void onStateFull(In<?, Envelope, KeeperTimer> in, StoreException.Full cause) {
    context.out.emitFull(cause);
    if (in instanceof In.Received(PeerId from, Envelope(String topic, DurableMessage message))) {
      refuse(from, message, Refusal.DISK_FULL);
      if (message instanceof Page || message instanceof PagePart) {
        replicator.restart(from);
      }
    }
    scheduleSync();
  }

  private void dispatch(In<?, Envelope, KeeperTimer> in) {
    switch (in) {
      case In.Fired(KeeperTimer timer) when timer.kind() == KeeperTimer.Kind.SYNC -> {
        sync();
        return;
      }
      case In.Fired(KeeperTimer timer) when timer.kind() == KeeperTimer.Kind.POLL -> {
        state.onPollFired();
        if (!syncScheduled) {
          sync();
        }
        return;
      }
      case In.Fired(KeeperTimer timer) -> {
        tick();
        // With nothing to make durable, a timer for each of many topics costs more than its sync.
        if (!context.order.isSealed() && !syncScheduled && !state.isRequired()) {
          sync();
          return;
        }
      }

      case In.Received(PeerId from, Envelope(String topic, DurableMessage message)) ->
          onMessage(from, message);
      case In.PeerUp(PeerId peer, PeerLink link) -> replicator.onConnected(peer);
      case In.PeerDown(PeerId peer) -> reads.onDisconnected(peer);

      default -> throw in.unexpected();
    }
    scheduleSync();
  }

  void scheduleSync() {
    if (!syncScheduled) {
      syncScheduled = true;
      context.out.after(0, KeeperTimer.Kind.SYNC);
    }
  }

  private void onMessage(PeerId from, DurableMessage message) {
    if (message instanceof Heartbeat) {
      state.requireInBackground();
    } else if (!(message instanceof Describe
        || message instanceof Read
        || message instanceof Quiesce
        || message instanceof DurableMessage.GetRow
        || message instanceof Page
        || message instanceof PagePart)) {
      state.requireNow();
    }
    Refusal refusal = requests.refusalOf(from, message);
    if (refusal != null) {
      refuse(from, message, refusal);
      return;
    }
    long version = context.manifest.version();
    switch (message) {
      case Describe request -> describe(from, request, appender.refusalFor(from));
      case Read request -> reads.onRead(from, request);
      case DurableMessage.GetRow request -> context.out.send(from, rows.respondTo(request));
      case Page page -> onPage(from, page);
      case PagePart part -> replicator.onPart(from, part);
      case Inspect request -> inspect(from, request);
      case Intervene request -> state.respond(from, subscriptions.onIntervene(request));
      case Locate request -> state.respond(from, locate(from, request));
      case Define request -> {
        // A work queue first records what the subscription has handled. The client tries again.
        if (trim() || !context.order.trimming().isWorkQueue()) {
          define(request.definition());
          state.respond(from, new Defined(request.client(), request.request(), version));
        }
      }
      case Heartbeat request -> {
        DurableMessage response = grants.onHeartbeat(from, request);
        if (response != null) {
          state.respond(from, response);
        }
      }
      case Quiesce request -> {
        var topic = new QuiescentMembers.Topic(context, subscriptions, reads, state);
        if (shared.quiescent.add(topic, from, request)) {
          state.respond(from, new Quiesced(request.client(), request.request()));
        }
      }
      case Refused response -> replicator.onDeclined(from, response.request());
      default -> {}
    }
  }

  /** Runs a step of the trimmer, and returns whether it has caught up. */
  private boolean trim() {
    boolean hasCaughtUp = trimmer.step();
    limits.enforceMaxEvents();
    isTrimming = !limits.enforceMaxBytes() || !hasCaughtUp;
    return hasCaughtUp;
  }

  /** Saves the removals first, because a new generation discards the position that they rest on. */
  private void define(Definition definition) {
    if (context.order.trimming().removesFinished()) {
      streams.save();
    }
    subscriptions.define(definition);
  }

  private Located locate(PeerId from, Locate request) {
    trim();
    Definition found = subscriptions.definitionOf(request.name());
    return new Located(
        request.client(),
        request.request(),
        context.manifest.version(),
        found == null || context.isOwner(from, request.name()) ? found : found.withoutStart(),
        reads.positionAt(request.start(), context.visibleTo(from)));
  }

  private void refuse(PeerId to, DurableMessage message, Refusal refusal) {
    switch (message) {
      case Describe request -> describe(to, request, refusal);
      case Append request -> {
        context.out.send(
            to,
            new Ack(
                request.epoch(),
                context.manifest.version(),
                context.storeId,
                Ranges.EMPTY,
                refusal));
        context.out.emit(new KeeperEvent.Rejected(to, refusal));
      }
      case DurableMessage.Request request ->
          context.out.send(to, new Refused(request.client(), request.request(), refusal));
      default -> {}
    }
  }

  private void describe(PeerId to, Describe request, @Nullable Refusal refusal) {
    Manifest manifest = context.manifestFor(request.version());
    context.out.send(
        to,
        new Description(
            request.client(),
            request.sentMs(),
            manifest == null ? null : manifest.withoutAccessLists(),
            context.clockMs,
            context.storeId,
            refusal,
            lists.enforcementFor(to),
            halt == null ? context.order.leader() : null,
            refusal != Refusal.SITE_RECOVERING
                ? List.of()
                : context.order.sites().stream()
                    .filter(Wire.SiteReport::getHoldsUp)
                    .map(Wire.SiteReport::getSite)
                    .toList()));
  }

  private void inspect(PeerId from, Inspect request) {
    if (request.givesUp()) {
      beginGiveUp();
    }
    trim();
    KeeperStatus status = reporter.recentStatus();
    if (!context.mayRead(from)) {
      status = status.withDetails(SubscriptionDetails::redacted);
    }
    context.out.send(from, new Report(request.client(), status));
  }

  private void onPage(PeerId from, Page page) {
    ReplicaChanges changes = page.changes().replica();
    long before = context.changes.latest();
    if (changes != null
        && (changes.manifest() == null ? 0 : changes.manifest().topicId())
            != context.manifest.topicId()) {
      replicator.onDeclined(from, page.request());
    } else if (changes != null
        && replicator.onPage(from, page, changes)
        && context.manifest.isKeeper(from)) {
      expiry.onReplica(page.changes().horizonMs());
      copySubscriptions(changes);
      // Trimming waits for polls before it removes an event.
      if (context.changes.latest() == before && context.order.trimming().equals(Trimming.NONE)) {
        replicator.onRoutinePage(from, shared.activeTopics.getAsInt());
      }
    }
  }

  /** Consumers commit at all keepers, so what another keeper reports is rarely new. */
  private void copySubscriptions(ReplicaChanges changes) {
    long before = context.changes.latest();
    try {
      changes.removals().forEach(streams::merge);
      if (!changes.definitions().isEmpty()) {
        trim();
        changes.definitions().forEach(this::define);
      }
      changes.progress().forEach(subscriptions::merge);
    } finally {
      if (context.changes.latest() != before) {
        state.requireNow();
      }
    }
  }

  private void tick() {

    warnings.tick();
    records.writeWaiting();
    if (records.unwrittenBytes() > 0) {
      givingUp.clear(); // Records that wait for space are still in the log.
    }
    trimmer.tick();
    replicator.tick();
    completeGiveUp();
    if (context.nowMs >= expiryDueMs) {
      long rounds = Math.min(1 + (context.nowMs - expiryDueMs) / EXPIRY_MS, MAX_SCRUB_ROUNDS);
      expiryDueMs = context.nowMs + EXPIRY_MS;
      trim();
      expiry.run();
      trimmer.release(holds.releasableBeforeMs());
      streams.save();
      scrub(rounds);
    }
    if (context.nowMs >= forgetDueMs) {
      forgetDueMs =
          context.nowMs + Math.min(FORGET_MS, context.manifest.retention().maxAgeMs() / 4);
      streams.forgetOld();
      subscriptions.forgetOld();
    }
  }

  /**
   * A step reads at least one batch, so an idle topic rests after a pass until it is used again, or
   * for a day.
   */
  private void scrub(long rounds) {
    if (rounds < MIN_IDLE_ROUNDS || context.nowMs >= scrubDueMs) {
      long bytes =
          Math.max(MIN_SCRUB_BYTES, rounds * context.store.bytes() / (SCRUB_PASS_MS / EXPIRY_MS));
      scrubDueMs = context.store.scrub(bytes) ? context.nowMs + SCRUB_PASS_MS : scrubDueMs;
    }
  }

  private void beginGiveUp() {
    givingUp.clear();
    streams.all().forEach(stream -> givingUp.put(stream.id, stream.unavailable()));
    givingUp.values().removeIf(Ranges::isEmpty);
    giveUpMs = context.nowMs;
  }

  /** Announcements lag behind what is stable, so only later ones prove that an event is lost. */
  private void completeGiveUp() {
    if (context.nowMs - giveUpMs > GIVE_UP_TIMEOUT_MS) {
      givingUp.clear();
    } else if (!givingUp.isEmpty() && !replicator.isUpToDateSince(giveUpMs)) {
      replicator.onNews(keeper -> true);
    } else {
      givingUp.forEach(
          (id, events) -> {
            KeptStream stream = streams.get(id);
            if (stream != null) {
              streams.markGone(stream, events.intersect(stream.unavailable()));
            }
          });
      givingUp.clear();
    }
  }

  private void sync() {
    syncScheduled = false;
    if (lists.isUnsaved()) {
      state.requireNow();
    }
    lists.save();
    state.advance();
    for (StreamId stream : context.store.takeDamaged()) {
      context.out.emit(new KeeperEvent.Damaged(stream));
      streams.onStoreChanged(stream);
      replicator.onDamaged(stream);
    }
    streams.onSynced();
    if (isTrimming) {
      trim();
    } else {
      limits.enforceMaxEvents();
    }
    if (!reads.onSynced() || isTrimming) {
      scheduleSync();
    }
  }

  /** Returns the state as of the last step. It reads the index of each stream. */
  KeeperStatus status() {
    return halt == null
        ? reporter.status()
        : KeeperStatus.unknown(context.manifest.version(), halt);
  }
}
