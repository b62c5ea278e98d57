package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.HostileStream;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.hostile.harness.MemoryUsage;
import io.kaiku.streams.hostile.harness.RawNoiseHandshake;
import io.kaiku.streams.hostile.harness.RawSocket;
import io.kaiku.streams.hostile.harness.RawYamuxFrame;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Yamux against a hostile peer. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class YamuxHardeningTest {
  private static final int PROTOCOL_ERROR = 1;
  private static final int LIMIT = (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value();
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();

  /** The allowed growth in memory after a flood, which covers the JVM and the tests themselves. */
  private static final long SLACK = 24L << 20;

  @AutoClose private static HardeningFixture fixture;

  @BeforeAll
  static void start() {
    fixture = HardeningFixture.start(HardeningFixture.NO_TIMEOUTS);
  }

  /**
   * Returns frames that violate the protocol while stream 1 is open with its initial window of
   * 262,144 bytes.
   */
  static Stream<Arguments> invalidFrames() {
    return Stream.of(
        frame("version 1", new RawYamuxFrame(1, RawYamuxFrame.DATA, 0, 1, 0, new byte[0])),
        frame(
            "version 255",
            new RawYamuxFrame(255, RawYamuxFrame.PING, RawYamuxFrame.SYN, 0, 0, new byte[0])),
        frame("type 4", RawYamuxFrame.headerOnly(4, 0, 1, 0)),
        frame("type 255", RawYamuxFrame.headerOnly(255, 0, 0, 0)),
        frame("unknown flag", RawYamuxFrame.headerOnly(RawYamuxFrame.DATA, 0x10, 1, 0)),
        frame("all flags", RawYamuxFrame.headerOnly(RawYamuxFrame.DATA, 0xffff, 1, 0)),
        frame("data on the session", RawYamuxFrame.data(0, 0, new byte[3])),
        frame("a window of the session", RawYamuxFrame.update(0, 0, 3)),
        frame(
            "a stream ID of the wrong parity",
            RawYamuxFrame.data(RawYamuxFrame.SYN, 2, new byte[0])),
        frame(
            "a window with a stream ID of the wrong parity",
            RawYamuxFrame.update(RawYamuxFrame.SYN, 4, 0)),
        frame("a second SYN", RawYamuxFrame.data(RawYamuxFrame.SYN, 1, new byte[0])),
        frame("a second SYN by window", RawYamuxFrame.update(RawYamuxFrame.SYN, 1, 0)),
        frame(
            "SYN with more than the window",
            RawYamuxFrame.headerOnly(RawYamuxFrame.DATA, RawYamuxFrame.SYN, 3, 262_145)),
        frame(
            "SYN with 4 GiB",
            RawYamuxFrame.headerOnly(RawYamuxFrame.DATA, RawYamuxFrame.SYN, 3, -1)),
        frame(
            "data beyond the window", RawYamuxFrame.headerOnly(RawYamuxFrame.DATA, 0, 1, 262_145)),
        frame("4 GiB of data", RawYamuxFrame.headerOnly(RawYamuxFrame.DATA, 0, 1, -1)),
        frame(
            "4 GiB for an unknown stream", RawYamuxFrame.headerOnly(RawYamuxFrame.DATA, 0, 99, -1)),
        frame("a window beyond 2^32-1", RawYamuxFrame.update(0, 1, -1)),
        frame("SYN with a window beyond it", RawYamuxFrame.update(RawYamuxFrame.SYN, 3, -1)),
        frame(
            "a ping with an id",
            RawYamuxFrame.headerOnly(RawYamuxFrame.PING, RawYamuxFrame.SYN, 1, 0)),
        frame("a ping without flags", RawYamuxFrame.headerOnly(RawYamuxFrame.PING, 0, 0, 0)),
        frame(
            "a ping with both flags",
            RawYamuxFrame.headerOnly(
                RawYamuxFrame.PING, RawYamuxFrame.SYN | RawYamuxFrame.ACK, 0, 0)),
        frame("a go-away with an id", RawYamuxFrame.headerOnly(RawYamuxFrame.GO_AWAY, 0, 1, 0)));
  }

  private static Arguments frame(String name, RawYamuxFrame frame) {
    return Arguments.of(name, frame);
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("invalidFrames")
  void invalidFrameClosesTheConnection(String name, RawYamuxFrame frame) throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      attacker.open(HardeningFixture.ECHO);
      attacker.send(frame);
      assertThat(attacker.awaitEnd().code()).as(name).hasValue(PROTOCOL_ERROR);
    }
    counters.awaitIncrement("connection.muxer_violation");
    counters.awaitIncrement("connection.closed.PROTOCOL_VIOLATION");
  }

  /** Each window update is valid alone, but their sum overflows. */
  @Test
  void cumulativeWindowOverflowClosesTheConnection() throws IOException {
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.open(HardeningFixture.ECHO);
      attacker.send(
          RawYamuxFrame.update(0, stream.id, 0x7fff_ffff),
          RawYamuxFrame.update(0, stream.id, 0x7ffb_0000));
      attacker.awaitProcessed();
      attacker.send(RawYamuxFrame.update(0, stream.id, 0x10_0000));
      assertThat(attacker.awaitEnd().code()).hasValue(PROTOCOL_ERROR);
    }
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /** Opens 100,000 substreams without reading any response. */
  @Test
  void synFloodIsBounded() throws IOException {
    KamonCounters counters = fixture.newCounters();
    long before = MemoryUsage.used();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      attacker.stopReading();
      fixture.during(() -> attacker.flood(synFrames(1, 100_000)));
      attacker.resumeReading();
      Wait.until("resets arrive", () -> attacker.resets() > 5_000 || attacker.isEnded());
    }
    counters.awaitIncrements("muxer.refused_substream", 5_000);
    MemoryUsage.awaitWithin(before, SLACK);
    fixture.assertAcceptsNewPeer();
  }

  /**
   * An attacker that reads the responses keeps its connection and the substreams within the
   * backlog.
   */
  @Test
  void substreamsBeyondTheBacklogAreReset() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      attacker.flood(synFrames(1, 1_000));
      Wait.until("all but the backlog is reset", () -> attacker.resets() >= 1_000 - 256);
      attacker.awaitProcessed();
      assertThat(attacker.resets()).isEqualTo(1_000 - 256);
    }
    counters.awaitIncrements("muxer.refused_substream", 1_000 - 256);
  }

  /** Opens 100,000 substreams with a protocol proposal, and resets each at once. */
  @Test
  void rapidResetsLeakNoMemory() throws IOException {
    long before = MemoryUsage.used();
    for (String protocol :
        List.of(
            HardeningFixture.ID,
            HardeningFixture.PING,
            HardeningFixture.ECHO,
            HardeningFixture.MESHSUB)) {
      KamonCounters counters = fixture.newCounters();
      try (HostilePeer attacker = fixture.connectAttacker()) {
        fixture.during(
            () -> {
              byte[] proposal =
                  RawNoiseHandshake.join(
                      RawSocket.line(RawSocket.MULTISTREAM), RawSocket.line(protocol));
              int id = 1;
              for (int batch = 0; batch < 100; batch++) {
                ByteArrayOutputStream frames = new ByteArrayOutputStream();
                for (int i = 0; i < 250; i++, id += 2) {
                  frames.writeBytes(RawYamuxFrame.data(RawYamuxFrame.SYN, id, proposal).encoded());
                  frames.writeBytes(RawYamuxFrame.update(RawYamuxFrame.RST, id, 0).encoded());
                }
                attacker.flood(frames.toByteArray());
              }
              attacker.awaitProcessed();
            });
      }
      assertThat(counters.since("connection.closed.PROTOCOL_VIOLATION")).isZero();
    }
    MemoryUsage.awaitWithin(before, SLACK);
    fixture.assertAcceptsNewPeer();
  }

  /** Keeps writing to 100 echo substreams without reading. */
  @Test
  void unreadSubstreamsBufferOnlyTheirWindows() throws IOException {
    long before = MemoryUsage.used();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      List<HostileStream> streams = new ArrayList<>();
      for (int i = 0; i < 100; i++) {
        streams.add(attacker.open(HardeningFixture.ECHO));
      }
      attacker.stopReading();
      fixture.during(
          () -> {
            for (HostileStream stream : streams) {
              attacker.flood(RawYamuxFrame.data(0, stream.id, new byte[256_000]).encoded());
            }
          });
      MemoryUsage.awaitWithin(before, 100 * 2 * 256_000L + SLACK);
    }
    MemoryUsage.awaitWithin(before, SLACK);
    fixture.assertAcceptsNewPeer();
  }

  @Test
  void dataAfterFinIsReset() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream late = attacker.propose(HardeningFixture.ECHO);
      sendFinTwiceThenData(attacker, late);
      attacker.awaitProcessed();
      sendFinTwiceThenData(attacker, attacker.open(HardeningFixture.PEERS));
      attacker.awaitProcessed();
      HardeningFixture.assertPingWorks(attacker);
    }
    counters.awaitIncrements("muxer.data_after_end", 2);
  }

  /**
   * Sends all three frames in one Noise message, so that the data arrives before the victim has
   * closed its side.
   */
  private static void sendFinTwiceThenData(HostilePeer attacker, HostileStream stream) {
    RawYamuxFrame end = RawYamuxFrame.data(RawYamuxFrame.FIN, stream.id, new byte[0]);
    attacker.send(end, end, RawYamuxFrame.data(0, stream.id, new byte[5]));
  }

  @Test
  void halfClosedSubstreamsOfAllProtocolsEnd() throws IOException {
    try (HostilePeer attacker = fixture.connectAttacker()) {
      for (String protocol :
          List.of(
              HardeningFixture.ID,
              HardeningFixture.PING,
              HardeningFixture.ECHO,
              HardeningFixture.PUSH,
              HardeningFixture.PEERS)) {
        HostileStream stream = attacker.open(protocol).finish();
        Wait.until(protocol + " ends", stream::isFinished);
      }
      HardeningFixture.assertPingWorks(attacker);
    }
  }

  @Test
  void pingFloodIsAnsweredOrClosesTheConnection() throws IOException {
    try (HostilePeer attacker = fixture.connectAttacker()) {
      fixture.during(
          () -> {
            for (int i = 0; i < 100; i++) {
              attacker.flood(repeated(RawYamuxFrame.ping(RawYamuxFrame.SYN, 7), 1_000));
            }
          });
      Wait.until(
          "all pings are answered", () -> attacker.pongs.size() == 100_000 || attacker.isEnded());
    }
    fixture.assertAcceptsNewPeer();
  }

  @Test
  void pingFloodWithUnreadResponsesClosesTheConnection() throws IOException {
    KamonCounters counters = fixture.newCounters();
    long before = MemoryUsage.used();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      attacker.stopReading();
      fixture.during(
          () -> {
            byte[] assertPingWorks = repeated(RawYamuxFrame.ping(RawYamuxFrame.SYN, 7), 5_000);
            for (int i = 0; i < 2_000 && attacker.flood(assertPingWorks); i++) {
              assertThat(i).isLessThan(1_999);
            }
          });
    }
    counters.awaitIncrement("connection.muxer_violation");
    counters.awaitIncrement("connection.closed.RESOURCE_LIMIT_EXCEEDED");
    MemoryUsage.awaitWithin(before, SLACK);
    fixture.assertAcceptsNewPeer();
  }

  /** Floods unsolicited pongs, empty frames, and frames for unknown streams. */
  @Test
  void floodOfNoOpFramesIsHarmless() throws IOException {
    KamonCounters counters = fixture.newCounters();
    long before = MemoryUsage.used();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.open(HardeningFixture.ECHO);
      fixture.during(
          () -> {
            attacker.flood(repeated(RawYamuxFrame.ping(RawYamuxFrame.ACK, 9), 50_000));
            attacker.flood(repeated(RawYamuxFrame.data(0, stream.id, new byte[0]), 50_000));
            attacker.flood(repeated(RawYamuxFrame.update(0, stream.id, 0), 50_000));
            attacker.flood(repeated(RawYamuxFrame.update(RawYamuxFrame.ACK, stream.id, 0), 50_000));
            attacker.flood(repeated(RawYamuxFrame.update(RawYamuxFrame.RST, 4_001, 0), 50_000));
            attacker.flood(
                repeated(RawYamuxFrame.data(RawYamuxFrame.FIN, 4_001, new byte[0]), 50_000));
            attacker.flood(repeated(RawYamuxFrame.data(0, 4_001, new byte[100]), 50_000));
            attacker.flood(repeated(RawYamuxFrame.goAway(0), 1_000));
            attacker.awaitProcessed();
          });
      assertThat(stream.write(new byte[] {1, 2, 3}).read(3)).containsExactly(1, 2, 3);
    }
    counters.awaitIncrements("muxer.unasked_pong", 50_000);
    MemoryUsage.awaitWithin(before, SLACK);
  }

  /** After its GoAway the remote peer may still open substreams, but the victim opens none. */
  @Test
  void connectionClosesWithItsLastSubstreamAfterGoAway() throws IOException {
    try (HostilePeer attacker = fixture.connectAttacker()) {
      HostileStream stream = attacker.open(HardeningFixture.ECHO);
      attacker.send(RawYamuxFrame.goAway(0));
      HostileStream other = attacker.open(HardeningFixture.ECHO);
      assertThat(other.write(new byte[] {5}).read(1)).containsExactly(5);
      stream.finish();
      other.finish();
      attacker.awaitEnd();
    }
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      attacker.open(HardeningFixture.ECHO);
      attacker.send(RawYamuxFrame.goAway(0xbad));
      attacker.awaitEnd();
    }
    counters.awaitIncrement("connection.closed.OTHER");
    fixture.during(fixture::assertAcceptsNewPeer);
  }

  /** The length field of a reset holds an error code, and must not be read as a window update. */
  @Test
  void anyResetCodeReachesTheApplication() throws IOException {
    Queue<PeerSubstream> accepted = new ConcurrentLinkedQueue<>();
    var serving = fixture.victim.accept(accepted::add, "/hostile/reset");
    try (HostilePeer attacker = fixture.connectAttacker()) {
      for (int code : new int[] {0, 1, LIMIT, VIOLATION, 0x7fff_ffff, -1}) {
        HostileStream stream = attacker.open("/hostile/reset");
        Wait.until("the substream is accepted", () -> !accepted.isEmpty());

        attacker.send(RawYamuxFrame.update(RawYamuxFrame.RST, stream.id, code));

        var end = Wait.value(accepted.remove().closed());
        assertThat(end.by()).isEqualTo(End.By.PEER);
        assertThat(end.code().value()).isEqualTo(Integer.toUnsignedLong(code));
      }
      HardeningFixture.assertPingWorks(attacker);
    } finally {
      serving.close();
    }
  }

  private static byte[] synFrames(int firstId, int count) {
    ByteArrayOutputStream frames = new ByteArrayOutputStream();
    for (int i = 0; i < count; i++) {
      frames.writeBytes(RawYamuxFrame.update(RawYamuxFrame.SYN, firstId + 2 * i, 0).encoded());
    }
    return frames.toByteArray();
  }

  private static byte[] repeated(RawYamuxFrame frame, int times) {
    ByteArrayOutputStream frames = new ByteArrayOutputStream();
    byte[] one = frame.encoded();
    for (int i = 0; i < times; i++) {
      frames.writeBytes(one);
    }
    return frames.toByteArray();
  }
}
