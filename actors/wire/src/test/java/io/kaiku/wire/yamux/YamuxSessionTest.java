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

/** How a session refuses, goes away and ends. */
class YamuxSessionTest {
  private static final Bytes HELLO = Bytes.utf8("hello");

  @Test
  void aPeerThatGoesAwayLetsSubstreamsFinish() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    lone.hear(ReferenceFrame.goAway(0));

    assertThat(lone.events()).containsExactly(new YamuxEvent.GoingAway());
    assertThat(lone.session.open(0)).isNull();

    stream.closeWrite();
    lone.sent();
    lone.hear(ReferenceFrame.window(FIN, 1, 0));
    assertThat(lone.events())
        .endsWith(
            new YamuxEvent.Ended(stream, End.FINISHED, false),
            new YamuxEvent.SessionEnded(
                new End(
                    End.By.PEER,
                    ErrorCode.NO_ERROR,
                    "the peer went away and all substreams have ended")));
  }

  @Test
  void aGoAwayWithACodeEndsEverythingWithThatCode() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream first = lone.established();
    YamuxStream second = lone.established();
    second.write(HELLO);

    lone.hear(ReferenceFrame.goAway(0x1006), ReferenceFrame.data(0, 1, HELLO));

    End end = new End(End.By.PEER, ErrorCode.SHUTDOWN, "");
    assertThat(lone.events())
        .containsExactly(
            new YamuxEvent.Ended(first, end, true),
            new YamuxEvent.Ended(second, end, true),
            new YamuxEvent.SessionEnded(end));
    assertThat(lone.sent()).isEmpty();
    assertThat(lone.session.wantsTransmit()).isFalse();
  }

  @Test
  void closingTellsThePeerTheCodeAndNothingElse() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    stream.write(HELLO);
    lone.session.ping();
    lone.hear(ReferenceFrame.ping(SYN, 1));

    lone.session.close(ErrorCode.GATED, "blocked by the operator");
    lone.session.close(ErrorCode.NO_ERROR, "again");

    End end = new End(End.By.US, ErrorCode.GATED, "blocked by the operator");
    assertThat(lone.sent()).containsExactly(ReferenceFrame.goAway(0x1007));
    assertThat(lone.events())
        .containsExactly(new YamuxEvent.Ended(stream, end, true), new YamuxEvent.SessionEnded(end));
  }

  @Test
  void aLostTransportEndsWhatIsOpen() {
    SessionDriver lone = SessionDriver.client();
    YamuxStream stream = lone.established();
    stream.write(HELLO);

    lone.session.transportClosed("connection reset");
    lone.session.transportClosed("again");

    End end = new End(End.By.NETWORK, ErrorCode.NO_ERROR, "connection reset");
    assertThat(lone.events())
        .containsExactly(new YamuxEvent.Ended(stream, end, true), new YamuxEvent.SessionEnded(end));
    assertThat(lone.session.wantsTransmit()).isFalse();
  }

  @Test
  void aTransportThatClosesAfterAGoAwayWasClosedByThePeer() {
    SessionDriver lone = SessionDriver.client();
    lone.established();
    lone.hear(ReferenceFrame.goAway(0));
    lone.session.transportClosed("end of input");

    assertThat(lone.events().getLast())
        .isEqualTo(
            new YamuxEvent.SessionEnded(new End(End.By.PEER, ErrorCode.NO_ERROR, "end of input")));
  }

  @Test
  void openingWaitsForTheBacklog() {
    SessionDriver lone = SessionDriver.client();
    List<YamuxStream> opened = new ArrayList<>();
    for (int i = 0; i < 256; i++) {
      opened.add(lone.open());
    }
    assertThat(lone.session.open(0)).isNull();
    assertThat(lone.session.canOpenStreams()).isTrue();
    assertThat(lone.sent()).hasSize(256);

    lone.hear(ReferenceFrame.window(ACK, 1, 0));
    assertThat(lone.events()).containsExactly(new YamuxEvent.CanOpen());
    opened.add(lone.open());

    opened.get(1).reset(ErrorCode.NO_ERROR);
    opened.add(lone.open());
    assertThat(lone.session.open(0)).isNull();
    lone.events();

    lone.hear(ReferenceFrame.data(0, 5, HELLO));
    assertThat(lone.events()).as("data acknowledges, too").contains(new YamuxEvent.CanOpen());
  }

  @Test
  void openingIsLimited() {
    YamuxConfig config =
        new YamuxConfig(
            YamuxConfig.Sending.defaults(),
            YamuxConfig.Windows.defaults(),
            new YamuxConfig.Limits(256, 1_000, 2, 100, 128L << 20));
    SessionDriver lone = SessionDriver.client(config);
    YamuxStream stream = lone.established();
    lone.established();

    assertThat(lone.session.open(0)).isNull();
    stream.reset(ErrorCode.NO_ERROR);
    assertThat(lone.events()).contains(new YamuxEvent.CanOpen());
    lone.open();
  }
}
