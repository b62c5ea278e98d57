package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("long")
class UplinkCommandsTest {
  @Test
  void pubReachesASubscriberThroughANodeThatServesUplinks() {
    try (var relay =
            KaikuProcess.start(
                "node",
                "--json",
                "--listen",
                KaikuProcess.LOOPBACK,
                "--uplink-service",
                "--topic",
                "news");
        EventBus subscriber = EventBus.builder().listen().seeds(relay.address()).startBlocking()) {
      var received = new CompletableFuture<String>();
      EventTopic<String> news = subscriber.topic("news", Codec.utf8());
      var unused = news.subscribe(event -> received.complete(event.value()));
      Wait.value(news.ready());

      var published = KaikuProcess.run("pub", "news", "hello", "--uplink", relay.address());

      assertThat(published.exitCode()).as(published.stderr()).isZero();
      assertThat(published.stderr()).doesNotContain("no uplink");
      assertThat(received).succeedsWithin(Duration.ofMinutes(1)).isEqualTo("hello");
    }
  }

  @Test
  void pubExplainsThatACircuitRelayServesNoUplinks() {
    try (Peer relay = Peer.builder().listen(KaikuProcess.LOOPBACK).relay(true).startBlocking()) {
      var refused =
          KaikuProcess.run(
              "pub",
              "news",
              "hello",
              "--wait",
              "10",
              "--uplink",
              relay.addresses().getFirst().toString());

      assertThat(refused.exitCode()).isNotZero();
      assertThat(refused.stderr()).contains("--uplink-service");
    }
  }
}
