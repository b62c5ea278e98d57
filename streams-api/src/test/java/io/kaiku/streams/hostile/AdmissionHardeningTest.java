package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.hostile.bad.HardeningFixture;
import io.kaiku.streams.hostile.bad.HostilePeer;
import io.kaiku.streams.hostile.bad.KamonCounters;
import io.kaiku.streams.hostile.bad.RawSocket;
import io.kaiku.streams.testing.CapturedLog;
import io.kaiku.streams.testing.Poll;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Who is let in with the limits that everybody has, of which loopback is not free here. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class AdmissionHardeningTest {
  private static final Executor THREADS = task -> Thread.ofVirtual().start(task);

  private static HardeningFixture scene;

  @BeforeAll
  static void start() {
    scene = HardeningFixture.start("kaiku.swarm.limits.prefix.free = []");
  }

  @AfterAll
  static void stop() {
    scene.close();
  }

  /** Services behind one NAT gateway, which start together and start again together. */
  @Test
  void hundredsOfServicesJoinFromOneAddressAndAgain() throws IOException {
    InetAddress gateway = loopback(7);
    for (int start = 0; start < 3; start++) {
      List<HostilePeer> services = allAtOnce(300, gateway);
      services.forEach(HostilePeer::settle);
      services.forEach(HostilePeer::close);
    }
  }

  /** They say nothing; whoever comes meanwhile, even from the same address, gets in at once. */
  @ParameterizedTest
  @ValueSource(ints = {300, 3_000})
  void silentConnectionsKeepNobodyOut(int many) throws IOException {
    List<RawSocket> silent = new ArrayList<>();
    try {
      for (int i = 0; i < many; i++) {
        silent.add(RawSocket.dialFrom(loopback(1), scene.address(), 0));
      }
      for (int from : new int[] {1, 2}) {
        List<HostilePeer> honest = allAtOnce(50, loopback(from));
        honest.forEach(HostilePeer::settle);
        honest.forEach(HostilePeer::close);
      }
      scene.during(scene::welcomes);
    } finally {
      silent.forEach(RawSocket::close);
    }
  }

  /** One address that has all that it may, and then connects again and again. */
  @Test
  void whoComesTooOftenIsRefusedCheaplyAndLoudly() throws IOException {
    String few = "{ connections = 20, per-second = 0.01, free = [\"127.0.0.0/24\"] }";
    try (CapturedLog logged = new CapturedLog();
        HardeningFixture small = HardeningFixture.start("kaiku.swarm.limits.prefix " + few)) {
      KamonCounters counted = small.counting();
      InetAddress one = InetAddress.getByAddress(new byte[] {127, 0, 1, 1});
      for (int start = 0; start < 3; start++) {
        List<HostilePeer> most = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
          most.add(
              HostilePeer.dial(
                  RawSocket.dialFrom(one, small.address(), 0), HostilePeer.identity()));
        }
        most.forEach(HostilePeer::settle);
        assertThat(RawSocket.dialFrom(one, small.address(), 0).readToEnd()).isEmpty();
        most.forEach(HostilePeer::close);
        Poll.until(
            "they are gone",
            () ->
                Poll.done(small.victim.peers()).stream().filter(RemotePeer::connected).count()
                    == 1);
      }
      logged.has(
          "refused a connection from /ip4/127.0.1.1/",
          "limit of 20 inbound connections",
          "kaiku.swarm.limits.prefix.connections");

      small.during(
          () -> {
            for (int i = 0; i < 1_000; i++) {
              RawSocket.dialFrom(one, small.address(), 0).close();
            }
          });
      counted.roseBy("gate.refused.kaiku.swarm.limits.prefix.per-second", 1_000);
      small.welcomes();
    }
  }

  private static List<HostilePeer> allAtOnce(int many, InetAddress from) {
    List<CompletableFuture<HostilePeer>> joining =
        IntStream.range(0, many)
            .mapToObj(i -> CompletableFuture.supplyAsync(() -> join(from), THREADS))
            .toList();
    return joining.stream().map(Poll::done).toList();
  }

  private static HostilePeer join(InetAddress from) {
    try {
      return HostilePeer.dial(RawSocket.dialFrom(from, scene.address(), 0), HostilePeer.identity());
    } catch (IOException refused) {
      throw new UncheckedIOException(refused);
    }
  }

  private static InetAddress loopback(int host) throws IOException {
    return InetAddress.getByAddress(new byte[] {127, 0, 0, (byte) host});
  }
}
