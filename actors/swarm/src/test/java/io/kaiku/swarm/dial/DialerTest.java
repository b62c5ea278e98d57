package io.kaiku.swarm.dial;

import static io.kaiku.swarm.FakePeerIds.address;
import static io.kaiku.swarm.FakePeerIds.peer;
import static io.kaiku.swarm.FakePeerIds.publicAddress;
import static io.kaiku.swarm.dial.DialerDriver.SELF;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.swarm.dial.DialCommand.AttemptFailed;
import io.kaiku.swarm.dial.DialCommand.Cancel;
import io.kaiku.swarm.dial.DialCommand.Dial;
import io.kaiku.swarm.dial.DialCommand.Established;
import io.kaiku.swarm.dial.DialEvent.CloseConnection;
import io.kaiku.swarm.dial.DialEvent.Failed;
import io.kaiku.swarm.dial.DialEvent.KeepConnection;
import io.kaiku.swarm.dial.DialEvent.StartAttempt;
import io.kaiku.swarm.dial.DialEvent.StopAttempt;
import io.kaiku.swarm.dial.DialEvent.Succeeded;
import io.kaiku.swarm.dial.DialEvent.WrongPeer;
import io.kaiku.swarm.dial.DialFailure.Kind;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DialerTest {
  private static final PeerId BOB = peer(1);
  private static final PeerId EVE = peer(2);
  private static final Multiaddr ONE = publicAddress(1);
  private static final Multiaddr TWO = publicAddress(2);
  private static final Multiaddr THREE = publicAddress(3);

  @Test
  void peerIdIsStrippedFromTheAddressAndExpected() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(7, BOB, List.of(ONE.withPeerId(BOB))));

    StartAttempt attempt = driver.last(StartAttempt.class);
    assertThat(attempt.address()).isEqualTo(ONE);
    assertThat(attempt.expected()).contains(BOB);

    driver.command(new Established(attempt.attemptId(), BOB));
    assertThat(driver.last(Succeeded.class))
        .isEqualTo(new Succeeded(List.of(7L), BOB, OptionalLong.of(attempt.attemptId())));
    assertThat(driver.dialer.stats()).isEqualTo(new Dialer.Stats(0, 0, 0, 0, 0));
  }

  @Test
  void callersOfTheSamePeerShareOneDial() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    driver.command(Dial.peer(2, BOB, List.of(ONE)));
    driver.command(Dial.address(3, ONE.withPeerId(BOB)));

    assertThat(driver.eventsOf(StartAttempt.class)).hasSize(1);
    driver.command(new Established(driver.last(StartAttempt.class).attemptId(), BOB));
    assertThat(driver.last(Succeeded.class).requestIds()).containsExactly(1L, 2L, 3L);
  }

  @Test
  void secondRequestAddsItsAddresses() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    driver.command(Dial.peer(2, BOB, List.of(ONE, TWO)));
    driver.advance(0);
    driver.failLast(AttemptError.UNREACHABLE, "refused");

    assertThat(driver.tried()).containsExactlyInAnyOrder(ONE.toString(), TWO.toString());
  }

  @Test
  void addressesAreTriedOneAfterAnother() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(TWO, ONE)));
    assertThat(driver.tried()).containsExactly(ONE.toString());
    driver.advance(249);
    assertThat(driver.eventsOf(StartAttempt.class)).hasSize(1);
    driver.advance(1);
    assertThat(driver.tried()).containsExactly(ONE.toString(), TWO.toString());
  }

  @Test
  void whenTheOnlyAttemptFailsTheNextStartsAtOnce() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE, TWO)));
    driver.failLast(AttemptError.UNREACHABLE, "refused");
    assertThat(driver.tried()).containsExactly(ONE.toString(), TWO.toString());
  }

  @Test
  void losersAreCancelledAndTheirLateConnectionsDiscarded() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE, TWO)));
    driver.advance(250);
    long loser = driver.eventsOf(StartAttempt.class).get(0).attemptId();
    long winner = driver.eventsOf(StartAttempt.class).get(1).attemptId();

    driver.command(new Established(winner, BOB));
    assertThat(driver.last(Succeeded.class).attemptId()).hasValue(winner);
    assertThat(driver.eventsOf(StopAttempt.class)).containsExactly(new StopAttempt(loser));

    driver.command(new Established(loser, BOB));
    assertThat(driver.eventsOf(CloseConnection.class)).containsExactly(new CloseConnection(loser));
  }

  @Test
  void aFailureListsEveryAddressWithItsReason() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE, TWO, address("/ip4/0.0.0.0/tcp/1"))));
    driver.failLast(AttemptError.UNREACHABLE, "connection refused");
    driver.failLast(AttemptError.HANDSHAKE, "no common security protocol");

    DialFailure failure = driver.last(Failed.class).failure();
    assertThat(failure.kind()).isEqualTo(Kind.ALL_FAILED);
    assertThat(failure.message())
        .contains(BOB.toString(), ONE + ": connection refused", TWO + ": no common security")
        .contains("/ip4/0.0.0.0/tcp/1: is an unspecified address")
        .contains("is the peer running");
  }

  @Test
  void remedyOfAnAddressEndsTheMessage() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE, TWO)));
    driver.failLast(AttemptError.UNREACHABLE, "connection refused");
    driver.failLast(AttemptError.NOT_ALLOWED, "it is of another network; correct the seeds");

    assertThat(driver.last(Failed.class).failure().message())
        .endsWith(TWO + ": it is of another network); correct the seeds");
  }

  /**
   * A peer may have unsupported addresses beside usable ones; the syntax hint is then irrelevant.
   */
  @Test
  void addressSyntaxIsExplainedIfAllAreUnsupported() {
    String unsupported = DialFailure.AddressFailure.UNSUPPORTED;
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE, TWO)));
    driver.failLast(AttemptError.UNSUPPORTED, unsupported);
    driver.failLast(AttemptError.UNSUPPORTED, unsupported);
    assertThat(driver.last(Failed.class).failure().message()).contains("/udp/4001/quic-v1");

    driver.command(Dial.peer(2, BOB, List.of(ONE, TWO)));
    driver.failLast(AttemptError.UNSUPPORTED, unsupported);
    driver.failLast(AttemptError.UNREACHABLE, "connection refused");
    assertThat(driver.last(Failed.class).failure().message()).contains("is the peer running");
  }

  @Test
  void ownListenAddressFailsAsSelf() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.address(1, ONE));
    driver.failLast(AttemptError.SELF, "this peer itself listens there");

    assertThat(driver.last(Failed.class).failure().kind()).isEqualTo(Kind.SELF);
  }

  @Test
  void silentAttemptTimesOut() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    driver.advance(10_000);

    assertThat(driver.eventsOf(StopAttempt.class)).hasSize(1);
    assertThat(driver.last(Failed.class).failure().message())
        .contains("no connection within 10000 ms");
  }

  @Test
  void everyRequestHasItsOwnTimeout() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE, TWO)));
    driver.advance(9_000);
    driver.command(Dial.peer(2, BOB, List.of(ONE, TWO, THREE)));
    driver.advance(6_000);

    Failed first = driver.last(Failed.class);
    assertThat(first.requestIds()).containsExactly(1L);
    assertThat(first.failure().kind()).isEqualTo(Kind.DEADLINE);
    assertThat(first.failure().message())
        .contains(THREE + ": no response yet")
        .contains("kaiku.swarm.dial.timeout");
    assertThat(driver.dialer.stats().attempts())
        .as("the other request is still waiting")
        .isEqualTo(1);

    driver.command(new Established(driver.last(StartAttempt.class).attemptId(), BOB));
    assertThat(driver.last(Succeeded.class).requestIds()).containsExactly(2L);
  }

  @Test
  void timeoutOfTheLastRequestStopsTheDial() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(address("/dns4/slow.example/tcp/1"))));
    driver.advance(15_000);
    assertThat(driver.last(Failed.class).failure().message()).contains("not resolved yet");
    assertThat(driver.dialer.stats()).isEqualTo(new Dialer.Stats(0, 0, 0, 0, 0));

    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    driver.advance(9_999);
    assertThat(driver.eventsOf(Failed.class)).as("a request ID may be reused").hasSize(1);
  }

  @Test
  void dialByAddressAlsoCompletesRequestsForThatPeer() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    driver.command(Dial.address(2, TWO));
    driver.command(new Established(driver.last(StartAttempt.class).attemptId(), BOB));
    assertThat(driver.eventsOf(Succeeded.class))
        .extracting(Succeeded::requestIds)
        .containsExactly(List.of(2L), List.of(1L));
  }

  @Test
  void cancellingTheLastRequestStopsTheDial() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE, address("/dns4/bob.example/tcp/1"))));
    driver.command(Dial.peer(2, BOB, List.of(ONE)));

    driver.command(new Cancel(1));
    assertThat(driver.eventsOf(StopAttempt.class)).isEmpty();
    driver.command(new Cancel(2));
    assertThat(driver.eventsOf(StopAttempt.class)).hasSize(1);
    assertThat(driver.dialer.stats()).isEqualTo(new Dialer.Stats(0, 0, 0, 0, 0));

    driver.advance(60_000);
    assertThat(driver.eventsOf(Failed.class)).isEmpty();
  }

  @Test
  void anAddressWithTheWrongPeerIsWrongForThatPeerOnly() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    long attempt = driver.last(StartAttempt.class).attemptId();
    driver.command(
        new AttemptFailed(attempt, AttemptError.WRONG_PEER, "reached eve", Optional.of(EVE)));

    assertThat(driver.last(WrongPeer.class)).isEqualTo(new WrongPeer(BOB, ONE, Optional.of(EVE)));
    driver.advance(299_999);
    driver.command(Dial.peer(2, BOB, List.of(ONE)));
    assertThat(driver.last(Failed.class).failure().kind()).isEqualTo(Kind.BACKING_OFF);

    driver.command(Dial.peer(3, EVE, List.of(ONE)));
    assertThat(driver.last(StartAttempt.class).expected()).contains(EVE);
  }

  @Test
  void establishedConnectionToTheWrongPeerIsClosed() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    driver.command(new Established(driver.last(StartAttempt.class).attemptId(), EVE));

    assertThat(driver.eventsOf(CloseConnection.class)).hasSize(1);
    assertThat(driver.last(WrongPeer.class).actual()).contains(EVE);
    assertThat(driver.eventsOf(Succeeded.class)).isEmpty();
  }

  @Test
  void dialingSelfFails() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, SELF, List.of(ONE)));
    assertThat(driver.last(Failed.class).failure().kind()).isEqualTo(Kind.SELF);

    driver.command(Dial.address(2, ONE));
    driver.command(new Established(driver.last(StartAttempt.class).attemptId(), SELF));
    assertThat(driver.eventsOf(CloseConnection.class)).hasSize(1);
    assertThat(driver.last(Failed.class).failure().message()).contains("reached this peer itself");
  }

  @Test
  void addressWithoutPeerIdAcceptsAnyPeer() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.address(1, ONE));
    assertThat(driver.last(StartAttempt.class).expected()).isEmpty();
    driver.command(new Established(driver.last(StartAttempt.class).attemptId(), EVE));
    assertThat(driver.last(Succeeded.class).peer()).isEqualTo(EVE);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/ip4/0.0.0.0/tcp/4001",
        "/ip6/::/tcp/4001",
        "/ip4/224.0.0.1/tcp/4001",
        "/ip6/ff02::1/tcp/4001",
        "/ip4/8.8.8.8/tcp/0",
        "/ip4/8.8.8.8/udp/0/quic-v1",
        "/ip4/255.255.255.255/tcp/1",
      })
  void undialableAddressIsSkipped(String undialable) {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(address(undialable))));
    assertThat(driver.eventsOf(StartAttempt.class)).isEmpty();
    assertThat(driver.last(Failed.class).failure().kind()).isEqualTo(Kind.NO_ADDRESS);
    assertThat(driver.last(Failed.class).failure().message()).contains(undialable);
  }

  @Test
  void anAddressOfAnotherPeerIsNotDialed() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE.withPeerId(EVE))));
    assertThat(driver.eventsOf(StartAttempt.class)).isEmpty();
    assertThat(driver.last(Failed.class).failure().message()).contains("leads to the peer " + EVE);
  }

  @Test
  void atMostEightAddressesOfAPeerAreTriedAtOnce() {
    DialerDriver driver = new DialerDriver();
    driver.command(
        Dial.peer(1, BOB, IntStream.range(0, 50).mapToObj(i -> publicAddress(i)).toList()));
    driver.advance(1_000);
    assertThat(driver.eventsOf(StartAttempt.class)).hasSize(8);
    driver.failLast(AttemptError.UNREACHABLE, "refused");
    assertThat(driver.eventsOf(StartAttempt.class)).hasSize(9);
  }

  @Test
  void dialsWaitForAFreeAttemptAndGetIt() {
    DialerDriver driver = new DialerDriver(new DialConfig.Concurrency(2, 2, 10, 10));
    for (int i = 0; i < 5; i++) {
      driver.command(Dial.peer(i, peer(10 + i), List.of(publicAddress(i))));
    }
    assertThat(driver.eventsOf(StartAttempt.class)).hasSize(2);
    for (int i = 0; i < 5; i++) {
      StartAttempt attempt = driver.eventsOf(StartAttempt.class).get(i);
      driver.command(new Established(attempt.attemptId(), attempt.expected().orElseThrow()));
    }
    assertThat(driver.eventsOf(Succeeded.class)).hasSize(5);
  }

  @Test
  void tooManyDialsAndTooManyCallersFailClearly() {
    DialerDriver driver = new DialerDriver(new DialConfig.Concurrency(8, 8, 2, 2));
    driver.command(Dial.peer(1, peer(11), List.of(ONE)));
    driver.command(Dial.peer(2, peer(12), List.of(ONE)));
    driver.command(Dial.peer(3, peer(13), List.of(ONE)));
    assertThat(driver.last(Failed.class).failure().kind()).isEqualTo(Kind.TOO_MANY_DIALS);
    assertThat(driver.last(Failed.class).failure().message())
        .contains("kaiku.swarm.dial.max-dials");

    driver.command(Dial.peer(4, peer(11), List.of(ONE)));
    driver.command(Dial.peer(5, peer(11), List.of(ONE)));
    assertThat(driver.last(Failed.class).requestIds()).containsExactly(5L);
    assertThat(driver.last(Failed.class).failure().kind()).isEqualTo(Kind.TOO_MANY_WAITERS);
  }

  @Test
  void duplicateRequestIdIsRejected() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    assertThatThrownBy(() -> driver.command(Dial.peer(1, EVE, List.of(ONE))))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void inboundConnectionCompletesRequestsWhileAttemptsContinue() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE, TWO)));
    long attempt = driver.last(StartAttempt.class).attemptId();

    driver.connected(BOB, true);
    assertThat(driver.eventsOf(Succeeded.class))
        .as("a limited connection does not count")
        .isEmpty();
    driver.connected(BOB, false);
    assertThat(driver.last(Succeeded.class))
        .isEqualTo(new Succeeded(List.of(1L), BOB, OptionalLong.empty()));
    assertThat(driver.eventsOf(StopAttempt.class))
        .as("the remote peer may already be using it")
        .isEmpty();

    driver.command(new Established(attempt, BOB));
    assertThat(driver.eventsOf(KeepConnection.class))
        .containsExactly(new KeepConnection(attempt, BOB));
    driver.advance(60_000);
    assertThat(driver.eventsOf(StartAttempt.class)).as("TWO is never tried").hasSize(1);
    assertThat(driver.dialer.stats().attempts()).isZero();
  }

  @Test
  void detachedAttemptTimesOut() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    driver.connected(BOB, false);
    driver.advance(10_000);
    assertThat(driver.eventsOf(StopAttempt.class)).hasSize(1);
    assertThat(driver.dialer.stats().attempts()).isZero();
  }

  @Test
  void timeoutsAreConfigurable() {
    DialerDriver driver =
        new DialerDriver(
            new DialConfig(
                Duration.ofSeconds(30),
                Duration.ofSeconds(30),
                DialConfig.defaults().concurrency(),
                DialConfig.defaults().backOff(),
                DialConfig.defaults().names()));
    driver.command(Dial.peer(1, BOB, List.of(ONE)));
    driver.advance(29_999);
    assertThat(driver.eventsOf(Failed.class)).isEmpty();
    driver.advance(1);
    assertThat(driver.eventsOf(Failed.class)).hasSize(1);
  }
}
