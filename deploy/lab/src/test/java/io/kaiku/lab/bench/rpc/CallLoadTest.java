package io.kaiku.lab.bench.rpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;

class CallLoadTest {
  private final AtomicLong nanos = new AtomicLong();

  @Test
  void reportsTheRateAndThePercentiles() {
    var calls = new AtomicLong();
    var load =
        new CallLoad(
            request -> {
              nanos.addAndGet(calls.incrementAndGet() % 10 == 0 ? 55_000_000 : 5_000_000);
              return CompletableFuture.completedStage(request);
            },
            16,
            nanos::get);

    assertThat(load.run(1, 1).join()).isEqualTo(new CallLoad.Result(100, 5_000, 55_000));
  }

  @Test
  void aWrongResponseFailsTheRun() {
    var load =
        new CallLoad(request -> CompletableFuture.completedStage(new byte[16]), 16, nanos::get);

    assertThatThrownBy(load.run(2, 1)::join).hasMessageContaining("differs from its request");
  }
}
