package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.UnixOperatingSystemMXBean;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.hostile.bad.HardeningFixture;
import io.kaiku.streams.hostile.bad.HostilePeer;
import io.kaiku.streams.hostile.bad.KamonCounters;
import io.kaiku.streams.hostile.bad.MemoryUsage;
import io.kaiku.streams.hostile.bad.RawSocket;
import io.kaiku.streams.hostile.bad.RawYamuxFrame;
import io.kaiku.streams.testing.Poll;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Isolated;

/** Connections by the thousand: how many, from where, from whom, and what is left of them. */
@Tag("system")
@Isolated("reads the memory use or the incident counters of the process")
class ConnectionHardeningTest {
  private static final int LIMIT = (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value();
  private static final String LIMITS = ".kaiku.swarm.limits.";

  /** What a few hundred connections of tests that have just ended may still hold. */
  private static final long SLACK = 24L << 20;

  private static final String SETTINGS =
      HardeningFixture.NO_TIMEOUTS
          + """
          kaiku.swarm.limits {
            transient.connections { inbound = 64, total = 128 }
            protocol-peer.streams { inbound = 40, total = 80 }
          }
          """;

  private static HardeningFixture scene;

  @BeforeAll
  static void start() {
    scene = HardeningFixture.start(SETTINGS);
  }

  @AfterAll
  static void stop() {
    scene.close();
  }

  /** Ten thousand connections from one address that end before they have said a word. */
  @Test
  void tenThousandConnectionsFromOneAddressLeaveNothing() throws IOException {
    long before = MemoryUsage.used();
    scene.during(
        () -> {
          for (int i = 0; i < 10_000; i++) {
            try (RawSocket wire = RawSocket.dial(scene.address())) {
              wire.socket.setSoLinger(true, 0);
            }
          }
        });
    MemoryUsage.isBackTo(before, SLACK);
    scene.welcomes();
  }

  /**
   * MS3: a thousand that say nothing; most give way to newer ones, the rest end at the deadline.
   */
  @Test
  void ms3ThousandsOfSilentConnectionsAreFew() throws IOException {
    try (HardeningFixture timed =
        HardeningFixture.start(SETTINGS + "kaiku.netty.deadlines.upgrade = 3s")) {
      KamonCounters counted = timed.counting();
      long files = openFiles();
      List<RawSocket> wires = new ArrayList<>();
      try {
        for (int i = 0; i < 1_000; i++) {
          wires.add(RawSocket.dial(timed.address()));
        }
        counted.roseBy("gate.gave_way", 900);
        timed.during(
            () -> {
              for (RawSocket wire : wires) {
                wire.readToEnd();
              }
            });
      } finally {
        wires.forEach(RawSocket::close);
      }
      counted.roseBy("upgrade.timeout", 30);
      Poll.until("the files are closed", () -> openFiles() <= files + 20);
      timed.welcomes();
    }
  }

  /** One peer may be connected a few times; each of them works, and one more is told why. */
  @Test
  void connectionsOfOnePeerAreBounded() throws IOException {
    KamonCounters counted = scene.counting();
    Identity identity = HostilePeer.identity();
    List<HostilePeer> ways = new ArrayList<>();
    try {
      for (int i = 0; i < 8; i++) {
        ways.add(HostilePeer.dial(RawSocket.dial(scene.address()), identity));
      }
      for (HostilePeer way : ways) {
        way.settle();
      }
      HardeningFixture.pings(ways.getFirst());
      HardeningFixture.pings(ways.getLast());
      try (HostilePeer ninth = HostilePeer.dial(RawSocket.dial(scene.address()), identity)) {
        assertThat(ninth.awaitEnd().code()).hasValue(LIMIT);
      }
      counted.rose("connection.refused" + LIMITS + "peer.connections.inbound");
      HardeningFixture.pings(ways.get(3));
    } finally {
      ways.forEach(HostilePeer::close);
    }
    Poll.until("it is gone", () -> isGone(scene, identity.peerId()));
    try (HostilePeer again = HostilePeer.dial(RawSocket.dial(scene.address()), identity)) {
      HardeningFixture.pings(again);
    }
  }

  /** Churn of one peer, ended in every way there is. */
  @Test
  void churnLeavesNothingBehind() throws IOException {
    long before = MemoryUsage.used();
    long files = openFiles();
    Identity identity = HostilePeer.identity();
    scene.during(
        () -> {
          for (int i = 0; i < 300; i++) {
            RawSocket wire = RawSocket.dial(scene.address());
            HostilePeer bad = HostilePeer.dial(wire, identity);
            bad.propose(HardeningFixture.ECHO).write(new byte[1_000]);
            switch (i % 4) {
              case 0 -> wire.socket.setSoLinger(true, 0);
              case 1 -> wire.socket.shutdownOutput();
              case 2 -> bad.send(RawYamuxFrame.goAway(i % 3));
              default -> bad.flood(new byte[5]);
            }
            wire.close();
          }
        });
    Poll.until("it is gone", () -> isGone(scene, identity.peerId()));
    Poll.until("the files are closed", () -> openFiles() <= files + 20);
    MemoryUsage.isBackTo(before, SLACK);
    scene.welcomes();
  }

  /** Case 35: the other half is closed first, and then torn off. */
  @Test
  void halfClosedConnectionsThatAreResetEnd() throws IOException {
    long files = openFiles();
    scene.during(
        () -> {
          for (int i = 0; i < 300; i++) {
            try (RawSocket wire = RawSocket.dial(scene.address())) {
              wire.write(RawSocket.line(RawSocket.MULTISTREAM));
              wire.socket.shutdownOutput();
              wire.socket.setSoLinger(true, 0);
            }
          }
        });
    Poll.until("the files are closed", () -> openFiles() <= files + 20);
    scene.welcomes();
  }

  /** Substreams of a user's protocol, which keeps them all. */
  @Test
  void substreamsOfOneProtocolAreBoundedPerPeer() throws IOException {
    KamonCounters counted = scene.counting();
    try (HostilePeer bad = scene.intruder()) {
      for (int i = 0; i < 100; i++) {
        bad.propose(HardeningFixture.ECHO);
      }
      Poll.until("60 are reset", () -> bad.resets() >= 60);
      bad.settle();
      assertThat(bad.resets()).isEqualTo(60);
      HardeningFixture.pings(bad);
    }
    counted.roseBy("substream.refused" + LIMITS + "protocol-peer.streams.inbound", 60);
  }

  /** A connection that answers no ping any more. */
  @Test
  void whoIsSilentForLongIsFoundOut() throws IOException {
    try (HardeningFixture timed =
        HardeningFixture.start(SETTINGS + "kaiku.netty.deadlines.keep-alive = 2s")) {
      KamonCounters counted = timed.counting();
      try (HostilePeer bad = timed.intruder()) {
        HardeningFixture.pings(bad);
        bad.playDead();
        counted.rose("connection.dead");
        Poll.until("it is gone", () -> isGone(timed, bad.id));
      }
      timed.during(timed::welcomes);
    }
  }

  private static boolean isGone(HardeningFixture scene, PeerId peer) {
    return Poll.done(scene.victim.peers()).stream()
        .noneMatch(known -> known.id().equals(peer) && known.connected());
  }

  private static long openFiles() {
    return ManagementFactory.getPlatformMXBean(UnixOperatingSystemMXBean.class)
        .getOpenFileDescriptorCount();
  }
}
