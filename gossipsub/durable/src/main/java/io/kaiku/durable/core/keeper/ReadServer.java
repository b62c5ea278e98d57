package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Changes;
import io.kaiku.durable.core.rpc.DurableMessage.Cursor;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Progress;
import io.kaiku.durable.core.rpc.DurableMessage.Read;
import io.kaiku.durable.core.rpc.DurableMessage.ReplicaChanges;
import io.kaiku.durable.core.rpc.DurableMessage.Want;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.PageMeter;
import io.kaiku.durable.core.rpc.Removals;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.StreamState;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.SequencedMap;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Sends changes and batches to readers and to other keepers. It keeps no state for them beyond a
 * waiting request.
 */
final class ReadServer {

  /** The most bytes of changes in a page. */
  private static final int CHANGES_BYTES = 512 << 10;

  /** The most bytes of batches that one step sends. */
  private static final int STEP_BYTES = 8 << 20;

  private static final int MAX_WAITING = 4_096;

  /** One peer can consume as many subscriptions as a topic can have. */
  private static final int MAX_WAITING_PER_PEER = 1_024;

  /** A request with more wants does not wait, because each sync examines them. */
  private static final int MAX_WAITING_WANTS = 64;

  private final KeeperContext context;
  private final StreamIndex streams;
  private final SubscriptionTable subscriptions;
  private final Expiry expiry;
  private final long incarnation;
  private final SequencedMap<Client, Waiting> waiting = new LinkedHashMap<>();

  /** The sum of the weights of each peer's waiting requests. */
  private final Map<PeerId, Integer> weights = new LinkedHashMap<>();

  private final PageSizer<Client> sizer = new PageSizer<>();

  /**
   * The recent pages of all topics. They share the heap and the send queues, so a page gets extra
   * bytes only while the others are small.
   */
  private final PageSizer<Client> allTopics;

  record Client(String topic, PeerId peer, long id) {}

  private static final class Waiting {
    final Read request;
    final Predicate<StreamId> visible;
    long untilMs;

    /** The change up to which it is known that the reader has no news. */
    long quietThrough;

    Waiting(Read request, Predicate<StreamId> visible, long untilMs) {
      this.request = request;
      this.visible = visible;
      this.untilMs = untilMs;
      this.quietThrough = request.cursor().change();
    }

    /** A request with many wants counts as several, which bounds the memory of a peer. */
    int weight() {
      return Math.max(1, Math.ceilDiv(request.wants().size(), MAX_WAITING_WANTS));
    }
  }

  /** The next batch of a {@link Want}. */
  private record Head(long timeMs, StreamId stream, long number, long last) {}

  ReadServer(
      KeeperContext context,
      StreamIndex streams,
      SubscriptionTable subscriptions,
      Expiry expiry,
      PageSizer<Client> allTopics,
      long incarnation) {
    this.allTopics = allTopics;
    this.context = context;
    this.streams = streams;
    this.subscriptions = subscriptions;
    this.expiry = expiry;
    this.incarnation = incarnation;
  }

  /** Queues a request. It is answered after the next sync at the earliest. */
  void onRead(PeerId from, Read request) {
    var client = new Client(context.topic, from, request.replica() ? -1 : request.client());
    remove(client);
    long waitMs =
        request.wants().size() > MAX_WAITING_WANTS
            ? 0
            : Math.min(request.waitMs(), Read.MAX_WAIT_MS);
    var read =
        new Waiting(
            request,
            request.replica() ? stream -> true : context.visibleTo(from),
            context.nowMs + waitMs);
    // The reader of a dropped request repeats it after a timeout, so all readers take turns.
    while (weights.getOrDefault(from, 0) + read.weight() > MAX_WAITING_PER_PEER) {
      remove(
          waiting.keySet().stream()
              .filter(other -> other.peer.equals(from))
              .findFirst()
              .orElseThrow());
    }
    waiting.put(client, read);
    weights.merge(from, read.weight(), Integer::sum);
  }

  /** Moves a cursor past the changes that a reader cannot see. Returns null if it can see one. */
  @Nullable Cursor skipHidden(PeerId reader, Cursor cursor) {
    if (cursor.incarnation() != incarnation) {
      return null;
    }
    if (cursor.change() == streams.readable.latest()) {
      return cursor;
    }
    return streams.readable.hasChangesAfter(cursor.change(), context.visibleTo(reader))
        ? null
        : new Cursor(incarnation, streams.readable.latest());
  }

