package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import io.kaiku.streams.Peer;
import java.time.Duration;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("system")
class LimitedRelayTest {
  private static final String ECHO = "/echo/1.0.0";
  private static final String LISTEN = "--listen=" + KaikuProcess.LOOPBACK;

  @Test
  void streamNamesTheOptionThatAllowsALimitedRelay() {
    try (Peer relay = Peer.builder().listen(KaikuProcess.LOOPBACK).relay(true).startBlocking();
        Peer hidden =
            Peer.builder()
                .config("kaiku.node.listen = [], kaiku.reach.hole-punching.enabled = off")
                .relays(relay.addresses().getFirst().toString())
                .startBlocking()) {
      hidden.handle(ECHO, peer -> Flow.of(ByteString.class));
      String address = relayedAddress(hidden);

      var refused = KaikuProcess.runWith("hello\n", "stream", address, ECHO, LISTEN);
      var allowed = KaikuProcess.runWith("hello\n", "stream", address, ECHO, LISTEN, "--limited");

      assertThat(refused.exitCode()).isEqualTo(1);
      assertThat(refused.stderr()).contains("--limited").doesNotContain("openLimited");
      assertThat(allowed.lines()).containsExactly("hello");
    }
  }

  /** Waits until the peer has a reservation. */
  private static String relayedAddress(Peer peer) {
    return Wait.value(
            Source.tick(Duration.ZERO, Duration.ofMillis(20), peer)
                .mapConcat(Peer::addresses)
                .completionTimeout(Duration.ofMinutes(1))
                .runWith(Sink.head(), peer.system()))
        .toString();
  }
}
