package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.kernel.bytes.Bytes;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides which remote data centres a publish waits for, and for how long. It covers data centres
 * that a message reaches only through other peers, and that acknowledge it with {@code Reached}.
 *
 * <p>A publish waits for a data centre that has acknowledged in the topic before, or that has no
 * connection to this peer. It does not wait for one that lags behind.
 */
final class DataCentreAcks {
  /** The longest adaptive timeout, and how long a data centre is skipped after a late response. */
  private static final long MAX_TIMEOUT_MS = 1_000;

  private static final long REFRESH_MS = 100;

  /**
   * The maximum number of data centres that are awaited and reported. The limit is needed because
   * remote peers choose the labels.
   */
  private static final int MAX_DATA_CENTRES = 32;

  private static final int MAX_TOPICS = 10_000;

  private final long minTimeoutMs;

  /** The response time estimators, by topic and data centre. */
  private final LinkedHashMap<String, Map<String, Estimator>> topics = new LinkedHashMap<>();

  private final Map<String, Boolean> connected = new LinkedHashMap<>();
  private long refreshedMs;

  /** Estimates the response time of one data centre from one sampled message at a time. */
  private final class Estimator {
    private @Nullable Bytes sample;
    private long sentMs;
    private long smoothedMs = MAX_TIMEOUT_MS;
    private long lateUntilMs = Long.MIN_VALUE;

    /**
     * Returns the timeout for a message that is sent now, or 0 if the data centre responds too late
     * to be waited for.
     */
    long onSent(Bytes id, long nowMs) {
      if (sample == null) {
        sample = id;
        sentMs = nowMs;
      }
      return nowMs < lateUntilMs || nowMs - sentMs >= timeoutMs() ? 0 : timeoutMs();
    }

    /**
     * Updates the estimate from an acknowledgement. A shorter response time is adopted at once, and
     * a longer one gradually.
     */
    void onAck(Bytes id, long nowMs) {
      long elapsedMs = Math.min(MAX_TIMEOUT_MS, nowMs - sentMs);
      boolean late = sample != null && elapsedMs >= timeoutMs();
      if (late || id.equals(sample)) {
        sample = null;
        smoothedMs = Math.min(elapsedMs, smoothedMs + (elapsedMs - smoothedMs) / 16);
        lateUntilMs = late ? nowMs + MAX_TIMEOUT_MS : lateUntilMs;
      }
    }

    private long timeoutMs() {
      return Math.min(Math.max(minTimeoutMs, MAX_TIMEOUT_MS), minTimeoutMs + 2 * smoothedMs);
    }
  }

  DataCentreAcks(long minTimeoutMs) {
    this.minTimeoutMs = minTimeoutMs;
  }

  /** Records that a message was sent to some peers, and returns the timeouts by data centre. */
  Map<String, Long> onSent(
      String topic, Bytes id, List<Neighbour> peers, NetworkStatus network, long nowMs) {
    return hasDataCentres(network, nowMs)
        ? timeouts(topic, id, peers, nowMs)
        : Collections.emptyMap();
  }

  /** Returns whether the network has other data centres. */
  boolean hasDataCentres(NetworkStatus network, long nowMs) {
    if (nowMs - refreshedMs >= REFRESH_MS) {
      refreshedMs = nowMs;
      connected.clear();
      network.dataCentres().entrySet().stream()
          .limit(MAX_DATA_CENTRES)
          .forEach(known -> connected.put(known.getKey(), known.getValue()));
    }
    return !connected.isEmpty();
  }

  private Map<String, Long> timeouts(String topic, Bytes id, List<Neighbour> peers, long nowMs) {
    Set<String> indirect = new LinkedHashSet<>(connected.keySet());
    peers.forEach(peer -> indirect.remove(peer.dataCentre));
    Map<String, Estimator> estimators = estimatorsOf(topic);
    Map<String, Long> timeouts = new LinkedHashMap<>();
    for (String dataCentre : indirect) {
      if (estimators.containsKey(dataCentre) || !connected.getOrDefault(dataCentre, true)) {
        long timeoutMs =
            estimators.computeIfAbsent(dataCentre, unused -> new Estimator()).onSent(id, nowMs);
        if (timeoutMs > 0) {
          timeouts.put(dataCentre, timeoutMs);
        }
      }
    }
    return timeouts;
  }

  /** Records an acknowledgement. Returns false if the data centre is not known to exist. */
  boolean onAck(String topic, Bytes id, String dataCentre, long nowMs) {
    if (!connected.containsKey(dataCentre)) {
      return false;
    }
    estimatorsOf(topic).computeIfAbsent(dataCentre, unused -> new Estimator()).onAck(id, nowMs);
    return true;
  }

  private Map<String, Estimator> estimatorsOf(String topic) {
    if (topics.size() > MAX_TOPICS) {
      topics.pollFirstEntry();
    }
    Map<String, Estimator> estimators = topics.computeIfAbsent(topic, unused -> new HashMap<>(2));
    estimators.keySet().retainAll(connected.keySet());
    return estimators;
  }
}
