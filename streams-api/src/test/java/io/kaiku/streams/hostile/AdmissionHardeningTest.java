package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.hostile.harness.RawSocket;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Connection admission with the default limits, from which loopback is not exempt here. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class AdmissionHardeningTest {
  private static final Executor THREADS = task -> Thread.ofVirtual().start(task);

  @AutoClose private static HardeningFixture fixture;

  @BeforeAll
  static void start() {
    fixture = HardeningFixture.start("kaiku.swarm.limits.prefix.exempt = []");
  }

  /** Services behind one NAT gateway, which start together and start again together. */
  @Test
  void hundredsOfServicesJoinRepeatedlyFromOneAddress() throws IOException {
    InetAddress gateway = loopback(7);
    for (int start = 0; start < 3; start++) {
      List<HostilePeer> services = joinConcurrently(300, gateway);
      services.forEach(HostilePeer::awaitProcessed);
      services.forEach(HostilePeer::close);
    }
  }

  /**
   * While silent connections are open, new peers are admitted at once, even from the same address.
   */
  @ParameterizedTest
  @ValueSource(ints = {300, 3_000})
  void silentConnectionsDoNotBlockOtherPeers(int count) throws IOException {
    List<RawSocket> silent = new ArrayList<>();
    try {
      for (int i = 0; i < count; i++) {
        silent.add(RawSocket.dialFrom(loopback(1), fixture.address(), 0));
      }
      for (int from : new int[] {1, 2}) {
        List<HostilePeer> honest = joinConcurrently(50, loopback(from));
        honest.forEach(HostilePeer::awaitProcessed);
        honest.forEach(HostilePeer::close);
      }
      fixture.during(fixture::assertAcceptsNewPeer);
    } finally {
      silent.forEach(RawSocket::close);
    }
  }

  /** One address reaches its connection limit, and then keeps reconnecting. */
  @Test
  void addressOverItsLimitsIsRejectedBeforeTheHandshakeAndLogged() throws IOException {
    String limits = "{ connections = 20, per-second = 0.01, exempt = [\"127.0.0.0/24\"] }";
    try (CapturedLog logged = new CapturedLog();
        HardeningFixture small = HardeningFixture.start("kaiku.swarm.limits.prefix " + limits)) {
      KamonCounters counters = small.newCounters();
      InetAddress one = InetAddress.getByAddress(new byte[] {127, 0, 1, 1});
      for (int start = 0; start < 3; start++) {
        List<HostilePeer> allowed = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
          allowed.add(
              HostilePeer.dial(
                  RawSocket.dialFrom(one, small.address(), 0), HostilePeer.identity()));
        }
        allowed.forEach(HostilePeer::awaitProcessed);
        assertThat(RawSocket.dialFrom(one, small.address(), 0).readToEnd()).isEmpty();
        allowed.forEach(HostilePeer::close);
        Wait.until(
            "the peers have disconnected",
            () ->
                Wait.value(small.victim.peers()).stream().filter(RemotePeer::connected).count()
                    == 1);
      }
      logged.awaitLine(
          "refused a connection from /ip4/127.0.1.1/",
          "limit of 20 inbound connections",
          "kaiku.swarm.limits.prefix.connections");

      small.during(
          () -> {
            for (int i = 0; i < 1_000; i++) {
              RawSocket.dialFrom(one, small.address(), 0).close();
            }
          });
      counters.awaitIncrements("gate.refused.kaiku.swarm.limits.prefix.per-second", 1_000);
      small.assertAcceptsNewPeer();
    }
  }

  private static List<HostilePeer> joinConcurrently(int count, InetAddress from) {
    List<CompletableFuture<HostilePeer>> joining =
        IntStream.range(0, count)
            .mapToObj(i -> CompletableFuture.supplyAsync(() -> join(from), THREADS))
            .toList();
    return joining.stream().map(Wait::value).toList();
  }

  private static HostilePeer join(InetAddress from) {
    try {
      return HostilePeer.dial(
          RawSocket.dialFrom(from, fixture.address(), 0), HostilePeer.identity());
    } catch (IOException refused) {
      throw new UncheckedIOException(refused);
    }
  }

  private static InetAddress loopback(int host) throws IOException {
    return InetAddress.getByAddress(new byte[] {127, 0, 0, (byte) host});
  }
}
