package io.kaiku.persona;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.internal.flow.Blocking;
import io.kaiku.streams.topic.TopicRules;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * Starts peers and personas on loopback, in the ActorSystem of one public peer that is a relay and
 * has joined a topic.
 */
final class PersonaFixture implements AutoCloseable {
  static final String LOOPBACK = "/ip4/127.0.0.1/tcp/0";
  static final String WHO = "/who/1";

  final Peer server =
      Peer.builder()
          .open()
          .listen(LOOPBACK)
          .relay(true)
          .config("kaiku.relay.serve.max-reservations-per-ip = 64")
          .startBlocking();
  final String address = server.addresses().getFirst().toString();
  private final List<Runnable> closers = new ArrayList<>();

  PersonaFixture() {
    var unused = server.topic("calls", TopicRules.unsigned()).join();
  }

  PersonaBuilder builder() {
    return Persona.builder().system(server.system()).listen(LOOPBACK);
  }

  PersonaBuilder onTopic() {
    return builder().channel(Channel.topic("calls", address));
  }

  /**
   * Starts a persona that responds to {@link #WHO} with the persona and the service of the call.
   */
  Persona start(PersonaBuilder builder, Disclose disclose) {
    Persona persona = builder.start();
    closers.add(persona::close);
    persona.onCall(caller -> disclose);
    var unused =
        persona.accept(
            (call, substream) ->
                Source.single(ByteString.fromString(call.persona() + " " + call.service()))
                    .via(substream.flow())
                    .runWith(Sink.ignore(), server.system()),
            WHO);
    return persona;
  }

  Peer start(PeerBuilder builder) {
    Peer peer = builder.system(server.system()).listen(LOOPBACK).startBlocking();
    closers.add(peer::close);
    return peer;
  }

  String read(PeerSubstream substream) {
    return done(Source.<ByteString>empty()
            .via(substream.flow())
            .runFold(ByteString.emptyByteString(), ByteString::concat, server.system()))
        .utf8String();
  }

  String who(Call call) {
    return read(done(call.open(WHO)));
  }

  static <T> T done(CompletionStage<T> stage) {
    return Blocking.join(stage.toCompletableFuture().copy().orTimeout(60, TimeUnit.SECONDS));
  }

  /** Waits until a callee has set up its calls, which can be later than their callers have. */
  static void awaitSetups(Persona callee) {
    Wait.until("the calls are set up", () -> !callee.switchboard().isSettingUpCalls());
  }

  /** Waits until a peer has no connection to another. */
  static void awaitDisconnect(Peer peer, PeerId other) {
    awaitConnection(peer, other, false);
  }

  /** Waits until a peer has a connection to another, or has none. */
  static void awaitConnection(Peer peer, PeerId other, boolean wanted) {
    var swarm = peer.runtime().handle().swarm();
    var changed = new AtomicReference<>(new CompletableFuture<Void>());
    var feed = swarm.feed(() -> changed.get().complete(null));
    while (true) {
      changed.set(new CompletableFuture<>());
      var unused = feed.drain();
      if (swarm.peer(other).isPresent() == wanted) {
        feed.close();
        return;
      }
      done(changed.get());
    }
  }

  @Override
  public void close() {
    closers.parallelStream().forEach(Runnable::run);
    server.close();
  }
}
