package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The repair of one stream that is behind: a batch has proved a gap, or a neighbour has announced a
 * later position. It records which neighbours were asked, and ranks the others.
 *
 * <p>Times are those of {@link RepairClient}'s clock, which stands still while the process is
 * frozen.
 */
final class Recovery {

  /** A busy response counts one strike, and a failure this many, which ends a neighbour's turn. */
  static final int STRIKES_PER_ROUND = 4;

  static final int MAX_EFFORT = 64;

  private static final long AUTHOR_COST = 20;
  static final long REMOTE_COST = 1_000;
  private static final long UNLIKELY_COST = 2_000;

  final StreamId id;

  /** The positions that neighbours have announced, as long as they are ahead of this peer's. */
  final Map<PeerId, Long> hints = new LinkedHashMap<>(2);

  /** The neighbours whose response is awaited, each with its deadline. */
  final Map<PeerId, Long> awaited = new LinkedHashMap<>(2);

  /** The neighbours that could not fill the gap in the current round. */
  final Set<PeerId> tried = new HashSet<>(2);

  /** The neighbours that could not fill the gap in any round. */
  final Set<PeerId> lacking = new HashSet<>(2);

  /** Those of them whose own position is before the end of the gap, so they may still get it. */
  final Set<PeerId> behind = new HashSet<>(2);

  /** The busy responses and failures of each neighbour since the last progress. */
  final Map<PeerId, Integer> strikes = new HashMap<>(2);

  /** The requests since the last full response, up to {@link #MAX_EFFORT}. */
  int effort;

  /** How many responses a request allows. Each full one adds one, so it doubles per request. */
  int responses = 1;

  /** The rounds since the last progress in which no neighbour could help. */
  int rounds;

  /** The last position that the author has announced, and the local time by which it was sealed. */
  long authorsHead;

  long authorsHeadSealedMs;

  /** The neighbour that sent the last batch of the stream, and so probably has the others. */
  @Nullable PeerId supplier;

  /** Whether a batch has proved the gap. */
  boolean proved;

  /** Whether the author has responded that it no longer has the missing events. */
  boolean evictedByAuthor;

  boolean counted;
  boolean dialed;

  /** When the next request may be sent. */
  long dueMs;

  /** When the stream last made progress. */
  long progressMs;

  /**
   * Until when this peer leaves it to a delegate to fetch from other data centres. Meanwhile it
   * asks only the neighbours that cost less than {@link #REMOTE_COST}.
   */
  long localUntilMs;

  Recovery(StreamId id) {
    this.id = id;
  }

  /** Starts over with the next gap, because the position has moved. */
  void onProgress(long nowMs) {
    progressMs = nowMs;
    tried.clear();
    lacking.clear();
    behind.clear();
    strikes.clear();
    rounds = 0;
    evictedByAuthor = false;
  }

  void onLacking(PeerId peer, boolean isBehind) {
    if (isBehind) {
      behind.add(peer);
    } else {
      behind.remove(peer);
    }
    tried.add(peer);
    lacking.add(peer);
  }

  void onUnhelpful(PeerId peer, int count) {
    if (strikes.merge(peer, count, Integer::sum) >= STRIKES_PER_ROUND) {
      tried.add(peer);
    }
  }

  /** Returns whether a neighbour lacks the events, or has been unhelpful for two rounds. */
  boolean isExhausted(PeerId peer) {
    return lacking.contains(peer) || strikes.getOrDefault(peer, 0) >= 2 * STRIKES_PER_ROUND;
  }

  /** Returns how many requests may be open. The number doubles while neighbours lack the events. */
  int parallelism() {
    return Math.max(1, tried.size());
  }

  boolean isLikely(PeerId peer) {
    return hints.containsKey(peer) || peer.equals(supplier) || peer.equals(id.author());
  }

  /** Returns the cost of asking a neighbour. The author comes last among equals, to spare it. */
  long cost(RepairPeer peer, boolean remote, boolean likely) {
    return peer.cost()
        + (remote ? REMOTE_COST : 0)
        + (likely ? 0 : UNLIKELY_COST)
        + (peer.id.equals(id.author()) ? AUTHOR_COST : 0);
  }

  /** Returns the rank of a peer as the delegate for this stream; the lowest one is chosen. */
  long rank(PeerId peer) {
    long hash = (peer.bytes().hashCode() ^ id.epoch().beLong(Long.BYTES)) * 0x9e3779b97f4a7c15L;
    return hash ^ (hash >>> 32);
  }
}
