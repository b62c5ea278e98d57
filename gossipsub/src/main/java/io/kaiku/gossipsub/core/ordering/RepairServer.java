package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.ordering.OrderingEvent.Counter;
import io.kaiku.gossipsub.core.rpc.StreamControl.Fetch;
import io.kaiku.gossipsub.core.rpc.StreamControl.Repair;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * Answers repair requests from the cache, within a rate limit for each peer.
 *
 * <p>A request can allow several responses. They take turns with those of other streams whenever
 * the send queue has room, so the window of the link sets their pace.
 */
final class RepairServer {

  /** The most bytes in a response, unless it has a single batch. */
  private static final int MAX_RESPONSE_BYTES = 512 << 10;

  /** The same on a limited relay circuit, which a larger response might never pass. */
  private static final int MAX_LIMITED_RESPONSE_BYTES = 32 << 10;

  /** No batches are added to a send queue that has this many bytes of responses. */
  private static final int MAX_QUEUED_BYTES = 256 << 10;

  /**
   * Beyond this size, requests are not answered at all. Responses alone therefore never fill a
   * queue to the 1 MiB at which it slows down a publisher.
   */
  private static final int MAX_QUEUED_BYTES_WITH_REFUSALS = 896 << 10;

  private static final int REQUESTS_PER_SECOND = 2_000;
  private static final int BYTES_PER_SECOND = 64 << 20;

  /** The protobuf tag and length of a batch in a response. */
  private static final int FRAMING_BYTES = 5;

  /** How long a request waits for its turn. It is well below the timeout of its sender. */
  private static final long MAX_WAIT_MS = 400;

  private final OrderingContext context;
  private final Map<PeerId, Client> clients = new LinkedHashMap<>();

  private record Client(
      PeerId id,
      TokenBucket requests,
      TokenBucket bytes,
      SequencedMap<StreamId, Waiting> waiting) {}

  private record Waiting(Fetch request, long sinceMs) {}

  RepairServer(OrderingContext context) {
    this.context = context;
  }

  /** Answers a request, now or in its turn. Returns whether it has sent batches. */
  boolean serve(PeerId peer, Fetch request) {
    long nowMs = context.nowMs();
    Client client =
        clients.computeIfAbsent(
            peer,
            id ->
                new Client(
                    id,
                    new TokenBucket(REQUESTS_PER_SECOND / 4, REQUESTS_PER_SECOND, nowMs),
                    new TokenBucket(4 * MAX_RESPONSE_BYTES, BYTES_PER_SECOND, nowMs),
                    new LinkedHashMap<>()));
    if (!client.requests.take(nowMs)) {
      countThrottled(request);
      return false;
    }
    client.waiting.remove(request.stream());
    if (request.responses() == 0
        || client.waiting.size() >= RepairPeer.MAX_REQUESTS
        || streamFor(client, request) == null) {
      return respond(client, request);
    }
    client.waiting.put(request.stream(), new Waiting(request, nowMs));
    return serveWaiting(client);
  }

  /**
   * Answers the waiting requests that have room or are overdue. Returns whether it has sent
   * batches.
   */
  boolean serveWaiting() {
    boolean sent = false;
    for (Client client : clients.values()) {
      sent |= serveWaiting(client);
    }
    return sent;
  }

  private boolean serveWaiting(Client client) {
    boolean sent = false;
    while (!client.waiting.isEmpty()) {
      Waiting oldest = client.waiting.firstEntry().getValue();
      if (isBusy(client) && context.nowMs() - oldest.sinceMs < MAX_WAIT_MS) {
        context.router.scheduleRepairs();
        break;
      }
      client.waiting.pollFirstEntry();
      sent |= respond(client, oldest.request);
    }
    return sent;
  }

  private boolean isBusy(Client client) {
    return !client.bytes.has(MAX_RESPONSE_BYTES, context.nowMs())
        || context.router.queuedRepairBytes(client.id) >= MAX_QUEUED_BYTES;
  }

