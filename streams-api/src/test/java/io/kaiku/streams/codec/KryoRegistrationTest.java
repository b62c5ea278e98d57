package io.kaiku.streams.codec;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.CapturedLog;
import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.internal.spi.KryoLayout;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

@ResourceLock(CapturedLog.LOCK)
class KryoRegistrationTest {
  record Debit(long cents) {}

  record Credit(long cents) {}

  @Test
  void theContentTypeIsThatOfRelease11WhoseEventsAgree() {
    Codec<Debit> codec = Codec.kryo(Debit.class).register(Debit.class, Credit.class).build();
    String released =
        "application/x-kryo; classes=" + Integer.toHexString(List.of("Debit", "Credit").hashCode());

    assertThat(codec.contentType()).isEqualTo(released);
    assertThat(KryoLayout.ofHeaders(Map.of("content-type", released)).readAs(KryoLayout.of(codec)))
        .isNull();
  }

  @Test
  void aSubscriberReportsAPublisherWithAnotherOrder() {
    Codec<Debit> reader = Codec.kryo(Debit.class).register(Debit.class, Credit.class).build();
    Codec<Debit> swapped = Codec.kryo(Debit.class).register(Credit.class, Debit.class).build();
    try (var log = new CapturedLog();
        EventBus bus = EventBus.builder().listen("127.0.0.1:0").startBlocking()) {
      var received = new CompletableFuture<Debit>();
      bus.topic("ledger", reader).subscribe(event -> received.complete(event.value()));
      var unused = bus.topic("ledger", reader).publish(new Debit(1));
      assertThat(received.join()).isEqualTo(new Debit(1));
      assertThat(log.lines()).noneMatch(line -> line.contains("Kryo classes"));

      unused = bus.topic("ledger", swapped).publish(new Debit(1));
      log.awaitLine("ledger", "Kryo classes");
    }
    assertThat(ContentTypes.mismatch(reader.contentType(), "application/x-kryo")).isNull();
  }
}
