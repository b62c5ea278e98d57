package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.ordering.OrderingEvent.Counter;
import io.kaiku.gossipsub.core.rpc.StreamControl.Fetch;
import io.kaiku.gossipsub.core.rpc.StreamControl.Repair;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** Answers repair requests from the cache, within a rate limit for each peer. */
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

  private final OrderingContext context;
  private final Map<PeerId, Quota> quotas = new HashMap<>();

  private record Quota(TokenBucket requests, TokenBucket bytes) {}

  RepairServer(OrderingContext context) {
    this.context = context;
  }

  /** Answers a request. Returns whether the response has batches. */
  boolean serve(PeerId peer, Fetch request) {
    long nowMs = context.nowMs();
    OrderedStream stream = context.streams.get(request.stream());
    // The metrics must not be tagged with a name that only the remote peer has chosen.
    String topic = stream == null ? "" : request.topic();
    Quota quota =
        quotas.computeIfAbsent(
            peer,
            unused ->
                new Quota(
                    new TokenBucket(REQUESTS_PER_SECOND / 4, REQUESTS_PER_SECOND, nowMs),
                    new TokenBucket(4 * MAX_RESPONSE_BYTES, BYTES_PER_SECOND, nowMs)));
    if (!quota.requests.take(nowMs)
        || context.router.queuedRepairBytes(peer) >= MAX_QUEUED_BYTES_WITH_REFUSALS) {
      context.count(topic, Counter.THROTTLED, 1);
      return false;
    }
    if (stream == null || !context.router.maySubscribe(topic, peer)) {
      context.router.send(peer, new Repair(request.stream(), request.from(), 0, false, List.of()));
      return false;
    }
    boolean busy =
        !quota.bytes.has(MAX_RESPONSE_BYTES, nowMs)
            || context.router.queuedRepairBytes(peer) >= MAX_QUEUED_BYTES;
    List<CachedBatch> found =
        busy ? List.of() : select(stream, request, maxResponseBytes(context.router, peer));
    long bytes = found.stream().mapToLong(batch -> batch.size).sum();
    quota.bytes.take((int) Math.min(bytes, MAX_RESPONSE_BYTES), nowMs);
    context.count(topic, Counter.SERVED, found.stream().mapToLong(batch -> batch.count).sum());
    context.router.send(
        peer,
        new Repair(
            stream.id,
            request.from(),
            stream.head(),
            busy,
            found.stream().map(CachedBatch::encoded).toList()));
    return !found.isEmpty();
  }

  /** Returns the most bytes in a response to or from a peer, unless it has a single batch. */
  static int maxResponseBytes(RouterView router, PeerId peer) {
    return router.isLimited(peer) ? MAX_LIMITED_RESPONSE_BYTES : MAX_RESPONSE_BYTES;
  }

  void removePeer(PeerId peer) {
    quotas.remove(peer);
  }

  private static List<CachedBatch> select(OrderedStream stream, Fetch request, int maxBytes) {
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
  private static long firstNumber(OrderedStream stream, Fetch request) {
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
