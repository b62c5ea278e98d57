package io.kaiku.webrtc.core;

import static io.kaiku.webrtc.core.SessionPair.SECOND;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class DataChannelSessionTest {
  private static final int MIB = 1 << 20;
  private static final End DONE = new End(End.By.US, ErrorCode.NO_ERROR, "done");

  @Test
  void echoesDespiteLossReorderingAndDuplicates() {
    SeedRunner.each(10, seed -> echo(seed, 0.01 * seed, 60_000));
  }

  @Test
  @Tag("long")
  void echoesOnManyBadPaths() {
    SeedRunner.each(200, seed -> echo(seed, 0.01 * (seed % 12), 400_000));
  }

  /** Without the guard, the library would drop the missing chunk too. */
  @Test
  void recoversWhenAGapHoldsBackAWholeWindow() {
    SessionPair pair = new SessionPair(1, 0);
    Bytes data = random(1, 3 * MIB);
    pair.dialer.open().write(data).close();
    pair.runUntil(() -> !pair.listener.inbound.isEmpty());
    RecordingStream reader = pair.listener.inbound.remove();
    List<Integer> lost = new ArrayList<>();
    pair.drop =
        (from, packet) -> {
          if (from != pair.dialer || packet[12] != ScriptedPeer.DATA) {
            return false;
          }
          lost.add(Bytes.wrap(packet).beInt(16));
          return lost.getFirst().equals(lost.getLast());
        };
    pair.runFor(30 * SECOND);
    assertThat(reader.received).isLessThan(MIB);

    pair.drop = (from, packet) -> false;
    pair.runUntil(() -> reader.finished);

    assertThat(reader.hasReceived(data)).isTrue();
  }

  @Test
  void aStalledReaderBlocksTheConnectionForTenSecondsAndIsThenReset() {
    SessionPair pair = new SessionPair(1, 0);
    pair.listener.onInbound =
        stream -> {
          stream.reading = false;
          pair.listener.inbound.add(stream);
        };
    RecordingStream flood = pair.dialer.open().write(random(1, 8 * MIB));
    RecordingStream modest = pair.dialer.open().write(random(2, 1_000));
    pair.runUntil(() -> !pair.listener.inbound.isEmpty());
    RecordingStream stalled = pair.listener.inbound.element();
    pair.runUntil(() -> stalled.unread > MIB);

    pair.runFor(9 * SECOND);
    assertThat(stalled.end).isNull();
    assertThat(stalled.unread).isBetween(2 * MIB, 5 * MIB / 2 + SctpGuard.MAX_MESSAGE);
    pair.runFor(3 * SECOND);

    assertThat(stalled.end.code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    assertThat(flood.end.code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    assertThat(pair.listener.incidents).singleElement().asString().startsWith("substream.stalled");
    assertThat(modest.end).isNull();
    assertEchoes(pair, random(3, 100_000));
  }

  @Test
  void aReaderWithLessThanOneMibUnreadMayWaitForEver() {
    SessionPair pair = new SessionPair(1, 0);
    pair.listener.onInbound = stream -> stream.reading = false;
    RecordingStream waiting = pair.dialer.open().write(random(1, 800_000));
    pair.runFor(120 * SECOND);

    assertEchoes(pair, random(2, 100_000));

    assertThat(waiting.end).isNull();
  }

  @Test
  void aSlowReaderIsBackPressuredAndNotReset() {
    SessionPair pair = new SessionPair(1, 0);
    Bytes data = random(1, 4 * MIB);
    pair.dialer.open().write(data).close();
    pair.runUntil(() -> !pair.listener.inbound.isEmpty());
    RecordingStream slow = pair.listener.inbound.remove();
    slow.reading = false;

    while (!slow.finished && slow.end == null) {
      pair.runFor(SECOND);
      assertThat(slow.unread).isLessThan(3 * MIB);
      slow.read(Math.min(slow.unread, 10_000));
    }

    assertThat(slow.hasReceived(data)).isTrue();
  }

  /** The library would otherwise keep about 2.5 MB for these streams, and visit it per packet. */
  @Test
  void finishedStreamsLeaveNothingBehind() {
    churn(1, 0, 5_000);
  }

  @Test
  @Tag("long")
  void streamIdsAreReusedOnALossyPath() {
    churn(2, 0.02, 70_000);
  }

  @Test
  void closeDeliversQueuedDataFirst() {
    SessionPair pair = new SessionPair(1, 0.05);
    Bytes data = random(1, 200_000);
    pair.dialer.open().write(data).close();

    pair.dialer.session.close(DONE);
    pair.runUntil(() -> pair.dialer.closed && pair.listener.closed);

    RecordingStream reader = pair.listener.inbound.remove();
    assertThat(reader.hasReceived(data) && reader.finished && reader.dataValid).isTrue();
    assertThat(pair.listener.end.byRemote()).isTrue();
  }

  @Test
  void anIdleConnectionStaysOpenAndADeadOneEndsWithinTenSeconds() {
    SessionPair pair = new SessionPair(1, 0.05);
    pair.runFor(600 * SECOND);
    assertThat(pair.listener.end).isNull();

    pair.drop = (from, packet) -> from == pair.dialer;
    pair.runFor(10 * SECOND);

    assertThat(pair.listener.end.by()).isEqualTo(End.By.NETWORK);
    assertThat(pair.listener.incidents).singleElement().asString().startsWith("connection.dead");
  }

  @Test
  void aPauseOfTheLocalProcessDoesNotEndTheConnection() {
    SessionPair pair = new SessionPair(1, 0);
    pair.runFor(SECOND);

    pair.elapsed += 60 * SECOND;

    assertEchoes(pair, random(1, 1_000));
  }

  @Test
  void aLostPingIsRepeated() {
    SessionPair pair = new SessionPair(1, 0);
    pair.drop = (from, packet) -> true;
    pair.listener.session.ping(pair.now());
    pair.runFor(SECOND / 2);
    pair.drop = (from, packet) -> false;

    pair.runFor(SECOND);

    assertThat(pair.listener.rttNanos).isEqualTo(SECOND / 50);
  }

  private static void echo(long seed, double loss, int maxSize) {
    SessionPair pair = new SessionPair(seed, loss);
    SplittableRandom random = new SplittableRandom(seed);
    pair.dialer.onInbound = pair.listener.onInbound = stream -> stream.echoing = true;
    List<RecordingStream> streams = new ArrayList<>();
    List<Bytes> sent = new ArrayList<>();
    for (int i = 0; i < 6; i++) {
      sent.add(random(random.nextLong(), random.nextInt(maxSize)));
      streams.add((i % 2 == 0 ? pair.dialer : pair.listener).open().write(sent.getLast()).close());
      RecordingStream doomed = pair.dialer.open().write(sent.getLast());
      pair.runFor(random.nextLong(SECOND / 5));
      doomed.stream.reset(ErrorCode.GATED);
    }

    pair.runUntil(() -> streams.stream().allMatch(stream -> stream.end != null));

    for (int i = 0; i < streams.size(); i++) {
      assertThat(streams.get(i).end).isEqualTo(End.FINISHED);
      assertThat(streams.get(i).hasReceived(sent.get(i))).isTrue();
    }
    pair.runUntil(() -> pair.dialer.session.substreams() + pair.listener.session.substreams() == 0);
    pair.dialer.session.close(DONE);
    pair.runUntil(() -> pair.dialer.closed && pair.listener.closed);
    assertThat(pair.dialer.memory.used() + pair.listener.memory.used()).isZero();
  }

  private static void churn(long seed, double loss, int count) {
    SessionPair pair = new SessionPair(seed, loss);
    pair.listener.onInbound = stream -> stream.echoing = true;
    Bytes request = random(seed, 20);
    List<RecordingStream> open = new ArrayList<>();
    for (int started = 0; started < count || !open.isEmpty(); ) {
      for (; open.size() < 50 && started < count; started++) {
        open.add(pair.dialer.open().write(request).close());
      }
      pair.runUntil(() -> open.getFirst().end != null);
      RecordingStream done = open.removeFirst();
      assertThat(done.end.finished() && done.hasReceived(request)).as("%s", done.end).isTrue();
    }

    pair.runFor(20 * SECOND);

    assertThat(pair.listener.memory.used()).isZero();
    assertThat(pair.listener.incidents).isEmpty();
  }

  private static void assertEchoes(SessionPair pair, Bytes data) {
    pair.listener.onInbound = stream -> stream.echoing = true;
    RecordingStream stream = pair.dialer.open().write(data).close();
    pair.runUntil(() -> stream.end != null);
    assertThat(stream.hasReceived(data)).isTrue();
  }

  private static Bytes random(long seed, int size) {
    byte[] bytes = new byte[size];
    new SplittableRandom(seed).nextBytes(bytes);
    return Bytes.wrap(bytes);
  }
}
