package io.kaiku.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.admin.ListOffsetsResult;
import org.apache.kafka.clients.admin.ListOffsetsResult.ListOffsetsResultInfo;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.internals.KafkaFutureImpl;
import org.junit.jupiter.api.Test;

class EpochCheckerTest {
  private static final TopicPartition FIRST = new TopicPartition("orders", 0);
  private static final TopicPartition SECOND = new TopicPartition("orders", 1);

  private final Map<TopicPartition, KafkaFutureImpl<ListOffsetsResultInfo>> requests =
      new HashMap<>();
  private final Map<TopicPartition, Boolean> foreign = new HashMap<>();
  private final List<Exception> outages = new ArrayList<>();
  private final EpochChecker checker =
      new EpochChecker(
          request -> {
            request.keySet().forEach(each -> requests.put(each, new KafkaFutureImpl<>()));
            return new ListOffsetsResult(Map.copyOf(requests));
          },
          outages::add);

  @Test
  void aPartitionWithoutALeaderWaitsAloneAndIsCheckedLater() {
    check(FIRST, 4);
    check(SECOND, 3);
    checker.step(0);
    respond(SECOND, 3);
    checker.step(1);
    assertThat(foreign).isEqualTo(Map.of(SECOND, false));

    requests.remove(FIRST).completeExceptionally(new TimeoutException("no leader"));
    checker.step(2);
    checker.step(3);
    assertThat(outages).hasSize(1);
    assertThat(requests).isEmpty();

    checker.step(EpochChecker.RETRY_MS);
    respond(FIRST, 3);
    checker.step(EpochChecker.RETRY_MS);
    assertThat(foreign).isEqualTo(Map.of(FIRST, true, SECOND, false));
  }

  @Test
  void theResponseToACancelledOrReplacedCheckIsIgnored() {
    check(FIRST, 3);
    check(SECOND, 3);
    checker.step(0);
    respond(FIRST, 3);
    respond(SECOND, 3);

    checker.cancel(List.of(FIRST));
    check(SECOND, 4);
    checker.step(1);

    assertThat(foreign).isEmpty();
    assertThat(requests).containsOnlyKeys(SECOND);
  }

  private void check(TopicPartition partition, int epoch) {
    checker.check(partition, Optional.of(epoch), isForeign -> foreign.put(partition, isForeign));
  }

  private void respond(TopicPartition partition, int epoch) {
    requests.remove(partition).complete(new ListOffsetsResultInfo(0, 0, Optional.of(epoch)));
  }
}