  /** Lets the waiting request of a reader that has no news, if there is one, wait on. */
  void prolong(Client client) {
    Waiting read = waiting.get(client);
    if (read != null) {
      read.untilMs = context.nowMs + Read.MAX_WAIT_MS;
      read.quietThrough = streams.readable.latest();
    }
  }

  /** Drops the waiting requests of peers that may no longer read or keep the topic. */
  void onAccessChanged() {
    waiting.entrySet().stream()
        .filter(
            entry ->
                entry.getValue().request.replica()
                    ? !context.rights.authorizer.allows(entry.getKey().peer, context.rights.keep)
                    : !context.mayRead(entry.getKey().peer))
        .map(Map.Entry::getKey)
        .toList()
        .forEach(this::remove);
  }

  void onDisconnected(PeerId peer) {
    waiting.keySet().removeIf(client -> client.peer.equals(peer));
    weights.remove(peer);
  }

  /** Returns the usage of the peer with the most waiting requests. */
  Limit.Usage usage() {
    return weights.entrySet().stream()
        .max(Map.Entry.comparingByValue())
        .map(
            most ->
                new Limit.Usage(
                    Limit.READERS, most.getValue(), MAX_WAITING_PER_PEER, most.getKey().toString()))
        .orElse(new Limit.Usage(Limit.READERS, 0, MAX_WAITING_PER_PEER));
  }

  private void remove(Client client) {
    Waiting read = waiting.remove(client);
    if (read != null) {
      release(client, read);
    }
  }

  private void release(Client client, Waiting read) {
    weights.computeIfPresent(
        client.peer, (same, sum) -> sum == read.weight() ? null : sum - read.weight());
  }

  /**
   * Answers the requests for which there is something to send, or that have waited long enough.
   * Returns false if some are left for another step.
   */
  boolean onSynced() {
    long bytes = 0;
    for (var entries = waiting.entrySet().iterator(); entries.hasNext() && bytes < STEP_BYTES; ) {
      var entry = entries.next();
      Waiting read = entry.getValue();
      if (waiting.size() > MAX_WAITING || context.nowMs >= read.untilMs || hasNews(read)) {
        Page page = nextPage(entry.getKey(), read);
        bytes +=
            page.batches().stream().mapToLong(Bytes::size).sum()
                + 128L * page.changes().streams().size();
        context.out.send(entry.getKey().peer, page);
        release(entry.getKey(), read);
        entries.remove();
      }
    }
    return bytes < STEP_BYTES;
  }

  private boolean hasNews(Waiting read) {
    Read request = read.request;
    return request.cursor().incarnation() != incarnation
        || streams.readable.hasChangesAfter(read.quietThrough, read.visible)
        || request.wants().stream().anyMatch(want -> lastAvailable(read, want) >= want.first());
  }

  private long lastAvailable(Waiting read, Want want) {
    KeptStream stream = streams.get(want.stream());
    if (stream == null || !read.visible.test(stream.id) || stream.gone.contains(want.first())) {
      return 0;
    }
    return Math.min(
        stream.synced.runEnd(want.first()),
        read.request.replica() ? want.last() : Math.min(want.last(), stream.stable));
  }

  private Page nextPage(Client client, Waiting read) {
    int maxBytes = sizer.next(client, context.nowMs);
    int spareBytes = allTopics.spare(client, context.nowMs);
    int extraBytes =
        maxBytes < PageSizer.MAX_BYTES ? 0 : Math.min(read.request.extraBytes(), spareBytes);
    Page page = pageFor(read, maxBytes + extraBytes);
    if (page.truncated()) {
      sizer.onTruncated(client, maxBytes, context.nowMs);
      allTopics.onTruncated(client, maxBytes + extraBytes, context.nowMs);
    }
    return page;
  }

  /** Merges the wanted streams by timestamp. */
  private Page pageFor(Waiting read, int maxBytes) {
    Read request = read.request;
    var heads =
        new PriorityQueue<>(
            Comparator.comparingLong(Head::timeMs)
                .thenComparing(Head::stream)
                .thenComparingLong(Head::number));
    request
        .wants()
        .forEach(want -> addHead(heads, want.stream(), want.first(), lastAvailable(read, want)));
    List<Bytes> batches = new ArrayList<>();
    long bytes = 0;
    var meter = new PageMeter();
    while (!heads.isEmpty()
        && bytes < maxBytes
        && meter.size() < Math.max(maxBytes, PageMeter.FULL_BYTES)) {
      Head head = heads.remove();
      StoredBatch batch = context.store.read(head.stream, head.number);
      if (batch != null) {
        batches.add(request.skipsRemoved() ? bodyForReader(batch) : batch.body());
        bytes += batch.size();
        meter.add(batch.size(), batch.count());
        addHead(heads, head.stream, batch.last() + 1, head.last);
      }
    }
    long after = request.cursor().incarnation() == incarnation ? request.cursor().change() : 0;
    return new Page(
        request.client(),
        request.request(),
        request.replica() ? replicaChanges(after, request) : readerChanges(after, read.visible),
        batches,
        !heads.isEmpty());
  }

