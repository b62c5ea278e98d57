package io.kaiku.wire.yamux;

import static io.kaiku.wire.yamux.SessionDriver.ACK;
import static io.kaiku.wire.yamux.SessionDriver.FIN;
import static io.kaiku.wire.yamux.SessionDriver.RST;
import static io.kaiku.wire.yamux.SessionDriver.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Protocol and limit violations by the remote peer. The session is a server unless a test creates a
 * client.
 */
class YamuxViolationTest {
  private static final int WINDOW = YamuxConfig.INITIAL_WINDOW;
  private static final long MAX_U32 = 0xFFFF_FFFFL;

  static Stream<Arguments> violations() {
    return Stream.of(
        Arguments.of("version", new ReferenceFrame(1, 0, SYN, 1, 0, Bytes.EMPTY)),
        Arguments.of("version", new ReferenceFrame(255, 2, SYN, 0, 0, Bytes.EMPTY)),
        Arguments.of("unknown type 4", new ReferenceFrame(0, 4, 0, 0, 0, Bytes.EMPTY)),
        Arguments.of("unknown type 255", new ReferenceFrame(0, 255, 0, 0, MAX_U32, Bytes.EMPTY)),
        Arguments.of("unknown flags", ReferenceFrame.window(0x10 | SYN, 1, 0)),
        Arguments.of("unknown flags", new ReferenceFrame(0, 2, 0x8001, 0, 0, Bytes.EMPTY)),
        Arguments.of("unknown flags", new ReferenceFrame(0, 3, 0x100, 0, 0, Bytes.EMPTY)),
        Arguments.of("session's id", ReferenceFrame.data(0, 0, Bytes.utf8("x"))),
        Arguments.of("session's id", ReferenceFrame.data(SYN, 0, Bytes.EMPTY)),
        Arguments.of("session's id", ReferenceFrame.window(0, 0, 1)),
        Arguments.of("wrong parity", ReferenceFrame.window(SYN, 2, 0)),
        Arguments.of("wrong parity", ReferenceFrame.data(SYN, MAX_U32 - 1, Bytes.EMPTY)),
        Arguments.of("window of substream 5", ReferenceFrame.dataHeader(SYN, 5, WINDOW + 1)),
        Arguments.of("window of substream 5", ReferenceFrame.dataHeader(SYN | RST, 5, MAX_U32)),
        Arguments.of("window of substream 5", ReferenceFrame.dataHeader(0, 5, MAX_U32)),
        Arguments.of("window of substream 5", ReferenceFrame.dataHeader(RST, 5, (32 << 20) + 1)),
        Arguments.of("2^32-1", ReferenceFrame.window(SYN, 5, MAX_U32)),
        Arguments.of("ping", new ReferenceFrame(0, 2, SYN, 1, 0, Bytes.EMPTY)),
        Arguments.of("neither request nor response", ReferenceFrame.ping(0, 0)),
        Arguments.of("neither request nor response", ReferenceFrame.ping(SYN | ACK, 0)),
        Arguments.of("neither request nor response", ReferenceFrame.ping(RST, 0)),
        Arguments.of("go-away", new ReferenceFrame(0, 3, 0, 1, 0, Bytes.EMPTY)));
  }

