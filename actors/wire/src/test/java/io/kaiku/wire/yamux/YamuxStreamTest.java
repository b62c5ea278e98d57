package io.kaiku.wire.yamux;

import static io.kaiku.wire.yamux.SessionDriver.ACK;
import static io.kaiku.wire.yamux.SessionDriver.FIN;
import static io.kaiku.wire.yamux.SessionDriver.RST;
import static io.kaiku.wire.yamux.SessionDriver.SYN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import java.util.List;
import org.junit.jupiter.api.Test;

/** How substreams begin and end. */
class YamuxStreamTest {
  private static final Bytes HELLO = Bytes.utf8("hello");

  @Test
  void aClientOpensOddAndAServerEvenSubstreams() {
    SessionDriver client = SessionDriver.client();
    SessionDriver server = SessionDriver.server();

    assertThat(List.of(client.open().id(), client.open().id())).containsExactly(1L, 3L);
    assertThat(List.of(server.open().id(), server.open().id())).containsExactly(2L, 4L);
  }

  @Test
  void anOpeningRidesOnItsFirstData() {
    SessionDriver lone = SessionDriver.client();
    lone.open().write(HELLO);

    assertThat(lone.sent()).containsExactly(ReferenceFrame.data(SYN, 1, HELLO));
  }

  @Test
  void anOpeningWithoutDataIsSentAtOnce() {
    SessionDriver lone = SessionDriver.client();
    lone.open();

    assertThat(lone.sent()).containsExactly(ReferenceFrame.window(SYN, 1, 0));
  }

  @Test
  void anAcknowledgementRidesOnTheAnswer() {
    SessionDriver lone = SessionDriver.server();
    YamuxStream stream = lone.hear(ReferenceFrame.window(SYN, 1, 0)).opened();
    assertThat(lone.sent()).isEmpty();

    stream.accept();
    stream.write(HELLO);

    assertThat(lone.sent()).containsExactly(ReferenceFrame.data(ACK, 1, HELLO));
  }

  @Test
  void anAcceptanceWithoutDataIsAcknowledgedOnce() {
    SessionDriver lone = SessionDriver.server();
    YamuxStream stream = lone.hear(ReferenceFrame.data(SYN, 1, HELLO)).opened();

    stream.accept();
    stream.accept();

    assertThat(lone.sent()).contains(ReferenceFrame.window(ACK, 1, 0));
    assertThat(lone.sent()).isEmpty();
  }

  @Test
  void theEndNeverSharesAFrameWithAnOpening() {
    SessionDriver client = SessionDriver.client();
    YamuxStream stream = client.open();
    stream.write(HELLO);
    stream.closeWrite();
    assertThat(client.sent())
        .containsExactly(
            ReferenceFrame.data(SYN, 1, HELLO), ReferenceFrame.data(FIN, 1, Bytes.EMPTY));

    YamuxStream empty = client.open();
    empty.closeWrite();
    assertThat(client.sent())
        .containsExactly(
            ReferenceFrame.window(SYN, 3, 0), ReferenceFrame.data(FIN, 3, Bytes.EMPTY));
  }

  @Test
  void theEndHasAFrameToItself() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    stream.write(HELLO);
    stream.closeWrite();

