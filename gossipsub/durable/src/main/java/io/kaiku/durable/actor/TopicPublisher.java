package io.kaiku.durable.actor;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.publish.DurablePublisher;
import io.kaiku.durable.core.publish.OpenStream;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Enforcement;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.PublishException;
import io.kaiku.gossipsub.actor.PublishWindow;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.node.protocol.Tools;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Publishes this peer's events to the keepers of one topic or mailbox, and to the topic's live
 * subscribers once they are stored. Thread-safe.
 */
public final class TopicPublisher
    extends TopicClient<DurablePublisher.Command, DurablePublisher.Timer, DurablePublisher.Event>
    implements TopicBackend.RunPublisher {
  private static final Logger LOG = LoggerFactory.getLogger(TopicPublisher.class);

  /** An estimate of a pending event's memory beyond its bytes, with its futures and map entries. */
  private static final int EVENT_OVERHEAD_BYTES = 512;

  /** How long the report of a keeper counts while other keepers send theirs. */
  private static final long REPORT_MS = 10_000;

  private final PubSub pubSub;

  private final PublishWindow window;
  private final ClientRegistry.Destination destination;

  /** A postbox and dead letters are not gossiped, because their access rules would not apply. */
  private final boolean isLive;

  /** The events that the machine has not seen. Guarded by this. */
  private Queued queued = Queued.empty();

  /** The bytes of further events at which the actor is woken. Guarded by this. */
  private long wakeBytes;

  private long queuedBytes;
  private boolean aborted;

  /** Whether it has ended because it was idle. Guarded by this. */
  private boolean suspended;

  /** Whether the latest acknowledgement was for a topic that is not replicated. */
  private volatile boolean hasOneSite;

  // The following fields are used only in the actor.
  private final Map<Long, Pending> submitted = new HashMap<>();
  private long nextToken;
  private boolean isOrdered;

  /** The writes of a table are not gossiped, because some of them do not take effect. */
  private boolean isTable;

  private boolean hasReportedWithholding;

  /** The keepers that restrict the readers, and when each has last reported that. */
  private final Map<PeerId, Long> restrictingMs = new HashMap<>();

  private static final class Pending {
    final int bytes;
    final TopicBackend.Outcome outcome;

    /** Whether it counts against the {@link WindowBudget} instead of the window's number. */
    boolean inTransit;

    Pending(int bytes, TopicBackend.Outcome outcome) {
      this.bytes = bytes;
      this.outcome = outcome;
    }
  }

  /** The content is kept apart, so that a payload can be collected once it is in a batch. */
  private record Queued(List<Pending> events, List<Batch.Entry> entries, BitSet followers) {
    static Queued empty() {
      return new Queued(new ArrayList<>(), new ArrayList<>(), new BitSet());
    }
  }

  TopicPublisher(
      DurableModule module,
      ClientRegistry.Destination destination,
      PublishWindow window,
      PubSub pubSub) {
    super(module, destination.topic(), "publisher");
    this.pubSub = pubSub;
    module.publisherMetrics.register(topic);
    this.window = window;
    this.destination = destination;
    this.isLive = destination.mailbox() == null && DeadLetterRecord.originOf(topic).equals(topic);
  }

  @Override
  public void publish(Batch.Entry entry, long maxBlockMs, TopicBackend.Outcome outcome) {
    publish(List.of(entry), maxBlockMs, List.of(outcome));
  }

  @Override
  public boolean takesRuns() {
    TopicPublisher current = module.clients.publishers.get(destination);
    return current != null && current.hasOneSite;
  }

  @Override
  public int runLengthOf(List<Batch.Entry> entries) {
    int room = Math.min(Batch.MAX_BYTES, maxBatchBytes());
    int length = 0;
    while (length < Math.min(entries.size(), Batch.MAX_EVENTS)
        && entries.get(length).encodedSize() <= room) {
      room -= entries.get(length++).encodedSize();
    }
    return Math.max(1, length);
  }

  @Override
  public void publishRun(List<Batch.Entry> entries, List<? extends TopicBackend.Outcome> outcomes) {
    publish(entries, -1, outcomes);
  }

  private void publish(
      List<Batch.Entry> entries, long maxBlockMs, List<? extends TopicBackend.Outcome> outcomes) {
    List<Pending> events = new ArrayList<>(entries.size());
    for (Batch.Entry entry : entries) {
      PublishException refusal = window.acquire(topic, entry.size(), maxBlockMs);
      if (refusal != null) {
        refuse(outcomes.subList(events.size(), outcomes.size()), refusal);
        break;
      }
      events.add(new Pending(entry.size(), outcomes.get(events.size())));
    }
    try {
      TopicPublisher current = this;
      while (!events.isEmpty() && !current.enqueue(events, entries)) {
        current = module.publisher(destination, pubSub);
      }
    } catch (DurableFailure e) {
      fail(events, DurableFailure.Kind.NOT_STORED, String.valueOf(e.getMessage()));
    }
  }

  private void refuse(List<? extends TopicBackend.Outcome> outcomes, PublishException refusal) {
    module.publisherMetrics.onFailed(topic, DurableFailure.Kind.NOT_STORED, outcomes.size());
    var failure =
        new DurableFailure(DurableFailure.Kind.NOT_STORED, String.valueOf(refusal.getMessage()));
    outcomes.forEach(outcome -> outcome.onFailed(failure));
  }

  /** Returns false if the events have to go to a successor. */
  private synchronized boolean enqueue(List<Pending> events, List<Batch.Entry> entries) {
    if (suspended) {
      return false;
    }
    queued.followers.set(queued.events.size() + 1, queued.events.size() + events.size());
    for (int i = 0; i < events.size(); i++) {
      queued.events.add(events.get(i));
      queued.entries.add(entries.get(i));
      queuedBytes += Math.max(events.get(i).bytes, Batch.MAX_BYTES / Batch.MAX_EVENTS);
    }
    if (aborted) {
      abort();
    } else {
      wakeAt(wakeBytes);
    }
    return true;
  }

  /** Events that would only wait in the machine stay here, which saves a wake-up for each. */
  private synchronized void wakeAt(long bytes) {
    wakeBytes = bytes;
    if (queuedBytes > bytes) {
      wakeBytes = Long.MAX_VALUE;
      actor().execute(this::wake);
    }
  }

  /**
   * Ends the publisher of a mailbox or of a topic that can be deleted, because a peer can write to
   * any number of them over time.
   */
  private synchronized void onIdle(@Nullable OpenStream stream) {
    if ((destination.mailbox() != null || isOrdered || stream == null) && queued.events.isEmpty()) {
      suspended = true;
      if (stream != null) {
        module.suspended.put(destination, stream);
      }
      finish();
      module.clients.publishers.remove(destination);
    }
  }

  private synchronized Queued takeQueued() {
    Queued taken = queued;
    queuedBytes = 0;
    queued = Queued.empty();
    return taken;
  }

  private DurablePublisher.@Nullable Publish submit() {
    Queued taken = takeQueued();
    if (taken.events.isEmpty()) {
      return null;
    }
    long firstToken = nextToken;
    var writes = new BitSet();
    for (Pending event : taken.events) {
      if (event.outcome.needsTable()) {
        writes.set((int) (nextToken - firstToken));
      }
      submitted.put(nextToken++, event);
    }
    return new DurablePublisher.Publish(
        firstToken, taken.entries, taken.followers, writes, maxBatchBytes());
  }

  private int maxBatchBytes() {
    return isLive
        ? pubSub.settings().router().maxMessageBytes(pubSub.publishConfig(topic))
        : Batch.MAX_BYTES;
  }

  @Override
  Machine<DurablePublisher.Command, DurableMessage, DurablePublisher.Timer, DurablePublisher.Event>
      createMachine(ClientConfig config, RandomGenerator random) {
    var machine =
        new DurablePublisher(
            config,
            pubSub.batches().author(),
            destination.mailbox(),
            module.suspended.take(destination),
            random);
    return (in, nowMs, out) -> {
      DurablePublisher.Publish events = submit();
      if (events != null) {
        machine.handle(new In.Do<>(events), nowMs, out);
      }
      if (events == null || !(in instanceof In.Do)) {
        machine.handle(in, nowMs, out);
      }
      wakeAt(machine.unneededBytes());
    };
  }

  @Override
  void onStart() {
    wake();
  }

  private void wake() {
    command(new DurablePublisher.Start());
  }

  @Override
  void onEvent(DurablePublisher.Event result) {
    switch (result) {
      case DurablePublisher.Stored(
              Batch batch,
              List<Long> tokens,
              Receipt receipt,
              boolean isReplicated) -> {
        hasOneSite = !isReplicated;
        onStored(batch, receipt, take(tokens));
      }
      case DurablePublisher.NotStored(List<Long> tokens, String cause, boolean isDenied) ->
          fail(take(tokens), new DurableFailure(DurableFailure.Kind.NOT_STORED, cause, isDenied));
      case DurablePublisher.Unfit(long token, Refusal refusal) ->
          fail(
              take(List.of(token)),
              DurableFailure.refused(DurableFailure.Kind.NOT_STORED, refusal.text()));
      case DurablePublisher.OutcomeUnknown(List<Long> tokens, String cause) ->
          fail(take(tokens), DurableFailure.Kind.OUTCOME_UNKNOWN, cause);
      case DurablePublisher.InTransit(List<Long> tokens) -> onInTransit(tokens);
      case DurablePublisher.Idle idle -> onIdle(idle.stream());
    }
  }

  private void onInTransit(List<Long> tokens) {
    List<Pending> events =
        tokens.stream().map(submitted::get).map(Objects::requireNonNull).toList();
    long bytes = events.stream().mapToLong(event -> event.bytes).sum();
    if (pubSub.settings().adaptiveWindow()
        && module.budget.reserve(memoryOf(events.size(), bytes))) {
      events.forEach(event -> event.inTransit = true);
      window.onSent(topic, events.size(), bytes);
    }
  }

  private static int memoryOf(int events, long bytes) {
    return Math.toIntExact(bytes + (long) EVENT_OVERHEAD_BYTES * events);
  }

  private List<Pending> take(List<Long> tokens) {
    return tokens.stream().map(submitted::remove).map(Objects::requireNonNull).toList();
  }

  /**
   * The events count against the window until the live subscribers have them too, which bounds the
   * router's queue.
   */
  private void onStored(Batch batch, Receipt receipt, List<Pending> events) {
    module.publisherMetrics.onStored(topic, events.size());
    isOrdered = receipt.offset() != 0;
    batch.message().markStored();
    CompletionStage<?> gossiped =
        mayGossip()
            ? pubSub.batches().publishSealed(batch)
            : CompletableFuture.completedFuture(true);
    DurableModule.CALLBACKS.execute(
        () -> {
          int timedOut = batch.count() - events.size();
          for (int index = 0; index < events.size(); index++) {
            events.get(index).outcome.onStored(batch.stream(), timedOut + index, receipt);
          }
          var unused = gossiped.whenComplete((result, failure) -> release(events));
        });
  }

  @Override
  public void onManifest(Manifest manifest, Tools tools) {
    isTable = manifest.table() != null;
    super.onManifest(manifest, tools);
  }

  @Override
  public void onEnforcement(PeerId keeper, Enforcement enforcement) {
    super.onEnforcement(keeper, enforcement);
    long nowMs = KeeperActor.monotonicMs();
    restrictingMs.values().removeIf(reportedMs -> nowMs - reportedMs > REPORT_MS);
    restrictingMs.compute(keeper, (same, earlier) -> enforcement.restrictsReaders() ? nowMs : null);
  }

  /**
   * Keepers can restrict the readers of a topic without this peer's knowledge, and gossip would
   * then pass the events to every peer. Duplicates are gossiped, because live subscribers would
   * report a gap.
   */
  private boolean mayGossip() {
    if (isTable) {
      return false;
    }
    if (!isLive || restrictingMs.isEmpty() || module.lists().of(topic).subscribers() != null) {
      return isLive;
    }
    if (!hasReportedWithholding
        && (pubSub.state(topic).joined() || !pubSub.state(topic).peers().isEmpty())) {
      hasReportedWithholding = true;
      LOG.warn(
          "the live subscribers of topic {} receive none of this peer's events, because its keepers"
              + " restrict the readers; to send live events, set {} on all its peers",
          topic,
          ConfigUtil.joinPath("kaiku", "streams", "topics", topic, "subscribers"));
    }
    return false;
  }

  private void fail(List<Pending> events, DurableFailure.Kind kind, String cause) {
    fail(events, new DurableFailure(kind, cause));
  }

  private void fail(List<Pending> events, DurableFailure failure) {
    if (!events.isEmpty()) {
      module.publisherMetrics.onFailed(topic, failure.kind(), events.size());
      DurableModule.CALLBACKS.execute(
          () -> {
            events.forEach(event -> event.outcome.onFailed(failure));
            release(events);
          });
    }
  }

  private void release(List<Pending> events) {
    long bytes = 0;
    long bytesInTransit = 0;
    int inTransit = 0;
    for (Pending event : events) {
      bytes += event.bytes;
      if (event.inTransit) {
        inTransit++;
        bytesInTransit += event.bytes;
      }
    }
    module.budget.release(memoryOf(inTransit, bytesInTransit));
    window.onSent(topic, events.size() - inTransit, bytes - bytesInTransit);
    window.release(events.size(), bytes);
  }

  @Override
  void onInterrupted() {
    fail(
        List.copyOf(submitted.values()),
        DurableFailure.Kind.OUTCOME_UNKNOWN,
        "the peer has stopped, or its actor has failed, before the keepers acknowledged it");
    submitted.clear();
  }

  @Override
  synchronized void abort() {
    aborted = true;
    window.close();
    fail(takeQueued().events, DurableFailure.Kind.NOT_STORED, "the peer has stopped");
  }
}
