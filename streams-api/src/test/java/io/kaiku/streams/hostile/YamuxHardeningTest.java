package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.streams.PeerSubstream;
import io.kaiku.streams.hostile.bad.HardeningFixture;
import io.kaiku.streams.hostile.bad.HostilePeer;
import io.kaiku.streams.hostile.bad.HostileStream;
import io.kaiku.streams.hostile.bad.KamonCounters;
import io.kaiku.streams.hostile.bad.MemoryUsage;
import io.kaiku.streams.hostile.bad.RawNoiseHandshake;
import io.kaiku.streams.hostile.bad.RawSocket;
import io.kaiku.streams.hostile.bad.RawYamuxFrame;
import io.kaiku.streams.testing.Poll;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;

/** Cases YA: the multiplexer. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class YamuxHardeningTest {
  private static final int PROTOCOL_ERROR = 1;
  private static final int LIMIT = (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value();
  private static final int VIOLATION = (int) ErrorCode.PROTOCOL_VIOLATION.value();

  /** What is kept of a flood after it, with slack for what the JVM and the tests themselves do. */
  private static final long SLACK = 24L << 20;

  private static HardeningFixture scene;

  @BeforeAll
  static void start() {
    scene = HardeningFixture.start(HardeningFixture.NO_TIMEOUTS);
  }

  @AfterAll
  static void stop() {
    scene.close();
  }

  /**
   * YA1, YA2, YA3, and their kind; substream 1 is open and has its first 262,144 bytes of credit.
   */
  static Stream<Arguments> framesThatNoPeerSends() {
    return Stream.of(
        frame("version 1", new RawYamuxFrame(1, RawYamuxFrame.DATA, 0, 1, 0, new byte[0])),
        frame(
            "version 255",
            new RawYamuxFrame(255, RawYamuxFrame.PING, RawYamuxFrame.SYN, 0, 0, new byte[0])),
        frame("type 4", RawYamuxFrame.bare(4, 0, 1, 0)),
        frame("type 255", RawYamuxFrame.bare(255, 0, 0, 0)),
        frame("unknown flag", RawYamuxFrame.bare(RawYamuxFrame.DATA, 0x10, 1, 0)),
        frame("all flags", RawYamuxFrame.bare(RawYamuxFrame.DATA, 0xffff, 1, 0)),
        frame("data on the session", RawYamuxFrame.data(0, 0, new byte[3])),
        frame("a window of the session", RawYamuxFrame.update(0, 0, 3)),
        frame("an id of ours", RawYamuxFrame.data(RawYamuxFrame.SYN, 2, new byte[0])),
        frame("a window with an id of ours", RawYamuxFrame.update(RawYamuxFrame.SYN, 4, 0)),
        frame("a second SYN", RawYamuxFrame.data(RawYamuxFrame.SYN, 1, new byte[0])),
        frame("a second SYN by window", RawYamuxFrame.update(RawYamuxFrame.SYN, 1, 0)),
        frame(
            "SYN with more than the window",
            RawYamuxFrame.bare(RawYamuxFrame.DATA, RawYamuxFrame.SYN, 3, 262_145)),
        frame("SYN with 4 GiB", RawYamuxFrame.bare(RawYamuxFrame.DATA, RawYamuxFrame.SYN, 3, -1)),
        frame("data beyond the window", RawYamuxFrame.bare(RawYamuxFrame.DATA, 0, 1, 262_145)),
        frame("4 GiB of data", RawYamuxFrame.bare(RawYamuxFrame.DATA, 0, 1, -1)),
        frame("4 GiB for nobody", RawYamuxFrame.bare(RawYamuxFrame.DATA, 0, 99, -1)),
        frame("a window beyond 2^32-1", RawYamuxFrame.update(0, 1, -1)),
        frame("SYN with a window beyond it", RawYamuxFrame.update(RawYamuxFrame.SYN, 3, -1)),
        frame("a ping with an id", RawYamuxFrame.bare(RawYamuxFrame.PING, RawYamuxFrame.SYN, 1, 0)),
        frame("a ping without flags", RawYamuxFrame.bare(RawYamuxFrame.PING, 0, 0, 0)),
        frame(
            "a ping with both flags",
            RawYamuxFrame.bare(RawYamuxFrame.PING, RawYamuxFrame.SYN | RawYamuxFrame.ACK, 0, 0)),
        frame("a go-away with an id", RawYamuxFrame.bare(RawYamuxFrame.GO_AWAY, 0, 1, 0)));
  }

  private static Arguments frame(String name, RawYamuxFrame frame) {
    return Arguments.of(name, frame);
  }

  @ParameterizedTest(name = "{0}")
  @MethodSource("framesThatNoPeerSends")
  void ya1FramesThatNoPeerSendsEndTheConnection(String name, RawYamuxFrame frame)
      throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      bad.open(HardeningFixture.ECHO);
      bad.send(frame);
      assertThat(bad.awaitEnd().code()).as(name).hasValue(PROTOCOL_ERROR);
    }
    counted.rose("connection.muxer_violation");
    counted.rose("connection.closed.PROTOCOL_VIOLATION");
  }

  /** YA3 twice, which overflows only together. */
  @Test
  void ya3WindowsDoNotOverflowInSteps() throws IOException {
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.open(HardeningFixture.ECHO);
      bad.send(
          RawYamuxFrame.update(0, stream.id, 0x7fff_ffff),
          RawYamuxFrame.update(0, stream.id, 0x7ffb_0000));
      bad.settle();
      bad.send(RawYamuxFrame.update(0, stream.id, 0x10_0000));
      assertThat(bad.awaitEnd().code()).hasValue(PROTOCOL_ERROR);
    }
    scene.during(scene::welcomes);
  }

  /** YA4: a hundred thousand openings, of which no answer is read. */
  @Test
  void ya4OpeningsWithoutEndAreBounded() throws IOException {
    KamonCounters counted = scene.counting();
    long before = MemoryUsage.used();
    try (HostilePeer bad = scene.intruder()) {
      bad.stopReading();
      scene.during(() -> bad.flood(openings(1, 100_000)));
      bad.readOn();
      Poll.until("it hears of resets", () -> bad.resets() > 5_000 || bad.isEnded());
    }
    counted.roseBy("muxer.refused_substream", 5_000);
    MemoryUsage.isBackTo(before, SLACK);
    scene.welcomes();
  }

  /** The same by one that reads: it keeps its connection, and what it may have open. */
  @Test
  void ya4OpeningsBeyondTheBacklogAreReset() throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      bad.flood(openings(1, 1_000));
      Poll.until("all but the backlog is reset", () -> bad.resets() >= 1_000 - 256);
      bad.settle();
      assertThat(bad.resets()).isEqualTo(1_000 - 256);
    }
    counted.roseBy("muxer.refused_substream", 1_000 - 256);
  }

  /**
   * Rapid reset: a hundred thousand substreams that are opened with a protocol and reset at once.
   */
  @Test
  void ya4RapidResetsLeaveNothingBehind() throws IOException {
    long before = MemoryUsage.used();
    for (String protocol :
        List.of(
            HardeningFixture.ID,
            HardeningFixture.PING,
            HardeningFixture.ECHO,
            HardeningFixture.MESHSUB)) {
      KamonCounters counted = scene.counting();
      try (HostilePeer bad = scene.intruder()) {
        scene.during(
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
                bad.flood(frames.toByteArray());
              }
              bad.settle();
            });
      }
      assertThat(counted.since("connection.closed.PROTOCOL_VIOLATION")).isZero();
    }
    MemoryUsage.isBackTo(before, SLACK);
    scene.welcomes();
  }

  /** YA6: 100 substreams whose echo nobody reads, and what is written to them all the same. */
  @Test
  void ya6UnreadSubstreamsHoldTheirWindowsAndNoMore() throws IOException {
    long before = MemoryUsage.used();
    try (HostilePeer bad = scene.intruder()) {
      List<HostileStream> streams = new ArrayList<>();
      for (int i = 0; i < 100; i++) {
        streams.add(bad.open(HardeningFixture.ECHO));
      }
      bad.stopReading();
      scene.during(
          () -> {
            for (HostileStream stream : streams) {
              bad.flood(RawYamuxFrame.data(0, stream.id, new byte[256_000]).encoded());
            }
          });
      MemoryUsage.isBackTo(before, 100 * 2 * 256_000L + SLACK);
    }
    MemoryUsage.isBackTo(before, SLACK);
    scene.welcomes();
  }

  /** YA8: data after the end, and ends that are repeated. */
  @Test
  void ya8DataAfterTheEndIsReset() throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      HostileStream late = bad.propose(HardeningFixture.ECHO);
      endTwiceAndGoOn(bad, late);
      bad.settle();
      endTwiceAndGoOn(bad, bad.open(HardeningFixture.PEERS));
      bad.settle();
      HardeningFixture.pings(bad);
    }
    counted.roseBy("muxer.data_after_end", 2);
  }

  /** In one record, so that the data comes before the other side has ended, too. */
  private static void endTwiceAndGoOn(HostilePeer bad, HostileStream stream) {
    RawYamuxFrame end = RawYamuxFrame.data(RawYamuxFrame.FIN, stream.id, new byte[0]);
    bad.send(end, end, RawYamuxFrame.data(0, stream.id, new byte[5]));
  }

  @Test
  void ya8HalfClosedSubstreamsOfAllProtocolsEnd() throws IOException {
    try (HostilePeer bad = scene.intruder()) {
      for (String protocol :
          List.of(
              HardeningFixture.ID,
              HardeningFixture.PING,
              HardeningFixture.ECHO,
              HardeningFixture.PUSH,
              HardeningFixture.PEERS)) {
        HostileStream stream = bad.open(protocol).finish();
        Poll.until(protocol + " ends", stream::isFinished);
      }
      HardeningFixture.pings(bad);
    }
  }

  /** Pings by one that reads the answers. */
  @Test
  void floodsOfPingsAreAnsweredOrEndTheConnection() throws IOException {
    try (HostilePeer bad = scene.intruder()) {
      scene.during(
          () -> {
            for (int i = 0; i < 100; i++) {
              bad.flood(repeated(RawYamuxFrame.ping(RawYamuxFrame.SYN, 7), 1_000));
            }
          });
      Poll.until("they are answered", () -> bad.pongs.size() == 100_000 || bad.isEnded());
    }
    scene.welcomes();
  }

  /** Pings by one that does not. */
  @Test
  void floodsOfPingsThatNobodyReadsEndTheConnection() throws IOException {
    KamonCounters counted = scene.counting();
    long before = MemoryUsage.used();
    try (HostilePeer bad = scene.intruder()) {
      bad.stopReading();
      scene.during(
          () -> {
            byte[] pings = repeated(RawYamuxFrame.ping(RawYamuxFrame.SYN, 7), 5_000);
            for (int i = 0; i < 2_000 && bad.flood(pings); i++) {
              assertThat(i).isLessThan(1_999);
            }
          });
    }
    counted.rose("connection.muxer_violation");
    counted.rose("connection.closed.RESOURCE_LIMIT_EXCEEDED");
    MemoryUsage.isBackTo(before, SLACK);
    scene.welcomes();
  }

  /** What means nothing costs nothing: answers to no ping, empty frames, frames for nobody. */
  @Test
  void floodsOfFramesWithoutMeaningChangeNothing() throws IOException {
    KamonCounters counted = scene.counting();
    long before = MemoryUsage.used();
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.open(HardeningFixture.ECHO);
      scene.during(
          () -> {
            bad.flood(repeated(RawYamuxFrame.ping(RawYamuxFrame.ACK, 9), 50_000));
            bad.flood(repeated(RawYamuxFrame.data(0, stream.id, new byte[0]), 50_000));
            bad.flood(repeated(RawYamuxFrame.update(0, stream.id, 0), 50_000));
            bad.flood(repeated(RawYamuxFrame.update(RawYamuxFrame.ACK, stream.id, 0), 50_000));
            bad.flood(repeated(RawYamuxFrame.update(RawYamuxFrame.RST, 4_001, 0), 50_000));
            bad.flood(repeated(RawYamuxFrame.data(RawYamuxFrame.FIN, 4_001, new byte[0]), 50_000));
            bad.flood(repeated(RawYamuxFrame.data(0, 4_001, new byte[100]), 50_000));
            bad.flood(repeated(RawYamuxFrame.goAway(0), 1_000));
            bad.settle();
          });
      assertThat(stream.write(new byte[] {1, 2, 3}).read(3)).containsExactly(1, 2, 3);
    }
    counted.roseBy("muxer.unasked_pong", 50_000);
    MemoryUsage.isBackTo(before, SLACK);
  }

  /** After a go-away it may still open substreams; we do not, and the connection ends with them. */
  @Test
  void goAwayAndThenSubstreams() throws IOException {
    try (HostilePeer bad = scene.intruder()) {
      HostileStream stream = bad.open(HardeningFixture.ECHO);
      bad.send(RawYamuxFrame.goAway(0));
      HostileStream other = bad.open(HardeningFixture.ECHO);
      assertThat(other.write(new byte[] {5}).read(1)).containsExactly(5);
      stream.finish();
      other.finish();
      bad.awaitEnd();
    }
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      bad.open(HardeningFixture.ECHO);
      bad.send(RawYamuxFrame.goAway(0xbad));
      bad.awaitEnd();
    }
    counted.rose("connection.closed.OTHER");
    scene.during(scene::welcomes);
  }

  /** Codes of resets are anything; a reset is no window. */
  @Test
  void resetsWithAnyCodeAreResets() throws IOException {
    Queue<PeerSubstream> accepted = new ConcurrentLinkedQueue<>();
    var serving = scene.victim.accept(accepted::add, "/hostile/reset");
    try (HostilePeer bad = scene.intruder()) {
      for (int code : new int[] {0, 1, LIMIT, VIOLATION, 0x7fff_ffff, -1}) {
        HostileStream stream = bad.open("/hostile/reset");
        Poll.until("the substream is accepted", () -> !accepted.isEmpty());

        bad.send(RawYamuxFrame.update(RawYamuxFrame.RST, stream.id, code));

        var end = Poll.done(accepted.remove().closed());
        assertThat(end.by()).isEqualTo(End.By.PEER);
        assertThat(end.code().value()).isEqualTo(Integer.toUnsignedLong(code));
      }
      HardeningFixture.pings(bad);
    } finally {
      serving.close();
    }
  }

  private static byte[] openings(int firstId, int count) {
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
