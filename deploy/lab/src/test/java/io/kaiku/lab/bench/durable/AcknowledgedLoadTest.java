package io.kaiku.lab.bench.durable;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.lab.bench.bus.Payload;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class AcknowledgedLoadTest {
  private static AcknowledgedLoad loadOf(Function<List<byte[]>, CompletionStage<?>> publisher) {
    return new AcknowledgedLoad(publisher, 2 * AcknowledgedLoad.BURST);
  }

  @Test
  void aReadBackFindsExactlyTheEventThatWasLost() throws InterruptedException {
    var readBack = new ReadBack(0);
    AcknowledgedLoad load =
        loadOf(
            payloads -> {
              payloads.stream()
                  .filter(payload -> Payload.sequence(payload, 0) != 700)
                  .forEach(payload -> readBack.on(payload, 0, payload.length));
              return CompletableFuture.completedFuture(true);
            });

    load.flood(1_500, () -> false);
    assertThat(load.pace(1_000, () -> true)).hasSize(1);

    assertThat(load.published()).isEqualTo(1_501);
    assertThat(readBack.await(1_501).json())
        .contains("\"missed\":1,\"duplicated\":0,\"reordered\":0");
  }

  @Test
  void anEventThatIsNotAcknowledgedEndsTheLoad() {
    AcknowledgedLoad load =
        loadOf(payloads -> CompletableFuture.failedFuture(new IOException("disk full")));

    assertThatThrownBy(() -> load.flood(10_000, () -> false)).hasMessageContaining("disk full");
    assertThat(load.published()).isEqualTo(AcknowledgedLoad.BURST);
  }
}
