package io.kaiku.kafka;

import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.kafka.core.PartitionDispatcher;
import io.kaiku.kafka.core.PartitionState;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.OffsetMetadataTooLarge;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Commits the positions of a member's partitions. Only the member's thread uses it. */
final class Committer {
  private static final long INTERVAL_MS = 250;

  /** How often the positions are copied to the control log. */
  private static final long COPY_INTERVAL_MS = 300_000;

  private static final long TIMEOUT_MS = 10_000;
  private static final int MIN_METADATA_CHARS = 256;

  private final KafkaMember member;
  private final KafkaSubscription subscription;
  private final Consumer<byte[], byte[]> consumer;
  private final PartitionReader reader;
  private final long sessionMs;

  /** The last states of released partitions that Kafka has not accepted yet. */
  private final Map<Integer, PartitionState> released = new HashMap<>();

  private Map<Integer, PartitionState> committed = Map.of();
  private Map<TopicPartition, OffsetAndMetadata> committedOffsets = Map.of();
  private int maxMetadataChars = CommitMetadata.MAX_CHARS;
  private long generation;
  private long checkedMs;
  private long sentMs;
  private long succeededMs;
  private long copyMs;
  private long askedMs;
  private volatile long listedMs;
  private boolean isInFlight;
  private @Nullable RuntimeException failure;

  /**
   * Creates a committer.
   *
   * @param sessionMs how long after a commit the group keeps a member that has fallen silent
   */
  Committer(
      KafkaMember member,
      KafkaSubscription subscription,
      Consumer<byte[], byte[]> consumer,
      PartitionReader reader,
      long sessionMs) {
    this.member = member;
    this.subscription = subscription;
    this.consumer = consumer;
    this.reader = reader;
    this.sessionMs = sessionMs;
    this.succeededMs = member.nowMs();
    this.copyMs = succeededMs + COPY_INTERVAL_MS;
  }

  void setGeneration(long current) {
    generation = current;
    released.clear();
    committed = Map.of();
    committedOffsets = Map.of();
  }

  /**
   * Commits if the positions have changed, if jobs wait for a commit, or to renew the lease. The
   * lease is the time for which the member may run jobs after a successful commit.
   *
   * @param blocks whether to wait for the response, because the consumer cannot be polled
   */
  void step(boolean isAwaited, boolean blocks) {
    long nowMs = member.nowMs();
    check(nowMs);
    boolean isDue = nowMs - checkedMs >= INTERVAL_MS || (isAwaited && succeededMs >= sentMs);
    if (!isDue || (isInFlight && !blocks)) {
      return;
    }
    checkedMs = nowMs;
    PartitionDispatcher.Commit commit = member.update(PartitionDispatcher::commit);
    if (commit.states().isEmpty()) {
      committed = Map.of();
      committedOffsets = Map.of();
      succeededMs = nowMs;
    } else if (isAwaited
        || nowMs - succeededMs >= sessionMs / 3
        || !commit.states().equals(committed)) {
      sentMs = nowMs;
      Map<TopicPartition, OffsetAndMetadata> offsets = encode(commit.states());
      if (blocks) {
        onResult(commit, offsets, nowMs, tryCommit(offsets));
      } else {
        isInFlight = true;
        consumer.commitAsync(offsets, (same, cause) -> onResult(commit, offsets, nowMs, cause));
      }
    }
  }

  private void check(long nowMs) {
    if (failure != null) {
      throw failure;
    } else if (nowMs - Math.max(succeededMs, listedMs) >= TIMEOUT_MS) {
      member.onOutage(new TimeoutException("it has accepted no commit for 10 s"));
    } else if (nowMs >= copyMs) {
      copyMs = nowMs + COPY_INTERVAL_MS;
      copy(committedOffsets);
    }
  }

  private void onResult(
      PartitionDispatcher.Commit commit,
      Map<TopicPartition, OffsetAndMetadata> offsets,
      long atMs,
      @Nullable Exception cause) {
    isInFlight = false;
    if (cause == null) {
      committed = commit.states();
      committedOffsets = offsets;
      succeededMs = Math.max(succeededMs, atMs);
      member.runner.update(
          () -> member.dispatcher.onCommitted(commit, atMs + sessionMs * 9 / 10, member.nowMs()));
    } else {
      onFailed(cause);
    }
    if (cause instanceof RebalanceInProgressException) {
      renewInRebalance();
    }
  }

  /**
   * Extends the lease if the group coordinator still lists this member. Kafka accepts no commits
   * during a rebalance, which can wait long for another member's handler, so the partitions that
   * this member keeps would otherwise stall.
   */
  private void renewInRebalance() {
    long nowMs = member.nowMs();
    if (nowMs - askedMs < sessionMs / 5) {
      return;
    }
    askedMs = nowMs;
    String group = subscription.group();
    String memberId = consumer.groupMetadata().memberId();
    var unused =
        member
            .admin
            .cluster
            .admin()
            .describeConsumerGroups(List.of(group))
            .all()
            .toCompletionStage()
            .thenAccept(
                groups -> {
                  ConsumerGroupDescription found = groups.get(group);
                  if (found != null
                      && found.groupState() == GroupState.PREPARING_REBALANCE
                      && found.members().stream()
                          .anyMatch(each -> each.consumerId().equals(memberId))) {
                    listedMs = nowMs;
                    member.runner.update(
                        () -> member.dispatcher.extendLease(nowMs + sessionMs / 2, member.nowMs()));
                  }
                });
  }

  private void onFailed(Exception cause) {
    if (cause instanceof OffsetMetadataTooLarge && maxMetadataChars > MIN_METADATA_CHARS) {
      maxMetadataChars /= 2;
    } else if (!(cause instanceof RetriableException
        || cause instanceof RebalanceInProgressException
        || cause instanceof CommitFailedException)) {
      failure = cause instanceof KafkaException known ? known : new KafkaException(cause);
    }
  }

  /** Adds the last states of some partitions to the next {@link #commitReleased}. */
  void onReleased(Map<Integer, PartitionState> states) {
    released.putAll(states);
  }

  /** Forgets the last states of partitions that may have a new owner. */
  void forget(Collection<Integer> indexes) {
    released.keySet().removeAll(indexes);
  }

  /**
   * Commits the last states of the released partitions, and returns whether that has succeeded. It
   * blocks.
   */
  boolean commitReleased() {
    Map<TopicPartition, OffsetAndMetadata> offsets = encode(released);
    KafkaException cause = offsets.isEmpty() ? null : tryCommit(offsets);
    if (cause != null) {
      onFailed(cause);
      return false;
    }
    copy(offsets);
    released.clear();
    return true;
  }

  private void copy(Map<TopicPartition, OffsetAndMetadata> offsets) {
    offsets.forEach(
        (address, commit) ->
            subscription.rememberPosition(generation, address.partition(), Position.of(commit)));
  }

  private @Nullable KafkaException tryCommit(Map<TopicPartition, OffsetAndMetadata> offsets) {
    try {
      consumer.commitSync(offsets);
      return null;
    } catch (KafkaException e) {
      return e;
    }
  }

  private Map<TopicPartition, OffsetAndMetadata> encode(Map<Integer, PartitionState> states) {
    SubscriptionDetails.Load load = member.load();
    Map<TopicPartition, OffsetAndMetadata> commits = new HashMap<>();
    states.forEach(
        (index, state) ->
            commits.put(
                subscription.topic().address(index),
                CommitMetadata.of(generation, state, load)
                    .withEpoch(reader.epochOf(index))
                    .encode(maxMetadataChars)));
    return commits;
  }
}
