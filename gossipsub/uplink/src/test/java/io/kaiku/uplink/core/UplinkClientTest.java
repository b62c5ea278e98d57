package io.kaiku.uplink.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.uplink.core.UplinkClient.Accepted;
import io.kaiku.uplink.core.UplinkClient.Closed;
import io.kaiku.uplink.core.UplinkClient.Command;
import io.kaiku.uplink.core.UplinkClient.Ended;
import io.kaiku.uplink.core.UplinkClient.Event;
import io.kaiku.uplink.core.UplinkClient.FailedOver;
import io.kaiku.uplink.core.UplinkClient.Finished;
import io.kaiku.uplink.core.UplinkClient.Open;
import io.kaiku.uplink.core.UplinkClient.Publish;
import io.kaiku.uplink.core.UplinkClient.Responded;
import io.kaiku.uplink.core.UplinkClient.Send;
import io.kaiku.uplink.core.UplinkClient.Start;
import io.kaiku.uplink.core.UplinkClient.Timer;
import io.kaiku.uplink.core.UplinkResponse.Status;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class UplinkClientTest {
  private static final Bytes MESSAGE = Bytes.wrap(new byte[1_000]);

  /** One message takes 250 ms at the minimum rate, and the window holds two. */
  private static final UplinkClient.Config CONFIG =
      new UplinkClient.Config(2_000, 4_000, 30_000, 2_000);

  private final Driver<Command, Timer, Event> client =
      new Driver<>(
          new UplinkClient(List.of("primary", "standby"), CONFIG, new SplittableRandom(1)));

  @Test
  void waitsForThePreferredServerButNotLongerThanTheFailoverTime() {
    assertThat(publish(1)).containsExactly(new Open(0), new Open(1));
    assertThat(accept(1)).containsExactly(new Accepted(1));
    assertThat(client.advance(1_999)).isEmpty();
    assertThat(client.advance(1)).containsExactly(new FailedOver(0, 1), sent(1, 1));
  }

  @Test
  void sendsNoMoreThanTheWindow() {
    connect();
    assertThat(publish(1)).containsExactly(sent(0, 1));
    assertThat(publish(2)).containsExactly(sent(0, 2));
    assertThat(publish(3)).isEmpty();
    assertThat(result(0, 2, Status.CONFIRMED))
        .containsExactly(new Finished(2, Status.CONFIRMED, 0, ""), sent(0, 3));
  }

  @Test
  void aFullWindowIsRefilledWhenItIsHalfEmpty() {
    connect();
    Bytes small = Bytes.wrap(new byte[500]);
    for (int token = 1; token <= 8; token++) {
      client.command(new Publish(token, UplinkFrame.of(small)));
    }
    assertThat(result(0, 1, Status.CONFIRMED)).noneMatch(Send.class::isInstance);
    assertThat(result(0, 2, Status.CONFIRMED)).filteredOn(Send.class::isInstance).hasSize(2);
  }

  @Test
  void failsOverAtOnceWhenTheUplinkEnds() {
    connect();
    publish(1);
    assertThat(client.command(new Ended(0, false, "lost")))
        .containsExactly(new Closed(0, "lost"), new FailedOver(0, 1), sent(1, 1));
  }

  @Test
  void aStalledServerMayStillConfirm() {
    connect();
    publish(1);
    assertThat(client.advance(2_249)).isEmpty();
    assertThat(client.advance(1)).containsExactly(new FailedOver(0, 1), sent(1, 1));
    assertThat(result(0, 1, Status.CONFIRMED))
        .containsExactly(new Finished(1, Status.CONFIRMED, 0, ""));
    assertThat(result(1, 1, Status.CONFIRMED)).isEmpty();
    assertThat(publish(2)).containsExactly(sent(1, 2));
  }

  @Test
  void movesToTheServerThatHasSubscribers() {
    connect();
    publish(1);
    assertThat(result(0, 1, Status.NO_SUBSCRIBERS)).containsExactly(sent(1, 1));
    assertThat(result(1, 1, Status.CONFIRMED))
        .containsExactly(new FailedOver(0, 1), new Finished(1, Status.CONFIRMED, 1, ""));
  }

  @Test
  void reportsNoSubscribersOnlyIfNoServerHasAny() {
    connect();
    publish(1);
    result(0, 1, Status.NO_SUBSCRIBERS);
    assertThat(statuses(result(1, 1, Status.NO_SUBSCRIBERS)))
        .containsExactly(Status.NO_SUBSCRIBERS);
    publish(2);
    result(0, 2, Status.UNCONFIRMED);
    assertThat(statuses(result(1, 2, Status.NO_SUBSCRIBERS))).containsExactly(Status.UNCONFIRMED);
  }

  @Test
  void aMessageIsDeclinedUnlessItMayStillArrive() {
    connect();
    publish(1);
    result(0, 1, Status.DECLINED);
    assertThat(result(1, 1, Status.NO_SUBSCRIBERS))
        .containsExactly(new Finished(1, Status.DECLINED, 0, "primary: because"));
    publish(2);
    result(0, 2, Status.UNCONFIRMED);
    assertThat(statuses(result(1, 2, Status.DECLINED))).containsExactly(Status.UNCONFIRMED);
  }

  @Test
  void aRejectedOrOversizedMessageIsNotRepeated() {
    connect();
    publish(1);
    assertThat(result(0, 1, Status.REJECTED))
        .containsExactly(new Finished(1, Status.REJECTED, 0, "primary: because"));
    assertThat(client.command(new Publish(2, UplinkFrame.of(Bytes.wrap(new byte[5_001])))))
        .singleElement()
        .asString()
        .contains("REJECTED", "5001 bytes", "allows 5000");
  }

  @Test
  void failsAtOnceWhileEveryServerRefuses() {
    publish(1);
    assertThat(statuses(client.command(new Ended(0, true, "not served")))).isEmpty();
    assertThat(client.command(new Responded(1, new UplinkResponse.Close(true, "unpaid"))))
        .last()
        .asString()
        .contains("REJECTED", "primary: not served, standby: denied: unpaid");
    assertThat(client.advance(250)).containsExactlyInAnyOrder(new Open(0), new Open(1));
    accept(1);
    assertThat(publish(2)).contains(sent(1, 2));
  }

  @Test
  void aBacklogThatShrinksDoesNotTimeOut() {
    connect();
    for (int token = 1; token <= 100; token++) {
      publish(token);
    }
    for (int number = 1; number <= 100; number++) {
      assertThat(client.advance(1_000)).isEmpty();
      assertThat(statuses(result(0, number, Status.CONFIRMED))).containsExactly(Status.CONFIRMED);
    }
  }

  @Test
  void muteServersFailThePublishAndAreReopened() {
    connect();
    publish(1);
    assertThat(statuses(client.advance(30_249))).isEmpty();
    assertThat(statuses(client.advance(1))).containsExactly(Status.UNCONFIRMED);
    assertThat(client.advance(10_000)).contains(new Open(0), new Open(1));
  }

  @Test
  void aResultForNoMessageClosesTheUplink() {
    connect();
    assertThat(result(0, 1, Status.CONFIRMED))
        .containsExactly(new Closed(0, "it sent an unexpected response"));
  }

  private void connect() {
    client.command(new Start());
    accept(0);
    accept(1);
  }

  private List<Event> accept(int server) {
    return client.command(new Responded(server, new UplinkResponse.Accept(5_000)));
  }

  private List<Event> publish(long token) {
    return client.command(new Publish(token, UplinkFrame.of(MESSAGE)));
  }

  private List<Event> result(int server, long number, Status status) {
    return client.command(
        new Responded(server, new UplinkResponse.Result(number, status, "because")));
  }

  private static List<Status> statuses(List<Event> events) {
    return events.stream()
        .filter(Finished.class::isInstance)
        .map(event -> ((Finished) event).status())
        .toList();
  }

  private static Send sent(int server, long token) {
    return new Send(server, token, UplinkFrame.of(MESSAGE));
  }
}
