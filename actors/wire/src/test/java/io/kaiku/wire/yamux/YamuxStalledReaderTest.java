package io.kaiku.wire.yamux;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** One substream is never read, while 99 others transfer data. */
class YamuxStalledReaderTest {
  private static final Bytes BLOCK = SessionDriver.zeros(20_000);
  private static final int STALLED = 1;
  private static final int QUEUE = YamuxConfig.defaults().sending().streamQueueBytes();

  private final Map<Long, Long> read = new HashMap<>();
  private final Map<Long, YamuxStream> readers = new HashMap<>();

  @Test
  void onlyTheUnreadSubstreamStalls() {
    YamuxConfig config = YamuxConfig.defaults();
    SessionPair pair =
        new SessionPair(
            config,
            new SessionPair.Link(5 * SessionPair.MILLISECOND, 200L << 20),
            YamuxStalledReaderTest::write,
            this::read);
    YamuxStream stalled = pair.client.open();
    SessionPair.fill(stalled, BLOCK);
    for (int i = 1; i < 100; i++) {
      SessionPair.fill(pair.client.open(), BLOCK);
    }

    pair.runFor(SessionPair.SECOND);
    Map<Long, Long> before = new HashMap<>(read);
    pair.runFor(2 * SessionPair.SECOND);

    assertThat(stalled.id()).isEqualTo(STALLED);
    assertThat(stalled.isWritable()).isFalse();
    assertThat(stalled.queuedBytes()).isBetween(QUEUE / 2, QUEUE + BLOCK.size());
    assertThat(readers.get(stalled.id()).window.unread()).isEqualTo(YamuxConfig.INITIAL_WINDOW);

    long least = Long.MAX_VALUE;
    long most = 0;
    long total = 0;
    for (long id = 3; id < 200; id += 2) {
      long transferred = read.get(id) - before.get(id);
      least = Math.min(least, transferred);
      most = Math.max(most, transferred);
      total += transferred;
    }
    assertThat(total).as("the link stays full").isGreaterThan(390L << 20);
    assertThat(most - least).as("and is shared fairly").isLessThan(total / 99 / 5);
  }

  @Test
  void theStalledSubstreamResumesWhenItIsRead() {
    SessionPair pair =
        new SessionPair(
            YamuxConfig.defaults(),
            new SessionPair.Link(5 * SessionPair.MILLISECOND, 200L << 20),
            YamuxStalledReaderTest::write,
            this::read);
    YamuxStream writer = pair.client.open();
    SessionPair.fill(writer, BLOCK);
    pair.runFor(10 * SessionPair.SECOND);
    YamuxStream reader = readers.get((long) STALLED);

    reader.consumed(reader.window.unread(), pair.nowNanos);
    pair.runUntil(
        () -> reader.window.unread() == YamuxConfig.INITIAL_WINDOW, 12 * SessionPair.MILLISECOND);
    assertThat(writer.isWritable()).isFalse();
  }

  private static void write(YamuxEvent event, SessionPair.Side side) {
    if (event instanceof YamuxEvent.Writable(YamuxStream stream)) {
      SessionPair.fill(stream, BLOCK);
    }
  }

  private void read(YamuxEvent event, SessionPair.Side side) {
    if (event instanceof YamuxEvent.Opened(YamuxStream stream)) {
      stream.accept();
      readers.put(stream.id(), stream);
    } else if (event instanceof YamuxEvent.Received(YamuxStream stream, Bytes data)
        && stream.id() != STALLED) {
      read.merge(stream.id(), (long) data.size(), Long::sum);
      stream.consumed(data.size(), side.nowNanos());
    }
  }
}
