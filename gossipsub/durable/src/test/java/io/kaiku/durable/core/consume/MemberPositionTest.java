package io.kaiku.durable.core.consume;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.MemoryShare;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.kernel.queue.QueuePolicy;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MemberPositionTest {
  private static final long ALL_BUCKETS = -1;

  private final KeyedQueue<MemberJob> queue =
      new KeyedQueue<>(new QueuePolicy(1, 1, 1), (job, nowMs) -> {});
  private final MemberPosition position =
      new MemberPosition(queue, new BlockedKeys(queue, MemoryShare.NONE));

  /** After a failover to an older copy, the next term can be below, at or above the last one. */
  @ParameterizedTest
  @ValueSource(ints = {2, 3, 4})
  void aNewStreamMakesTheEarlierOnesCountAsChangedOnce(int term) {
    StreamId first = new LogStream(1, 0, 1, 0, 1).idIn("orders");
    StreamId lost = new LogStream(1, 0, 3, 20, 2).idIn("orders");
    StreamId next = new LogStream(1, 0, term, 10, 3).idIn("orders");
    position.track(ALL_BUCKETS);
    changesAfterPassing(first, 10);
    changesAfterPassing(lost, 5);

    assertThat(changesAfterPassing(next, 1)).contains(first, next);
    assertThat(changesAfterPassing(next, 2)).containsExactly(next);
  }

  private Set<StreamId> changesAfterPassing(StreamId stream, long last) {
    position.onMissed(stream, last, last, ALL_BUCKETS, notice -> {});
    return position.takeChanges().keySet();
  }
}
