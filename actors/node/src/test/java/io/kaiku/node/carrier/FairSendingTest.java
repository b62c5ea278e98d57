package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.carrier.LinkCodec.Frame;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** Checks how the flows of a {@link PeerSendQueue} share it. */
class FairSendingTest {
  private static final int LARGE = 100 << 10;
  private static final Bytes CONTENT = Bytes.wrap(new byte[LARGE]);

  private final PeerSendQueue queue =
      new PeerSendQueue(
          1 << 30,
          1 << 20,
          (frame, cause) -> {
            throw new AssertionError(cause);
          },
          repaid -> {});
  private int lastNumber;

  private record Key(String flow, int number) {}

  private void offer(String flow, int bytes, long nowMs) {
    queue.offer(
        new Frame(CONTENT.slice(0, bytes), 1, Long.MAX_VALUE, new Key(flow, ++lastNumber), false),
        flow,
        nowMs);
  }

  private String pollFlow() {
    return ((Key) queue.poll(0).frame.key()).flow;
  }

  @Test
  void aQuietFlowOvertakesABacklogWithoutHidingItsAge() {
    for (int i = 0; i < 10; i++) {
      offer("busy", LARGE, 0);
    }

    for (int round = 0; round < 1_000; round++) {
      offer("quiet", 1_000, 2_000);
      offer("busy", LARGE, 0);
      assertThat(queue.headAgeMs(2_000)).isEqualTo(2_000);
      assertThat(List.of(pollFlow(), pollFlow())).containsExactlyInAnyOrder("quiet", "busy");
    }
  }

  @Test
  void aFlowThatHadABacklogCatchesUp() {
    for (int i = 0; i < 10; i++) {
      offer("busy", LARGE, 0);
      offer("quiet", 1_000, 0);
    }

    assertThat(Stream.generate(this::pollFlow).limit(11)).containsOnlyOnce("busy");
  }

  @Test
  void quietFlowsCannotStarveABacklog() {
    for (int i = 0; i < 100; i++) {
      offer("busy", LARGE, 0);
    }
    List<String> flows = new ArrayList<>();

    for (int i = 0; i < 100; i++) {
      offer("quiet" + i, LARGE, 0);
      flows.add(pollFlow());
    }

    assertThat(Collections.frequency(flows, "busy")).isGreaterThanOrEqualTo(10);
  }

  @Test
  void eachFlowKeepsItsOrderAlsoAcrossRetransmissions() {
    SeedRunner.each(
        50,
        seed -> {
          var random = new SplittableRandom(seed);
          List<Frame> written = new ArrayList<>();
          int offeredBefore = lastNumber;
          for (int step = 0; step < 1_000 || !queue.isEmpty(); step++) {
            if (random.nextInt(100) == 0) {
              var lost = written.subList(Math.max(0, written.size() - 5), written.size());
              queue.requeue(lost, 0, 0);
              lost.clear();
            } else if (step < 1_000 && random.nextBoolean()) {
              offer("flow" + random.nextInt(6), LARGE >> random.nextInt(10), 0);
            } else if (!queue.isEmpty()) {
              written.add(queue.poll(0).frame);
            }
          }

          List<Key> keys = written.stream().map(frame -> (Key) frame.key()).toList();
          assertThat(keys).hasSize(lastNumber - offeredBefore);
          assertThat(keys.stream().collect(Collectors.groupingBy(Key::flow)).values())
              .allSatisfy(
                  flow ->
                      assertThat(flow).isSortedAccordingTo(Comparator.comparingInt(Key::number)));
        });
  }
}
