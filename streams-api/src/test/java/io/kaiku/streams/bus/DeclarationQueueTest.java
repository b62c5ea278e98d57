package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.harness.Wait;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class DeclarationQueueTest {
  @Test
  void aResultStartsOneDeclarationAndAnOutageStartsAll() {
    var queue = new DeclarationQueue();
    List<CompletableFuture<Boolean>> sent = new CopyOnWriteArrayList<>();
    Supplier<CompletionStage<Boolean>> declaration =
        () -> {
          sent.add(new CompletableFuture<>());
          return sent.getLast();
        };
    var results = Stream.generate(() -> queue.submit(declaration)).limit(20).toList();
    assertThat(sent).hasSize(DeclarationQueue.MAX_RUNNING);

    sent.get(0).complete(true);
    Wait.value(results.get(0));
    sent.get(1).completeExceptionally(new IllegalArgumentException("it is invalid"));
    assertThat(Orders.failureOf(results.get(1))).hasMessage("it is invalid");
    assertThat(sent).hasSize(DeclarationQueue.MAX_RUNNING + 2);

    sent.get(2)
        .completeExceptionally(
            new DurableFailure(DurableFailure.Kind.UNAVAILABLE, "no keeper responds"));
    assertThat(Orders.failureOf(results.get(2))).hasMessage("no keeper responds");
    assertThat(sent).hasSameSizeAs(results);
  }
}
