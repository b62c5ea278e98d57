package io.kaiku.node.carrier;

import com.typesafe.config.Config;
import io.kaiku.kernel.id.PeerId;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Limits the number of concurrent inbound substreams or requests, for each peer and in total.
 * Thread-safe.
 */
public final class PeerQuota {
  private final Bounds bounds;
  private final AtomicInteger total = new AtomicInteger();
  private final Map<PeerId, Integer> perPeer = new ConcurrentHashMap<>();

  /**
   * The limits of a quota.
   *
   * @param maxPerPeer the number of concurrent substreams or requests of one peer
   * @param maxTotal the number of concurrent substreams or requests of all peers together
   */
  public record Bounds(int maxPerPeer, int maxTotal) {
    /**
     * Reads the settings {@code serve.max-per-peer} and {@code serve.max-total}.
     *
     * @param section the path of {@code config}, for error messages
     * @throws IllegalArgumentException unless {@code 1 <= max-per-peer <= max-total}
     */
    public static Bounds parse(Config config, String section) {
      int perPeer = config.getInt("serve.max-per-peer");
      int total = config.getInt("serve.max-total");
      if (perPeer < 1 || total < perPeer) {
        throw new IllegalArgumentException(
            section
                + ".serve needs 1 <= max-per-peer <= max-total, not "
                + perPeer
                + " and "
                + total);
      }
      return new Bounds(perPeer, total);
    }
  }

  /** Creates a quota with no permit in use. */
  public PeerQuota(Bounds bounds) {
    this.bounds = bounds;
  }

  /** Acquires a permit for a peer, or returns false if a limit is reached. Never blocks. */
  public boolean enter(PeerId peer) {
    if (total.incrementAndGet() > bounds.maxTotal()) {
      total.decrementAndGet();
      return false;
    }
    if (perPeer.merge(peer, 1, Integer::sum) > bounds.maxPerPeer()) {
      leave(peer);
      return false;
    }
    return true;
  }

  /** Releases a permit. Call it exactly once for each successful {@link #enter}. */
  public void leave(PeerId peer) {
    total.decrementAndGet();
    perPeer.computeIfPresent(peer, (id, count) -> count == 1 ? null : count - 1);
  }
}
