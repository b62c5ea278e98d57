package io.kaiku.swarm.dial;

import static io.kaiku.swarm.FakePeerIds.address;
import static io.kaiku.swarm.FakePeerIds.peer;
import static io.kaiku.swarm.FakePeerIds.publicAddress;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.swarm.dial.DialCommand.AttemptFailed;
import io.kaiku.swarm.dial.DialCommand.Dial;
import io.kaiku.swarm.dial.DialCommand.ResolveFailed;
import io.kaiku.swarm.dial.DialCommand.Resolved;
import io.kaiku.swarm.dial.DialEvent.Failed;
import io.kaiku.swarm.dial.DialEvent.Resolve;
import io.kaiku.swarm.dial.DialEvent.StartAttempt;
import io.kaiku.swarm.dial.DialFailure.Kind;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** How the dialer handles DNS names, including recursion limits and private addresses. */
class DialerDnsTest {
  /** Settings for a public peer, which does not let remote names resolve to private addresses. */
  private static final DialConfig NO_PRIVATE =
      DialerDriver.config(
          DialConfig.defaults().concurrency(),
          DialConfig.defaults().backOff(),
          new DialConfig.Names(100, 4, false));

  private static final PeerId BOB = peer(1);
  private static final Multiaddr NAME = address("/dns4/bob.example/tcp/4001");

