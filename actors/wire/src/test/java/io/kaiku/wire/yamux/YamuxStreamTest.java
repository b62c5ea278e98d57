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

/** Opening, half-closing and resetting substreams. */
class YamuxStreamTest {
  private static final Bytes HELLO = Bytes.utf8("hello");

  @Test
  void clientUsesOddAndServerEvenIds() {
    SessionDriver client = SessionDriver.client();
    SessionDriver server = SessionDriver.server();

    assertThat(List.of(client.open().id(), client.open().id())).containsExactly(1L, 3L);
    assertThat(List.of(server.open().id(), server.open().id())).containsExactly(2L, 4L);
  }

  @Test
  void synIsSentWithTheFirstData() {
    SessionDriver driver = SessionDriver.client();
    driver.open().write(HELLO);

    assertThat(driver.sent()).containsExactly(ReferenceFrame.data(SYN, 1, HELLO));
  }

  @Test
  void synWithoutDataIsSentAsAWindowUpdate() {
    SessionDriver driver = SessionDriver.client();
    driver.open();

    assertThat(driver.sent()).containsExactly(ReferenceFrame.window(SYN, 1, 0));
  }

  @Test
  void ackIsSentWithTheFirstData() {
    SessionDriver driver = SessionDriver.server();
    YamuxStream stream = driver.receive(ReferenceFrame.window(SYN, 1, 0)).opened();
    assertThat(driver.sent()).isEmpty();

    stream.accept();
    stream.write(HELLO);

    assertThat(driver.sent()).containsExactly(ReferenceFrame.data(ACK, 1, HELLO));
  }

  @Test
  void acceptWithoutDataSendsOneAck() {
    SessionDriver driver = SessionDriver.server();
    YamuxStream stream = driver.receive(ReferenceFrame.data(SYN, 1, HELLO)).opened();

    stream.accept();
    stream.accept();

    assertThat(driver.sent()).contains(ReferenceFrame.window(ACK, 1, 0));
    assertThat(driver.sent()).isEmpty();
  }

  @Test
  void finNeverSharesAFrameWithSyn() {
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
  void finIsSentInItsOwnFrame() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.write(HELLO);
    stream.closeWrite();

    assertThat(driver.sent())
        .containsExactly(
            ReferenceFrame.data(0, 1, HELLO), ReferenceFrame.data(FIN, 1, Bytes.EMPTY));
  }

  @Test
  void halfClosedSubstreamsCarryTheOtherDirection() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.closeWrite();
    driver.sent();

    driver.receive(ReferenceFrame.data(0, 1, HELLO));
    assertThat(driver.events()).containsExactly(new YamuxEvent.Received(stream, HELLO));

