package io.kaiku.examples;

import io.kaiku.persona.Call;
import io.kaiku.persona.Card;
import io.kaiku.persona.Channel;
import io.kaiku.persona.Disclose;
import io.kaiku.persona.Persona;
import io.kaiku.persona.PersonaBuilder;
import io.kaiku.streams.Registration;
import io.kaiku.streams.datagram.PeerDatagrams;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import org.apache.pekko.stream.ThrottleMode;
import org.apache.pekko.stream.javadsl.Sink;
import org.apache.pekko.stream.javadsl.Source;
import org.apache.pekko.util.ByteString;

/**
 * A voice call between two personas, which may both be behind NATs. The caller sends 50 frames a
 * second for ten seconds, and the callee returns each. The call waits in a durable topic, so the
 * callee may start later.
 *
 * <pre>
 * kaiku node --listen /ip4/0.0.0.0/udp/4001/quic-v1 --keeper --keep calls
 * kaiku persona create bob.key
 * kaiku persona card --persona bob.key --durable-channel calls
 * Voice call CARD KEEPER [SEED…]
 * Voice answer bob.key KEEPER [SEED…]
 * </pre>
 *
 * <p>The keeper and the seeds need QUIC addresses. Two further public seeds let each side classify
 * its NAT.
 */
public final class Voice {
  private static final String PROTOCOL = "/voice/1.0.0";
  private static final Duration FRAME = Duration.ofMillis(20);
  private static final int FRAMES = 500;

  /** The size of 20 ms of Opus at 64 kbit/s. */
  private static final int FRAME_BYTES = 160;

  private Voice() {}

  /** Runs one side of the call. */
  public static void main(String[] arguments) throws InterruptedException {
    if (arguments.length < 3 || !List.of("call", "answer").contains(arguments[0])) {
      System.err.println(
          "usage: Voice call CARD KEEPER [SEED…], or Voice answer KEY-FILE KEEPER [SEED…]");
      System.exit(2);
    }
    PersonaBuilder builder =
        Persona.builder()
            .listen("/ip4/0.0.0.0/udp/0/quic-v1")
            .channel(Channel.durable("calls", Duration.ofMinutes(10), arguments[2]))
            .seeds(Arrays.copyOfRange(arguments, 3, arguments.length));
    boolean isCaller = arguments[0].equals("call");
    try (Persona me = (isCaller ? builder : builder.keyFile(Path.of(arguments[1]))).start()) {
      if (isCaller) {
        speak(me, Card.parse(arguments[1]));
      } else {
        answer(me);
        Thread.currentThread().join();
      }
    }
  }

  static Registration answer(Persona me) {
    me.onCall(caller -> Disclose.DIRECT);
    return me.acceptDatagrams(
        (call, flow) -> flow.source().runWith(flow.sink(), me.system()), PROTOCOL);
  }

  static void speak(Persona me, Card callee) {
    try (Call call = me.call(callee, "voice").toCompletableFuture().join();
        PeerDatagrams flow = call.openDatagrams(PROTOCOL).toCompletableFuture().join()) {
      List<Long> roundTripsMs =
          Source.range(1, FRAMES)
              .throttle(1, FRAME, 2, ThrottleMode.shaping())
              .map(
                  number ->
                      ByteString.fromArray(
                          ByteBuffer.allocate(FRAME_BYTES).putLong(System.nanoTime()).array()))
              .via(flow.flow())
              .map(frame -> (System.nanoTime() - frame.asByteBuffer().getLong()) / 1_000_000)
              .runWith(Sink.seq(), me.system())
              .toCompletableFuture()
              .join();
      System.out.printf(
          Locale.ROOT,
          "{\"event\": \"call\", \"direct\": %b, \"largest\": %d, \"sent\": %d, \"returned\": %d,"
              + " \"meanMs\": %.0f}%n",
          call.isDirect(),
          flow.largest(),
          flow.counts().sent(),
          roundTripsMs.size(),
          roundTripsMs.stream().mapToLong(Long::longValue).average().orElse(0));
    }
  }
}
