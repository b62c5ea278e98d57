package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.PingResult;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.HostileStream;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.hostile.harness.MemoryUsage;
import io.kaiku.streams.hostile.harness.RawNoiseHandshake;
import io.kaiku.streams.hostile.harness.RawSocket;
import io.kaiku.streams.hostile.harness.RawYamuxFrame;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Ping against a hostile peer. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class PingHardeningTest {
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();
  private static final int LIMIT = (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value();

  @AutoClose private static HardeningFixture fixture;

  @BeforeAll
  static void start() {
    fixture =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.ping { timeout = 1s, serve.idle-timeout = 3m }");
  }

  /** The attacker sends pings whose size is not a multiple of 32 bytes. */
  @Test
  void pingOfTheWrongSizeIsReset() throws IOException {
    KamonCounters counters = fixture.newCounters();
    for (int size : new int[] {1, 31, 33, 65}) {
      try (HostilePeer attacker = fixture.connectAttacker()) {
        HostileStream stream = attacker.open(HardeningFixture.PING).write(new byte[size]);
        assertThat(stream.read(size / 32 * 32)).hasSize(size / 32 * 32);
        stream.finish();
        assertThat(stream.awaitReset()).isEqualTo(VIOLATION);
        HardeningFixture.assertPingWorks(attacker);
      }
    }
    counters.awaitIncrements("ping.malformed", 4);
  }

  /** The attacker sends wrong, short, long or no responses. */
  @Test
  void wrongResponsesAreFailures() throws IOException {
    KamonCounters counters = fixture.newCounters();
    List<HostilePeer.StreamHandler> handlers =
        List.of(
            stream -> stream.write(flipped(stream.read(32))),
            stream -> stream.write(java.util.Arrays.copyOf(stream.read(32), 31)).finish(),
            stream -> stream.write(RawNoiseHandshake.join(stream.read(32), new byte[] {1})),
            stream -> stream.write(new byte[200_000]),
            stream -> stream.read(32),
            HostileStream::reset);
    for (HostilePeer.StreamHandler handler : handlers) {
      Queue<PingResult> results = new ConcurrentLinkedQueue<>();
      try (HostilePeer attacker =
          HostilePeer.dial(
              RawSocket.dial(fixture.address()),
              HostilePeer.identity(),
              Map.of(HardeningFixture.PING, handler))) {
        attacker.awaitProcessed();
        Wait.value(fixture.victim.ping(attacker.id, 2, Duration.ZERO, results::add));
        assertThat(results).hasSize(2).anyMatch(PingResult.Failed.class::isInstance);
        HardeningFixture.assertPingWorks(attacker);
      }
    }
    counters.awaitIncrements("ping.failed", 6);
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /** Opens 64 ping substreams. A flood on the two that are served does not affect other peers. */
  @Test
  void onlyTwoSubstreamsPerPeerAreServed() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      List<HostileStream> streams = new ArrayList<>();
      for (int i = 0; i < 64; i++) {
        streams.add(attacker.propose(HardeningFixture.PING));
      }
      Wait.until("62 are reset", () -> attacker.resets() >= 62);
      List<HostileStream> served = streams.stream().filter(stream -> !stream.isReset()).toList();
      assertThat(served).hasSize(2);
      streams.removeAll(served);
      streams.forEach(stream -> assertThat(stream.awaitReset()).isEqualTo(LIMIT));
      fixture.during(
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
      attacker.awaitProcessed();
      assertThat(attacker.resets()).isEqualTo(62);
    }
    counters.awaitIncrements("ping.refused", 62);
  }

  @Test
  void unreadFloodIsStoppedByFlowControl() throws IOException {
    long before = MemoryUsage.used();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.open(HardeningFixture.PING);
      attacker.stopReading();
      fixture.during(
          () -> attacker.flood(RawYamuxFrame.data(0, stream.id, new byte[240_000]).encoded()));
      MemoryUsage.awaitWithin(before, 24L << 20);
    }
    fixture.assertAcceptsNewPeer();
  }

  @Test
  void idleSubstreamIsReset() throws IOException {
    try (HardeningFixture shortTimeout =
        HardeningFixture.start(
            HardeningFixture.NO_TIMEOUTS + "kaiku.ping.serve.idle-timeout = 2s")) {
      try (HostilePeer attacker = shortTimeout.connectAttacker()) {
        HostileStream silent = attacker.open(HardeningFixture.PING);
        silent.write(new byte[5]);
        assertThat(silent.awaitReset()).isZero();
        HardeningFixture.assertPingWorks(attacker);
      }
    }
  }

  private static byte[] flipped(byte[] ping) {
    ping[31] ^= 1;
    return ping;
  }
}
