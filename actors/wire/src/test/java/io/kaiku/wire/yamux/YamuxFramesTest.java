package io.kaiku.wire.yamux;

import static io.kaiku.wire.yamux.SessionDriver.ACK;
import static io.kaiku.wire.yamux.SessionDriver.FIN;
import static io.kaiku.wire.yamux.SessionDriver.RST;
import static io.kaiku.wire.yamux.SessionDriver.SYN;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Applies every frame type and flag combination to a substream in every state. */
class YamuxFramesTest {
  private static final Bytes HELLO = Bytes.utf8("hello");

  /** The state of the substream when the frame arrives. The session under test is a server. */
  enum State {
    UNUSED_REMOTE_ID,
    UNUSED_LOCAL_ID,
    INBOUND,
    INBOUND_UNACCEPTED,
    OUTBOUND,
    OUTBOUND_UNACKNOWLEDGED,
    REMOTE_FINISHED,
    LOCAL_FINISHED,
    RESET
  }

  static Stream<Arguments> everyFrameInEveryState() {
    return Stream.of(State.values())
        .flatMap(
            state ->
                IntStream.range(0, 16)
                    .boxed()
                    .flatMap(
                        flags -> Stream.of(0, 1).map(type -> Arguments.of(state, type, flags))));
  }

  @ParameterizedTest
  @MethodSource("everyFrameInEveryState")
  void flagsHaveTheSpecifiedEffect(State state, int type, int flags) {
    SessionDriver driver = SessionDriver.server();
    long id = prepare(driver, state);
    driver.events();
    driver.sent();

    driver.receive(new ReferenceFrame(0, type, flags, id, 0, Bytes.EMPTY));

    assertThat(kinds(driver.events())).isEqualTo(expected(state, flags));
    boolean broken = expected(state, flags).contains("SessionEnded");
    assertThat(driver.sent()).isEqualTo(broken ? List.of(ReferenceFrame.goAway(1)) : List.of());
  }

  private static long prepare(SessionDriver driver, State state) {
    return switch (state) {
      case UNUSED_REMOTE_ID -> 77;
      case UNUSED_LOCAL_ID -> 78;
      case INBOUND_UNACCEPTED -> {
        driver.receive(ReferenceFrame.window(SYN, 1, 0));
        yield 1;
      }
      case INBOUND -> inbound(driver).id();
      case OUTBOUND -> driver.established().id();
      case OUTBOUND_UNACKNOWLEDGED -> driver.open().id();
      case REMOTE_FINISHED -> {
        inbound(driver);
        driver.receive(ReferenceFrame.window(FIN, 1, 0));
        yield 1;
      }
      case LOCAL_FINISHED -> {
        inbound(driver).closeWrite();
        yield 1;
      }
      case RESET -> {
        inbound(driver).reset(ErrorCode.NO_ERROR);
        yield 1;
      }
    };
  }

  private static YamuxStream inbound(SessionDriver driver) {
    YamuxStream stream = driver.receive(ReferenceFrame.window(SYN, 1, 0)).opened();
    stream.accept();
    driver.sent();
    return stream;
  }

  private static List<String> expected(State state, int flags) {
    boolean exists =
        switch (state) {
          case UNUSED_REMOTE_ID, UNUSED_LOCAL_ID, RESET -> false;
          case INBOUND, INBOUND_UNACCEPTED, OUTBOUND, OUTBOUND_UNACKNOWLEDGED -> true;
          case REMOTE_FINISHED, LOCAL_FINISHED -> true;
        };
    List<String> kinds = new ArrayList<>();
    if ((flags & SYN) != 0) {
      if (exists) {
        kinds.add("Lost");
        kinds.add("SessionEnded");
        return kinds;
      }
      if (state == State.UNUSED_LOCAL_ID) {
        kinds.add("SessionEnded");
        return kinds;
      }
      if ((flags & RST) == 0) {
        kinds.add("Opened");
      }
    }
    boolean affectsStream = exists || kinds.contains("Opened");
    if ((flags & RST) != 0) {
      if (affectsStream) {
        kinds.add("Reset");
      }
    } else if ((flags & FIN) != 0 && affectsStream && state != State.REMOTE_FINISHED) {
      kinds.add("RemoteFinished");
      if (state == State.LOCAL_FINISHED) {
        kinds.add("Finished");
      }
    }
    return kinds;
  }

  private static List<String> kinds(List<YamuxEvent> events) {
    return events.stream()
        .map(
            event ->
                event instanceof YamuxEvent.Ended(YamuxStream stream, End end, boolean lost)
                    ? lost ? "Lost" : end.finished() ? "Finished" : "Reset"
                    : event.getClass().getSimpleName())
        .toList();
  }

  @Test
  void allFlagsOfTheFirstFrameAreProcessed() {
    SessionDriver driver = SessionDriver.server();

    driver.receive(ReferenceFrame.data(SYN | FIN, 1, HELLO));

    YamuxStream stream = driver.opened();
    assertThat(driver.events())
        .containsExactly(
            new YamuxEvent.Received(stream, HELLO), new YamuxEvent.RemoteFinished(stream));
  }

