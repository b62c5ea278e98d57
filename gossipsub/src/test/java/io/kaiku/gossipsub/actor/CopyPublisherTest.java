package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.ordering.TestBatches;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayDeque;
import java.util.Collections;
import java.util.Deque;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CopyPublisherTest {
  private final Deque<Runnable> tasks = new ArrayDeque<>();
  private final PublishQueue queue =
      new PublishQueue(
          new PublishWindow(Integer.MAX_VALUE, Long.MAX_VALUE, tasks::add), tasks::add, () -> {});
  private final CopyPublisher copies =
      new CopyPublisher(
          new MessageAuthor(Bytes.EMPTY, Bytes.EMPTY, signed -> signed, 1), queue, tasks::add);

  @ParameterizedTest
  @CsvSource({"4096, 1, 16", "1, 1048576, 63"})
  void lateCopiesAreBoundedUntilTheyAreQueued(int events, int bytes, int batches) {
    Batch batch =
        new TestBatches(1)
            .next(Collections.nCopies(events, "x".repeat(bytes)).toArray(String[]::new))
            .batch();

    assertThat(
            Stream.generate(() -> copies.publishLate(batch))
                .limit(100)
                .filter(accepted -> accepted))
        .hasSize(batches);

    while (!tasks.isEmpty()) {
      tasks.remove().run();
    }
    assertThat(Objects.requireNonNull(queue.poll()).messages()).hasSize(batches * events);
    assertThat(copies.publishLate(batch)).isTrue();
  }
}