  @ParameterizedTest
  @MethodSource("violations")
  void aViolationEndsTheSessionWithProtocolError(String expectedDetail, ReferenceFrame frame) {
    SessionDriver driver = SessionDriver.server();
    YamuxStream bystander = driver.established();
    bystander.write(Bytes.utf8("queued"));

    driver.receive(frame).receive(ReferenceFrame.window(SYN, 9, 0), ReferenceFrame.ping(SYN, 3));

    List<YamuxEvent> events = driver.events();
    assertThat(events).hasSize(2);
    assertThat(events.get(0)).isInstanceOf(YamuxEvent.Ended.class);
    End end = ((YamuxEvent.SessionEnded) events.get(1)).end();
    assertThat(end.by()).isEqualTo(End.By.US);
    assertThat(end.code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    assertThat(end.detail()).contains(expectedDetail);
    assertThat(driver.sent()).containsExactly(ReferenceFrame.goAway(1));
  }

  @Test
  void aDuplicateSynEndsTheSession() {
    SessionDriver driver = SessionDriver.server();
    driver.receive(ReferenceFrame.window(SYN, 1, 0), ReferenceFrame.window(SYN, 1, 0));

    assertThat(driver.sent()).containsExactly(ReferenceFrame.goAway(1));
    assertThat(driver.events().getLast()).isInstanceOf(YamuxEvent.SessionEnded.class);
  }

  @Test
  void theInitialWindowIsEnforcedExactly() {
    SessionDriver driver = SessionDriver.server();
    driver.receive(ReferenceFrame.data(SYN, 1, SessionDriver.zeros(WINDOW)));
    assertThat(driver.session.isEnded()).isFalse();
    assertThat(driver.session.unreadBytes).isEqualTo(WINDOW);

    driver.receive(ReferenceFrame.dataHeader(0, 1, 1));

    assertThat(driver.sent()).containsExactly(ReferenceFrame.goAway(1));
    assertThat(driver.session.unreadBytes).isZero();
  }

  @Test
  void aFirstFrameBeyondTheWindowLeavesNoSubstream() {
    SessionDriver driver = SessionDriver.server();

    driver.receive(ReferenceFrame.dataHeader(SYN, 1, WINDOW + 1));

    assertThat(driver.session.streams()).isZero();
    assertThat(driver.events()).singleElement().isInstanceOf(YamuxEvent.SessionEnded.class);
  }

  @Test
  void sendCreditMustNotOverflow() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    driver.receive(ReferenceFrame.window(0, 1, MAX_U32 - WINDOW));
    assertThat(stream.sendCredit).isEqualTo(MAX_U32);
    assertThat(driver.session.isEnded()).isFalse();

    driver.receive(ReferenceFrame.window(0, 1, 1));

    assertThat(driver.sent()).containsExactly(ReferenceFrame.goAway(1));
  }

  @Test
  void theLargestWindowTwiceEndsTheSession() {
    SessionDriver driver = SessionDriver.client();
    driver.established();

    driver.receive(ReferenceFrame.window(0, 1, MAX_U32), ReferenceFrame.window(0, 1, MAX_U32));

    assertThat(driver.sent()).containsExactly(ReferenceFrame.goAway(1));
  }

  @Test
  void aSynFloodIsLimitedByTheBacklog() {
    SessionDriver driver = SessionDriver.server();
    int refused = 0;
    for (int i = 0; i < 100_000; i++) {
      driver.receive(ReferenceFrame.window(SYN, 2L * i + 1, 0));
      if (i % 5_000 == 0) {
        refused += resets(driver);
      }
    }
    refused += resets(driver);

    assertThat(driver.session.streams()).isEqualTo(256);
    assertThat(refused).isEqualTo(100_000 - 256);
    assertThat(driver.violationCount(YamuxSession.Violation.REFUSED_SUBSTREAM)).isEqualTo(refused);
  }

  private static int resets(SessionDriver driver) {
    List<ReferenceFrame> sent = driver.sent();
    assertThat(sent).allMatch(frame -> frame.flags() == RST && frame.length() == 0x1001);
    return sent.size();
  }

  @Test
  void acceptedSubstreamsAreLimitedToo() {
    SessionDriver driver = SessionDriver.server();
    for (int i = 0; i < 1_100; i++) {
      driver.receive(ReferenceFrame.window(SYN, 2L * i + 1, 0));
      if (i < 1_000) {
        driver.opened().accept();
      }
    }

    assertThat(driver.session.streams()).isEqualTo(1_000);
    assertThat(driver.sent().stream().filter(frame -> frame.flags() == RST)).hasSize(100);
  }

