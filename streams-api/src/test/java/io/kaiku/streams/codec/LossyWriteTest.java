package io.kaiku.streams.codec;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.CapturedLog;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

@ResourceLock(CapturedLog.LOCK)
class LossyWriteTest {
  static class Payment {}

  static final class Refund extends Payment {}

  @Test
  void kryoReportsASubclassOfTheEventClass() {
    try (var log = new CapturedLog()) {
      Codec.kryo(Payment.class).register(Payment.class, Refund.class).build().encode(new Refund());
      assertThat(log.lines()).anyMatch(line -> line.contains("Refund without its class"));
    }
  }

  @Test
  void textReportsHalfOfACharacter() {
    String text = "a" + Character.toString(0x1F600);
    try (var log = new CapturedLog()) {
      Codec.utf8().encode(text);
      assertThat(log.lines()).noneMatch(line -> line.contains("surrogate"));
      Codec.utf8().encode(text.substring(0, 2));
      assertThat(log.lines()).anyMatch(line -> line.contains("surrogate"));
    }
  }
}
