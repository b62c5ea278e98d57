package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.hostile.bad.BadPeer;
import io.kaiku.streams.hostile.bad.Counted;
import io.kaiku.streams.hostile.bad.Scene;
import io.kaiku.streams.hostile.bad.Wire;
import io.kaiku.streams.testing.Await;
import io.kaiku.streams.testing.Logged;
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
class AdmissionTest {
  private static final Executor THREADS = task -> Thread.ofVirtual().start(task);

  private static Scene scene;

  @BeforeAll
  static void start() {
    scene = Scene.start("kaiku.swarm.limits.prefix.free = []");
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
      List<BadPeer> services = allAtOnce(300, gateway);
      services.forEach(BadPeer::settle);
      services.forEach(BadPeer::close);
    }
  }

  /** They say nothing; whoever comes meanwhile, even from the same address, gets in at once. */
  @ParameterizedTest
  @ValueSource(ints = {300, 3_000})
  void silentConnectionsKeepNobodyOut(int many) throws IOException {
    List<Wire> silent = new ArrayList<>();
    try {
      for (int i = 0; i < many; i++) {
        silent.add(Wire.dialFrom(loopback(1), scene.address(), 0));
      }
      for (int from : new int[] {1, 2}) {
        List<BadPeer> honest = allAtOnce(50, loopback(from));
        honest.forEach(BadPeer::settle);
        honest.forEach(BadPeer::close);
      }
      scene.during(scene::welcomes);
    } finally {
      silent.forEach(Wire::close);
    }
  }

  /** One address that has all that it may, and then connects again and again. */
  @Test
  void whoComesTooOftenIsRefusedCheaplyAndLoudly() throws IOException {
    String few = "{ connections = 20, per-second = 0.01, free = [\"127.0.0.0/24\"] }";
    try (Logged logged = new Logged();
        Scene small = Scene.start("kaiku.swarm.limits.prefix " + few)) {
      Counted counted = small.counting();
      InetAddress one = InetAddress.getByAddress(new byte[] {127, 0, 1, 1});
      for (int start = 0; start < 3; start++) {
        List<BadPeer> most = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
          most.add(BadPeer.dial(Wire.dialFrom(one, small.address(), 0), BadPeer.identity()));
        }
        most.forEach(BadPeer::settle);
        assertThat(Wire.dialFrom(one, small.address(), 0).readToEnd()).isEmpty();
        most.forEach(BadPeer::close);
        Await.until(
            "they are gone",
            () ->
                Await.done(small.victim.peers()).stream().filter(RemotePeer::connected).count()
                    == 1);
      }
      logged.has(
          "refused a connection from /ip4/127.0.1.1/",
          "limit of 20 inbound connections",
          "kaiku.swarm.limits.prefix.connections");

      small.during(
          () -> {
            for (int i = 0; i < 1_000; i++) {
              Wire.dialFrom(one, small.address(), 0).close();
            }
          });
      counted.roseBy("gate.refused.kaiku.swarm.limits.prefix.per-second", 1_000);
      small.welcomes();
    }
  }

  private static List<BadPeer> allAtOnce(int many, InetAddress from) {
    List<CompletableFuture<BadPeer>> joining =
        IntStream.range(0, many)
            .mapToObj(i -> CompletableFuture.supplyAsync(() -> join(from), THREADS))
            .toList();
    return joining.stream().map(Await::done).toList();
  }

  private static BadPeer join(InetAddress from) {
    try {
      return BadPeer.dial(Wire.dialFrom(from, scene.address(), 0), BadPeer.identity());
    } catch (IOException refused) {
      throw new UncheckedIOException(refused);
    }
  }

  private static InetAddress loopback(int host) throws IOException {
    return InetAddress.getByAddress(new byte[] {127, 0, 0, (byte) host});
  }
}