  @Test
  void aRefusedFirstFrameIsReadAndDropped() {
    SessionDriver driver =
        SessionDriver.server(
            new YamuxConfig(
                YamuxConfig.Sending.defaults(),
                YamuxConfig.Windows.defaults(),
                new YamuxConfig.Limits(1, 10, 10, 100, 128L << 20)));
    driver.receive(ReferenceFrame.window(SYN, 1, 0)).opened();

    driver.receive(
        ReferenceFrame.data(SYN, 3, SessionDriver.zeros(1_000)), ReferenceFrame.ping(SYN, 5));

    assertThat(driver.events()).isEmpty();
    assertThat(driver.sent())
        .containsExactly(ReferenceFrame.window(RST, 3, 0x1001), ReferenceFrame.ping(ACK, 5));
    assertThat(driver.session.drainedBytes).isEqualTo(1_000);
  }

  @ParameterizedTest
  @ValueSource(strings = {"ping", "open", "open and reset"})
  void aPeerThatNeverReadsRepliesLosesTheSession(String flood) {
    SessionDriver driver = SessionDriver.server();
    for (int i = 0; i < 256; i++) {
      driver.receive(ReferenceFrame.window(SYN, 2L * i + 1, 0));
    }
    driver.events();
    int frames = 0;
    while (!driver.session.isEnded() && frames < 20_000) {
      long id = 2L * frames + 1_001;
      switch (flood) {
        case "ping" -> driver.receive(ReferenceFrame.ping(SYN, frames));
        case "open" -> driver.receive(ReferenceFrame.window(SYN, id, 0));
        default ->
            driver.receive(ReferenceFrame.window(SYN, id, 0), ReferenceFrame.window(RST, id, 0));
      }
      frames++;
    }

    assertThat(frames).isEqualTo(8_193);
    assertThat(driver.sent()).containsExactly(ReferenceFrame.goAway(0x1001));
    assertThat(driver.events().getLast())
        .isInstanceOfSatisfying(
            YamuxEvent.SessionEnded.class,
            ended -> assertThat(ended.end().detail()).contains("does not read"));
  }

  @Test
  void substreamsResetWhileTheTransportIsBlockedDoNotLeak() {
    SessionDriver driver = SessionDriver.server();
    for (int i = 0; i < 100_000; i++) {
      long id = 2L * i + 1;
      driver.receive(ReferenceFrame.data(SYN, id, SessionDriver.zeros(10)));
      YamuxStream stream = driver.opened();
      stream.write(SessionDriver.zeros(10));
      driver.receive(ReferenceFrame.window(RST, id, 0)).events();
    }

    assertThat(driver.session.isEnded()).isFalse();
    assertThat(driver.session.waitingStreams()).isLessThan(200);
    assertThat(driver.sent()).isEmpty();
    assertThat(driver.session.streams()).isZero();
    assertThat(driver.session.unreadBytes).isZero();
  }

  @Test
  void dataForResetSubstreamsIsNotBuffered() {
    SessionDriver driver = SessionDriver.server();
    driver.receive(ReferenceFrame.window(SYN, 1, 0)).opened().reset(ErrorCode.NO_ERROR);
    driver.events();
    Bytes frame = ReferenceFrame.data(0, 1, SessionDriver.zeros(50_000)).encoded();
    for (int i = 0; i < 1_000; i++) {
      driver.receive(frame);
    }

    assertThat(driver.events()).isEmpty();
    assertThat(driver.session.unreadBytes).isZero();
    assertThat(driver.session.drainedBytes).isEqualTo(50_000_000);
  }