  private @Nullable NumberedStream streamFor(Client client, Fetch request) {
    return context.router.maySubscribe(request.topic(), client.id)
        ? context.streams.get(request.stream())
        : null;
  }

  private boolean respond(Client client, Fetch request) {
    if (context.router.queuedRepairBytes(client.id) >= MAX_QUEUED_BYTES_WITH_REFUSALS) {
      countThrottled(request);
      return false;
    }
    NumberedStream stream = streamFor(client, request);
    if (stream == null) {
      context.router.send(
          client.id, new Repair(request.stream(), request.from(), 0, false, List.of()));
      return false;
    }
    boolean busy = isBusy(client);
    List<CachedBatch> found =
        busy ? List.of() : select(stream, request, maxResponseBytes(context.router, client.id));
    long bytes = found.stream().mapToLong(batch -> batch.size).sum();
    client.bytes.take((int) Math.min(bytes, MAX_RESPONSE_BYTES), context.nowMs());
    context.count(
        request.topic(), Counter.SERVED, found.stream().mapToLong(batch -> batch.count).sum());
    long next =
        found.isEmpty() ? 0 : continueAt(found.getLast().last() + 1, client, stream, request);
    context.router.send(
        client.id,
        new Repair(
            stream.id,
            request.from(),
            stream.head(),
            busy,
            found.stream().map(CachedBatch::encoded).toList(),
            next));
    return !found.isEmpty();
  }

  /** Lets the rest of a request wait for its turn. Returns {@code next} if it does, or else 0. */
  private long continueAt(long next, Client client, NumberedStream stream, Fetch request) {
    if (request.responses() <= 1
        || next > Math.min(request.to(), stream.head())
        || client.waiting.size() >= RepairPeer.MAX_REQUESTS) {
      return 0;
    }
    var rest =
        new Fetch(stream.id, next, request.to(), 0, request.maxBytes(), request.responses() - 1);
    client.waiting.put(stream.id, new Waiting(rest, context.nowMs()));
    return next;
  }

  /** The metrics must not be tagged with a name that only the remote peer has chosen. */
  private void countThrottled(Fetch request) {
    context.count(
        context.streams.get(request.stream()) == null ? "" : request.topic(), Counter.THROTTLED, 1);
  }

  /** Returns the most bytes in a response to or from a peer, unless it has a single batch. */
  static int maxResponseBytes(RouterView router, PeerId peer) {
    return router.isLimited(peer) ? MAX_LIMITED_RESPONSE_BYTES : MAX_RESPONSE_BYTES;
  }

  void removePeer(PeerId peer) {
    clients.remove(peer);
  }

  private static List<CachedBatch> select(NumberedStream stream, Fetch request, int maxBytes) {
    List<CachedBatch> found = new ArrayList<>();
    long room = Math.min(request.maxBytes(), maxBytes);
    int examined = 0;
    for (CachedBatch batch = stream.cachedFrom(firstNumber(stream, request));
        batch != null;
        batch = stream.cachedFrom(batch.last() + 1)) {
      if (batch.first > request.to() || ++examined > Repair.MAX_BATCHES) {
        break;
      }
      if (batch.size <= request.maxBytes()) {
        room -= batch.size + FRAMING_BYTES;
        if (room < 0 && !found.isEmpty()) {
          break;
        }
        found.add(batch);
      }
    }
    return found;
  }

  /** Returns the first event that a request covers, using a binary search on the timestamps. */
  private static long firstNumber(NumberedStream stream, Fetch request) {
    long low = request.from();
    long high = request.sinceMs() == 0 ? low : stream.highest + 1;
    while (low < high) {
      long middle = low + (high - low) / 2;
      CachedBatch batch = stream.cachedFrom(middle);
      if (batch == null || batch.timeMs >= request.sinceMs()) {
        high = middle;
      } else {
        low = batch.last() + 1;
      }
    }
    return low;
  }
}
