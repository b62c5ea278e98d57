package io.kaiku.wire.yamux;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import java.util.Arrays;
import org.junit.jupiter.api.Test;

/** Auto-tuning of receive windows on links with known delay and bandwidth. */
class YamuxTuningTest {
  private static final int MIB = 1 << 20;
  private static final long HALF_OF_63_MS = 31_500_000L;
  private static final Bytes BLOCK = SessionDriver.zeros(65_507);

  /**
   * A client that writes continuously, and a server that consumes immediately or when the test
   * does.
   */
  private static final class Bulk {
    final SessionPair pair;
    YamuxStream reader;
    long read;
    final YamuxStream writer;
    boolean floods = true;

    private Bulk(YamuxConfig config, SessionPair.Link link, boolean readsAtOnce) {
      pair =
          new SessionPair(
              config, link, this::write, (event, side) -> read(event, side, readsAtOnce));
      writer = pair.client.open();
      SessionPair.fill(writer, BLOCK);
    }

    private void write(YamuxEvent event, SessionPair.Side side) {
      if (floods && event instanceof YamuxEvent.Writable(YamuxStream stream)) {
        SessionPair.fill(stream, BLOCK);
      }
    }

    private void read(YamuxEvent event, SessionPair.Side side, boolean atOnce) {
      if (event instanceof YamuxEvent.Opened(YamuxStream stream)) {
        reader = stream;
        stream.accept();
      } else if (event instanceof YamuxEvent.Received(YamuxStream stream, Bytes data) && atOnce) {
        read += data.size();
        stream.consumed(data.size(), side.nowNanos());
      }
    }

    long bytesPerSecond(long nanos) {
      long before = read;
      pair.runFor(nanos);
      return (read - before) * SessionPair.SECOND / nanos;
    }
  }

  @Test
  void oneSubstreamOverSixtyThreeMillisecondsFillsTheLargestWindow() {
    Bulk bulk =
        new Bulk(YamuxConfig.defaults(), new SessionPair.Link(HALF_OF_63_MS, 4_000L * MIB), true);
    bulk.pair.runFor(SessionPair.SECOND);

    long possible = 32L * MIB * 1_000 / 63;
    assertThat(bulk.bytesPerSecond(4 * SessionPair.SECOND)).isGreaterThan(possible * 95 / 100);
    assertThat(bulk.reader.window.size()).isEqualTo(32 * MIB);
  }

  @Test
  void aFastPathReachesSixteenMebibytesWithinFourRoundTrips() {
    Bulk bulk =
        new Bulk(YamuxConfig.defaults(), new SessionPair.Link(HALF_OF_63_MS, 4_000L * MIB), true);
    bulk.pair.runUntil(
        () -> bulk.reader != null && bulk.reader.window.size() >= 16 * MIB,
        4 * 63 * SessionPair.MILLISECOND);
  }

  @Test
  void aLargerWindowLimitAllowsHigherThroughput() {
    YamuxConfig config =
        new YamuxConfig(
            YamuxConfig.Sending.defaults(),
            new YamuxConfig.Windows(128 * MIB, 128L * MIB),
            new YamuxConfig.Limits(256, 1_000, 512, 8_192, 512L * MIB));
    Bulk bulk = new Bulk(config, new SessionPair.Link(HALF_OF_63_MS, 1_200L * MIB), true);
    bulk.pair.runFor(2 * SessionPair.SECOND);

    assertThat(bulk.bytesPerSecond(SessionPair.SECOND)).isGreaterThan(1_100L * MIB);
  }

  @Test
  void aWindowStopsGrowingWhenTheLinkIsTheLimit() {
    long rate = 20L * MIB;
    Bulk bulk = new Bulk(YamuxConfig.defaults(), new SessionPair.Link(HALF_OF_63_MS, rate), true);
    bulk.pair.runFor(20 * SessionPair.SECOND);

    assertThat(bulk.bytesPerSecond(SessionPair.SECOND)).isGreaterThan(rate * 95 / 100);
    assertThat(bulk.reader.window.size()).as("at most 8 × rate × delay").isLessThan(11 * MIB);
  }

  @Test
  void aShortDelayLeavesRoomForBusyEventLoops() {
    Bulk bulk = new Bulk(YamuxConfig.defaults(), new SessionPair.Link(5_000, 1_000L * MIB), true);
    bulk.pair.runFor(100 * SessionPair.MILLISECOND);

    assertThat(bulk.reader.window.size()).isBetween(2 * MIB, 8 * MIB);
  }

  @Test
  void aSubstreamThatHasBecomeQuietLeavesTheBudgetToOthers() {
    var config =
        new YamuxConfig(
            YamuxConfig.Sending.defaults(),
            new YamuxConfig.Windows(32 * MIB, 16L * MIB),
            YamuxConfig.Limits.defaults());
    Bulk bulk = new Bulk(config, new SessionPair.Link(HALF_OF_63_MS, 4_000L * MIB), true);
    bulk.pair.runFor(SessionPair.SECOND);
    assertThat(bulk.reader.window.grown()).isEqualTo(16 * MIB);

    bulk.floods = false;
    for (int i = 0; i < 600; i++) {
      bulk.pair.runFor(200 * SessionPair.MILLISECOND);
      bulk.writer.write(BLOCK);
    }
    bulk.pair.runFor(SessionPair.SECOND);
    bulk.floods = true;
    SessionPair.fill(bulk.pair.client.open(), BLOCK);
    bulk.pair.runFor(SessionPair.SECOND);

    assertThat(bulk.reader.window.grown()).isGreaterThan(15 * MIB);
  }

  @Test
  void aSlowReaderKeepsTheInitialWindow() {
    Bulk bulk =
        new Bulk(YamuxConfig.defaults(), new SessionPair.Link(HALF_OF_63_MS, 1_000L * MIB), false);
    bulk.pair.runFor(SessionPair.SECOND);
    for (int i = 0; i < 100; i++) {
      bulk.reader.consumed(10_000, bulk.pair.nowNanos);
      bulk.pair.runFor(100 * SessionPair.MILLISECOND);
    }

    assertThat(bulk.reader.window.size()).isEqualTo(YamuxConfig.INITIAL_WINDOW);
    assertThat(bulk.reader.window.unread()).as("the peer never waits long").isGreaterThan(180_000);
  }

  @Test
  void windowsShareTheBudgetOfTheirConnection() {
    YamuxConfig config =
        new YamuxConfig(
            YamuxConfig.Sending.defaults(),
            new YamuxConfig.Windows(16 * MIB, 20L * MIB),
            YamuxConfig.Limits.defaults());
    Bulk bulk = new Bulk(config, new SessionPair.Link(HALF_OF_63_MS, 4_000L * MIB), true);
    YamuxStream[] readers = new YamuxStream[4];
    bulk.pair.runFor(SessionPair.SECOND);
    readers[0] = bulk.reader;
    for (int i = 1; i < readers.length; i++) {
      SessionPair.fill(bulk.pair.client.open(), BLOCK);
      bulk.pair.runFor(SessionPair.SECOND);
      readers[i] = bulk.reader;
    }

    long granted = 0;
    for (YamuxStream reader : readers) {
      granted += reader.window.size() - YamuxConfig.INITIAL_WINDOW;
    }
    assertThat(granted).isEqualTo(20L * MIB);

    readers[0].reset(ErrorCode.NO_ERROR);
    bulk.pair.runFor(SessionPair.SECOND);
    assertThat(Arrays.stream(readers).skip(1).mapToLong(reader -> reader.window.grown()).sum())
        .as("the released budget is reused")
        .isEqualTo(20L * MIB);
  }
}