    driver.receive(ReferenceFrame.data(FIN, 1, HELLO));
    assertThat(driver.events())
        .containsExactly(
            new YamuxEvent.Received(stream, HELLO),
            new YamuxEvent.RemoteFinished(stream),
            new YamuxEvent.Ended(stream, End.FINISHED, false));
    assertThat(driver.session.streams()).isZero();
  }

  @Test
  void writingContinuesAfterARemoteFin() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    driver.receive(ReferenceFrame.window(FIN, 1, 0));
    assertThat(driver.events()).containsExactly(new YamuxEvent.RemoteFinished(stream));

    stream.write(HELLO);
    stream.closeWrite();
    assertThat(driver.events()).isEmpty();
    assertThat(driver.sent())
        .containsExactly(
            ReferenceFrame.data(0, 1, HELLO), ReferenceFrame.data(FIN, 1, Bytes.EMPTY));
    assertThat(driver.events()).containsExactly(new YamuxEvent.Ended(stream, End.FINISHED, false));
  }

  @Test
  void bytesThatArrivedBeforeTheEndMayBeConsumedAfterIt() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.closeWrite();
    driver.sent();
    driver.receive(ReferenceFrame.data(FIN, 1, HELLO));
    assertThat(driver.session.unreadBytes).isEqualTo(5);

    stream.consumed(5, 0);

    assertThat(driver.session.unreadBytes).isZero();
    assertThat(driver.sent()).as("no window update is sent").noneMatch(frame -> frame.type() == 1);
  }

  @Test
  void resetAfterCloseReleasesUnreadBytes() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.closeWrite();
    driver.sent();
    driver.receive(ReferenceFrame.data(0, 1, HELLO), ReferenceFrame.data(FIN, 1, HELLO));

    stream.reset(ErrorCode.NO_ERROR);

    assertThat(driver.events()).singleElement().isInstanceOf(YamuxEvent.Ended.class);
    assertThat(driver.session.unreadBytes).isZero();
  }

  @Test
  void writeAfterCloseWriteFails() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.closeWrite();
    stream.closeWrite();

    assertThatThrownBy(() -> stream.write(HELLO))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("closed for writing");
    assertThat(driver.sent()).containsExactly(ReferenceFrame.data(FIN, 1, Bytes.EMPTY));
  }

  @Test
  void localResetSendsItsCodeAndDiscardsQueuedData() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.write(HELLO);
    stream.reset(ErrorCode.RATE_LIMITED);

    assertThat(driver.sent()).containsExactly(ReferenceFrame.window(RST, 1, 0x1002));
    assertThat(driver.events())
        .containsExactly(
            new YamuxEvent.Ended(stream, new End(End.By.US, ErrorCode.RATE_LIMITED, ""), false));
    assertThat(stream.write(HELLO)).isFalse();
    stream.closeWrite();
    stream.accept();
    stream.consumed(3, 0);
    stream.reset(ErrorCode.NO_ERROR);
    assertThat(driver.sent()).isEmpty();
    assertThat(driver.events()).isEmpty();
  }

  @Test
  void resetBeforeSynSendsNothing() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.open();
    stream.write(HELLO);
    stream.reset(ErrorCode.NO_ERROR);

    assertThat(driver.sent()).isEmpty();
  }

  @Test
  void onlyTheEndIsReportedAfterALocalReset() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    driver.receive(ReferenceFrame.data(FIN, 1, HELLO));
    stream.reset(ErrorCode.NO_ERROR);

    assertThat(driver.events())
        .singleElement()
        .isInstanceOfSatisfying(
            YamuxEvent.Ended.class, ended -> assertThat(ended.stream()).isSameAs(stream));
    assertThat(driver.session.unreadBytes).isZero();
  }

  @Test
  void lengthOfARemoteResetIsAnErrorCodeNotCredit() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.write(SessionDriver.zeros(YamuxConfig.INITIAL_WINDOW + 1));
    driver.sent();
    driver.events();

    driver.receive(ReferenceFrame.window(RST, 1, 0xFFFF_FFFFL));

    assertThat(driver.events())
        .containsExactly(
            new YamuxEvent.Ended(
                stream, new End(End.By.PEER, new ErrorCode(0xFFFF_FFFFL), ""), false));
    assertThat(stream.queuedBytes()).isZero();
    assertThat(driver.sent()).isEmpty();
  }

  @Test
  void dataThatArrivedBeforeTheResetIsDelivered() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();

    driver.receive(ReferenceFrame.data(0, 1, HELLO), ReferenceFrame.data(RST, 1, HELLO));

    assertThat(driver.events())
        .containsExactly(
            new YamuxEvent.Received(stream, HELLO),
            new YamuxEvent.Ended(stream, new End(End.By.PEER, ErrorCode.NO_ERROR, ""), false));
    assertThat(driver.session.drainedBytes).isEqualTo(5);
  }

  @Test
  void aSubstreamResetBeforeItIsPolledIsNeverReported() {
    SessionDriver driver = SessionDriver.server();

    driver.receive(
        ReferenceFrame.data(SYN, 1, HELLO),
        ReferenceFrame.window(RST, 1, 0),
        ReferenceFrame.data(SYN | RST, 3, HELLO));

    assertThat(driver.events()).isEmpty();
    assertThat(driver.session.streams()).isZero();
    assertThat(driver.session.unreadBytes).isZero();
  }

  @Test
  void dataReceivedBeforeTheSessionEndedIsDelivered() {
    SessionDriver driver = SessionDriver.server();

    driver.receive(ReferenceFrame.data(SYN | FIN, 1, HELLO), ReferenceFrame.goAway(0x1006));

    YamuxStream stream = driver.opened();
    assertThat(driver.events())
        .startsWith(new YamuxEvent.Received(stream, HELLO), new YamuxEvent.RemoteFinished(stream));
    assertThat(stream.isEnded()).isTrue();
  }

  @Test
  void framesInFlightDuringALocalResetAreDropped() {
    SessionDriver driver = SessionDriver.server();
    driver
        .receive(ReferenceFrame.window(SYN, 1, 0))
        .opened()
        .reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    driver.sent();
    driver.events();

    driver.receive(
        ReferenceFrame.data(0, 1, SessionDriver.zeros(200_000)),
        ReferenceFrame.window(0, 1, 7),
        ReferenceFrame.window(FIN, 1, 0));

    assertThat(driver.events()).isEmpty();
    assertThat(driver.sent()).isEmpty();
    assertThat(driver.session.drainedBytes).isEqualTo(200_000);
  }

  @Test
  void aResetInTheMiddleOfAPayloadDropsTheRest() {
    SessionDriver driver = SessionDriver.server();
    Bytes frame = ReferenceFrame.data(SYN | FIN, 1, SessionDriver.zeros(1_000)).encoded();
    driver.receive(frame.slice(0, 500));
    driver.opened().reset(ErrorCode.NO_ERROR);
    driver.events();

    driver.receive(frame.slice(500)).receive(ReferenceFrame.ping(SYN, 9));

    assertThat(driver.events()).isEmpty();
    assertThat(driver.sent()).endsWith(ReferenceFrame.ping(ACK, 9));
    assertThat(driver.session.unreadBytes).isZero();
  }
}
