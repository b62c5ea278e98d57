package io.kaiku.streams.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.CallException;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/** Assertions on failed calls. */
final class Failures {
  private Failures() {}

  static CallException of(CompletionStage<?> stage) {
    Throwable failure = Wait.value(stage.handle((value, cause) -> cause));
    assertThat(failure).as("the failure").isNotNull();
    return (CallException) ApiFutures.cause(failure);
  }

  static CallException of(Runnable call) {
    return of(CompletableFuture.runAsync(call, Runnable::run));
  }
}
