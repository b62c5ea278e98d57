package io.kaiku.natlab;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.persona.Call;
import io.kaiku.persona.Card;
import io.kaiku.persona.Channel;
import io.kaiku.persona.Disclose;
import io.kaiku.persona.Persona;
import io.kaiku.streams.Peer;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.SubmissionPublisher;
import java.util.function.Supplier;

/**
 * The process of one site in the {@link CallMatrix}. It runs a persona, and for comparison an
 * ordinary peer with a relay, using only the public API.
 *
 * <p>The arguments are {@code topic} or {@code ledger}, the comma-separated seeds, and whether the
 * persona may fall back on the first seed as a relay.
 */
public final class CallProcess {
  static final String TOPIC = "calls";

  private static final String ECHO = "/echo/1.0.0";
  private static final String SETTINGS =
      "kaiku { relay.auto-relays = 0, autonat.serve.enabled = off, peers.enabled = off }";

  /** A ledger that the lab keeps: entries leave through stdout and arrive through stdin. */
  private record Ledger(SubmissionPublisher<Bytes> messages) implements Channel {
    @Override
    public String name() {
      return "ledger/lab";
    }

    @Override
    public Duration maxDelay() {
      return Duration.ofMillis(CallMatrix.MAX_LEDGER_DELAY_MS);
    }

    @Override
    public CompletionStage<Void> publish(Bytes message) {
      Lab.emit("entry", Map.of("hex", message.hex()));
      return CompletableFuture.completedStage(null);
    }
  }

  private CallProcess() {}

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    String[] seeds = arguments[1].split(",");
    String listen =
        arguments[1].contains("/udp/") ? "/ip4/0.0.0.0/udp/0/quic-v1" : "/ip4/0.0.0.0/tcp/0";
    var ledger = new Ledger(new SubmissionPublisher<>());
    Persona persona =
        Persona.builder()
            .config(SETTINGS)
            .listen(listen)
            .seeds(seeds)
            .relays(Arrays.copyOf(seeds, Boolean.parseBoolean(arguments[2]) ? 1 : 0))
            .channel(arguments[0].equals("ledger") ? ledger : Channel.topic(TOPIC))
            .start();
    Lab.emit("started", Map.of()); // On a busy machine, this renews the timeout of the lab.
    persona.onCall(caller -> Disclose.DIRECT);
    var unused =
        persona.accept((call, stream) -> stream.publisher().subscribe(stream.subscriber()), ECHO);
    Peer plain =
        Peer.builder()
            .config(SETTINGS)
            .system(persona.system())
            .listen(listen)
            .seeds(seeds)
            .relays(seeds[0])
            .startBlocking();

    Lab.emitChanges(
        "state",
        () -> plain.reach().relays().isEmpty() ? List.of() : List.of(stateOf(persona, plain)));
    Lab.handleCommands(
        words -> {
          switch (words[0]) {
            case "entry" -> ledger.messages.submit(Bytes.fromHex(words[1]));
            case "call" -> measure(words, () -> call(persona, Card.parse(words[1])));
            default -> measure(words, () -> dial(plain, words[1]));
          }
        });
  }

  private static Map<String, ?> stateOf(Persona persona, Peer plain) {
    return Map.of(
        "card", persona.card().text(),
        "transport", persona.transport().id().toString(),
        "nat", HolePunchProcess.natOf(persona.transport()),
        "peer", plain.id().toString(),
        "peerNat", HolePunchProcess.natOf(plain));
  }

  /**
   * Runs a command that returns whether it has led to a direct connection, and the time that this
   * took.
   */
  private static void measure(String[] command, Supplier<Map<String, ?>> connect) {
    var unused =
        CompletableFuture.supplyAsync(connect, Thread::startVirtualThread)
            .exceptionally(failure -> Map.of("error", failure.toString()))
            .thenAccept(
                result ->
                    Lab.emit(
                        "result", Map.of("command", String.join(" ", command), "result", result)));
  }

  private static Map<String, ?> call(Persona persona, Card card) {
    long startNanos = System.nanoTime();
    try (Call call = persona.call(card, "echo").toCompletableFuture().join()) {
      Map<String, ?> result = result(call.isDirect(), startNanos);
      HolePunchProcess.awaitEcho(call.open(ECHO).toCompletableFuture().join(), persona.transport());
      return result;
    }
  }

  private static Map<String, ?> dial(Peer peer, String circuit) {
    long startNanos = System.nanoTime();
    return result(
        peer.connect(circuit).thenCompose(peer.reach()::direct).toCompletableFuture().join(),
        startNanos);
  }

  private static Map<String, ?> result(boolean isDirect, long startNanos) {
    return Map.of("direct", isDirect, "ms", (System.nanoTime() - startNanos) / 1_000_000);
  }
}
