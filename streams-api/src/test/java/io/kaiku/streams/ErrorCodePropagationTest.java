package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.SubstreamResetException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.apache.pekko.actor.typed.ActorSystem;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.apache.pekko.stream.javadsl.Flow;
import org.apache.pekko.stream.javadsl.Keep;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The error code of a reset or disconnect reaches the remote application, over both Yamux and QUIC.
 */
class ErrorCodePropagationTest {
  private static final String YAMUX = "/ip4/127.0.0.1/tcp/0";
  private static final String QUIC = "/ip4/127.0.0.1/udp/0/quic-v1";
  private static final ErrorCode APPLICATION_CODE = new ErrorCode(0x1_0007);

  @AutoClose("terminate")
  private static ActorSystem<Void> system;

  @BeforeAll
  static void start() {
    system = ActorSystem.create(Behaviors.empty(), "reasons");
  }

  private static Peer peer(String address) {
    return Peer.builder().system(system).listen(address).startBlocking();
  }

  @ParameterizedTest
  @ValueSource(strings = {YAMUX, QUIC})
  void resetCodeReachesTheRemotePeer(String address) {
    CompletableFuture<PeerSubstream> accepted = new CompletableFuture<>();
    try (Peer server = peer(address);
        Peer client = peer(address)) {
      server.accept(accepted::complete, "/test");
      Wait.value(client.connect(server.addresses().getFirst()));
      PeerSubstream local = Wait.value(client.open(server.id(), "/test"));
      PeerSubstream remote = Wait.value(accepted);
      var read = Source.<ByteString>maybe().via(remote.flow()).runWith(Sink.ignore(), system);

      local.reset(APPLICATION_CODE);

      assertThat(Wait.value(remote.closed())).isEqualTo(new End(End.By.PEER, APPLICATION_CODE, ""));
      assertThatThrownBy(() -> Wait.value(read))
          .hasCauseInstanceOf(SubstreamResetException.class)
          .hasMessageContaining("closed by the remote peer with 0x10007");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {YAMUX, QUIC})
  void failedFlowResetsWithItsCodeWhetherReadingOrWriting(String address) {
    try (Peer server = peer(address);
        Peer client = peer(address)) {
      server.handle(
          "/writes",
          peer ->
              Flow.fromSinkAndSource(
                  Sink.ignore(),
                  Source.failed(new SubstreamResetException(APPLICATION_CODE, "on purpose"))));
      server.handle(
          "/reads",
          peer ->
              Flow.of(ByteString.class)
                  .<ByteString>map(
                      chunk -> {
                        throw new SubstreamResetException(APPLICATION_CODE, "on purpose");
                      })
                  .concat(Source.maybe()));
      Wait.value(client.connect(server.addresses().getFirst()));
      for (String protocol : new String[] {"/writes", "/reads"}) {
        CompletionStage<PeerSubstream> opened =
            Source.single(ByteString.fromString("x"))
                .concat(Source.maybe())
                .viaMat(client.flow(server.id(), protocol), Keep.right())
                .to(Sink.ignore())
                .run(system);

        End end = Wait.value(Wait.value(opened).closed());

        assertThat(end.by()).isEqualTo(End.By.PEER);
        assertThat(end.code()).isEqualTo(APPLICATION_CODE);
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {YAMUX, QUIC})
  void disconnectAndStopSendTheirCodes(String address) {
    try (Peer server = peer(address);
        Peer client = peer(address)) {
      FirstChanges atClient = FirstChanges.of(client);
      FirstChanges atServer = FirstChanges.of(server);
      Wait.value(client.connect(server.addresses().getFirst()));
      Wait.value(atClient.onConnected);
      Wait.value(atServer.onConnected);
      server.disconnect(client.id(), APPLICATION_CODE);

      assertThat(Wait.value(atServer.onDisconnected).by()).isEqualTo(End.By.US);
      assertThat(Wait.value(atClient.onDisconnected))
          .isEqualTo(new End(End.By.PEER, APPLICATION_CODE, ""));

      FirstChanges clientAgain = FirstChanges.of(client);
      FirstChanges serverAgain = FirstChanges.of(server);
      Wait.value(client.connect(server.addresses().getFirst()));
      Wait.value(clientAgain.onConnected);
      Wait.value(
          serverAgain
              .onConnected); // Before this, a stopping server would reject the connection instead.
      Wait.value(server.stop());

      assertThat(Wait.value(clientAgain.onDisconnected).sentence())
          .isEqualTo("closed by the remote peer with SHUTDOWN");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {YAMUX, QUIC})
  void gatedPeerGetsARemedy(String address) {
    try (Peer client = peer(address);
        Peer server =
            Peer.builder()
                .system(system)
                .listen(address)
                .config("kaiku.swarm.gater.deny-peers = [\"" + client.id() + "\"]")
                .startBlocking()) {
      assertThatThrownBy(() -> Wait.value(client.connect(server.addresses().getFirst())))
          .hasCauseInstanceOf(KaikuException.Unreachable.class)
          .hasMessageContaining("closed by the remote peer with GATED")
          .hasMessageContaining("its log names the rule");
    }
  }

  /** The first connect and the first disconnect that a peer reports. */
  private record FirstChanges(
      CompletableFuture<PeerChange> onConnected, CompletableFuture<End> onDisconnected) {
    static FirstChanges of(Peer peer) {
      FirstChanges changes = new FirstChanges(new CompletableFuture<>(), new CompletableFuture<>());
      peer.onPeers(
          change -> {
            switch (change) {
              case PeerChange.Connected connected -> changes.onConnected.complete(connected);
              case PeerChange.Disconnected(var id, End how) -> changes.onDisconnected.complete(how);
            }
          });
      return changes;
    }
  }
}