  @Test
  void finIsReportedAfterTheFramesPayload() {
    SessionDriver driver = SessionDriver.server();
    Bytes frame = ReferenceFrame.data(SYN | FIN, 1, HELLO).encoded();

    driver.receive(frame.slice(0, frame.size() - 1));
    YamuxStream stream = driver.opened();
    assertThat(driver.events())
        .containsExactly(new YamuxEvent.Received(stream, Bytes.utf8("hell")));

    driver.receive(frame.slice(frame.size() - 1));
    assertThat(driver.events())
        .containsExactly(
            new YamuxEvent.Received(stream, Bytes.utf8("o")),
            new YamuxEvent.RemoteFinished(stream));
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 5, 11, 12, 13, 1_000})
  void eventsDoNotDependOnChunkBoundaries(int chunkSize) {
    SessionDriver driver = SessionDriver.server();
    Bytes all =
        ReferenceFrame.encode(
            ReferenceFrame.window(SYN, 1, 10),
            ReferenceFrame.data(0, 1, HELLO),
            ReferenceFrame.ping(SYN, 0xFFFF_FFFFL),
            ReferenceFrame.data(FIN, 1, HELLO),
            ReferenceFrame.data(SYN, 3, SessionDriver.zeros(500)));

    for (int at = 0; at < all.size(); at += chunkSize) {
      driver.receive(all.slice(at, Math.min(all.size(), at + chunkSize)));
    }

    List<YamuxEvent> events = driver.events();
    assertThat(received(events, 1)).isEqualTo(Bytes.utf8("hellohello"));
    assertThat(received(events, 3)).isEqualTo(SessionDriver.zeros(500));
    assertThat(kinds(events).stream().filter(kind -> !kind.equals("Received")))
        .containsExactly("Opened", "RemoteFinished", "Opened");
    assertThat(driver.sent()).contains(ReferenceFrame.ping(ACK, 0xFFFF_FFFFL));
  }

  private static Bytes received(List<YamuxEvent> events, long id) {
    List<Bytes> parts = new ArrayList<>();
    for (YamuxEvent event : events) {
      if (event instanceof YamuxEvent.Received(YamuxStream stream, Bytes data)
          && stream.id() == id) {
        parts.add(data);
      }
    }
    return Bytes.join(parts.toArray(Bytes[]::new));
  }

  @Test
  void payloadIsASliceOfTheReceivedChunk() {
    SessionDriver driver = SessionDriver.server();
    Bytes chunk = ReferenceFrame.data(SYN, 1, HELLO).encoded();

    driver.receive(chunk);

    driver.opened();
    assertThat(driver.events())
        .singleElement()
        .satisfies(
            event ->
                assertThat(((YamuxEvent.Received) event).data().array()).isSameAs(chunk.array()));
  }

  @Test
  void pingResponseEchoesTheOpaqueValue() {
    SessionDriver driver = SessionDriver.client();

    driver.receive(ReferenceFrame.ping(SYN, 0x8000_0001L), ReferenceFrame.ping(SYN, 7));

    assertThat(driver.sent())
        .containsExactly(ReferenceFrame.ping(ACK, 0x8000_0001L), ReferenceFrame.ping(ACK, 7));
  }

  @Test
  void rttIsMeasuredFromTransmission() {
    SessionDriver driver = SessionDriver.client();
    driver.session.ping();
    driver.nowNanos = 500;
    ReferenceFrame ping = driver.sent().getFirst();
    assertThat(ping).isEqualTo(ReferenceFrame.ping(SYN, ping.length()));

    driver.session.ping();
    assertThat(driver.sent()).as("a second request joins the ping in flight").isEmpty();

    driver.nowNanos = 2_000;
    assertThat(driver.session.pingWaitingNanos(driver.nowNanos)).isEqualTo(1_500);
    driver.receive(ReferenceFrame.ping(ACK, ping.length() + 1));
    assertThat(driver.events()).as("a response to an unknown ping").isEmpty();
    driver.receive(ReferenceFrame.ping(ACK, ping.length()));
    assertThat(driver.events()).containsExactly(new YamuxEvent.PingAcknowledged(1_500));
    assertThat(driver.session.pingWaitingNanos(driver.nowNanos)).isZero();

    driver.receive(ReferenceFrame.ping(ACK, ping.length()));
    assertThat(driver.events()).as("a duplicate response").isEmpty();
  }

  @Test
  void aLostPingIsReplacedAndItsLateResponseIsNoViolation() {
    SessionDriver driver = SessionDriver.client();
    driver.session.ping();
    ReferenceFrame lost = driver.sent().getFirst();
    driver.nowNanos = 100;
    driver.session.markPingLost();
    driver.session.ping();
    ReferenceFrame next = driver.sent().getFirst();
    assertThat(next.length()).isNotEqualTo(lost.length());
    assertThat(driver.session.pingWaitingNanos(500)).as("since the first").isEqualTo(500);

    driver.receive(ReferenceFrame.ping(ACK, lost.length()));
    assertThat(driver.events()).isEmpty();
    assertThat(driver.violationCount(YamuxSession.Violation.UNASKED_PONG)).isZero();
    driver.nowNanos = 150;
    driver.receive(ReferenceFrame.ping(ACK, next.length()));
    assertThat(driver.events()).containsExactly(new YamuxEvent.PingAcknowledged(50));

    driver.receive(ReferenceFrame.ping(ACK, lost.length()));
    assertThat(driver.violationCount(YamuxSession.Violation.UNASKED_PONG)).isOne();
  }

  @Test
  void transmitFillsTheLimitWithWholeFrames() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.write(SessionDriver.zeros(200_000));

    List<Bytes> out = new ArrayList<>();
    assertThat(driver.session.transmit(65_519, out, 0)).isEqualTo(65_519);

    assertThat(ReferenceFrame.decode(Bytes.join(out.toArray(Bytes[]::new))))
        .containsExactly(ReferenceFrame.data(0, stream.id(), SessionDriver.zeros(65_507)));
  }

  @Test
  void smallWritesShareAFrame() {
    SessionDriver driver = SessionDriver.client();
    YamuxStream stream = driver.established();
    stream.write(Bytes.utf8("one "));
    stream.write(Bytes.utf8("frame"));

    assertThat(driver.sent())
        .containsExactly(ReferenceFrame.data(0, stream.id(), Bytes.utf8("one frame")));
  }
}