  private void addHead(Queue<Head> heads, StreamId stream, long number, long last) {
    long timeMs = number <= last ? context.store.timeOf(stream, number) : -1;
    if (timeMs >= 0) {
      heads.add(new Head(timeMs, stream, number, last));
    }
  }

  private Changes readerChanges(long after, Predicate<StreamId> visible) {
    List<StreamState> states = new ArrayList<>();
    long last =
        streams.readable.visit(
            after,
            CHANGES_BYTES,
            id -> {
              if (!visible.test(id)) {
                return 0;
              }
              states.add(Objects.requireNonNull(streams.get(id)).readableState());
              return states.getLast().maxEncodedSize();
            });
    return new Changes(
        new Cursor(incarnation, last),
        !streams.readable.hasChangesAfter(last),
        context.horizonMs,
        states,
        null);
  }

  private Changes replicaChanges(long after, Read request) {
    List<Progress> failures = new ArrayList<>();
    List<StreamState> states = new ArrayList<>();
    List<Definition> definitions = new ArrayList<>();
    List<Removals> removals = new ArrayList<>();
    Map<String, Progress> progress = new LinkedHashMap<>();
    long last =
        context.changes.visit(
            after,
            CHANGES_BYTES,
            change ->
                switch (change) {
                  case KeeperContext.StreamChange(StreamId id) -> {
                    states.add(Objects.requireNonNull(streams.get(id)).state());
                    yield states.getLast().maxEncodedSize();
                  }
                  case KeeperContext.RemovalChange(StreamId id, long part) -> {
                    Objects.requireNonNull(streams.get(id)).removals(part).ifPresent(removals::add);
                    yield Removals.EVENTS / Byte.SIZE + 128;
                  }
                  case KeeperContext.DefinitionChange(String name) -> {
                    definitions.add(Objects.requireNonNull(subscriptions.definitionOf(name)));
                    yield 1_024 * (1 + definitions.getLast().subjects().size())
                        + definitions.getLast().key().size()
                        + 3 * definitions.getLast().options().text().length()
                        + 128 * definitions.getLast().start().size();
                  }
                  case KeeperContext.ProgressChange(String name, var stream) ->
                      subscriptions.addProgress(name, stream, progress);
                  case KeeperContext.FailureChange(String name, int part) ->
                      subscriptions.addFailures(name, part, failures);
                });
    var extra =
        new ReplicaChanges(
            context.order.isSealed()
                ? context.manifestFor(request.version())
                : context.manifest.withoutAccessLists(),
            context.storeId,
            expiry.proposalMs(),
            definitions,
            Stream.concat(progress.values().stream(), failures.stream()).toList(),
            removals);
    return new Changes(
        new Cursor(incarnation, last),
        !context.changes.hasChangesAfter(last),
        context.horizonMs,
        states,
        extra);
  }

  /** Returns the last stable event of each stream that is known to precede a start. */
  Map<StreamId, Long> positionAt(StartPoint start, Predicate<StreamId> visible) {
    Map<StreamId, Long> position = new LinkedHashMap<>();
    for (KeptStream stream : streams.all()) {
      if (!visible.test(stream.id)) {
        continue;
      }
      long last = lastBefore(stream, start);
      if (last > 0 && position.size() < DurableMessage.MAX_STREAMS) {
        position.put(stream.id, last);
      }
    }
    return position;
  }

  private long lastBefore(KeptStream stream, StartPoint start) {
    LogStream fields = LogStream.of(stream.id);
    if (start.needsEnd()) {
      return start.offset() == 0 || fields == null
          ? stream.stable
          : Math.clamp(start.offset() - 1 - fields.base(), 0, stream.stable);
    }
    return Math.max(
        Math.min(stream.removed.settled, stream.stable),
        stream.lastBefore(start.timeMs(), context.store));
  }

  /** Returns a record in which the events that have been trimmed are marked. */
  private Bytes bodyForReader(StoredBatch batch) {
    Bytes removed = Objects.requireNonNull(streams.get(batch.stream())).trimmedIn(batch);
    KeptBatch record = removed.isEmpty() ? null : KeptBatch.of(batch);
    return record == null || !record.isRecord() ? batch.body() : record.encodedWithout(removed);
  }
}
