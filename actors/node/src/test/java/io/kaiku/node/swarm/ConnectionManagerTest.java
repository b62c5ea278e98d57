package io.kaiku.node.swarm;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.testing.Keys;
import io.kaiku.node.testing.StubConnection;
import io.kaiku.swarm.dial.DialPolicy;
import io.kaiku.swarm.limits.PrunerConfig;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ConnectionManagerTest {

  private static final Identity ALICE = Keys.of(1);
  private static final Identity BOB = Keys.of(2);

  private final ConnectionManager manager =
      new ConnectionManager(
          new PrunerConfig(2, 4, Duration.ofSeconds(20), Duration.ofSeconds(10)),
          DialPolicy.DEFAULT);
  private final AtomicInteger notifications = new AtomicInteger();
  private int peers = 10;

  @Test
  void feedStartsWithAllConnectedPeers() {
    manager.add(StubConnection.from(ALICE), 0);
    manager.add(StubConnection.from(BOB), 0);

    PeerFeed feed = manager.feed(notifications::incrementAndGet);

    assertThat(notifications).hasValue(1);
    assertThat(feed.drain())
        .extracting(PeerState::peer)
        .containsExactly(ALICE.peerId(), BOB.peerId());
    assertThat(feed.drain()).isEmpty();
  }

  @Test
  void changeIsVisibleInAllFeedsBeforeAnyListenerRuns() {
    List<PeerFeed> later = new ArrayList<>();
    List<PeerState> drained = new ArrayList<>();
    var unused = manager.feed(() -> drained.addAll(later.getFirst().drain()));
    later.add(manager.feed(notifications::incrementAndGet));

    manager.add(StubConnection.from(ALICE), 0);

    assertThat(drained).extracting(PeerState::peer).containsExactly(ALICE.peerId());
  }

  @Test
  void changesOfOnePeerAreCoalescedIntoOneNotification() {
    PeerFeed feed = manager.feed(notifications::incrementAndGet);

    manager.add(StubConnection.from(ALICE), 0);
    manager.setAnnouncedProtocols(ALICE.peerId(), List.of("/a", "/b"));
    manager.addNegotiatedProtocol(ALICE.peerId(), "/c");
    assertThat(manager.announces(ALICE.peerId(), "/c")).as("only negotiated").isFalse();

    assertThat(notifications).hasValue(1);
    List<PeerState> states = feed.drain();
    assertThat(states).hasSize(1);
    assertThat(states.getFirst().protocols()).containsExactly("/a", "/b", "/c");
    assertThat(states.getFirst().identified()).isTrue();
    manager.addNegotiatedProtocol(ALICE.peerId(), "/d");
    assertThat(notifications).hasValue(2);
  }

  @Test
  void peerThatConnectsAndLeavesBetweenDrainsIsNotReported() {
    PeerFeed feed = manager.feed(notifications::incrementAndGet);
    StubConnection brief = StubConnection.from(ALICE);

    manager.add(brief, 0);
    manager.remove(brief, End.FINISHED);

    assertThat(feed.drain()).isEmpty();
  }

  @Test
  void disconnectIsReportedOnce() {
    PeerFeed feed = manager.feed(notifications::incrementAndGet);
    StubConnection connection = StubConnection.from(ALICE);
    manager.add(connection, 0);
    feed.drain();

    manager.remove(connection, End.FINISHED);

    List<PeerState> states = feed.drain();
    assertThat(states).hasSize(1);
    assertThat(states.getFirst().connected()).isFalse();
    assertThat(manager.remove(connection, End.FINISHED)).isFalse();
    assertThat(feed.drain()).isEmpty();
  }

  @Test
  void secondIdentifyReplacesAllProtocols() {
    manager.add(StubConnection.from(ALICE), 0);
    manager.addNegotiatedProtocol(ALICE.peerId(), "/early");
    manager.setAnnouncedProtocols(ALICE.peerId(), List.of("/a"));
    assertThat(manager.peer(ALICE.peerId()).orElseThrow().protocols())
        .containsExactly("/a", "/early");

    manager.setAnnouncedProtocols(ALICE.peerId(), List.of("/b"));

    assertThat(manager.peer(ALICE.peerId()).orElseThrow().protocols()).containsExactly("/b");
  }

  @Test
  void reconnectedPeerHasANewEpochAndNoProtocols() {
    StubConnection first = StubConnection.from(ALICE);
    manager.add(first, 0);
    manager.setAnnouncedProtocols(ALICE.peerId(), List.of("/a"));
    long before = manager.peer(ALICE.peerId()).orElseThrow().epoch();

    manager.remove(first, End.FINISHED);
    manager.add(StubConnection.from(ALICE), 0);

    PeerState after = manager.peer(ALICE.peerId()).orElseThrow();
    assertThat(after.epoch()).isNotEqualTo(before);
    assertThat(after.protocols()).isEmpty();
    assertThat(after.identified()).isFalse();
  }

  @Test
  void aDirectConnectionIsPreferredToALimitedOne() {
    StubConnection relayed =
        new StubConnection(ALICE, Direction.OUTBOUND, true, "/ip4/192.0.2.7/tcp/1");
    StubConnection direct = StubConnection.from(ALICE);
    manager.add(relayed, 0);
    manager.add(direct, 1);

    assertThat(manager.preferred(ALICE.peerId())).contains(direct);
    manager.remove(direct, End.FINISHED);
    assertThat(manager.preferred(ALICE.peerId())).contains(relayed);
  }

  @Test
  void protocolsOfUnconnectedPeersAreIgnored() {
    manager.setAnnouncedProtocols(ALICE.peerId(), List.of("/a"));
    manager.addNegotiatedProtocol(ALICE.peerId(), "/a");

    assertThat(manager.peer(ALICE.peerId())).isEmpty();
    assertThat(manager.peers()).isEmpty();
  }

  @Test
  void protocolsOfOnePeerAreBounded() {
    manager.add(StubConnection.from(ALICE), 0);

    manager.setAnnouncedProtocols(
        ALICE.peerId(), IntStream.range(0, 5_000).mapToObj(i -> "/p" + i).toList());

    assertThat(manager.peer(ALICE.peerId()).orElseThrow().protocols()).hasSize(1_024);
  }

  @Test
  void closedFeedIsNotNotified() {
    PeerFeed feed = manager.feed(notifications::incrementAndGet);
    feed.close();

    manager.add(StubConnection.from(ALICE), 0);

    assertThat(notifications).hasValue(0);
  }

  @Test
  void aboveTheHighWatermarkTheYoungestConnectionsAreClosed() {
    List<StubConnection> all = connected(4);
    assertThat(manager.prune(60_000)).isZero();
    all.addAll(connected(1));

    assertThat(manager.prune(60_000)).isEqualTo(3);

    assertThat(all.subList(0, 2)).allMatch(connection -> connection.ended() == null);
    assertThat(all.get(2).ended().code()).isEqualTo(ErrorCode.GARBAGE_COLLECTED);
    assertThat(all.get(2).ended().detail()).contains("kaiku.swarm.connections.high");
    connected(5);
    assertThat(manager.prune(69_999)).as("within the pruning interval").isZero();
    assertThat(manager.prune(70_000)).isPositive();
  }

  @Test
  void youngConnectionsAreSpared() {
    List<StubConnection> all = connected(6);
    assertThat(manager.prune(20_013)).as("20 s after the third was opened").isEqualTo(3);
    assertThat(all.subList(3, 6)).allMatch(connection -> connection.ended() == null);
  }

  @Test
  void prunesTheLowestValuesAndNeverProtectedPeers() {
    List<StubConnection> all = connected(6);
    Registration mesh = manager.protect(all.get(5).remotePeer(), "mesh");
    Registration seed = manager.protect(all.get(5).remotePeer(), "seed");
    mesh.close();
    manager.tag(all.get(4).remotePeer(), "mesh", 10);
    manager.tag(all.get(4).remotePeer(), "dht", -3);
    manager.tag(all.get(0).remotePeer(), "gone", 50);
    manager.tag(all.get(0).remotePeer(), "gone", 0);

    assertThat(manager.prune(60_000)).isEqualTo(4);

    assertThat(all.get(4).ended()).isNull();
    assertThat(all.get(5).ended()).isNull();
    seed.close();
    manager.tag(all.get(5).remotePeer(), "dht", -1);
    connected(3);
    assertThat(manager.prune(90_000)).isEqualTo(3);
    assertThat(all.get(5).ended()).as("no longer protected").isNotNull();
  }

  @Test
  void prunesInboundBeforeOutboundConnections() {
    List<StubConnection> all = connected(4);
    StubConnection dialed =
        new StubConnection(Keys.of(77), Direction.OUTBOUND, false, "/ip4/192.0.2.7/tcp/1");
    manager.add(dialed, 100);

    assertThat(manager.prune(60_000)).isEqualTo(3);

    assertThat(dialed.ended()).isNull();
    assertThat(all.get(0).ended()).isNull();
  }

  /** Adds one connection for each of {@code count} new peers, the oldest first. */
  private List<StubConnection> connected(int count) {
    List<StubConnection> all = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      StubConnection connection = StubConnection.from(Keys.of(++peers));
      manager.add(connection, peers);
      all.add(connection);
    }
    return all;
  }
}
