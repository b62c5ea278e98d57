package io.kaiku.persona;

import static io.kaiku.persona.PersonaFixture.done;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.CapturedLog;
import io.kaiku.streams.Peer;
import io.kaiku.streams.overlay.Overlay;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

@Isolated("SLF4J returns a substitute while another thread initialises it")
class TransportPrivacyTest {
  @Test
  void aFixedPortIsReported() {
    try (var log = CapturedLog.warningsOf(PersonaBuilder.class)) {
      Persona.builder().listen(PersonaFixture.LOOPBACK, "/ip4/127.0.0.1/udp/4001/quic-v1");

      assertThat(log.lines()).singleElement().asString().contains("udp/4001", "use port 0");
    }
  }

  @Test
  void aSeedDoesNotReportTheTransportIdentityOfAPersona() {
    try (var fixture = new PersonaFixture()) {
      Peer seed = fixture.server;
      Peer transport = fixture.start(fixture.onTopic(), Disclose.NOTHING).transport();
      PersonaFixture.awaitConnection(seed, transport.id(), true);
      done(seed.identify(transport.id()));
      Peer watcher = fixture.start(Peer.builder().open());
      done(watcher.connect(seed.addresses().getFirst()));

      var reported = new CompletableFuture<Overlay>();
      var unused =
          watcher
              .overlay()
              .watch(
                  overlay -> {
                    // The first report can precede the sample of the topics.
                    if (overlay.toString().contains("calls")
                        && overlay.peers().stream()
                            .anyMatch(
                                member ->
                                    member.id().equals(seed.id().toString()) && member.reports())) {
                      reported.complete(overlay);
                    }
                  });

      assertThat(done(reported).toString())
          .contains("calls")
          .doesNotContain(transport.id().toString());
    }
  }
}
