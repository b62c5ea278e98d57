package io.kaiku.webrtc.core;

import static io.kaiku.webrtc.core.ScriptedPeer.BINARY;
import static io.kaiku.webrtc.core.ScriptedPeer.DATA;
import static io.kaiku.webrtc.core.ScriptedPeer.DCEP;
import static io.kaiku.webrtc.core.ScriptedPeer.OPEN;
import static io.kaiku.webrtc.core.ScriptedPeer.RE_CONFIG;
import static io.kaiku.webrtc.core.ScriptedPeer.SACK;
import static io.kaiku.webrtc.core.ScriptedPeer.chunk;
import static io.kaiku.webrtc.core.ScriptedPeer.data;
import static io.kaiku.webrtc.core.ScriptedPeer.frame;
import static io.kaiku.webrtc.core.ScriptedPeer.ints;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.simkit.SeedRunner;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * Sends a session valid, out-of-place and damaged chunks, while its application uses the streams.
 * The session must never throw, spin, or hold more than its limits.
 */
class SctpFuzzTest {
  private static final List<Bytes> FRAMES =
      List.of(frame("0800"), frame("0801"), frame("08021807"), frame("0803"), frame("1203616263"));

  @Test
  void survivesDamagedChunks() {
    SeedRunner.each(150, seed -> new Run(seed, 0.02).steps(300).finish());
  }

  @Test
  @Tag("long")
  void survivesMillionsOfDamagedChunks() {
    SeedRunner.each(10_000, seed -> new Run(seed, 0.002 * (seed % 20)).steps(400).finish());
  }

  /** Measures the heap, which includes whatever the library holds without the guard's knowledge. */
  @Test
  @Tag("long")
  void aConnectionThatStaysOpenDoesNotGrow() {
    long before = heapUsed();
    Run run = new Run(1, 0);
    run.mayEnd = false;

    for (int round = 0; round < 5; round++) {
      run.steps(200_000);

      assertThat(run.peer.victim.incidents).noneMatch(name -> name.startsWith("connection."));
      assertThat(run.peer.victim.closed).isFalse();
      run.peer.victim.incidents.clear();
      assertThat(heapUsed() - before).isLessThan(8 << 20);
    }
    run.finish();
  }

  private static long heapUsed() {
    ManagementFactory.getMemoryMXBean().gc();
    return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
  }

  private static final class Run {
    final ScriptedPeer peer = ScriptedPeer.authenticated();
    final SplittableRandom random;
    final double damage;
    final List<RecordingStream> streams = new ArrayList<>();
    final Set<Integer> opened = new HashSet<>();

    /** Whether chunks that close the connection are sent. */
    boolean mayEnd = true;

    int victimTsn;
    int victimRequest;

    Run(long seed, double damage) {
      this.random = new SplittableRandom(seed);
      this.damage = damage;
      peer.victim.onInbound = this::use;
    }

    Run steps(int count) {
      for (int i = 0; i < count && !peer.victim.closed; i++) {
        peer.nowNanos += random.nextLong(random.nextInt(50) == 0 ? 3_000_000_000L : 5_000_000);
        act();
        Bytes[] chunks = new Bytes[random.nextInt(1, 4)];
        for (int c = 0; c < chunks.length; c++) {
          Bytes chunk = nextChunk(c == 0);
          chunks[c] = random.nextDouble() < damage ? Mutations.of(chunk, random) : chunk;
        }
        peer.send(chunks);
        for (int n = 0; !peer.victim.closed && peer.victim.session.nanosUntilTimeout() == 0; n++) {
          assertThat(n).as("flushes without progress").isLessThan(10);
          peer.victim.session.flush(peer.nowNanos);
        }
        observe();
        assertThat(peer.victim.memory.used()).isLessThan(16 << 20);
      }
      return this;
    }

    void finish() {
      peer.victim.session.abort(new End(End.By.US, ErrorCode.NO_ERROR, ""));
      assertThat(streams).allMatch(stream -> stream.end != null);
      assertThat(peer.victim.memory.used()).isZero();
    }

    private void use(RecordingStream stream) {
      if (stream != null) {
        stream.reading = random.nextBoolean();
        streams.add(stream);
      }
    }

    private void act() {
      streams.removeIf(stream -> stream.end != null);
      if (random.nextInt(40) == 0 && streams.size() < 8 && mayEnd) {
        use(peer.victim.open());
      } else if (!streams.isEmpty()) {
        RecordingStream stream = streams.get(random.nextInt(streams.size()));
        switch (random.nextInt(40)) {
          case 0 -> stream.close();
          case 1 -> stream.stream.reset(ErrorCode.GATED);
          case 2, 3, 4, 5 -> {
            if (stream.stream.isWritable()) {
              stream.stream.write(Bytes.wrap(new byte[random.nextInt(20_000)]));
            }
          }
          default -> stream.read(stream.unread / 2);
        }
      }
    }

    private Bytes nextChunk(boolean first) {
      int stream = random.nextInt(1, 24);
      int near = random.nextInt(-3, 4);
      return switch (random.nextInt(24)) {
        case 0, 1 ->
            opened.add(stream & ~1) && stream > 1
                ? peer.next(stream & ~1, DCEP, OPEN)
                : peer.next(stream, DCEP, Bytes.fromHex("02"));
        case 2 -> peer.next(stream, BINARY, Mutations.random(random.nextInt(1, 300), random));
        case 3, 4 -> {
          Bytes payload = Mutations.random(random.nextInt(1, 40), random);
          int tsn = random.nextBoolean() ? peer.tsn++ : peer.tsn + random.nextInt(-50, 50);
          yield data(tsn, stream, random.nextInt(40), random.nextInt(4), BINARY, payload);
        }
        case 5, 6, 7, 8 -> chunk(SACK, 0, ints(victimTsn + Math.min(0, near), 1 << 20, 0));
        case 9, 10 -> {
          Bytes gaps = ints(2 << 16, random.nextInt() & 0x70007, random.nextInt() & 0xf00ff);
          yield chunk(SACK, 0, ints(victimTsn - random.nextInt(9), random.nextInt()).concat(gaps));
        }
        case 11 ->
            first
                ? ScriptedPeer.resetRequest(random.nextInt(40), peer.tsn + near, stream)
                : ScriptedPeer.init();
        case 12 -> {
          int result = random.nextBoolean() ? 1 : 6;
          yield chunk(RE_CONFIG, 0, ints(16 << 16 | 12, victimRequest, result));
        }
        case 13 -> chunk(4 + random.nextInt(2), 0, ints(1 << 16 | 12, near, near));
        case 14 -> chunk(10, 0, peer.cookie);
        case 15 ->
            mayEnd && random.nextInt(10) == 0
                ? chunk(anyType(), random.nextInt(2), Mutations.random(4 * (near + 3), random))
                : chunk(RE_CONFIG, 0, ints((14 + 3 * (near & 1)) << 16 | 12, near, near));
        default -> peer.next(stream, BINARY, FRAMES.get(Math.min(4, random.nextInt(16))));
      };
    }

    private int anyType() {
      return random.nextInt(random.nextBoolean() ? 16 : 256);
    }

    private void observe() {
      List<byte[]> sent = List.copyOf(peer.victim.packets);
      peer.take(DATA).forEach(chunk -> victimTsn = chunk.beInt(4));
      peer.victim.packets.addAll(sent);
      for (Bytes chunk : peer.take(RE_CONFIG)) {
        victimRequest = chunk.beU16(4) == 13 ? chunk.beInt(8) : victimRequest;
      }
    }
  }
}
