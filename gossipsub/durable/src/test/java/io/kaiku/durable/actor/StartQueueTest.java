package io.kaiku.durable.actor;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class StartQueueTest {
  @Test
  void eachEndedTurnStartsTheNextConsumerThatStillWaits() {
    var queue = new StartQueue();
    List<Integer> started = new ArrayList<>();
    List<Runnable> consumers = new ArrayList<>();
    for (int i = 0; i < StartQueue.MAX_STARTING + 3; i++) {
      int index = i;
      consumers.add(() -> started.add(index));
      assertThat(queue.enter(consumers.getLast())).isEqualTo(i < StartQueue.MAX_STARTING);
    }

    queue.leave(consumers.get(StartQueue.MAX_STARTING));
    queue.leave(consumers.getFirst());
    queue.leave(consumers.getFirst());

    assertThat(started).containsExactly(StartQueue.MAX_STARTING + 1);
  }
}
