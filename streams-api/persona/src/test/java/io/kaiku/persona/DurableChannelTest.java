package io.kaiku.persona;

import static io.kaiku.persona.PersonaFixture.done;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.persona.core.Signalling;
import io.kaiku.streams.Peer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventReplay;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DurableChannelTest {
  private static final String TOPIC = "requests";

  @AutoClose private final PersonaFixture fixture = new PersonaFixture();
  @TempDir private Path directory;

  private Peer keeper(String name) {
    return fixture.start(
        Peer.builder().open().dataFolder(directory.resolve(name)).keepOrdered(TOPIC));
  }

  private PersonaBuilder on(Peer keeper) {
    return fixture
        .builder()
        .channel(
            Channel.durable(
                TOPIC, Duration.ofMinutes(5), keeper.addresses().getFirst().toString()));
  }

  private static EventReplay<Bytes> stored(Peer keeper) {
    return EventBus.of(keeper).topic(TOPIC, Codec.bytes()).durable().replay(Start.beginning());
  }

  @Test
  void aRequestReachesAPersonaThatStartsLaterAndEachMessageHasAnAuthorOfItsOwn() {
    Peer keeper = keeper("keeper");
    PersonaBuilder offline = on(keeper).keyFile(directory.resolve("bob.key"));
    Persona alice = fixture.start(on(keeper), Disclose.NOTHING);
    CompletionStage<Call> call = alice.call(offline.card(), "weather");
    done(stored(keeper).following().source().runWith(Sink.head(), keeper.system()));

    Persona bob = fixture.start(offline, Disclose.DIRECT);

    assertThat(fixture.who(done(call))).isEqualTo(alice.id() + " weather");
    List<Message<Bytes>> messages =
        done(stored(keeper).source().runWith(Sink.seq(), keeper.system()));
    assertThat(messages)
        .hasSizeGreaterThanOrEqualTo(4)
        .allMatch(
            message ->
                message.value().size() == Signalling.SEALED_BYTES && message.headers().isEmpty())
        .extracting(Message::from)
        .doesNotHaveDuplicates()
        .doesNotContain(alice.transport().id().toString(), bob.transport().id().toString());
  }

  @Test
  void aPersonaDoesNotDialAnotherPeerThatAnnouncesTheTopic() {
    Peer keeper = keeper("keeper");
    Peer lure = keeper("lure");
    done(lure.connect(keeper.addresses().getFirst()));
    Set<PeerId> visitors = ConcurrentHashMap.newKeySet();
    var unused = lure.onPeers(change -> visitors.add(change.peer()));
    Persona bob = fixture.start(on(keeper), Disclose.DIRECT);
    Persona alice = fixture.start(on(keeper), Disclose.NOTHING);

    assertThat(fixture.who(done(alice.call(bob.card(), "weather")))).endsWith("weather");
    assertThat(visitors).containsOnly(keeper.id());
  }

  @Test
  void unusableArgumentsAreRefusedWithTheirRemedy() {
    assertThatThrownBy(
            () -> Channel.durable(TOPIC, Duration.ofMinutes(1), "keeper.example.org:4001"))
        .hasMessageContaining("/p2p/PEERID");
    assertThatThrownBy(() -> Channel.durable(TOPIC, Duration.ofDays(2), fixture.address))
        .hasMessageContaining("one day");
    assertThatThrownBy(
            () -> fixture.builder().channel(Channel.durable(TOPIC, Duration.ZERO)).start())
        .hasMessageContaining("has no keeper");
  }
}