  @Test
  void aNameIsResolvedAndItsAddressesAreDialed() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(NAME)));
    Resolve resolve = driver.last(Resolve.class);
    assertThat(resolve.name()).isEqualTo(NAME);
    assertThat(resolve.maxAddresses()).isPositive().isLessThanOrEqualTo(100);

    driver.command(new Resolved(resolve.lookupId(), List.of(publicAddress(1))));
    assertThat(driver.tried()).containsExactly(publicAddress(1).toString());
  }

  @Test
  void ipAddressesAreTriedDuringALookup() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(NAME, publicAddress(1))));
    assertThat(driver.tried()).containsExactly(publicAddress(1).toString());
    driver.failLast(AttemptError.UNREACHABLE, "refused");
    assertThat(driver.eventsOf(Failed.class)).as("the lookup may still succeed").isEmpty();

    driver.command(new Resolved(driver.last(Resolve.class).lookupId(), List.of(publicAddress(2))));
    assertThat(driver.tried()).endsWith(publicAddress(2).toString());
  }

  @Test
  void failedLookupIsReportedAndBackedOff() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(NAME)));
    driver.command(new ResolveFailed(driver.last(Resolve.class).lookupId(), "no such host"));
    assertThat(driver.last(Failed.class).failure().message()).contains(NAME + ": no such host");

    driver.command(Dial.peer(2, BOB, List.of(NAME)));
    assertThat(driver.last(Failed.class).failure().kind())
        .as("names are backed off too")
        .isEqualTo(Kind.BACKING_OFF);
  }

  @Test
  void emptyResultIsReported() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(NAME)));
    driver.command(new Resolved(driver.last(Resolve.class).lookupId(), List.of()));
    assertThat(driver.last(Failed.class).failure().message()).contains("has no address");
  }

  @Test
  void recursionStopsAtDepthFour() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(address("/dnsaddr/n0.example"))));
    for (int depth = 1; driver.eventsOf(Failed.class).isEmpty() && depth < 20; depth++) {
      Multiaddr next = address("/dnsaddr/n" + depth + ".example");
      driver.command(new Resolved(driver.last(Resolve.class).lookupId(), List.of(next)));
    }
    assertThat(driver.eventsOf(Resolve.class)).hasSize(4);
    assertThat(driver.last(Failed.class).failure().message()).contains("more than 4 names");
  }

  @Test
  void cyclicNamesTerminate() {
    DialerDriver driver = new DialerDriver();
    Multiaddr a = address("/dnsaddr/a.example");
    Multiaddr b = address("/dnsaddr/b.example");
    driver.command(Dial.peer(1, BOB, List.of(a)));
    driver.command(new Resolved(driver.last(Resolve.class).lookupId(), List.of(b)));
    driver.command(new Resolved(driver.last(Resolve.class).lookupId(), List.of(a, b)));
    assertThat(driver.eventsOf(Resolve.class)).hasSize(2);
    assertThat(driver.eventsOf(Failed.class)).hasSize(1);
  }

  @Test
  void resolvedAddressesAreLimited() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(address("/dnsaddr/many.example"))));
    List<Multiaddr> many = IntStream.range(0, 5_000).mapToObj(i -> publicAddress(i)).toList();
    driver.command(new Resolved(driver.last(Resolve.class).lookupId(), many));
    for (int i = 0; driver.eventsOf(Failed.class).isEmpty(); i++) {
      assertThat(driver.dialer.stats().attempts()).isBetween(1, 8);
      long attempt = driver.eventsOf(StartAttempt.class).get(i).attemptId();
      driver.command(AttemptFailed.of(attempt, AttemptError.UNREACHABLE, "refused"));
    }
    assertThat(driver.eventsOf(StartAttempt.class)).as("the name itself counts").hasSize(99);
    assertThat(driver.last(Failed.class).failure().message().length()).isLessThan(4_000);
  }

  @Test
  void dnsaddrResultsForOtherPeersAreSkipped() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(address("/dnsaddr/bootstrap.example"))));
    driver.command(
        new Resolved(
            driver.last(Resolve.class).lookupId(),
            List.of(
                publicAddress(1).withPeerId(peer(7)),
                publicAddress(2).withPeerId(BOB),
                publicAddress(3).withPeerId(peer(8)))));
    assertThat(driver.tried()).containsExactly(publicAddress(2).toString());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/ip4/127.0.0.1/tcp/1",
        "/ip4/10.0.0.1/tcp/1",
        "/ip4/169.254.1.1/tcp/1",
        "/ip6/fd00::1/tcp/1",
        "/ip6/::1/tcp/1",
      })
  void remoteNamesResolveToPrivateAddressesOnlyIfAllowed(String privateAddress) {
    DialerDriver driver = new DialerDriver(NO_PRIVATE);
    driver.command(Dial.peer(1, BOB, List.of(NAME)));
    driver.command(
        new Resolved(driver.last(Resolve.class).lookupId(), List.of(address(privateAddress))));
    assertThat(driver.eventsOf(StartAttempt.class)).isEmpty();
    assertThat(driver.last(Failed.class).failure().message())
        .contains("kaiku.swarm.dial.dns.allow-private");

    DialerDriver direct = new DialerDriver();
    direct.command(Dial.peer(1, BOB, List.of(address(privateAddress))));
    assertThat(direct.tried()).as("no name is involved").containsExactly(privateAddress);

    DialerDriver trusting = new DialerDriver();
    trusting.command(Dial.peer(1, BOB, List.of(NAME)));
    trusting.command(
        new Resolved(trusting.last(Resolve.class).lookupId(), List.of(address(privateAddress))));
    assertThat(trusting.tried()).containsExactly(privateAddress);
  }

  @Test
  void userNamesMayAlwaysResolveToPrivateAddresses() {
    Multiaddr list = address("/dnsaddr/seeds.example");
    Multiaddr ten = address("/ip4/10.0.0.1/tcp/1");
    DialerDriver driver = new DialerDriver(NO_PRIVATE);
    driver.command(Dial.address(1, list));
    driver.command(new Resolved(driver.last(Resolve.class).lookupId(), List.of(NAME)));
    driver.command(new Resolved(driver.last(Resolve.class).lookupId(), List.of(ten)));
    assertThat(driver.tried()).containsExactly(ten.toString());

    DialerDriver mixed = new DialerDriver(NO_PRIVATE);
    Multiaddr remoteName = address("/dns/redis/tcp/6379");
    mixed.command(
        new Dial(
            1,
            DialTarget.of(NAME.withPeerId(BOB)),
            List.of(remoteName, NAME),
            List.of(NAME),
            false));
    for (Resolve resolve : mixed.eventsOf(Resolve.class)) {
      Multiaddr resolved =
          resolve.name().equals(remoteName) ? address("/ip4/10.0.0.9/tcp/6379") : ten;
      mixed.command(new Resolved(resolve.lookupId(), List.of(resolved)));
    }
    assertThat(mixed.tried()).containsExactly(ten.toString());
  }

  @Test
  void lateLookupResultsAreIgnored() {
    DialerDriver driver = new DialerDriver();
    driver.command(Dial.peer(1, BOB, List.of(NAME)));
    driver.command(new DialCommand.Cancel(1));
    long lookupId = driver.last(Resolve.class).lookupId();
    driver.command(new Resolved(lookupId, List.of(publicAddress(1))));
    driver.command(new ResolveFailed(lookupId, "late"));
    driver.command(new Resolved(lookupId, List.of()));
    assertThat(driver.eventsOf(StartAttempt.class)).isEmpty();
  }
}
