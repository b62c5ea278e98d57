package io.kaiku.streams.hostile;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.UnixOperatingSystemMXBean;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.hostile.bad.BadPeer;
import io.kaiku.streams.hostile.bad.Counted;
import io.kaiku.streams.hostile.bad.Frame;
import io.kaiku.streams.hostile.bad.Heap;
import io.kaiku.streams.hostile.bad.Scene;
import io.kaiku.streams.hostile.bad.Wire;
import io.kaiku.streams.testing.Await;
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
class ConnectionsHostileTest {
  private static final int LIMIT = (int) ErrorCode.RESOURCE_LIMIT_EXCEEDED.value();
  private static final String LIMITS = ".kaiku.swarm.limits.";

  /** What a few hundred connections of tests that have just ended may still hold. */
  private static final long SLACK = 24L << 20;

  private static final String SETTINGS =
      Scene.NO_TIMEOUTS
          + """
          kaiku.swarm.limits {
            transient.connections { inbound = 64, total = 128 }
            protocol-peer.streams { inbound = 40, total = 80 }
          }
          """;

  private static Scene scene;

  @BeforeAll
  static void start() {
    scene = Scene.start(SETTINGS);
  }

  @AfterAll
  static void stop() {
    scene.close();
  }

  /** Ten thousand connections from one address that end before they have said a word. */
  @Test
  void tenThousandConnectionsFromOneAddressLeaveNothing() throws IOException {
    long before = Heap.used();
    scene.during(
        () -> {
          for (int i = 0; i < 10_000; i++) {
            try (Wire wire = Wire.dial(scene.address())) {
              wire.socket.setSoLinger(true, 0);
            }
          }
        });
    Heap.isBackTo(before, SLACK);
    scene.welcomes();
  }

  /**
   * MS3: a thousand that say nothing; most give way to newer ones, the rest end at the deadline.
   */
  @Test
  void ms3ThousandsOfSilentConnectionsAreFew() throws IOException {
    try (Scene timed = Scene.start(SETTINGS + "kaiku.netty.deadlines.upgrade = 3s")) {
      Counted counted = timed.counting();
      long files = openFiles();
      List<Wire> wires = new ArrayList<>();
      try {
        for (int i = 0; i < 1_000; i++) {
          wires.add(Wire.dial(timed.address()));
        }
        counted.roseBy("gate.gave_way", 900);
        timed.during(
            () -> {
              for (Wire wire : wires) {
                wire.readToEnd();
              }
            });
      } finally {
        wires.forEach(Wire::close);
      }
      counted.roseBy("upgrade.timeout", 30);
      Await.until("the files are closed", () -> openFiles() <= files + 20);
      timed.welcomes();
    }
  }

  /** One peer may be connected a few times; each of them works, and one more is told why. */
  @Test
  void connectionsOfOnePeerAreBounded() throws IOException {
    Counted counted = scene.counting();
    Identity identity = BadPeer.identity();
    List<BadPeer> ways = new ArrayList<>();
    try {
      for (int i = 0; i < 8; i++) {
        ways.add(BadPeer.dial(Wire.dial(scene.address()), identity));
      }
      for (BadPeer way : ways) {
        way.settle();
      }
      Scene.pings(ways.getFirst());
      Scene.pings(ways.getLast());
      try (BadPeer ninth = BadPeer.dial(Wire.dial(scene.address()), identity)) {
        assertThat(ninth.awaitEnd().code()).hasValue(LIMIT);
      }
      counted.rose("connection.refused" + LIMITS + "peer.connections.inbound");
      Scene.pings(ways.get(3));
    } finally {
      ways.forEach(BadPeer::close);
    }
    Await.until("it is gone", () -> isGone(scene, identity.peerId()));
    try (BadPeer again = BadPeer.dial(Wire.dial(scene.address()), identity)) {
      Scene.pings(again);
    }
  }

  /** Churn of one peer, ended in every way there is. */
  @Test
  void churnLeavesNothingBehind() throws IOException {
    long before = Heap.used();
    long files = openFiles();
    Identity identity = BadPeer.identity();
    scene.during(
        () -> {
          for (int i = 0; i < 300; i++) {
            Wire wire = Wire.dial(scene.address());
            BadPeer bad = BadPeer.dial(wire, identity);
            bad.propose(Scene.ECHO).write(new byte[1_000]);
            switch (i % 4) {
              case 0 -> wire.socket.setSoLinger(true, 0);
              case 1 -> wire.socket.shutdownOutput();
              case 2 -> bad.send(Frame.goAway(i % 3));
              default -> bad.flood(new byte[5]);
            }
            wire.close();
          }
        });
    Await.until("it is gone", () -> isGone(scene, identity.peerId()));
    Await.until("the files are closed", () -> openFiles() <= files + 20);
    Heap.isBackTo(before, SLACK);
    scene.welcomes();
  }

  /** Case 35: the other half is closed first, and then torn off. */
  @Test
  void halfClosedConnectionsThatAreResetEnd() throws IOException {
    long files = openFiles();
    scene.during(
        () -> {
          for (int i = 0; i < 300; i++) {
            try (Wire wire = Wire.dial(scene.address())) {
              wire.write(Wire.line(Wire.MULTISTREAM));
              wire.socket.shutdownOutput();
              wire.socket.setSoLinger(true, 0);
            }
          }
        });
    Await.until("the files are closed", () -> openFiles() <= files + 20);
    scene.welcomes();
  }

  /** Substreams of a user's protocol, which keeps them all. */
  @Test
  void substreamsOfOneProtocolAreBoundedPerPeer() throws IOException {
    Counted counted = scene.counting();
    try (BadPeer bad = scene.intruder()) {
      for (int i = 0; i < 100; i++) {
        bad.propose(Scene.ECHO);
      }
      Await.until("60 are reset", () -> bad.resets() >= 60);
      bad.settle();
      assertThat(bad.resets()).isEqualTo(60);
      Scene.pings(bad);
    }
    counted.roseBy("substream.refused" + LIMITS + "protocol-peer.streams.inbound", 60);
  }

  /** A connection that answers no ping any more. */
  @Test
  void whoIsSilentForLongIsFoundOut() throws IOException {
    try (Scene timed = Scene.start(SETTINGS + "kaiku.netty.deadlines.keep-alive = 2s")) {
      Counted counted = timed.counting();
      try (BadPeer bad = timed.intruder()) {
        Scene.pings(bad);
        bad.playDead();
        counted.rose("connection.dead");
        Await.until("it is gone", () -> isGone(timed, bad.id));
      }
      timed.during(timed::welcomes);
    }
  }

  private static boolean isGone(Scene scene, PeerId peer) {
    return Await.done(scene.victim.peers()).stream()
        .noneMatch(known -> known.id().equals(peer) && known.connected());
  }

  private static long openFiles() {
    return ManagementFactory.getPlatformMXBean(UnixOperatingSystemMXBean.class)
        .getOpenFileDescriptorCount();
  }
}
