package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.ordering.OrderingEvent.Counter;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.StreamControl.Fetch;
import io.kaiku.simkit.Topology;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Repairs a gap of 20 MB over a round trip of 80 ms. */
class LongRepairSimTest {
  private static final int PUBLISHER = 0;
  private static final int SUBSCRIBER = 1;

  private final StreamNetwork world = new StreamNetwork(1).add(1, "eu").add(1, "us");

  /** Returns the milliseconds from the end of the outage until all events are delivered. */
  private long repair() {
    world.net.latency((from, to, random) -> 40);
    world.start(Topology.full()).publishFor(100, PUBLISHER);
    world.peer(SUBSCRIBER).deaf = true;
    IntStream.range(0, 220).forEach(batch -> world.publish(PUBLISHER, 800));
    world.run(100).peer(SUBSCRIBER).deaf = false;
    world.publish(PUBLISHER, 1);

    long startMs = world.nowMs();
    while (world.peer(SUBSCRIBER).received < world.published()
        && world.nowMs() - startMs < 30_000) {
      world.run(10);
    }
    world.assertComplete();
    return world.nowMs() - startMs;
  }

  @Test
  void theResponsesFillThePathAndNoneIsSentTwice() {
    assertThat(repair()).isLessThan(1_200);
    assertThat(world.peer(PUBLISHER).count(Counter.SERVED)).isEqualTo(220 * 800);
  }

  @Test
  void aPeerOfAnEarlierReleaseGetsOneResponsePerRequest() {
    world.peer(SUBSCRIBER).tamper =
        rpc ->
            !rpc.extensions().isEmpty()
                    && rpc.extensions().getFirst()
                        instanceof
                        Fetch(
                            var stream,
                            long from,
                            long to,
                            long sinceMs,
                            int maxBytes,
                            int responses)
                ? Rpc.ofExtensions(
                    rpc.priority(), List.of(new Fetch(stream, from, to, sinceMs, maxBytes, 0)))
                : rpc;

    assertThat(repair()).isBetween(3_000L, 4_000L);
    assertThat(world.peer(SUBSCRIBER).count(Counter.REPAIR_FAILURES)).isZero();
  }

  @Test
  void aLostResponseIsRequestedAgain() {
    int[] responses = {0};
    world.peer(PUBLISHER).tamper =
        rpc -> rpc.priority() == Rpc.Priority.REPAIR && ++responses[0] == 10 ? null : rpc;

    assertThat(repair()).isLessThan(4_000);
    assertThat(world.peer(SUBSCRIBER).count(Counter.REPAIR_FAILURES)).isOne();
  }
}
