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

/** What no honest peer sends. The session under test is a server unless it says otherwise. */
class YamuxViolationTest {
  private static final int WINDOW = YamuxConfig.INITIAL_WINDOW;
  private static final long MAX_U32 = 0xFFFF_FFFFL;

  static Stream<Arguments> breaches() {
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
        Arguments.of("ours to open", ReferenceFrame.window(SYN, 2, 0)),
        Arguments.of("ours to open", ReferenceFrame.data(SYN, MAX_U32 - 1, Bytes.EMPTY)),
        Arguments.of("window of substream 5", ReferenceFrame.dataHeader(SYN, 5, WINDOW + 1)),
        Arguments.of("window of substream 5", ReferenceFrame.dataHeader(SYN | RST, 5, MAX_U32)),
        Arguments.of("window of substream 5", ReferenceFrame.dataHeader(0, 5, MAX_U32)),
        Arguments.of("window of substream 5", ReferenceFrame.dataHeader(RST, 5, (16 << 20) + 1)),
        Arguments.of("2^32-1", ReferenceFrame.window(SYN, 5, MAX_U32)),
        Arguments.of("ping", new ReferenceFrame(0, 2, SYN, 1, 0, Bytes.EMPTY)),
        Arguments.of("neither request nor answer", ReferenceFrame.ping(0, 0)),
        Arguments.of("neither request nor answer", ReferenceFrame.ping(SYN | ACK, 0)),
        Arguments.of("neither request nor answer", ReferenceFrame.ping(RST, 0)),
        Arguments.of("go-away", new ReferenceFrame(0, 3, 0, 1, 0, Bytes.EMPTY)));
  }

  @ParameterizedTest
  @MethodSource("breaches")
  void aBreachEndsTheSessionWithProtocolError(String named, ReferenceFrame breach) {
    SessionDriver lone = SessionDriver.server();
    YamuxStream bystander = lone.established();
    bystander.write(Bytes.utf8("queued"));

    lone.hear(breach).hear(ReferenceFrame.window(SYN, 9, 0), ReferenceFrame.ping(SYN, 3));

    List<YamuxEvent> events = lone.events();
    assertThat(events).hasSize(2);
    assertThat(events.get(0)).isInstanceOf(YamuxEvent.Ended.class);
    End end = ((YamuxEvent.SessionEnded) events.get(1)).end();
    assertThat(end.by()).isEqualTo(End.By.US);
    assertThat(end.code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    assertThat(end.detail()).contains(named);
    assertThat(lone.sent()).containsExactly(ReferenceFrame.goAway(1));
  }

  @Test
  void aSecondOpeningEndsTheSession() {
    SessionDriver lone = SessionDriver.server();
    lone.hear(ReferenceFrame.window(SYN, 1, 0), ReferenceFrame.window(SYN, 1, 0));

    assertThat(lone.sent()).containsExactly(ReferenceFrame.goAway(1));
    assertThat(lone.events().getLast()).isInstanceOf(YamuxEvent.SessionEnded.class);
  }

  @Test
  void aWholeWindowInTheFirstFrameIsTakenAndOneByteMoreIsNot() {
    SessionDriver lone = SessionDriver.server();
    lone.hear(ReferenceFrame.data(SYN, 1, SessionDriver.zeros(WINDOW)));
    assertThat(lone.session.isEnded()).isFalse();
    assertThat(lone.session.unreadBytes).isEqualTo(WINDOW);

    lone.hear(ReferenceFrame.dataHeader(0, 1, 1));

    assertThat(lone.sent()).containsExactly(ReferenceFrame.goAway(1));
    assertThat(lone.session.unreadBytes).isZero();
  }

  @Test
  void aFirstFrameBeyondTheWindowLeavesNoSubstream() {
    SessionDriver lone = SessionDriver.server();

    lone.hear(ReferenceFrame.dataHeader(SYN, 1, WINDOW + 1));

    assertThat(lone.session.streams()).isZero();
    assertThat(lone.events()).singleElement().isInstanceOf(YamuxEvent.SessionEnded.class);
  }

  @Test
  void windowsAddUpToTheirLimitAndNotBeyond() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    lone.hear(ReferenceFrame.window(0, 1, MAX_U32 - WINDOW));
    assertThat(stream.sendCredit).isEqualTo(MAX_U32);
    assertThat(lone.session.isEnded()).isFalse();

    lone.hear(ReferenceFrame.window(0, 1, 1));

    assertThat(lone.sent()).containsExactly(ReferenceFrame.goAway(1));
  }

  @Test
  void theLargestWindowTwiceEndsTheSession() {
    SessionDriver lone = SessionDriver.client();
    lone.established();

    lone.hear(ReferenceFrame.window(0, 1, MAX_U32), ReferenceFrame.window(0, 1, MAX_U32));

    assertThat(lone.sent()).containsExactly(ReferenceFrame.goAway(1));
  }

  @Test
  void aHundredThousandOpeningsAreHeldToTheLimits() {
    SessionDriver lone = SessionDriver.server();
    int refused = 0;
    for (int i = 0; i < 100_000; i++) {
      lone.hear(ReferenceFrame.window(SYN, 2L * i + 1, 0));
      if (i % 5_000 == 0) {
        refused += resets(lone);
      }
    }
    refused += resets(lone);

    assertThat(lone.session.streams()).isEqualTo(256);
    assertThat(refused).isEqualTo(100_000 - 256);
    assertThat(lone.take(YamuxSession.Violation.REFUSED_SUBSTREAM)).isEqualTo(refused);
  }

  private static int resets(SessionDriver lone) {
    List<ReferenceFrame> sent = lone.sent();
    assertThat(sent).allMatch(frame -> frame.flags() == RST && frame.length() == 0x1001);
    return sent.size();
  }

  @Test
  void acceptedSubstreamsAreLimitedToo() {
    SessionDriver lone = SessionDriver.server();
    for (int i = 0; i < 1_100; i++) {
      lone.hear(ReferenceFrame.window(SYN, 2L * i + 1, 0));
      if (i < 1_000) {
        lone.opened().accept();
      }
    }

    assertThat(lone.session.streams()).isEqualTo(1_000);
    assertThat(lone.sent().stream().filter(frame -> frame.flags() == RST)).hasSize(100);
  }

  @Test
  void aRefusedFirstFrameIsReadAndDropped() {
    SessionDriver lone =
        SessionDriver.server(
            new YamuxConfig(
                YamuxConfig.Sending.defaults(),
                YamuxConfig.Windows.defaults(),
                new YamuxConfig.Limits(1, 10, 10, 100, 128L << 20)));
    lone.hear(ReferenceFrame.window(SYN, 1, 0)).opened();

    lone.hear(ReferenceFrame.data(SYN, 3, SessionDriver.zeros(1_000)), ReferenceFrame.ping(SYN, 5));

    assertThat(lone.events()).isEmpty();
    assertThat(lone.sent())
        .containsExactly(ReferenceFrame.window(RST, 3, 0x1001), ReferenceFrame.ping(ACK, 5));
    assertThat(lone.session.drainedBytes).isEqualTo(1_000);
  }

  @ParameterizedTest
  @ValueSource(strings = {"ping", "open", "open and reset"})
  void aPeerThatNeverReadsRepliesLosesTheSession(String flood) {
    SessionDriver lone = SessionDriver.server();
    for (int i = 0; i < 256; i++) {
      lone.hear(ReferenceFrame.window(SYN, 2L * i + 1, 0));
    }
    lone.events();
    int frames = 0;
    while (!lone.session.isEnded() && frames < 20_000) {
      long id = 2L * frames + 1_001;
      switch (flood) {
        case "ping" -> lone.hear(ReferenceFrame.ping(SYN, frames));
        case "open" -> lone.hear(ReferenceFrame.window(SYN, id, 0));
        default -> lone.hear(ReferenceFrame.window(SYN, id, 0), ReferenceFrame.window(RST, id, 0));
      }
      frames++;
    }

    assertThat(frames).isEqualTo(8_193);
    assertThat(lone.sent()).containsExactly(ReferenceFrame.goAway(0x1001));
    assertThat(lone.events().getLast())
        .isInstanceOfSatisfying(
            YamuxEvent.SessionEnded.class,
            ended -> assertThat(ended.end().detail()).contains("does not read"));
  }

  @Test
  void substreamsThatComeAndGoWhileTheTransportIsBlockedLeaveNothingBehind() {
    SessionDriver lone = SessionDriver.server();
    for (int i = 0; i < 100_000; i++) {
      long id = 2L * i + 1;
      lone.hear(ReferenceFrame.data(SYN, id, SessionDriver.zeros(10)));
      YamuxStream stream = lone.opened();
      stream.write(SessionDriver.zeros(10));
      lone.hear(ReferenceFrame.window(RST, id, 0)).events();
    }

    assertThat(lone.session.isEnded()).isFalse();
    assertThat(lone.session.waitingStreams()).isLessThan(200);
    assertThat(lone.sent()).isEmpty();
    assertThat(lone.session.streams()).isZero();
    assertThat(lone.session.unreadBytes).isZero();
  }

  @Test
  void dataForSubstreamsThatAreGoneNeverAccumulates() {
    SessionDriver lone = SessionDriver.server();
    lone.hear(ReferenceFrame.window(SYN, 1, 0)).opened().reset(ErrorCode.NO_ERROR);
    lone.events();
    Bytes frame = ReferenceFrame.data(0, 1, SessionDriver.zeros(50_000)).encoded();
    for (int i = 0; i < 1_000; i++) {
      lone.hear(frame);
    }

    assertThat(lone.events()).isEmpty();
    assertThat(lone.session.unreadBytes).isZero();
    assertThat(lone.session.drainedBytes).isEqualTo(50_000_000);
  }

  @Test
  void unreadBytesOfAllSubstreamsTogetherAreBounded() {
    YamuxConfig config =
        new YamuxConfig(
            YamuxConfig.Sending.defaults(),
            new YamuxConfig.Windows(WINDOW, 0),
            new YamuxConfig.Limits(256, 1_000, 10, 100, 3 * WINDOW));
    SessionDriver lone = SessionDriver.server(config);
    for (int i = 0; i < 3; i++) {
      lone.hear(ReferenceFrame.data(SYN, 2 * i + 1, SessionDriver.zeros(WINDOW)));
    }
    YamuxStream first = lone.opened();
    lone.events();

    lone.hear(ReferenceFrame.data(SYN, 7, SessionDriver.zeros(1)));

    assertThat(lone.sent()).contains(ReferenceFrame.window(RST, 7, 0x1001));
    assertThat(lone.events()).as("the driver never hears of it").isEmpty();
    assertThat(lone.session.unreadBytes).isEqualTo(3 * WINDOW);

    first.consumed(1, 0);
    lone.hear(ReferenceFrame.data(SYN, 9, SessionDriver.zeros(1)));
    assertThat(lone.events()).hasSize(2);
  }

  @Test
  void finishedSubstreamsThatNobodyReadStillCount() {
    SessionDriver lone = SessionDriver.server();
    int taken = 0;
    for (int i = 0; i < 2_000 && lone.take(YamuxSession.Violation.REFUSED_SUBSTREAM) == 0; i++) {
      lone.hear(ReferenceFrame.data(SYN | FIN, 2L * i + 1, SessionDriver.zeros(WINDOW)));
      for (YamuxEvent event : lone.events()) {
        if (event instanceof YamuxEvent.Opened(YamuxStream stream)) {
          stream.closeWrite();
          taken++;
        }
      }
      lone.sent();
    }

    assertThat(taken).as("128 MiB of 256 KiB each").isEqualTo(512);
    assertThat(lone.session.streams()).isZero();
    assertThat(lone.session.unreadBytes).isEqualTo(128 << 20);
  }

  @Test
  void dataAfterTheEndResetsTheSubstreamOnly() {
    SessionDriver lone = SessionDriver.server();
    YamuxStream stream = lone.hear(ReferenceFrame.window(SYN | FIN, 1, 0)).opened();
    stream.accept();
    lone.events();
    lone.sent();

    lone.hear(ReferenceFrame.data(0, 1, Bytes.utf8("late")));

    assertThat(lone.sent()).containsExactly(ReferenceFrame.window(RST, 1, 0x1003));
    assertThat(lone.events())
        .singleElement()
        .isInstanceOfSatisfying(
            YamuxEvent.Ended.class,
            ended ->
                assertThat(ended.end())
                    .isEqualTo(
                        new End(
                            End.By.US,
                            ErrorCode.PROTOCOL_VIOLATION,
                            "the peer sent data after it had finished")));
    assertThat(lone.session.isEnded()).isFalse();
  }

  @Test
  void lateDataAfterBothEndsIsDropped() {
    SessionDriver lone = SessionDriver.server();
    lone.hear(ReferenceFrame.window(SYN | FIN, 1, 0)).opened().closeWrite();
    lone.sent();
    lone.events();

    lone.hear(ReferenceFrame.data(FIN, 1, Bytes.utf8("late")), ReferenceFrame.window(0, 1, 5));

    assertThat(lone.sent()).isEmpty();
    assertThat(lone.events()).isEmpty();
    assertThat(lone.session.streams()).isZero();
  }

  @Test
  void nothingIsHeardAfterTheEndOfTheSession() {
    SessionDriver lone = SessionDriver.server();
    lone.hear(ReferenceFrame.window(SYN, 2, 0));
    lone.events();
    lone.sent();

    for (int i = 0; i < 1_000; i++) {
      lone.hear(
          ReferenceFrame.ping(SYN, i), ReferenceFrame.window(SYN, 1, 0), ReferenceFrame.goAway(0));
    }

    assertThat(lone.events()).isEmpty();
    assertThat(lone.sent()).isEmpty();
    assertThat(lone.session.framesReceived).isEqualTo(1);
  }
}
