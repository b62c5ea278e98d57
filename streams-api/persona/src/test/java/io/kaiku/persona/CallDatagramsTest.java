package io.kaiku.persona;

import static io.kaiku.persona.PersonaFixture.done;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.datagram.PeerDatagrams;
import java.util.concurrent.CompletableFuture;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

class CallDatagramsTest {
  private static final String VOICE = "/voice/1";
  private static final String QUIC = "/ip4/127.0.0.1/udp/0/quic-v1";

  @AutoClose private final PersonaFixture fixture = new PersonaFixture();

  private Persona start(PersonaBuilder builder, Disclose disclose) {
    Persona persona = fixture.start(builder, disclose);
    var unused =
        persona.acceptDatagrams(
            (call, flow) ->
                flow.source()
                    .map(frame -> ByteString.fromString(call.persona().toString()))
                    .runWith(flow.sink(), persona.system()),
            VOICE);
    return persona;
  }

  private String ask(PeerDatagrams flow) {
    flow.send(ByteString.fromString("?"));
    return done(flow.source().runWith(Sink.head(), fixture.server.system())).utf8String();
  }

  @Test
  void aDirectCallSendsQuicDatagramsAndNamesNoProtocolToItsSeed() {
    Persona bob = start(fixture.onTopic().listen(QUIC), Disclose.DIRECT);
    Persona alice = start(fixture.onTopic().listen(QUIC), Disclose.DIRECT);
    Persona mute = fixture.start(fixture.onTopic(), Disclose.NOTHING);
    PeerDatagrams flow = done(done(alice.call(bob.card(), "voice")).openDatagrams(VOICE));

    assertThat(flow.largest()).isLessThan(1_500);
    assertThat(ask(flow)).isEqualTo(alice.id().toString());
    PersonaFixture.awaitConnection(fixture.server, mute.transport().id(), true);
    assertThat(done(fixture.server.identify(bob.transport().id())).protocols())
        .containsExactlyInAnyOrderElementsOf(
            done(fixture.server.identify(mute.transport().id())).protocols());
  }

  @Test
  void aRelayedCallStaysOnItsRelay() {
    Persona bob = start(fixture.onTopic().listen(QUIC).doors(fixture.address), Disclose.RELAYED);
    Persona alice = start(fixture.onTopic().listen(QUIC), Disclose.DIRECT);
    Call call = done(alice.call(bob.card(), "voice"));
    PeerDatagrams flow = done(call.openDatagrams(VOICE));

    assertThat(ask(flow)).isEqualTo(alice.id().toString());
    assertThat(call.isDirect()).isFalse();
    assertThat(flow.peer()).isNotEqualTo(bob.transport().id());
  }

  @Test
  void aPeerWithoutACallGetsNoFlow() {
    Persona bob = fixture.start(fixture.onTopic(), Disclose.DIRECT);
    var handled = new CompletableFuture<Call>();
    var unused = bob.acceptDatagrams((call, flow) -> handled.complete(call), VOICE);
    Peer outsider = fixture.start(Peer.builder().open());
    PeerId transport = done(outsider.connect(bob.transport().addresses().getFirst()));

    assertThatThrownBy(() -> fixture.read(done(outsider.open(transport, CallDatagrams.PROTOCOL))))
        .hasMessageContaining("GATED");
    assertThat(handled).isNotDone();
  }

  @Test
  void aFlowKeepsItsCallFromBeingSweptAndEndsWithIt() throws InterruptedException {
    Persona bob = start(fixture.onTopic(), Disclose.DIRECT);
    var accepted = new CompletableFuture<PeerDatagrams>();
    var unused = bob.acceptDatagrams((call, flow) -> accepted.complete(flow), "/quiet/1");
    Call call = done(start(fixture.onTopic(), Disclose.DIRECT).call(bob.card(), "voice"));
    PeerDatagrams flow = done(call.openDatagrams("/quiet/1"));
    PeerDatagrams remote = done(accepted);
    PersonaFixture.awaitSetups(bob);
    bob.switchboard().calls().closeIdleLinks();
    bob.switchboard().calls().closeIdleLinks();
    remote.send(ByteString.fromString("still here"));
    var first = new CompletableFuture<ByteString>();
    flow.source().runForeach(first::complete, bob.system());
    assertThat(done(first).utf8String()).isEqualTo("still here");

    call.close();

    done(remote.closed());
    assertThatThrownBy(() -> done(call.openDatagrams(VOICE)))
        .hasMessageContaining("the call has ended");
  }

  @Test
  void theNextFlowCallsAgainAfterTheConnectionIsLost() {
    Persona bob = start(fixture.onTopic(), Disclose.DIRECT);
    Persona alice = start(fixture.onTopic(), Disclose.DIRECT);
    Call call = done(alice.call(bob.card(), "voice"));
    PeerDatagrams first = done(call.openDatagrams(VOICE));
    alice.transport().disconnect(first.peer());
    done(first.closed());

    assertThat(ask(done(call.openDatagrams(VOICE)))).isEqualTo(alice.id().toString());
  }
}