    assertThat(lone.sent())
        .containsExactly(
            ReferenceFrame.data(0, 1, HELLO), ReferenceFrame.data(FIN, 1, Bytes.EMPTY));
  }

  @Test
  void halfClosedSubstreamsCarryTheOtherDirection() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    stream.closeWrite();
    lone.sent();

    lone.hear(ReferenceFrame.data(0, 1, HELLO));
    assertThat(lone.events()).containsExactly(new YamuxEvent.Received(stream, HELLO));

    lone.hear(ReferenceFrame.data(FIN, 1, HELLO));
    assertThat(lone.events())
        .containsExactly(
            new YamuxEvent.Received(stream, HELLO),
            new YamuxEvent.RemoteFinished(stream),
            new YamuxEvent.Ended(stream, End.FINISHED, false));
    assertThat(lone.session.streams()).isZero();
  }

  @Test
  void aRemoteHalfCloseLeavesUsWriting() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    lone.hear(ReferenceFrame.window(FIN, 1, 0));
    assertThat(lone.events()).containsExactly(new YamuxEvent.RemoteFinished(stream));

    stream.write(HELLO);
    stream.closeWrite();
    assertThat(lone.events()).isEmpty();
    assertThat(lone.sent())
        .containsExactly(
            ReferenceFrame.data(0, 1, HELLO), ReferenceFrame.data(FIN, 1, Bytes.EMPTY));
    assertThat(lone.events()).containsExactly(new YamuxEvent.Ended(stream, End.FINISHED, false));
  }

  @Test
  void bytesThatArrivedBeforeTheEndMayBeConsumedAfterIt() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    stream.closeWrite();
    lone.sent();
    lone.hear(ReferenceFrame.data(FIN, 1, HELLO));
    assertThat(lone.session.unreadBytes).isEqualTo(5);

    stream.consumed(5, 0);

    assertThat(lone.session.unreadBytes).isZero();
    assertThat(lone.sent()).as("nobody is credited").noneMatch(frame -> frame.type() == 1);
  }

  @Test
  void whatIsUnreadAfterAnEndIsNotHeldForAReaderWhoResets() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    stream.closeWrite();
    lone.sent();
    lone.hear(ReferenceFrame.data(0, 1, HELLO), ReferenceFrame.data(FIN, 1, HELLO));

    stream.reset(ErrorCode.NO_ERROR);

    assertThat(lone.events()).singleElement().isInstanceOf(YamuxEvent.Ended.class);
    assertThat(lone.session.unreadBytes).isZero();
  }

  @Test
  void nothingIsWrittenAfterTheEnd() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    stream.closeWrite();
    stream.closeWrite();

    assertThatThrownBy(() -> stream.write(HELLO))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("finished");
    assertThat(lone.sent()).containsExactly(ReferenceFrame.data(FIN, 1, Bytes.EMPTY));
  }

  @Test
  void ourResetCarriesItsCodeAndDropsWhatIsQueued() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    stream.write(HELLO);
    stream.reset(ErrorCode.RATE_LIMITED);

    assertThat(lone.sent()).containsExactly(ReferenceFrame.window(RST, 1, 0x1002));
    assertThat(lone.events())
        .containsExactly(
            new YamuxEvent.Ended(stream, new End(End.By.US, ErrorCode.RATE_LIMITED, ""), false));
    assertThat(stream.write(HELLO)).isFalse();
    stream.closeWrite();
    stream.accept();
    stream.consumed(3, 0);
    stream.reset(ErrorCode.NO_ERROR);
    assertThat(lone.sent()).isEmpty();
    assertThat(lone.events()).isEmpty();
  }

  @Test
  void aSubstreamThatWasNeverAnnouncedIsNeverReset() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.open();
    stream.write(HELLO);
    stream.reset(ErrorCode.NO_ERROR);

    assertThat(lone.sent()).isEmpty();
  }

  @Test
  void afterOurResetOnlyTheEndIsTold() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    lone.hear(ReferenceFrame.data(FIN, 1, HELLO));
    stream.reset(ErrorCode.NO_ERROR);

    assertThat(lone.events())
        .singleElement()
        .isInstanceOfSatisfying(
            YamuxEvent.Ended.class, ended -> assertThat(ended.stream()).isSameAs(stream));
    assertThat(lone.session.unreadBytes).isZero();
  }

  @Test
  void thePeersResetTellsItsCodeAndIsNoWindow() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    stream.write(SessionDriver.zeros(YamuxConfig.INITIAL_WINDOW + 1));
    lone.sent();
    lone.events();

    lone.hear(ReferenceFrame.window(RST, 1, 0xFFFF_FFFFL));

    assertThat(lone.events())
        .containsExactly(
            new YamuxEvent.Ended(
                stream, new End(End.By.PEER, new ErrorCode(0xFFFF_FFFFL), ""), false));
    assertThat(stream.queuedBytes()).isZero();
    assertThat(lone.sent()).isEmpty();
  }

  @Test
  void dataThatArrivedBeforeTheResetIsDelivered() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();

    lone.hear(ReferenceFrame.data(0, 1, HELLO), ReferenceFrame.data(RST, 1, HELLO));

    assertThat(lone.events())
        .containsExactly(
            new YamuxEvent.Received(stream, HELLO),
            new YamuxEvent.Ended(stream, new End(End.By.PEER, ErrorCode.NO_ERROR, ""), false));
    assertThat(lone.session.drainedBytes).isEqualTo(5);
  }

  @Test
  void aSubstreamResetBeforeTheDriverHeardOfItIsNeverMentioned() {
    SessionDriver lone = SessionDriver.server();

    lone.hear(
        ReferenceFrame.data(SYN, 1, HELLO),
        ReferenceFrame.window(RST, 1, 0),
        ReferenceFrame.data(SYN | RST, 3, HELLO));

    assertThat(lone.events()).isEmpty();
    assertThat(lone.session.streams()).isZero();
    assertThat(lone.session.unreadBytes).isZero();
  }

  @Test
  void whatArrivedBeforeTheSessionEndedIsDelivered() {
    SessionDriver lone = SessionDriver.server();

    lone.hear(ReferenceFrame.data(SYN | FIN, 1, HELLO), ReferenceFrame.goAway(0x1006));

    YamuxStream stream = lone.opened();
    assertThat(lone.events())
        .startsWith(new YamuxEvent.Received(stream, HELLO), new YamuxEvent.RemoteFinished(stream));
    assertThat(stream.isEnded()).isTrue();
  }

  @Test
  void framesThatCrossedOurResetAreDropped() {
    SessionDriver lone = SessionDriver.server();
    lone.hear(ReferenceFrame.window(SYN, 1, 0)).opened().reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    lone.sent();
    lone.events();

    lone.hear(
        ReferenceFrame.data(0, 1, SessionDriver.zeros(200_000)),
        ReferenceFrame.window(0, 1, 7),
        ReferenceFrame.window(FIN, 1, 0));

    assertThat(lone.events()).isEmpty();
    assertThat(lone.sent()).isEmpty();
    assertThat(lone.session.drainedBytes).isEqualTo(200_000);
  }

  @Test
  void aResetInTheMiddleOfAPayloadDropsTheRest() {
    SessionDriver lone = SessionDriver.server();
    Bytes frame = ReferenceFrame.data(SYN | FIN, 1, SessionDriver.zeros(1_000)).encoded();
    lone.hear(frame.slice(0, 500));
    lone.opened().reset(ErrorCode.NO_ERROR);
    lone.events();

    lone.hear(frame.slice(500)).hear(ReferenceFrame.ping(SYN, 9));

    assertThat(lone.events()).isEmpty();
    assertThat(lone.sent()).endsWith(ReferenceFrame.ping(ACK, 9));
    assertThat(lone.session.unreadBytes).isZero();
  }
}
