package io.kaiku.node.carrier.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AckTrackerTest {

  private final AckTracker<Integer> acks = new AckTracker<>(new LinkWindow(1_000, null));

  @Test
  void requestsAnAckWhenIdleOrAfter64Messages() {
    assertThat(acks.pollRequest(true, 0)).isFalse();
    acks.onSent(0, 1, "a");
    assertThat(acks.pollRequest(false, 0)).isFalse();
    assertThat(acks.pollRequest(true, 0)).isTrue();
    assertThat(acks.pollRequest(true, 0)).isFalse();
    for (int i = 0; i < 64; i++) {
      acks.onSent(0, 1, i);
    }
    assertThat(acks.pollRequest(false, 0)).isTrue();
  }

  @Test
  void responseAcknowledgesTheMessagesBeforeItsRequest() {
    send("a", 0);
    send("b", 0);
    acks.onSent(0, 1, "c");

    assertThat(acks.onResponses(1, 5)).containsExactly("a");
    assertThat(acks.onResponses(7, 5)).as("more responses than requests").containsExactly("b");
    assertThat(acks.abandon()).containsExactly("c");
    assertThat(acks.abandon()).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"0, 1000", "80, 1480", "400, 3400", "900, 4000"})
  void aSlowStartExcusesSixRoundTripsOfSilenceAndAtMostThreeSeconds(long roundTrip, long excused) {
    send("a", 0);
    acks.onResponses(1, roundTrip);
    assertThat(acks.mayBeInSlowStart(1_000, roundTrip)).as("with nothing to await").isFalse();

    send("b", 10_000);

    assertThat(acks.mayBeInSlowStart(1_000, 10_000 + excused)).isTrue();
    assertThat(acks.mayBeInSlowStart(1_000, 10_001 + excused)).isFalse();
  }

  @Test
  void aLongPathRequestsSixteenAcksInARoundTrip() {
    send("a", 0);
    assertThat(acks.onResponses(1, 80)).containsExactly("a");
    acks.onSent(0, 1, "b");
    assertThat(acks.deferralMs(0, 100)).as("after a pause").isZero();
    assertThat(acks.pollRequest(true, 100)).isTrue();

    acks.onSent(0, 1, "c");

    assertThat(acks.deferralMs(0, 101)).isEqualTo(4);
  }

  @Test
  void aLargeFrameRequestsAnAckAtOnce() {
    acks.onSent(0, 128 << 10, null);

    assertThat(acks.pollRequest(false, 0)).isTrue();
    assertThat(acks.onResponses(1, 1)).isEmpty();
    assertThat(acks.retained()).isEmpty();
  }

  @Test
  void timeoutStartsAtTheMaximumAndFollowsTheRoundTripTime() {
    assertThat(acks.timeoutMs(200)).isEqualTo(1_000);
    send("a", 0);
    acks.onResponses(1, 30);
    assertThat(acks.timeoutMs(200)).isEqualTo(260);
    send("b", 100);
    acks.onResponses(1, 5_100);
    assertThat(acks.timeoutMs(200)).as("one slow response has little weight").isEqualTo(880);
    send("c", 6_000);
    acks.onResponses(1, 6_010);
    assertThat(acks.timeoutMs(200)).isEqualTo(220);
  }

  @Test
  void timeoutIsNeverBelowTheConfiguredMinimum() {
    assertThat(acks.timeoutMs(30_000)).isEqualTo(30_000);
    send("a", 0);
    acks.onResponses(1, 30);

    assertThat(acks.timeoutMs(30_000)).isEqualTo(30_000);
    assertThat(acks.timeoutMs(500)).isEqualTo(560);
  }

  @Test
  void queueingDelayDoesNotRaiseTheTimeout() {
    send("a", 0);
    acks.onResponses(1, 10);
    send("b", 100);
    send("c", 100);
    acks.onResponses(1, 900);

    assertThat(acks.timeoutMs(200)).isEqualTo(220);
  }

  @Test
  void reportsTheAgeOfTheOldestRequestAndTheSilenceOfThePeer() {
    send("a", 100);
    send("b", 200);
    assertThat(acks.oldestRequestAgeMs(300)).isEqualTo(200);
    assertThat(acks.silenceMs(300)).isEqualTo(200);

    acks.onResponses(1, 400);
    assertThat(acks.oldestRequestAgeMs(500)).isEqualTo(300);
    assertThat(acks.silenceMs(500)).isEqualTo(100);

    acks.onResponses(1, 600);
    assertThat(acks.oldestRequestAgeMs(900)).isZero();
    assertThat(acks.silenceMs(900)).isZero();
  }

  @Test
  void everyFrameIsEitherAcknowledgedInOrderOrRetainedWithinTheWindow() {
    for (long seed = 0; seed < 100; seed++) {
      SplittableRandom random = new SplittableRandom(seed);
      AckTracker<Integer> tracker = new AckTracker<>(new LinkWindow(1_000, null));
      List<Object> sent = new ArrayList<>();
      List<Object> acknowledged = new ArrayList<>();
      for (int step = 0; step < 500; step++) {
        long nowMs = 100L * step;
        if (random.nextInt(20) == 0) {
          acknowledged.addAll(tracker.onResponses(random.nextInt(4), nowMs));
        } else if (!tracker.makeRoom() || random.nextInt(30) == 0) {
          tracker.pollRequest(true, nowMs);
        } else if (!tracker.pollRequest(false, nowMs)) {
          tracker.onSent(step, 10, step);
          sent.add(step);
        }
        int unacknowledged = sent.size() - acknowledged.size();
        assertThat(!tracker.makeRoom()).as("seed %d", seed).isEqualTo(unacknowledged == 100);
      }
      acknowledged.addAll(tracker.retained());
      assertThat(acknowledged).as("seed %d", seed).isEqualTo(sent);
    }
  }

  private void send(String key, long nowMs) {
    acks.onSent(0, 1, key);
    assertThat(acks.pollRequest(true, nowMs)).isTrue();
  }

  @Test
  void onlyABusySenderDefersItsRequest() {
    acks.onSent(0, 1, null);
    assertThat(acks.deferralMs(100, 0)).isZero();
    assertThat(acks.pollRequest(true, 0)).isTrue();
    assertThat(acks.deferralMs(100, 10)).isZero();
    acks.onSent(0, 1, null);
    assertThat(acks.deferralMs(100, 10)).isEqualTo(90);
    assertThat(acks.deferralMs(100, 100)).isZero();
    assertThat(acks.deferralMs(0, 0)).isZero();
    assertThat(acks.deferralMs(100, -1)).as("after the clock has gone back").isZero();
  }
}
