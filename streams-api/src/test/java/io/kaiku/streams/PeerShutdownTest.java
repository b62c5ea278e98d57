package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.error.ErrorCode;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A stopping peer finishes inbound substreams that are in progress, and accepts no new ones. */
class PeerShutdownTest {
  private static final String YAMUX = "/ip4/127.0.0.1/tcp/0";
  private static final String QUIC = "/ip4/127.0.0.1/udp/0/quic-v1";

  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "stopping");
  }

  private static Peer peer(String address, String settings) {
    return Peer.builder().system(system).listen(address).config(settings).startBlocking();
  }

  @ParameterizedTest
  @ValueSource(strings = {YAMUX, QUIC})
  void openRequestFinishesAndNewSubstreamsAreRejected(String address) {
    CompletableFuture<ByteString> requested = new CompletableFuture<>();
    CompletableFuture<ByteString> response = new CompletableFuture<>();
    try (Peer client = peer(address, "");
        Peer server = peer(address, "kaiku.node.shutdown { flush-timeout = 50s, timeout = 60s }")) {
      server.handle(
          "/ask",
          peer ->
              Flow.of(ByteString.class)
                  .mapAsync(
                      1,
                      request -> {
                        requested.complete(request);
                        return response;
                      }));
      server.handle("/new", peer -> Flow.fromSinkAndSource(Sink.cancelled(), Source.empty()));
      Wait.value(client.connect(server.addresses().getFirst()));
      CompletionStage<ByteString> responded =
          Source.single(ByteString.fromString("?"))
              .via(client.flow(server.id(), "/ask"))
              .runFold(ByteString.emptyByteString(), ByteString::concat, system);
      Wait.value(requested);

      CompletionStage<Done> stopped = server.stop();
      Wait.until(
          "new substreams are rejected",
          () -> closeCodeOf(client, server, "/new").equals(ErrorCode.SHUTDOWN));
      assertThat(stopped.toCompletableFuture()).isNotDone();
      byte[] large = new byte[8 << 20];
      response.complete(ByteString.fromArray(large));

      assertThat(Wait.value(responded).size()).isEqualTo(large.length);
      Wait.value(stopped);
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {YAMUX, QUIC})
  void substreamIsResetAfterTheFlushTimeout(String address) {
    try (Peer client = peer(address, "");
        Peer server = peer(address, "kaiku.node.shutdown.flush-timeout = 100ms")) {
      CompletableFuture<PeerSubstream> accepted = new CompletableFuture<>();
      server.accept(accepted::complete, "/endless");
      Wait.value(client.connect(server.addresses().getFirst()));
      PeerSubstream endless = Wait.value(client.open(server.id(), "/endless"));
      Wait.value(accepted);

      Wait.value(server.stop());

      assertThat(Wait.value(endless.closed()).code()).isEqualTo(ErrorCode.SHUTDOWN);
    }
  }

  /** Opens a substream, closes its write side, and returns the code with which it ends. */
  private static ErrorCode closeCodeOf(Peer client, Peer server, String protocol) {
    PeerSubstream opened = Wait.value(client.open(server.id(), protocol));
    Source.<ByteString>empty().via(opened.flow()).runWith(Sink.ignore(), system);
    return Wait.value(opened.closed()).code();
  }
}
