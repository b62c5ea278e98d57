package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.streams.testing.Poll;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Whoever ends something says why, and the user at the other side hears it, over each muxer. */
class ErrorCodePropagationTest {
  private static final String YAMUX = "/ip4/127.0.0.1/tcp/0";
  private static final String QUIC = "/ip4/127.0.0.1/udp/0/quic-v1";
  private static final ErrorCode OURS = new ErrorCode(0x1_0007);

  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "reasons");
  }

  @AfterAll
  static void stop() {
    system.terminate();
  }

  private static Peer peer(String address) {
    return Peer.builder().system(system).listen(address).startBlocking();
  }

  @ParameterizedTest
  @ValueSource(strings = {YAMUX, QUIC})
  void whoResetsASubstreamSaysWhy(String address) {
    CompletableFuture<PeerSubstream> accepted = new CompletableFuture<>();
    try (Peer server = peer(address);
        Peer client = peer(address)) {
      server.accept(accepted::complete, "/test");
      Poll.done(client.connect(server.addresses().getFirst()));
      PeerSubstream ours = Poll.done(client.open(server.id(), "/test"));
      PeerSubstream theirs = Poll.done(accepted);
      var read = Source.<ByteString>maybe().via(theirs.flow()).runWith(Sink.ignore(), system);

      ours.reset(OURS);

      assertThat(Poll.done(theirs.closed())).isEqualTo(new End(End.By.PEER, OURS, ""));
      assertThatThrownBy(() -> Poll.done(read))
          .hasCauseInstanceOf(SubstreamResetException.class)
          .hasMessageContaining("cut off by the other peer with 0x10007");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {YAMUX, QUIC})
  void aFlowThatFailsSaysWhyOnEitherSide(String address) {
    try (Peer server = peer(address);
        Peer client = peer(address)) {
      server.handle(
          "/writes",
          peer ->
              Flow.fromSinkAndSource(
                  Sink.ignore(), Source.failed(new SubstreamResetException(OURS, "on purpose"))));
      server.handle(
          "/reads",
          peer ->
              Flow.of(ByteString.class)
                  .<ByteString>map(
                      chunk -> {
                        throw new SubstreamResetException(OURS, "on purpose");
                      })
                  .concat(Source.maybe()));
      Poll.done(client.connect(server.addresses().getFirst()));
      for (String protocol : new String[] {"/writes", "/reads"}) {
        CompletionStage<PeerSubstream> opened =
            Source.single(ByteString.fromString("x"))
                .concat(Source.maybe())
                .viaMat(client.flow(server.id(), protocol), Keep.right())
                .to(Sink.ignore())
                .run(system);

        End end = Poll.done(Poll.done(opened).closed());

        assertThat(end.by()).isEqualTo(End.By.PEER);
        assertThat(end.code()).isEqualTo(OURS);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {YAMUX, QUIC})
  void whoDisconnectsOrStopsSaysWhy(String address) {
    try (Peer server = peer(address);
        Peer client = peer(address)) {
      Heard atClient = Heard.by(client);
      Heard atServer = Heard.by(server);
      Poll.done(client.connect(server.addresses().getFirst()));
      Poll.done(atClient.came);
      Poll.done(atServer.came);
      server.disconnect(client.id(), OURS);

      assertThat(Poll.done(atServer.went).by()).isEqualTo(End.By.US);
      assertThat(Poll.done(atClient.went)).isEqualTo(new End(End.By.PEER, OURS, ""));

      Heard again = Heard.by(client);
      Heard there = Heard.by(server);
      Poll.done(client.connect(server.addresses().getFirst()));
      Poll.done(again.came);
      Poll.done(there.came); // until then the server refuses when it stops
      Poll.done(server.stop());

      assertThat(Poll.done(again.went).sentence())
          .isEqualTo("cut off by the other peer with SHUTDOWN");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {YAMUX, QUIC})
  void whoIsNotLetInHearsWhatToLookFor(String address) {
    try (Peer client = peer(address);
        Peer server =
            Peer.builder()
                .system(system)
                .listen(address)
                .config("kaiku.swarm.gater.deny-peers = [\"" + client.id() + "\"]")
                .startBlocking()) {
      assertThatThrownBy(() -> Poll.done(client.connect(server.addresses().getFirst())))
          .hasCauseInstanceOf(KaikuException.Unreachable.class)
          .hasMessageContaining("cut off by the other peer with GATED")
          .hasMessageContaining("its log says which rule that is");
    }
  }

  /** The first peer that comes, and how it goes. */
  private record Heard(CompletableFuture<PeerChange> came, CompletableFuture<End> went) {
    static Heard by(Peer peer) {
      Heard heard = new Heard(new CompletableFuture<>(), new CompletableFuture<>());
      peer.onPeers(
          change -> {
            switch (change) {
              case PeerChange.Connected connected -> heard.came.complete(connected);
              case PeerChange.Disconnected(var who, End how) -> heard.went.complete(how);
            }
          });
      return heard;
    }
  }
}
