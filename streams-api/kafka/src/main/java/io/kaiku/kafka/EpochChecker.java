package io.kaiku.kafka;

import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.kafka.clients.admin.ListOffsetsResult;
import org.apache.kafka.clients.admin.ListOffsetsResult.ListOffsetsResultInfo;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RetriableException;

/**
 * Compares the leader epochs of stored positions with those of their partitions. A position from a
 * restored or replaced log can have a higher one. Once Kafka's consumer has seen such a foreign
 * epoch, it silently waits until the partition reaches it, so the check must precede the seek.
 *
 * <p>No method blocks, so a partition without a leader does not hold up the others. Not
 * thread-safe.
 */
final class EpochChecker {
  static final long RETRY_MS = 1_000;

  @FunctionalInterface
  interface Listener {
    void onChecked(boolean isForeign);
  }

  private record Check(int epoch, Listener listener) {}

  private final Function<Map<TopicPartition, OffsetSpec>, ListOffsetsResult> listOffsets;
  private final Consumer<? super RetriableException> onOutage;
  private final Map<TopicPartition, Check> checks = new HashMap<>();
  private final Map<TopicPartition, Future<ListOffsetsResultInfo>> responses = new HashMap<>();
  private long requestMs = Long.MIN_VALUE;

  EpochChecker(
      Function<Map<TopicPartition, OffsetSpec>, ListOffsetsResult> listOffsets,
      Consumer<? super RetriableException> onOutage) {
    this.listOffsets = listOffsets;
    this.onOutage = onOutage;
  }

  /** Calls the listener at once if the epoch cannot be foreign, and otherwise in a later step. */
  void check(TopicPartition partition, Optional<Integer> epoch, Listener listener) {
    cancel(List.of(partition));
    if (epoch.orElse(0) == 0) {
      listener.onChecked(false);
    } else {
      checks.put(partition, new Check(epoch.orElseThrow(), listener));
      requestMs = Long.MIN_VALUE;
    }
  }

  void cancel(Collection<TopicPartition> partitions) {
    partitions.forEach(checks::remove);
    partitions.forEach(responses::remove);
  }

  /** Sends the requests that are due, and completes the checks whose leaders have responded. */
  void step(long nowMs) {
    if (checks.size() > responses.size() && nowMs >= requestMs) {
      requestMs = nowMs + RETRY_MS;
      Map<TopicPartition, OffsetSpec> request = new HashMap<>();
      checks.keySet().forEach(partition -> request.put(partition, OffsetSpec.latest()));
      request.keySet().removeAll(responses.keySet());
      ListOffsetsResult result = listOffsets.apply(request);
      request.keySet().forEach(each -> responses.put(each, result.partitionResult(each)));
    }
    for (var response : Map.copyOf(responses).entrySet()) {
      if (response.getValue().isDone()) {
        onResponse(response.getKey());
      }
    }
  }

  private void onResponse(TopicPartition partition) {
    ListOffsetsResultInfo end;
    try {
      end = Cluster.await(Objects.requireNonNull(responses.remove(partition)));
    } catch (RetriableException e) {
      onOutage.accept(e);
      return;
    }
    Check check = Objects.requireNonNull(checks.remove(partition));
    check.listener.onChecked(check.epoch > end.leaderEpoch().orElse(Integer.MAX_VALUE));
  }
}
