package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.UnixOperatingSystemMXBean;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.hostile.harness.HardeningFixture;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.hostile.harness.MemoryUsage;
import io.kaiku.streams.hostile.harness.RawSocket;
import io.kaiku.streams.hostile.harness.RawYamuxFrame;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Limits on the number of connections, and the resources that closed connections leave behind. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class ConnectionHardeningTest {
  private static final int LIMIT = (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value();
  private static final String LIMITS = ".kaiku.swarm.limits.";

  /** The memory that a few hundred connections of earlier tests may still hold. */
  private static final long SLACK = 24L << 20;

  private static final String SETTINGS =
      HardeningFixture.NO_TIMEOUTS
          + """
          kaiku.swarm.limits {
            transient.connections { inbound = 64, total = 128 }
            protocol-peer.streams { inbound = 40, total = 80 }
          }
          """;

  @AutoClose private static HardeningFixture fixture;

  @BeforeAll
  static void start() {
    fixture = HardeningFixture.start(SETTINGS);
  }

  /** The connections come from one address, and are reset before they send a byte. */
  @Test
  void tenThousandAbortedConnectionsLeakNoMemory() throws IOException {
    long before = MemoryUsage.used();
    fixture.during(
        () -> {
          for (int i = 0; i < 10_000; i++) {
            try (RawSocket wire = RawSocket.dial(fixture.address())) {
              wire.socket.setSoLinger(true, 0);
            }
          }
        });
    MemoryUsage.awaitWithin(before, SLACK);
    fixture.assertAcceptsNewPeer();
  }

  /** Of a thousand silent connections, most are evicted by newer ones, and the rest time out. */
  @Test
  void silentConnectionsAreEvictedOrTimeOut() throws IOException {
    try (HardeningFixture shortTimeout =
        HardeningFixture.start(SETTINGS + "kaiku.netty.timeouts.upgrade = 3s")) {
      KamonCounters counters = shortTimeout.newCounters();
      long files = openFiles();
      List<RawSocket> wires = new ArrayList<>();
      try {
        for (int i = 0; i < 1_000; i++) {
          wires.add(RawSocket.dial(shortTimeout.address()));
        }
        counters.awaitIncrements("gate.gave_way", 900);
        shortTimeout.during(
            () -> {
              for (RawSocket wire : wires) {
                wire.readToEnd();
              }
            });
      } finally {
        wires.forEach(RawSocket::close);
      }
      counters.awaitIncrements("upgrade.timeout", 30);
      Wait.until("the files are closed", () -> openFiles() <= files + 20);
      shortTimeout.assertAcceptsNewPeer();
    }
  }

  /** A peer may have eight connections. The ninth is closed with an error code. */
  @Test
  void connectionsOfOnePeerAreBounded() throws IOException {
    KamonCounters counters = fixture.newCounters();
    Identity identity = HostilePeer.identity();
    List<HostilePeer> connections = new ArrayList<>();
    try {
      for (int i = 0; i < 8; i++) {
        connections.add(HostilePeer.dial(RawSocket.dial(fixture.address()), identity));
      }
      for (HostilePeer connection : connections) {
        connection.awaitProcessed();
      }
      HardeningFixture.assertPingWorks(connections.getFirst());
      HardeningFixture.assertPingWorks(connections.getLast());
      try (HostilePeer ninth = HostilePeer.dial(RawSocket.dial(fixture.address()), identity)) {
        assertThat(ninth.awaitEnd().code()).hasValue(LIMIT);
      }
      counters.awaitIncrement("connection.refused" + LIMITS + "peer.connections.inbound");
      HardeningFixture.assertPingWorks(connections.get(3));
    } finally {
      connections.forEach(HostilePeer::close);
    }
    Wait.until("the peer has disconnected", () -> isDisconnected(fixture, identity.peerId()));
    try (HostilePeer again = HostilePeer.dial(RawSocket.dial(fixture.address()), identity)) {
      HardeningFixture.assertPingWorks(again);
    }
  }

  /** One peer reconnects repeatedly, and closes its connections in four different manners. */
  @Test
  void churnLeaksNoMemoryOrFiles() throws IOException {
    long before = MemoryUsage.used();
    long files = openFiles();
    Identity identity = HostilePeer.identity();
    fixture.during(
        () -> {
          for (int i = 0; i < 300; i++) {
            RawSocket wire = RawSocket.dial(fixture.address());
            HostilePeer attacker = HostilePeer.dial(wire, identity);
            attacker.propose(HardeningFixture.ECHO).write(new byte[1_000]);
            switch (i % 4) {
              case 0 -> wire.socket.setSoLinger(true, 0);
              case 1 -> wire.socket.shutdownOutput();
              case 2 -> attacker.send(RawYamuxFrame.goAway(i % 3));
              default -> attacker.flood(new byte[5]);
            }
            wire.close();
          }
        });
    Wait.until("the peer has disconnected", () -> isDisconnected(fixture, identity.peerId()));
    Wait.until("the files are closed", () -> openFiles() <= files + 20);
    MemoryUsage.awaitWithin(before, SLACK);
    fixture.assertAcceptsNewPeer();
  }

  /** The remote side half-closes each connection, and then resets it. */
  @Test
  void halfClosedConnectionsThatAreResetEnd() throws IOException {
    long files = openFiles();
    fixture.during(
        () -> {
          for (int i = 0; i < 300; i++) {
            try (RawSocket wire = RawSocket.dial(fixture.address())) {
              wire.write(RawSocket.line(RawSocket.MULTISTREAM));
              wire.socket.shutdownOutput();
              wire.socket.setSoLinger(true, 0);
            }
          }
        });
    Wait.until("the files are closed", () -> openFiles() <= files + 20);
    fixture.assertAcceptsNewPeer();
  }

  /** The application's handler keeps every substream open. */
  @Test
  void substreamsOfOneProtocolAreBoundedPerPeer() throws IOException {
    KamonCounters counters = fixture.newCounters();
    try (HostilePeer attacker = fixture.connectAttacker()) {
      for (int i = 0; i < 100; i++) {
        attacker.propose(HardeningFixture.ECHO);
      }
      Wait.until("60 are reset", () -> attacker.resets() >= 60);
      attacker.awaitProcessed();
      assertThat(attacker.resets()).isEqualTo(60);
      HardeningFixture.assertPingWorks(attacker);
    }
    counters.awaitIncrements("substream.refused" + LIMITS + "protocol-peer.streams.inbound", 60);
  }

  /** The remote peer stops responding to keep-alive pings. */
  @Test
  void unresponsiveConnectionIsClosed() throws IOException {
    try (HardeningFixture shortTimeout =
        HardeningFixture.start(SETTINGS + "kaiku.netty.timeouts.keep-alive = 2s")) {
      KamonCounters counters = shortTimeout.newCounters();
      try (HostilePeer attacker = shortTimeout.connectAttacker()) {
        HardeningFixture.assertPingWorks(attacker);
        attacker.stopResponding();
        counters.awaitIncrement("connection.dead");
        Wait.until("the peer has disconnected", () -> isDisconnected(shortTimeout, attacker.id));
      }
      shortTimeout.during(shortTimeout::assertAcceptsNewPeer);
    }
  }

  private static boolean isDisconnected(HardeningFixture fixture, PeerId peer) {
    return Wait.value(fixture.victim.peers()).stream()
        .noneMatch(known -> known.id().equals(peer) && known.connected());
  }

  private static long openFiles() {
    return ManagementFactory.getPlatformMXBean(UnixOperatingSystemMXBean.class)
        .getOpenFileDescriptorCount();
  }
}
