package io.kaiku.durable.actor;

import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.group.KeeperPeer;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.metrics.NameLimit;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Samples the topics of a keeper in turn, and bounds the number of their metric series. A topic in
 * the catalogue gets its own series when it is first used, while there is room. The rest are
 * exported as one topic, and their dead letters as another. Only one thread at a time may call it.
 */
final class KeeperSampler {
  private static final String OTHER = "_other";

  /** Deleted topics count too, because reporters never forget a series. */
  private static final int MAX_SPARSE_TOPICS = 256;

  /**
   * The duration of a round, which samples each topic once, if topics are few and cheap to sample.
   */
  private static final long ROUND_MS = 5_000;

  /** The least time for each topic in a round. */
  private static final long TOPIC_MS = 20;

  private static final int SLICE_TOPICS = 25;

  /** A slice ends early after this time, so that no request waits long for it. */
  private static final long SLICE_MS = 5;

  /**
   * Sampling reads indexes, so each slice is followed by a pause of this many times its duration,
   * up to a limit.
   */
  private static final long PAUSE_FACTOR = 50;

  private static final long MAX_PAUSE_MS = 60_000;
  private static final Manifest.Retention UNLIMITED =
      new Manifest.Retention(Batch.MAX_NUMBER, Long.MAX_VALUE, false);

  private final PeerId self;
  private final NameLimit names = new NameLimit(MAX_SPARSE_TOPICS);
  private final Map<String, KeeperMetrics> own = new HashMap<>();
  private final Map<String, Rest> rests = new HashMap<>();
  private final Deque<String> due = new ArrayDeque<>();
  private long topicMs;

  /** The topics without series of their own, as far as this round has sampled them. */
  private static final class Rest {
    final KeeperMetrics metrics;
    StatusSum sum = new StatusSum();
    long leastAgeMs = UNLIMITED.maxAgeMs();

    Rest(KeeperMetrics metrics) {
      this.metrics = metrics;
    }

    void endRound() {
      metrics.update(sum.toStatus(), new Manifest.Retention(leastAgeMs, Long.MAX_VALUE, false));
      sum = new StatusSum();
      leastAgeMs = UNLIMITED.maxAgeMs();
    }
  }

  /** Registers the series of the topics in the settings. */
  KeeperSampler(PeerId self, Map<String, CatalogueConfig.Configured> configured) {
    this.self = self;
    configured.forEach(
        (name, settings) -> {
          for (String topic : List.of(name, DeadLetterRecord.topicFor(name))) {
            own.put(topic, new KeeperMetrics(self, topic, settings.spec().retention(), false));
          }
        });
  }

  /** Samples the next topics, and returns the pause that should follow, in milliseconds. */
  long sampleNext(KeeperPeer keeper) {
    if (due.isEmpty()) {
      due.addAll(keeper.topics());
      topicMs = Math.max(TOPIC_MS, ROUND_MS / Math.max(1, due.size()));
    }
    long startMs = KeeperActor.monotonicMs();
    int count = 0;
    for (;
        count < SLICE_TOPICS && !due.isEmpty() && KeeperActor.monotonicMs() - startMs < SLICE_MS;
        count++) {
      String topic = due.remove();
      try {
        if (keeper.keeps(topic)) {
          record(topic, keeper.status(topic), keeper.manifest(topic).retention());
        }
      } catch (StoreException.Failed e) {
        // The store throws it again in the keeper's next step, which reports it.
      }
    }
    if (due.isEmpty()) {
      rests.values().forEach(Rest::endRound);
    }
    return Math.clamp(
        PAUSE_FACTOR * (KeeperActor.monotonicMs() - startMs),
        Math.max(1, count) * topicMs,
        MAX_PAUSE_MS);
  }

  private void record(String topic, KeeperStatus status, Manifest.Retention retention) {
    boolean isUsed =
        status.report().getHeld() > 0
            || !status.report().getSubscriptionsList().isEmpty()
            || (status.report().getSitesCount() > 0 && !DeadLetterRecord.isDeadLetters(topic));
    KeeperMetrics metrics = isUsed ? admit(topic) : own.get(topic);
    if (metrics != null) {
      metrics.update(status, retention);
    } else {
      Rest rest = restOf(topic);
      rest.sum.add(topic, status);
      if (!retention.keepsNeeded()) {
        rest.leastAgeMs = Math.min(rest.leastAgeMs, retention.maxAgeMs());
      }
    }
  }

  private @Nullable KeeperMetrics admit(String topic) {
    return !own.containsKey(topic)
            && !DeadLetterRecord.originOf(topic).equals(OTHER)
            && names.admits(topic)
        ? own.computeIfAbsent(topic, this::sparse)
        : own.get(topic);
  }

  private Rest restOf(String topic) {
    return rests.computeIfAbsent(
        DeadLetterRecord.isDeadLetters(topic) ? DeadLetterRecord.topicFor(OTHER) : OTHER,
        name -> new Rest(sparse(name)));
  }

  private KeeperMetrics sparse(String topic) {
    return new KeeperMetrics(self, topic, UNLIMITED, true);
  }

  void onAcknowledged(String topic, Ack ack) {
    if (Metrics.isEnabled()) {
      KeeperMetrics metrics = admit(topic);
      (metrics != null ? metrics : restOf(topic).metrics).onAcknowledged(ack);
    }
  }

  void onDeleted(String topic) {
    Optional.ofNullable(own.get(topic)).ifPresent(KeeperMetrics::clear);
  }

  void close() {
    own.values().forEach(KeeperMetrics::close);
    rests.values().forEach(rest -> rest.metrics.close());
  }
}
