package io.kaiku.lab.bench.store;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.worker.Payload;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.junit.jupiter.api.Test;

class AcknowledgedLoadTest {
  private static AcknowledgedLoad loadOf(Function<List<byte[]>, CompletionStage<?>> publisher) {
    return new AcknowledgedLoad(
        (topic, payloads) -> publisher.apply(payloads), 1, 2 * AcknowledgedLoad.BURST);
  }

  @Test
  void aReadBackFindsExactlyTheEventThatWasLost() throws InterruptedException {
    var readBack = new ReadBack(1, 0);
    AcknowledgedLoad load =
        loadOf(
            payloads -> {
              payloads.stream()
                  .filter(payload -> Payload.sequence(payload, 0) != 700)
                  .forEach(payload -> readBack.on(0, payload, 0, payload.length));
              return CompletableFuture.completedFuture(true);
            });

    load.flood(1_500, () -> false);
    assertThat(load.pace(1_000, () -> true)).hasSize(1);

    assertThat(load.published()).isEqualTo(1_501);
    assertThat(readBack.await(1_501, JsonFields.document()).json())
        .contains("\"missed\":1,\"duplicated\":0,\"reordered\":0");
  }

  @Test
  void topicsShareTheWindowAndAreCheckedSeparately() throws InterruptedException {
    var readBack = new ReadBack(4, 0);
    int[] events = new int[4];
    var load =
        new AcknowledgedLoad(
            (topic, payloads) -> {
              events[topic] += payloads.size();
              (topic == 2 ? payloads.reversed() : payloads)
                  .forEach(payload -> readBack.on(topic, payload, 0, payload.length));
              return CompletableFuture.completedFuture(true);
            },
            4,
            512);

    load.openTopics(4);
    load.flood(512, () -> false);

    assertThat(events).containsOnly(129);
    assertThat(readBack.await(516, JsonFields.document()).json())
        .contains("\"missed\":0,\"duplicated\":0,\"reordered\":127");
  }

  @Test
  void anEventThatIsNotAcknowledgedEndsTheLoad() {
    AcknowledgedLoad load =
        loadOf(payloads -> CompletableFuture.failedFuture(new IOException("disk full")));

    assertThatThrownBy(() -> load.flood(10_000, () -> false)).hasMessageContaining("disk full");
    assertThat(load.published()).isEqualTo(AcknowledgedLoad.BURST);
  }
}
