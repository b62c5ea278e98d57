package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code kaiku request}, {@code reply} and {@code sub --group} as processes. */
@Tag("system")
class RequestCommandTest {
  @AutoClose
  private final EventBus bus = EventBus.builder().listen(KaikuProcess.LOOPBACK).startBlocking();

  private final String seed = bus.peer().addresses().getFirst().toString();

  @Test
  void requestFindsAReplyProcessThroughASeed() {
    try (var reply =
        KaikuProcess.start(
            "reply",
            "prices",
            "1999",
            "--count",
            "1",
            "--listen",
            KaikuProcess.LOOPBACK,
            "--seed",
            seed)) {
      Wait.value(bus.requests("prices", Codec.utf8(), Codec.utf8()).ready());
      try (var request =
          KaikuProcess.start("request", "prices", "sku 7", "--timeout", "60", "--seed", seed)) {
        assertThat(request.exitCode()).isZero();
        assertThat(request.lines()).containsExactly("1999");
      }
      assertThat(reply.exitCode()).isZero();
      assertThat(reply.lines()).containsExactly("sku 7");
    }
  }

  @Test
  void twoSubscribersOfAGroupShareTheEvents() {
    String[] command = {
      "sub", "orders", "--group", "billing", "--listen", KaikuProcess.LOOPBACK, "--seed", seed
    };
    EventTopic<String> orders = bus.topic("orders", Codec.utf8());
    try (var first = KaikuProcess.start(command);
        var second = KaikuProcess.start(command)) {
      Wait.value(orders.ready(2, Wait.TIMEOUT));

      var bothPrint =
          CompletableFuture.runAsync(
              () -> Stream.of(first, second).forEach(member -> member.awaitLine(line -> true)),
              Thread.ofVirtual()::start);
      for (int i = 0; !bothPrint.isDone(); i++) {
        Wait.value(orders.publish("order " + i));
      }
      bothPrint.join();
      Stream.of(first, second).forEach(member -> member.handle().destroy());

      assertThat(first.lines()).doesNotContainAnyElementsOf(second.lines());
    }
  }

  @Test
  void aMissingResponderIsReportedWithoutWaitingForTheTimeout() {
    try (var request =
        KaikuProcess.start("request", "missing", "?", "--timeout", "86400", "--seed", seed)) {
      assertThat(request.exitCode()).isEqualTo(ExitCode.UNREACHABLE);
      assertThat(request.stderr()).contains("no peer offers /kaiku/request/missing");
    }
  }
}