  @Test
  void unreadBytesOfAllSubstreamsTogetherAreBounded() {
    YamuxConfig config =
        new YamuxConfig(
            YamuxConfig.Sending.defaults(),
            new YamuxConfig.Windows(WINDOW, 0),
            new YamuxConfig.Limits(256, 1_000, 10, 100, 3 * WINDOW));
    SessionDriver driver = SessionDriver.server(config);
    for (int i = 0; i < 3; i++) {
      driver.receive(ReferenceFrame.data(SYN, 2 * i + 1, SessionDriver.zeros(WINDOW)));
    }
    YamuxStream first = driver.opened();
    driver.events();

    driver.receive(ReferenceFrame.data(SYN, 7, SessionDriver.zeros(1)));

    assertThat(driver.sent()).contains(ReferenceFrame.window(RST, 7, 0x1001));
    assertThat(driver.events()).as("the substream is never reported").isEmpty();
    assertThat(driver.session.unreadBytes).isEqualTo(3 * WINDOW);

    first.consumed(1, 0);
    driver.receive(ReferenceFrame.data(SYN, 9, SessionDriver.zeros(1)));
    assertThat(driver.events()).hasSize(2);
  }

  @Test
  void unreadDataOfClosedSubstreamsCountsTowardsTheLimit() {
    SessionDriver driver = SessionDriver.server();
    int taken = 0;
    for (int i = 0;
        i < 2_000 && driver.violationCount(YamuxSession.Violation.REFUSED_SUBSTREAM) == 0;
        i++) {
      driver.receive(ReferenceFrame.data(SYN | FIN, 2L * i + 1, SessionDriver.zeros(WINDOW)));
      for (YamuxEvent event : driver.events()) {
        if (event instanceof YamuxEvent.Opened(YamuxStream stream)) {
          stream.closeWrite();
          taken++;
        }
      }
      driver.sent();
    }

    assertThat(taken).as("128 MiB of 256 KiB each").isEqualTo(512);
    assertThat(driver.session.streams()).isZero();
    assertThat(driver.session.unreadBytes).isEqualTo(128 << 20);
  }

  @Test
  void dataAfterFinResetsOnlyTheSubstream() {
    SessionDriver driver = SessionDriver.server();
    YamuxStream stream = driver.receive(ReferenceFrame.window(SYN | FIN, 1, 0)).opened();
    stream.accept();
    driver.events();
    driver.sent();

    driver.receive(ReferenceFrame.data(0, 1, Bytes.utf8("late")));

    assertThat(driver.sent()).containsExactly(ReferenceFrame.window(RST, 1, 0x1003));
    assertThat(driver.events())
        .singleElement()
        .isInstanceOfSatisfying(
            YamuxEvent.Ended.class,
            ended ->
                assertThat(ended.end())
                    .isEqualTo(
                        new End(
                            End.By.US,
                            ErrorCode.PROTOCOL_VIOLATION,
                            "the peer sent data after its FIN")));
    assertThat(driver.session.isEnded()).isFalse();
  }

  @Test
  void dataAfterBothFinsIsDropped() {
    SessionDriver driver = SessionDriver.server();
    driver.receive(ReferenceFrame.window(SYN | FIN, 1, 0)).opened().closeWrite();
    driver.sent();
    driver.events();

    driver.receive(ReferenceFrame.data(FIN, 1, Bytes.utf8("late")), ReferenceFrame.window(0, 1, 5));

    assertThat(driver.sent()).isEmpty();
    assertThat(driver.events()).isEmpty();
    assertThat(driver.session.streams()).isZero();
  }

  @Test
  void inputIsIgnoredAfterTheSessionEnds() {
    SessionDriver driver = SessionDriver.server();
    driver.receive(ReferenceFrame.window(SYN, 2, 0));
    driver.events();
    driver.sent();

    for (int i = 0; i < 1_000; i++) {
      driver.receive(
          ReferenceFrame.ping(SYN, i), ReferenceFrame.window(SYN, 1, 0), ReferenceFrame.goAway(0));
    }

    assertThat(driver.events()).isEmpty();
    assertThat(driver.sent()).isEmpty();
    assertThat(driver.session.framesReceived).isEqualTo(1);
  }
}
