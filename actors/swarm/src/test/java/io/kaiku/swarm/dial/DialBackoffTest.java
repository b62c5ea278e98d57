package io.kaiku.swarm.dial;

import static io.kaiku.swarm.FakePeerIds.peer;
import static io.kaiku.swarm.FakePeerIds.publicAddress;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.swarm.dial.DialCommand.ClearBackoff;
import io.kaiku.swarm.dial.DialCommand.Dial;
import io.kaiku.swarm.dial.DialCommand.Established;
import io.kaiku.swarm.dial.DialEvent.Failed;
import io.kaiku.swarm.dial.DialEvent.StartAttempt;
import io.kaiku.swarm.dial.DialFailure.Kind;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DialBackoffTest {
  private static final PeerId BOB = peer(1);
  private static final Multiaddr ONE = publicAddress(1);
  private static final Multiaddr TWO = publicAddress(2);

  @ParameterizedTest
  @CsvSource({
    "1, 5000",
    "2, 6000",
    "3, 9000",
    "4, 14000",
    "18, 294000",
    "19, 300000",
    "500, 300000"
  })
  void backoffGrowsWithEachFailure(int failures, long expectedMs) {
    DialBackoff backoff = new DialBackoff(DialConfig.defaults().backOff());
    DialTarget target = new DialTarget.Peer(BOB);
    long nowMs = 0;
    for (int i = 0; i < failures; i++) {
      nowMs += backoff.remainingMs(target, ONE, nowMs);
      backoff.recordFailure(target, ONE, false, nowMs);
    }
    assertThat(backoff.remainingMs(target, ONE, nowMs)).isEqualTo(expectedMs);
    assertThat(backoff.remainingMs(target, TWO, nowMs)).isZero();
    assertThat(backoff.remainingMs(new DialTarget.Peer(peer(9)), ONE, nowMs)).isZero();
  }

  @Test
  void oldFailuresAreNotConsecutive() {
    DialBackoff backoff = new DialBackoff(DialConfig.defaults().backOff());
    DialTarget target = new DialTarget.Peer(BOB);
    backoff.recordFailure(target, ONE, false, 0);
    backoff.recordFailure(target, ONE, false, 5_000);
    backoff.recordFailure(target, ONE, false, 5_000 + 6_000 + 300_001);
    assertThat(backoff.remainingMs(target, ONE, 311_001)).isEqualTo(5_000);
  }

  @Test
  void departedPeersAreForgottenOnceTheirFailuresHaveNoEffect() {
    DialBackoff backoff = new DialBackoff(DialConfig.defaults().backOff());
    for (int minute = 0; minute < 100; minute++) {
      backoff.recordFailure(new DialTarget.Peer(peer(minute)), ONE, false, minute * 60_000L);
    }

    assertThat(backoff.size()).as("the failures of the last five minutes").isEqualTo(6);
  }

  @Test
  void trackedAddressesAreBounded() {
    DialConfig.BackOff small =
        new DialConfig.BackOff(
            Duration.ofSeconds(5), Duration.ofSeconds(1), Duration.ofMinutes(5), 100);
    DialBackoff backoff = new DialBackoff(small);
    for (int i = 0; i < 10_000; i++) {
      DialTarget target = new DialTarget.Peer(peer(i));
      backoff.recordFailure(target, publicAddress(i % 1_000), i % 3 == 0, i);
      backoff.recordUnreachable(target, List.of(ONE, TWO));
      assertThat(backoff.size()).isLessThanOrEqualTo(100);
    }
    assertThat(backoff.remainingMs(new DialTarget.Peer(peer(9_999)), publicAddress(999), 9_999))
        .as("the latest failure is tracked")
        .isPositive();
  }

  @Test
  void dialDuringBackoffFailsWithTheRemainingTime() {
    DialerDriver driver = failedOnce(ONE);
    driver.advance(1_000);
    driver.command(Dial.peer(2, BOB, List.of(ONE)));

    DialFailure failure = driver.last(Failed.class).failure();
    assertThat(failure.kind()).isEqualTo(Kind.BACKING_OFF);
    assertThat(failure.retryAfterMs()).isEqualTo(4_000);
    assertThat(failure.message()).contains("try again in 4000 ms");

    driver.advance(4_000);
    driver.command(Dial.peer(3, BOB, List.of(ONE)));
    assertThat(driver.eventsOf(StartAttempt.class)).hasSize(2);
  }

  @Test
  void userRequestIgnoresBackoff() {
    DialerDriver driver = failedOnce(ONE);
    driver.command(Dial.address(2, ONE.withPeerId(BOB)));
    assertThat(driver.eventsOf(StartAttempt.class)).hasSize(2);
  }

  @Test
  void userRequestThatJoinsADialTriesSkippedAddresses() {
    DialerDriver driver = failedOnce(ONE, TWO);
    driver.advance(5_000);
    driver.command(Dial.peer(2, BOB, List.of(ONE, TWO)));
    driver.failLast(AttemptError.UNREACHABLE, "refused");
    driver.failLast(AttemptError.UNREACHABLE, "refused");
    assertThat(driver.eventsOf(StartAttempt.class)).hasSize(4);

    driver.advance(5_500);
    Multiaddr name = Multiaddr.of("/dns4/bob.example/tcp/1");
    driver.command(Dial.peer(3, BOB, List.of(ONE, TWO)));
    assertThat(driver.last(Failed.class).failure().kind()).isEqualTo(Kind.BACKING_OFF);
    driver.command(new Dial(4, new DialTarget.Peer(BOB), List.of(ONE, name), List.of(), false));
    assertThat(driver.eventsOf(StartAttempt.class))
        .as("a new address clears the back-off")
        .hasSize(5);
    driver.command(new Dial(5, new DialTarget.Peer(BOB), List.of(TWO), List.of(), true));
    driver.advance(250);
    assertThat(driver.tried()).endsWith(ONE.toString(), TWO.toString());
  }

  @Test
  void successClearsBackoff() {
    DialerDriver driver = failedOnce(ONE);
    driver.command(Dial.address(2, TWO.withPeerId(BOB)));
    driver.command(new Established(driver.last(StartAttempt.class).attemptId(), BOB));
    driver.command(Dial.peer(3, BOB, List.of(ONE)));
    assertThat(driver.tried()).endsWith(ONE.toString());
    assertThat(driver.eventsOf(Failed.class)).hasSize(1);
  }

  /** The peer has restarted with the same key at another address. */
  @Test
  void newAddressClearsBackoff() {
    DialerDriver driver = failedOnce(ONE);
    driver.command(Dial.peer(2, BOB, List.of(ONE, TWO)));
    driver.advance(250);
    assertThat(driver.tried()).containsExactly(ONE.toString(), ONE.toString(), TWO.toString());
  }

  @Test
  void backoffCanBeClearedByCommand() {
    DialerDriver driver = failedOnce(ONE);
    driver.command(new ClearBackoff(new DialTarget.Peer(BOB)));
    driver.command(Dial.peer(2, BOB, List.of(ONE)));
    assertThat(driver.eventsOf(StartAttempt.class)).hasSize(2);
  }

  @Test
  void aRestartedAttemptIsNoFailure() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    driver.command(new DialCommand.RestartAttempts(new DialTarget.Peer(BOB)));
    List<StartAttempt> started = driver.eventsOf(StartAttempt.class);
    assertThat(started).extracting(StartAttempt::address).containsExactly(ONE, ONE);

    driver.command(
        DialCommand.AttemptFailed.of(
            started.getFirst().attemptId(), AttemptError.UNREACHABLE, "cancelled"));
    driver.command(new Established(started.getLast().attemptId(), BOB));

    assertThat(driver.eventsOf(DialEvent.StopAttempt.class)).hasSize(1);
    assertThat(driver.eventsOf(Failed.class)).isEmpty();
    assertThat(driver.eventsOf(DialEvent.Succeeded.class)).hasSize(1);
  }

  @Test
  void localRefusalCausesNoBackoff() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    driver.failLast(AttemptError.NOT_ALLOWED, "denied");
    driver.command(Dial.peer(2, BOB, List.of(ONE)));
    assertThat(driver.eventsOf(StartAttempt.class)).hasSize(2);
  }

  private static DialerDriver failedOnce(Multiaddr... addresses) {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(addresses)));
    for (Multiaddr address : addresses) {
      driver.failLast(AttemptError.UNREACHABLE, address + " refused");
    }
    assertThat(driver.eventsOf(Failed.class)).hasSize(1);
    return driver;
  }
}
