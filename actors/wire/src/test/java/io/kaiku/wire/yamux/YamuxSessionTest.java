package io.kaiku.wire.yamux;

import static io.kaiku.wire.yamux.SessionDriver.ACK;
import static io.kaiku.wire.yamux.SessionDriver.FIN;
import static io.kaiku.wire.yamux.SessionDriver.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Go Away, session termination and the limits on opening substreams. */
class YamuxSessionTest {
  private static final Bytes HELLO = Bytes.utf8("hello");

  @Test
  void aNormalGoAwayLetsSubstreamsFinish() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    driver.receive(ReferenceFrame.goAway(0));

    assertThat(driver.events()).containsExactly(new YamuxEvent.GoingAway());
    assertThat(driver.session.open(0)).isNull();

    stream.closeWrite();
    driver.sent();
    driver.receive(ReferenceFrame.window(FIN, 1, 0));
    assertThat(driver.events())
        .endsWith(
            new YamuxEvent.Ended(stream, End.FINISHED, false),
            new YamuxEvent.SessionEnded(
                new End(
                    End.By.PEER,
                    ErrorCode.NO_ERROR,
                    "the peer sent go-away and all substreams have ended")));
  }

  @Test
  void aGoAwayWithACodeEndsEverythingWithThatCode() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream first = driver.established();
    YamuxStream second = driver.established();
    second.write(HELLO);

    driver.receive(ReferenceFrame.goAway(0x1006), ReferenceFrame.data(0, 1, HELLO));

    End end = new End(End.By.PEER, ErrorCode.SHUTDOWN, "");
    assertThat(driver.events())
        .containsExactly(
            new YamuxEvent.Ended(first, end, true),
            new YamuxEvent.Ended(second, end, true),
            new YamuxEvent.SessionEnded(end));
    assertThat(driver.sent()).isEmpty();
    assertThat(driver.session.wantsTransmit()).isFalse();
  }

  @Test
  void closeSendsOnlyAGoAwayWithTheCode() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.write(HELLO);
    driver.session.ping();
    driver.receive(ReferenceFrame.ping(SYN, 1));

    driver.session.close(ErrorCode.GATED, "blocked by the operator");
    driver.session.close(ErrorCode.NO_ERROR, "again");

    End end = new End(End.By.US, ErrorCode.GATED, "blocked by the operator");
    assertThat(driver.sent()).containsExactly(ReferenceFrame.goAway(0x1007));
    assertThat(driver.events())
        .containsExactly(new YamuxEvent.Ended(stream, end, true), new YamuxEvent.SessionEnded(end));
  }

  @Test
  void aLostTransportEndsAllSubstreams() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.write(HELLO);

    driver.session.transportClosed("connection reset");
    driver.session.transportClosed("again");

    End end = new End(End.By.NETWORK, ErrorCode.NO_ERROR, "connection reset");
    assertThat(driver.events())
        .containsExactly(new YamuxEvent.Ended(stream, end, true), new YamuxEvent.SessionEnded(end));
    assertThat(driver.session.wantsTransmit()).isFalse();
  }

  @Test
  void aTransportThatClosesAfterAGoAwayWasClosedByThePeer() {
    SessionDriver driver = SessionDriver.client();
    driver.established();
    driver.receive(ReferenceFrame.goAway(0));
    driver.session.transportClosed("end of input");

    assertThat(driver.events().getLast())
        .isEqualTo(
            new YamuxEvent.SessionEnded(new End(End.By.PEER, ErrorCode.NO_ERROR, "end of input")));
  }

  @Test
  void openingWaitsForTheBacklog() {
    SessionDriver driver = SessionDriver.client();
    List<YamuxStream> opened = new ArrayList<>();
    for (int i = 0; i < 256; i++) {
      opened.add(driver.open());
    }
    assertThat(driver.session.open(0)).isNull();
    assertThat(driver.session.canOpenStreams()).isTrue();
    assertThat(driver.sent()).hasSize(256);

    driver.receive(ReferenceFrame.window(ACK, 1, 0));
    assertThat(driver.events()).containsExactly(new YamuxEvent.CanOpen());
    opened.add(driver.open());

    opened.get(1).reset(ErrorCode.NO_ERROR);
    opened.add(driver.open());
    assertThat(driver.session.open(0)).isNull();
    driver.events();

    driver.receive(ReferenceFrame.data(0, 5, HELLO));
    assertThat(driver.events()).as("data acknowledges, too").contains(new YamuxEvent.CanOpen());
  }

  @Test
  void openingIsLimited() {
    YamuxConfig config =
        new YamuxConfig(
            YamuxConfig.Sending.defaults(),
            YamuxConfig.Windows.defaults(),
            new YamuxConfig.Limits(256, 1_000, 2, 100, 128L << 20));
    SessionDriver driver = SessionDriver.client(config);
    YamuxStream stream = driver.established();
    driver.established();

    assertThat(driver.session.open(0)).isNull();
    stream.reset(ErrorCode.NO_ERROR);
    assertThat(driver.events()).contains(new YamuxEvent.CanOpen());
    driver.open();
  }
}
