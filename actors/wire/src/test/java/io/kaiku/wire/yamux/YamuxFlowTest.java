package io.kaiku.wire.yamux;

import static io.kaiku.wire.yamux.SessionDriver.FIN;
import static io.kaiku.wire.yamux.SessionDriver.SYN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Flow control in both directions, send queues and frame scheduling. */
class YamuxFlowTest {
  private static final int WINDOW = YamuxConfig.INITIAL_WINDOW;
  private static final long SECOND = 1_000_000_000L;

  @Test
  void sendingStopsAtTheWindowAndResumesWithCredit() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.write(SessionDriver.zeros(WINDOW + 100));

    assertThat(payload(driver.sent())).isEqualTo(WINDOW);
    assertThat(driver.session.wantsTransmit()).isFalse();

    driver.receive(ReferenceFrame.window(0, 1, 60));
    assertThat(driver.sent()).containsExactly(ReferenceFrame.data(0, 1, SessionDriver.zeros(60)));
    stream.closeWrite();
    assertThat(driver.sent()).as("FIN waits for the queued data").isEmpty();
    driver.receive(ReferenceFrame.window(0, 1, 1_000));
    assertThat(driver.sent())
        .containsExactly(
            ReferenceFrame.data(0, 1, SessionDriver.zeros(40)),
            ReferenceFrame.data(FIN, 1, Bytes.EMPTY));
  }

  @Test
  void onlyPayloadCountsAgainstTheWindow() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    for (int i = 0; i < WINDOW / 1_024; i++) {
      stream.write(SessionDriver.zeros(1_024));
      assertThat(payload(driver.sent())).isEqualTo(1_024);
    }
    stream.write(SessionDriver.zeros(1));
    assertThat(driver.sent()).isEmpty();
  }

  @Test
  void windowDeltaOnSynIsCredited() {
    SessionDriver driver = SessionDriver.server();
    YamuxStream stream = driver.receive(ReferenceFrame.window(SYN, 1, 1_000_000)).opened();
    stream.write(SessionDriver.zeros(2_000_000));

    assertThat(payload(driver.sent())).isEqualTo(WINDOW + 1_000_000);
  }

  @Test
  void aWriterIsPausedAndResumedAtHalfItsQueue() {
    YamuxConfig config =
        new YamuxConfig(
            new YamuxConfig.Sending(1_000, 4_000, 1 << 20),
            YamuxConfig.Windows.defaults(),
            YamuxConfig.Limits.defaults());
    SessionDriver driver = SessionDriver.client(config);
    YamuxStream stream = driver.established();
    assertThat(stream.write(SessionDriver.zeros(3_999))).isTrue();
    assertThat(stream.write(SessionDriver.zeros(1))).isFalse();
    assertThat(stream.isWritable()).isFalse();
    assertThatThrownBy(() -> stream.write(SessionDriver.zeros(1)))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("Writable");

    driver.session.transmit(1_012, new ArrayList<>(), 0);
    assertThat(driver.events()).isEmpty();
    driver.session.transmit(1_012, new ArrayList<>(), 0);
    assertThat(driver.events()).containsExactly(new YamuxEvent.Writable(stream));
    assertThat(stream.isWritable()).isTrue();
    assertThat(stream.queuedBytes()).isEqualTo(2_000);
  }

  @Test
  void theNumberOfQueuedChunksIsLimited() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    int writes = 1;
    while (stream.write(SessionDriver.zeros(1))) {
      writes++;
    }
    assertThat(writes).isEqualTo(4_096);

    assertThat(payload(driver.sent())).isEqualTo(4_096);
    assertThat(driver.events()).containsExactly(new YamuxEvent.Writable(stream));
  }

  @Test
  void aCongestedConnectionAllows16KibPerSubstream() {
    SessionDriver driver =
        SessionDriver.client(
            new YamuxConfig(
                new YamuxConfig.Sending(65_507, 200_000, 300_000),
                YamuxConfig.Windows.defaults(),
                YamuxConfig.Limits.defaults()));
    YamuxStream first = driver.established();
    YamuxStream second = driver.established();
    YamuxStream third = driver.established();
    first.write(SessionDriver.zeros(200_000));
    second.write(SessionDriver.zeros(100_000));

    assertThat(third.write(SessionDriver.zeros(16 * 1024 - 1))).isTrue();
    assertThat(third.write(SessionDriver.zeros(1))).isFalse();
    assertThat(driver.session.queuedBytes).isEqualTo(300_000 + 16 * 1024);

    driver.sent();
    assertThat(driver.events()).contains(new YamuxEvent.Writable(third));
    assertThat(driver.session.queuedBytes).isZero();
    assertThat(third.write(SessionDriver.zeros(100_000))).isTrue();
    third.reset(ErrorCode.NO_ERROR);
    assertThat(driver.session.queuedBytes).isZero();
  }

  @Test
  void dataIsNotSplitIntoTinyFramesToFillABatch() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream first = driver.established();
    YamuxStream second = driver.established();
    first.write(SessionDriver.zeros(10_000));
    second.write(SessionDriver.zeros(10_000));
    List<Bytes> out = new ArrayList<>();

    assertThat(driver.session.transmit(13_000, out, 0)).isEqualTo(10_012);
    assertThat(driver.session.transmit(13_000, out, 0)).isEqualTo(10_012);
  }

  @Test
  void substreamsAreScheduledRoundRobin() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream first = driver.established();
    YamuxStream second = driver.established();
    YamuxStream small = driver.established();
    first.write(SessionDriver.zeros(WINDOW));
    second.write(SessionDriver.zeros(WINDOW));
    small.write(Bytes.utf8("quick"));

    assertThat(driver.sent().stream().limit(6).map(ReferenceFrame::id))
        .containsExactly(1L, 3L, 5L, 1L, 3L, 1L);
  }

  @Test
  void controlFramesAndWindowUpdatesPrecedeData() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream bulk = driver.established();
    YamuxStream reader = driver.established();
    bulk.write(SessionDriver.zeros(WINDOW));
    driver.receive(
        ReferenceFrame.data(0, reader.id(), SessionDriver.zeros(WINDOW)),
        ReferenceFrame.ping(SYN, 4));
    reader.consumed(WINDOW, 0);

    List<ReferenceFrame> sent = driver.sent();

    assertThat(sent.get(0)).isEqualTo(ReferenceFrame.ping(SessionDriver.ACK, 4));
    assertThat(sent.subList(1, 3)).contains(ReferenceFrame.window(0, reader.id(), WINDOW));
    assertThat(sent.get(3).id()).isEqualTo(bulk.id());
  }

  @Test
  void creditFollowsConsumptionNotArrival() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    driver.receive(ReferenceFrame.data(0, 1, SessionDriver.zeros(WINDOW)));
    assertThat(windows(driver)).isEmpty();

    stream.consumed(WINDOW / 2, 0);
    assertThat(windows(driver)).containsExactly(ReferenceFrame.window(0, 1, WINDOW / 2));
    assertThat(stream.window.unread()).isEqualTo(WINDOW / 2);
    assertThat(stream.window.size()).isEqualTo(WINDOW);
  }

  @Test
  void creditIsSentPerHalfWindowWhileTheSenderHasEnough() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    driver.receive(ReferenceFrame.data(0, 1, SessionDriver.zeros(WINDOW / 2)));

    stream.consumed(WINDOW / 2 - 1, 10 * SECOND);
    assertThat(windows(driver)).isEmpty();
    stream.consumed(1, 10 * SECOND);
    assertThat(windows(driver)).containsExactly(ReferenceFrame.window(0, 1, WINDOW / 2));
  }

  @Test
  void aSenderLowOnCreditIsCreditedInSmallerSteps() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    driver.receive(ReferenceFrame.data(0, 1, SessionDriver.zeros(WINDOW)));

    stream.consumed(64 * 1024 - 1, 0);
    assertThat(windows(driver)).isEmpty();
    stream.consumed(1, 0);
    assertThat(windows(driver)).containsExactly(ReferenceFrame.window(0, 1, 64 * 1024));
  }

  @Test
  void aSenderLowOnCreditIsCreditedEverySecond() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    driver.receive(ReferenceFrame.data(0, 1, SessionDriver.zeros(WINDOW)));

    driver.nowNanos = SECOND - 1;
    stream.consumed(10, driver.nowNanos);
    assertThat(windows(driver)).isEmpty();
    driver.nowNanos = SECOND;
    stream.consumed(10, driver.nowNanos);
    assertThat(windows(driver)).containsExactly(ReferenceFrame.window(0, 1, 20));
    driver.nowNanos = SECOND + 5;
    stream.consumed(10, driver.nowNanos);
    assertThat(windows(driver)).isEmpty();
  }

  @Test
  void noCreditIsSentAfterFin() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    driver.receive(ReferenceFrame.data(FIN, 1, SessionDriver.zeros(WINDOW)));
    stream.consumed(WINDOW, 0);

    assertThat(windows(driver)).isEmpty();
  }

  @Test
  void moreThanWasReceivedCannotBeConsumed() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    driver.receive(ReferenceFrame.data(0, 1, SessionDriver.zeros(10)));

    assertThatThrownBy(() -> stream.consumed(11, 0)).isInstanceOf(IllegalArgumentException.class);
    assertThatThrownBy(() -> stream.consumed(-1, 0)).isInstanceOf(IllegalArgumentException.class);
    stream.consumed(10, 0);
  }

  @Test
  void rejectsInvalidSettings() {
    assertThatThrownBy(() -> new YamuxConfig.Sending(0, 1, 1))
        .hasMessageContaining("maxFramePayload");
    assertThatThrownBy(() -> new YamuxConfig.Sending(1, 0, 1)).hasMessageContaining("queue sizes");
    assertThatThrownBy(() -> new YamuxConfig.Windows(WINDOW - 1, 0))
        .hasMessageContaining("262,144");
    assertThatThrownBy(() -> new YamuxConfig.Windows(1 << 28, 0)).hasMessageContaining("128 MiB");
    assertThatThrownBy(() -> new YamuxConfig.Limits(0, 1, 1, 1, 1))
        .hasMessageContaining("ackBacklog");
    assertThatThrownBy(
            () ->
                new YamuxConfig(
                    YamuxConfig.Sending.defaults(),
                    new YamuxConfig.Windows(WINDOW, 1L << 40),
                    YamuxConfig.Limits.defaults()))
        .hasMessageContaining("maxUnreadBytes");
  }

  private static List<ReferenceFrame> windows(SessionDriver driver) {
    return driver.sent().stream().filter(frame -> frame.type() == 1).toList();
  }

  private static long payload(List<ReferenceFrame> frames) {
    return frames.stream()
        .filter(frame -> frame.type() == 0)
        .mapToLong(ReferenceFrame::length)
        .sum();
  }
}
