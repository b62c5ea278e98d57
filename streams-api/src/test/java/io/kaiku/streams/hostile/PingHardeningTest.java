package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.PingResult;
import io.kaiku.streams.hostile.bad.HardeningFixture;
import io.kaiku.streams.hostile.bad.HostilePeer;
import io.kaiku.streams.hostile.bad.HostileStream;
import io.kaiku.streams.hostile.bad.KamonCounters;
import io.kaiku.streams.hostile.bad.MemoryUsage;
import io.kaiku.streams.hostile.bad.RawNoiseHandshake;
import io.kaiku.streams.hostile.bad.RawSocket;
import io.kaiku.streams.hostile.bad.RawYamuxFrame;
import io.kaiku.streams.testing.Poll;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Cases PI: ping. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class PingHardeningTest {
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();
  private static final int LIMIT = (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value();

  private static HardeningFixture scene;

  @BeforeAll
  static void start() {
    scene =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.ping { deadline = 1s, serve.idle = 3m }");
  }

  @AfterAll
  static void stop() {
    scene.close();
  }

  /** PI1, as an asker: pings of 31 and of 33 bytes. */
  @Test
  void pi1PingsOfAnotherSizeAreReset() throws IOException {
    KamonCounters counted = scene.counting();
    for (int size : new int[] {1, 31, 33, 65}) {
      try (HostilePeer bad = scene.intruder()) {
        HostileStream stream = bad.open(HardeningFixture.PING).write(new byte[size]);
        assertThat(stream.read(size / 32 * 32)).hasSize(size / 32 * 32);
        stream.finish();
        assertThat(stream.awaitReset()).isEqualTo(VIOLATION);
        HardeningFixture.pings(bad);
      }
    }
    counted.roseBy("ping.malformed", 4);
  }

  /** PI1, as the one who is asked: wrong, short, long and no answers. */
  @Test
  void pi1WrongEchoesAreFailures() throws IOException {
    KamonCounters counted = scene.counting();
    List<HostilePeer.Answer> answers =
        List.of(
            stream -> stream.write(flipped(stream.read(32))),
            stream -> stream.write(java.util.Arrays.copyOf(stream.read(32), 31)).finish(),
            stream -> stream.write(RawNoiseHandshake.join(stream.read(32), new byte[] {1})),
            stream -> stream.write(new byte[200_000]),
            stream -> stream.read(32),
            HostileStream::reset);
    for (HostilePeer.Answer answer : answers) {
      Queue<PingResult> results = new ConcurrentLinkedQueue<>();
      try (HostilePeer bad =
          HostilePeer.dial(
              RawSocket.dial(scene.address()),
              HostilePeer.identity(),
              Map.of(HardeningFixture.PING, answer))) {
        bad.settle();
        Poll.done(scene.victim.ping(bad.id, 2, Duration.ZERO, results::add));
        assertThat(results).hasSize(2).anyMatch(PingResult.Failed.class::isInstance);
        HardeningFixture.pings(bad);
      }
    }
    counted.roseBy("ping.failed", 6);
    scene.during(scene::welcomes);
  }

  /** PI2: 64 substreams to ping on; two are served, and however much comes on them, nobody else. */
  @Test
  void pi2FloodsOnManySubstreamsAreTwoSubstreams() throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      List<HostileStream> streams = new ArrayList<>();
      for (int i = 0; i < 64; i++) {
        streams.add(bad.propose(HardeningFixture.PING));
      }
      Poll.until("62 are reset", () -> bad.resets() >= 62);
      List<HostileStream> served = streams.stream().filter(stream -> !stream.isReset()).toList();
      assertThat(served).hasSize(2);
      streams.removeAll(served);
      streams.forEach(stream -> assertThat(stream.awaitReset()).isEqualTo(LIMIT));
      scene.during(
          () -> {
            for (HostileStream stream : served) {
              stream.readLine();
              stream.readLine();
              for (int i = 0; i < 40; i++) {
                stream.write(new byte[32_000]);
                assertThat(stream.read(32_000)).hasSize(32_000);
              }
            }
          });
      bad.settle();
      assertThat(bad.resets()).isEqualTo(62);
    }
    counted.roseBy("ping.refused", 62);
  }

  /** A flood whose echoes are not read stops by its own window. */
  @Test
  void pi2FloodsThatNobodyReadsStopThemselves() throws IOException {
    long before = MemoryUsage.used();
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.open(HardeningFixture.PING);
      bad.stopReading();
      scene.during(() -> bad.flood(RawYamuxFrame.data(0, stream.id, new byte[240_000]).encoded()));
      MemoryUsage.isBackTo(before, 24L << 20);
    }
    scene.welcomes();
  }

  /** Silence is not for ever. */
  @Test
  void pi2SilentSubstreamsAreReset() throws IOException {
    try (HardeningFixture timed =
        HardeningFixture.start(HardeningFixture.NO_TIMEOUTS + "kaiku.ping.serve.idle = 2s")) {
      try (HostilePeer bad = timed.intruder()) {
        HostileStream silent = bad.open(HardeningFixture.PING);
        silent.write(new byte[5]);
        assertThat(silent.awaitReset()).isZero();
        HardeningFixture.pings(bad);
      }
    }
  }

  private static byte[] flipped(byte[] ping) {
    ping[31] ^= 1;
    return ping;
  }
}
