package io.kaiku.nat.address.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.nat.address.core.ObservedAddresses.Result;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class ObservedAddressesTest {
  private static final String LISTENER = "/ip4/10.0.0.5/tcp/4001";
  private static final String EXTERNAL = "/ip4/5.5.5.5/tcp/4001";
  private static final long MINUTE = 60_000;

  private final ObservedAddresses observed = listening(LISTENER, "/ip6/fd00::5/tcp/4001");
  private long connections;

  @Test
  void fourObserversConfirmAnAddress() {
    for (int i = 1; i <= 3; i++) {
      assertThat(report("/ip4/8.8.8." + i + "/tcp/5", EXTERNAL)).isEqualTo(Result.COUNTED);
      assertThat(observed.confirmed(0)).isEmpty();
    }
    report("/ip4/8.8.8.4/tcp/5", EXTERNAL);
    assertThat(observed.confirmed(0)).containsExactly(Multiaddr.of(EXTERNAL));
  }

  @Test
  void manyPeersBehindOneAddressAreOneObserver() {
    for (int i = 1; i <= 8; i++) {
      report("/ip4/8.8.8.8/tcp/" + i, EXTERNAL);
    }
    for (int i = 1; i <= 8; i++) {
      observe("/ip6/2600:1:2:300::" + i + "/tcp/1", "/ip6/fd00::5/tcp/4001", "/ip6/2600::7/tcp/1");
    }
    assertThat(observed.confirmed(0)).isEmpty();
  }

  @ParameterizedTest
  @CsvSource({
    "/ip4/10.0.0.5/tcp/4001, NOT_PUBLIC",
    "/ip4/192.168.1.1/tcp/4001, NOT_PUBLIC",
    "/ip4/100.64.0.1/tcp/4001, NOT_PUBLIC",
    "/ip4/127.0.0.1/tcp/4001, NOT_PUBLIC",
    "/ip4/169.254.0.1/tcp/4001, NOT_PUBLIC",
    "/ip4/224.0.0.1/tcp/4001, NOT_PUBLIC",
    "/ip4/255.255.255.255/tcp/4001, NOT_PUBLIC",
    "/ip4/0.0.0.0/tcp/4001, NOT_PUBLIC",
    "/ip4/203.0.113.1/tcp/4001, NOT_PUBLIC",
    "/ip4/5.5.5.5/tcp/0, NOT_PUBLIC",
    "/ip6/fe80::1/tcp/4001, NOT_PUBLIC",
    "/ip6/64:ff9b::505:505/tcp/4001, NOT_PUBLIC",
    "/ip6/2600::1/tcp/4001, OTHER_KIND",
    "/ip4/5.5.5.5/udp/4001/quic-v1, OTHER_KIND",
    "/ip4/5.5.5.5, OTHER_KIND",
    "/dns4/victim.example/tcp/4001, OTHER_KIND",
    "/memory/1, OTHER_KIND",
  })
  void undialableAddressesAreRejected(String reported, Result result) {
    for (int i = 1; i <= 20; i++) {
      assertThat(report("/ip4/8.8.8." + i + "/tcp/5", reported)).isEqualTo(result);
    }
    assertThat(observed.confirmed(0)).isEmpty();
    assertThat(observed.size()).isZero();
  }

  @Test
  void threeLiarsCannotConfirmAFalseAddress() {
    for (int i = 1; i <= 3; i++) {
      for (int n = 0; n < 100; n++) {
        report("/ip4/8.8.8." + i + "/tcp/" + (1 + n), "/ip4/6.6.6.6/tcp/4001");
      }
    }
    for (int i = 1; i <= 5; i++) {
      report("/ip4/9.9.9." + i + "/tcp/5", EXTERNAL);
    }
    assertThat(observed.confirmed(0)).containsExactly(Multiaddr.of(EXTERNAL));
  }

  @Test
  void relayedObservationsAreRejected() {
    String relay = "/p2p/QmPtkzYMkurcSDhCwH2gkUgxCS2EuoESnH9oKDcLZKKZZH/p2p-circuit";
    assertThat(report("/ip4/8.8.8.8/tcp/5" + relay, EXTERNAL)).isEqualTo(Result.RELAYED);
    assertThat(report("/ip4/8.8.8.8/tcp/5", EXTERNAL + relay)).isEqualTo(Result.RELAYED);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/ip4/10.0.0.5/tcp/51000",
        "/ip4/10.0.0.6/tcp/4001",
        "/ip4/10.0.0.5/udp/4001/quic-v1",
        "/memory/1"
      })
  void onlyConnectionsOnAListeningPortCount(String local) {
    assertThat(observe("/ip4/8.8.8.8/tcp/5", local, EXTERNAL)).isEqualTo(Result.NOT_A_LISTENER);
  }

  @Test
  void anUnspecifiedListenerMatchesEveryInterface() {
    ObservedAddresses wildcard = listening("/ip4/0.0.0.0/tcp/4001");
    for (int i = 1; i <= 4; i++) {
      Result result =
          observe(
              wildcard, i, "/ip4/8.8.8." + i + "/tcp/5", "/ip4/172.17.0.2/tcp/4001", EXTERNAL, 0);
      assertThat(result).isEqualTo(Result.COUNTED);
    }
    assertThat(wildcard.confirmed(0)).containsExactly(Multiaddr.of(EXTERNAL));
  }

  @Test
  void aConfirmedAddressGetsTheSuffixOfEachListener() {
    ObservedAddresses both =
        listening("/ip4/10.0.0.5/udp/4001/quic-v1", "/ip4/10.0.0.5/udp/4001/quic-v1/webtransport");
    for (int i = 1; i <= 4; i++) {
      String observer = "/ip4/8.8.8." + i + "/udp/5/quic-v1";
      observe(both, i, observer, "/ip4/10.0.0.5/udp/4001/quic-v1", "/ip4/5.5.5.5/udp/9/quic-v1", 0);
    }
    assertThat(both.confirmed(0))
        .containsExactly(
            Multiaddr.of("/ip4/5.5.5.5/udp/9/quic-v1"),
            Multiaddr.of("/ip4/5.5.5.5/udp/9/quic-v1/webtransport"));
  }

  @Test
  void aConnectionHasOneVoteAndMayChangeIt() {
    for (int i = 1; i <= 4; i++) {
      vote(i, EXTERNAL);
    }
    assertThat(vote(4, EXTERNAL)).isEqualTo(Result.REPEATED);
    assertThat(vote(4, "/ip4/6.6.6.6/tcp/4001")).isEqualTo(Result.COUNTED);
    assertThat(observed.confirmed(0)).isEmpty();
    assertThat(observed.size()).isEqualTo(4);
  }

  /** An outdated address must be dropped within a minute of a change. */
  @Test
  void theVoteOfAClosedConnectionExpires() {
    for (int i = 1; i <= 4; i++) {
      vote(i, EXTERNAL);
    }
    assertThat(observed.confirmed(1_000 * MINUTE)).as("while the connections are open").hasSize(1);
    observed.onClosed(1, 0);
    assertThat(observed.confirmed(34_999)).hasSize(1);
    assertThat(observed.confirmed(35_000)).isEmpty();
    observed.onClosed(1, MINUTE);
    observed.onClosed(99, MINUTE);
    assertThat(observed.size()).isEqualTo(3);
  }

  @Test
  void onlyTheThreeMostReportedAddressesAreConfirmed() {
    for (int address = 1; address <= 5; address++) {
      for (int i = 1; i <= 3 + address; i++) {
        report("/ip4/8.8." + address + "." + i + "/tcp/5", "/ip4/5.5.5." + address + "/tcp/1");
      }
    }
    assertThat(observed.confirmed(0))
        .containsExactly(
            Multiaddr.of("/ip4/5.5.5.5/tcp/1"),
            Multiaddr.of("/ip4/5.5.5.4/tcp/1"),
            Multiaddr.of("/ip4/5.5.5.3/tcp/1"));
  }

  @Test
  void votesAreLimitedPerGroupAndInTotal() {
    for (int i = 1; i <= 8; i++) {
      assertThat(report("/ip4/8.8.8.8/tcp/" + i, EXTERNAL)).isEqualTo(Result.COUNTED);
    }
    assertThat(report("/ip4/8.8.8.8/tcp/9", EXTERNAL)).isEqualTo(Result.TOO_MANY);
    for (int i = 0; i < 5_000; i++) {
      report("/ip4/9.9." + (i >> 8) + "." + (i & 255) + "/tcp/1", EXTERNAL);
    }
    assertThat(observed.size()).isEqualTo(1_024);

    for (long connection = 1; connection <= connections; connection++) {
      observed.onClosed(connection, 0);
    }
    assertThat(observe("/ip4/7.7.7.7/tcp/1", LISTENER, EXTERNAL, MINUTE)).isEqualTo(Result.COUNTED);
    assertThat(observed.size()).as("expired votes are evicted").isEqualTo(1);
  }

  @Test
  void aRemovedListenerHasNoAddresses() {
    for (int i = 1; i <= 4; i++) {
      vote(i, EXTERNAL);
    }
    observed.setListeners(List.of(Multiaddr.of("/ip4/10.0.0.5/tcp/4002")));
    assertThat(observed.confirmed(0)).isEmpty();
  }

  private Result vote(long connection, String reported) {
    String observer = "/ip4/8.8.8." + connection + "/tcp/5";
    return observe(observed, connection, observer, LISTENER, reported, 0);
  }

  private Result report(String observer, String reported) {
    return observe(observer, LISTENER, reported);
  }

  private Result observe(String observer, String local, String reported) {
    return observe(observer, local, reported, 0);
  }

  private Result observe(String observer, String local, String reported, long nowMs) {
    return observe(observed, ++connections, observer, local, reported, nowMs);
  }

  private static Result observe(
      ObservedAddresses observed,
      long connection,
      String observer,
      String local,
      String reported,
      long nowMs) {
    return observed.observe(
        connection, Multiaddr.of(observer), Multiaddr.of(local), Multiaddr.of(reported), nowMs);
  }

  private static ObservedAddresses listening(String... listeners) {
    ObservedAddresses observed = new ObservedAddresses(4, false);
    observed.setListeners(List.of(listeners).stream().map(Multiaddr::of).toList());
    return observed;
  }
}
