package io.kaiku.interop;

import static io.kaiku.interop.PeerProcess.is;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.persona.Call;
import io.kaiku.persona.Channel;
import io.kaiku.persona.Disclose;
import io.kaiku.persona.Persona;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.SubmissionPublisher;

/**
 * Tests calls between personas with Go: as a second implementation of the sealed messages, and as
 * their channel.
 */
final class PersonaCases {
  private static final String CHANNEL = "pipe";

  /** A channel whose other end is a process. */
  private record Pipe(
      String name, CompletableFuture<PeerProcess> process, SubmissionPublisher<Bytes> messages)
      implements Channel {
    @Override
    public CompletionStage<Void> publish(Bytes message) {
      return process.thenAccept(reader -> reader.command(message.hex()));
    }
  }

  private PersonaCases() {}

  static List<InteropCase> cases() {
    return List.of(
        new InteropCase("go", "they-dial", "persona-seals", PersonaCases::foreignCaller),
        new InteropCase("go", "we-dial", "persona-topic", PersonaCases::overForeignTopic));
  }

  private static String foreignCaller() {
    var pipe = new Pipe(CHANNEL, new CompletableFuture<>(), new SubmissionPublisher<>());
    List<String> run =
        List.of(
            "go",
            "-C",
            Interop.deploy().resolve("interop/go").toString(),
            "run",
            "-trimpath",
            "./caller");
    try (Persona callee = start(pipe);
        var caller = PeerProcess.start("go caller", run, callee.card().text(), CHANNEL)) {
      pipe.process.complete(caller);
      for (int count = 1; count <= 2; count++) {
        pipe.messages.submit(
            Bytes.fromHex(
                caller
                    .awaitCount("a message", count, is("publish"))
                    .getLast()
                    .path("hex")
                    .asText()));
      }
      String address = caller.await("the SYNC", is("synced")).path("address").asText();
      caller.require(
          address.equals(callee.transport().addresses().getFirst().withoutPeerId().toString()),
          "has read another address");
      return "all four messages, sealed and opened by crypto/hpke";
    }
  }

  private static String overForeignTopic() {
    try (var seed = PeerProcess.foreignListener("go", "--topic", "calls", "--policy", "nosign");
        Persona callee = start(Channel.topic("calls", seed.address()));
        Persona caller = start(Channel.topic("calls", seed.address()));
        Call call = caller.call(callee.card(), "weather").toCompletableFuture().join()) {
      if (!call.isDirect()) {
        throw new InteropException("the call is not direct");
      }
      return "a call signalled through a go-libp2p peer";
    }
  }

  private static Persona start(Channel channel) {
    Persona persona = Persona.builder().channel(channel).listen(PeerProcess.LOCAL).start();
    persona.onCall(caller -> Disclose.DIRECT);
    return persona;
  }
}
