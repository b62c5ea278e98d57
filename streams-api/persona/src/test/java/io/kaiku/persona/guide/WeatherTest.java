package io.kaiku.persona.guide;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.persona.Call;
import io.kaiku.persona.Card;
import io.kaiku.persona.Channel;
import io.kaiku.persona.ContactBook;
import io.kaiku.persona.Disclose;
import io.kaiku.persona.Offer;
import io.kaiku.persona.Persona;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.Registration;
import io.kaiku.streams.topic.TopicRules;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The examples of the page on personas. */
class WeatherTest {
  private static final String LOOPBACK = "127.0.0.1:0";

  @Test
  void aContactCallsOverATopic(@TempDir Path directory) {
    try (Peer server = Peer.builder().open().listen(LOOPBACK).startBlocking()) {
      Registration joined = server.topic("calls", TopicRules.unsigned()).join();
      String seed = server.addresses().getFirst().toString();

      Persona bob =
          Persona.builder()
              .keyFile(directory.resolve("bob.key"))
              .name("Bob")
              .book(ContactBook.open(directory.resolve("contacts.txt")))
              .channel(Channel.topic("calls", seed))
              .listen(LOOPBACK)
              .start();
      bob.onCall(caller -> bob.book().knows(caller) ? Disclose.DIRECT : Disclose.NOTHING);
      bob.accept(
          (call, substream) ->
              Source.single(ByteString.fromString("Sunny, " + call.persona()))
                  .via(substream.flow())
                  .runWith(Sink.ignore(), bob.system()),
          "/weather/1");

      try (bob;
          Persona alice =
              Persona.builder().channel(Channel.topic("calls", seed)).listen(LOOPBACK).start()) {
        bob.book().add(alice.card());
        String text = bob.card().text();

        Call call = alice.call(Card.parse(text), "weather").toCompletableFuture().join();
        PeerSubstream substream = call.open("/weather/1").toCompletableFuture().join();

        CompletionStage<ByteString> forecast =
            Source.<ByteString>empty()
                .via(substream.flow())
                .runFold(ByteString.emptyByteString(), ByteString::concat, alice.system());
        assertThat(forecast.toCompletableFuture().join().utf8String())
            .isEqualTo("Sunny, " + alice.id());
        assertThat(call.isDirect()).isTrue();
      }
      joined.close();
    }
  }

  @Test
  void aStrangerCallsTheOfferThatItFindsOnALedger() {
    var ledger = new MockLedger(Duration.ofMillis(20));
    try (Persona bob = Persona.builder().channel(ledger).listen(LOOPBACK).start();
        Persona alice = Persona.builder().channel(ledger).listen(LOOPBACK).start()) {
      bob.onCall(caller -> Disclose.DIRECT);

      var found = new CompletableFuture<Offer>();
      alice.onOffer(found::complete);
      bob.offer("weather", "1 cent per forecast");
      Call call = found.thenCompose(offer -> alice.call(offer.card(), offer.service())).join();

      assertThat(call.persona()).isEqualTo(bob.id());
      assertThat(found.join().terms()).isEqualTo("1 cent per forecast");
      assertThat(ledger.entries()).hasSizeGreaterThanOrEqualTo(5);
    }
  }
}
