package io.kaiku.streams.guide;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Adds a protocol to peers, using only API types. The manual quotes the first test. */
class CustomProtocolTest {
  private static final String ID = "/example/uppercase/1.0.0";

  @Test
  void customProtocolRunsBetweenTwoPeers() {
    UppercaseModule module = new UppercaseModule("uppercase", ID);
    PeerBuilder clientBuilder = Peer.builder().listen("127.0.0.1:0").protocol(module);
    try (Peer server = builder().protocol(new UppercaseModule("uppercase", ID)).startBlocking();
        Peer client = clientBuilder.startBlocking()) {
      Wait.value(client.connect(server.addresses().getFirst()));
      assertThat(Wait.value(client.identify(server.id())).protocols()).contains(ID);

      client.protocol(module).tell(new Convert(server.id(), "hello"));

      assertThat(Wait.value(module.response)).isEqualTo("HELLO");
      assertThatThrownBy(() -> server.protocol(module))
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("uppercase");
    }
  }

  @Test
  void duplicateNameIsRejected() {
    PeerBuilder builder = builder().protocol(new UppercaseModule("uppercase", ID));

    assertThatThrownBy(() -> builder.protocol(new UppercaseModule("uppercase", "/other")))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("a module named uppercase was already added");
  }

  @ParameterizedTest
  @CsvSource({
    "gossipsub, is reserved",
    "kademlia-lan, is reserved",
    "reservations, is reserved",
    "relay/mine, is not a valid module name",
    "Upper, is not a valid module name",
    "'', is not a valid module name",
  })
  void reservedOrMalformedNameIsRejected(String name, String problem) {
    assertThatThrownBy(() -> builder().protocol(new UppercaseModule(name, ID)))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(problem);
  }

  @Test
  void protocolIdOfAnotherModuleFailsTheStart() {
    PeerBuilder builder = builder().protocol(new UppercaseModule("uppercase", "/ipfs/ping/1.0.0"));

    assertThatThrownBy(builder::startBlocking)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("the modules ping and uppercase both serve /ipfs/ping/1.0.0");
  }

  @Test
  void conflictingActorPathsAreRejected() {
    assertThatThrownBy(() -> builder().protocol(withActorPath("relay/mine")))
        .hasMessageContaining("relay is reserved");

    PeerBuilder builder =
        builder()
            .protocol(new UppercaseModule("group", "/other"))
            .protocol(withActorPath("group/mine"));
    assertThatThrownBy(builder::startBlocking)
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("group is already in use");
  }

  private static UppercaseModule withActorPath(String path) {
    return new UppercaseModule("uppercase", ID) {
      @Override
      public String actorPath() {
        return path;
      }
    };
  }

  private static PeerBuilder builder() {
    return Peer.builder().listen("127.0.0.1:0");
  }

  /** The command to have a remote peer convert a text to upper case. */
  private record Convert(PeerId server, String text) {}

  private static final class Uppercase implements Machine<Convert, String, Void, String> {
    private long exchanges;

    @Override
    public void handle(In<Convert, String, Void> in, long nowMs, Outbox<String, Void, String> out) {
      switch (in) {
        case In.Do<Convert, String, Void>(Convert command) ->
            out.ask(command.server, ++exchanges, command.text);
        case In.Asked<Convert, String, Void>(var from, long exchange, String text) ->
            out.reply(exchange, text.toUpperCase(Locale.ROOT));
        case In.Answered<Convert, String, Void>(long exchange, String text) -> out.emit(text);
        case In.Failed<Convert, String, Void>(long exchange, var reason) ->
            out.emit("failed: " + reason);
        default -> {}
      }
    }
  }

  private static class UppercaseModule extends MachineModule<Convert, String, Void, String> {
    final CompletableFuture<String> response = new CompletableFuture<>();

    UppercaseModule(String name, String protocolId) {
      super(name, Convert.class, List.of(protocolId));
    }

    @Override
    protected Uppercase machine(ProtocolContext context) {
      return new Uppercase();
    }

    @Override
    protected Carrier<String> carrier() {
      return new Requests<>(
          new Requests.Bounds(60_000, new PeerQuota.Bounds(4, 64)),
          List.of(new TextProtocol(protocols().getFirst())));
    }

    @Override
    protected void happened(String event, Life<Convert, String> incarnation) {
      response.complete(event);
    }
  }

  /** Carries one frame of UTF-8 in each direction. */
  private record TextProtocol(String id) implements Requests.Protocol<String> {
    @Override
    public Requests.Frames question() {
      return Requests.Frames.one(1_024);
    }

    @Override
    public Requests.Frames answer(String request) {
      return Requests.Frames.one(1_024);
    }

    @Override
    public List<Bytes> encode(String message) {
      return List.of(Bytes.utf8(message));
    }

    @Override
    public String readQuestion(Connection connection, List<Bytes> frames) {
      return frames.getFirst().utf8();
    }

    @Override
    public String readAnswer(Connection connection, List<Bytes> frames) {
      return frames.getFirst().utf8();
    }
  }
}
