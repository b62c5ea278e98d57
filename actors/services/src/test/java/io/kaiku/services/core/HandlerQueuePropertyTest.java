package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.Random;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HandlerQueuePropertyTest {
  @ParameterizedTest
  @ValueSource(ints = {1, 2, 5})
  void callsStartInOrderAndWaitOnlyAtTheLimit(int limit) {
    var random = new Random(limit);
    var queue = new HandlerQueue<Integer>(limit);
    var waiting = new ArrayDeque<Integer>();
    int running = 0;
    int abandoned = 0;
    for (int call = 0; call < 2_000; call++) {
      int operation = random.nextInt(6);
      if (operation == 0) {
        assertThat(queue.tryStart()).isEqualTo(running < 2 * limit);
        running = Math.min(running + 1, 2 * limit);
      } else if (operation == 1) {
        if (queue.startOrQueue(call)) {
          running++;
          assertThat(running - abandoned).isLessThanOrEqualTo(limit);
        } else {
          waiting.add(call);
        }
      } else if (operation == 2) {
        int recent = call - random.nextInt(8);
        assertThat(queue.remove(recent)).isEqualTo(waiting.remove(recent));
      } else if (running > 0) {
        boolean isAbandoned = random.nextInt(running) < abandoned;
        Integer next;
        if (operation == 3 && !isAbandoned) {
          abandoned++;
          next = queue.onAbandoned();
        } else {
          running--;
          abandoned -= isAbandoned ? 1 : 0;
          next = queue.onFinished(isAbandoned);
        }
        if (next != null) {
          running++;
          assertThat(next).isEqualTo(waiting.poll());
          assertThat(running - abandoned).isLessThanOrEqualTo(limit);
        }
      }
      assertThat(running).isLessThanOrEqualTo(2 * limit);
      assertThat(waiting.isEmpty() || running - abandoned >= limit || running == 2 * limit)
          .isTrue();
    }
  }
}
