package io.kaiku.streams.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.streams.internal.flow.ObservedFuture;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiConsumer;
import org.junit.jupiter.api.Test;

class BatchCompletionTest {
  private boolean isUsed;

  private BatchCompletion<String> newCompletion() {
    return new BatchCompletion<>(
        new CompletableFuture<>(), failure -> {}, (events, used) -> isUsed = used);
  }

  @Test
  void aResultWithoutADependantIsCompletedAtOnce() {
    BatchCompletion<String> completion = newCompletion();
    var future = (CompletableFuture<String>) completion.newFuture();
    completion.complete("sent", null);
    assertThat(future.isDone()).isTrue();
    assertThat(isUsed).isFalse();
  }

  @Test
  void aResultThatIsOnlyForwardedIsNotUsed() {
    BatchCompletion<String> completion = newCompletion();
    var held = new CompletableFuture<String>();
    ((ObservedFuture<String>) completion.newFuture())
        .forward((value, failure) -> held.complete(value));
    completion.complete("sent", null);
    assertThat(held).isCompletedWithValue("sent");
    assertThat(isUsed).isFalse();
  }

  @Test
  void aBatchIsUsedIfAnyOfItsResultsIsPolled() {
    BatchCompletion<String> completion = newCompletion();
    var unused = completion.newFuture();
    assertThat(completion.newFuture().toCompletableFuture().isDone()).isFalse();
    completion.complete("sent", null);
    assertThat(isUsed).isTrue();
  }

  @Test
  void noCallbackOfASingleEventRunsOnTheRouter() {
    List<BiConsumer<CompletionStage<String>, Runnable>> dependants =
        List.of(
            (stage, callback) -> stage.thenRun(callback),
            (stage, callback) ->
                CompletableFuture.completedStage("").thenCompose(none -> stage).thenRun(callback),
            (stage, callback) -> ((ObservedFuture<String>) stage).watch(failure -> callback.run()));
    for (var dependant : dependants) {
      BatchCompletion<String> completion = newCompletion();
      var thread = new CompletableFuture<Thread>();
      dependant.accept(completion.newFuture(), () -> thread.complete(Thread.currentThread()));
      completion.complete("sent", null);
      assertThat(thread.join()).isNotEqualTo(Thread.currentThread());
      assertThat(isUsed).isTrue();
    }
  }
}
