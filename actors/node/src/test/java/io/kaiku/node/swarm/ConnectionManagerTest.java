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

  private final ConnectionManager table =
      new ConnectionManager(
          new PrunerConfig(2, 4, Duration.ofSeconds(20), Duration.ofSeconds(10)),
          DialPolicy.DEFAULT);
  private final AtomicInteger wakes = new AtomicInteger();
  private int peers = 10;

  @Test
  void aFeedBeginsWithEverybodyWhoIsConnected() {
    table.add(StubConnection.from(ALICE), 0);
    table.add(StubConnection.from(BOB), 0);

    PeerFeed feed = table.feed(wakes::incrementAndGet);

    assertThat(wakes).hasValue(1);
    assertThat(feed.drain())
        .extracting(PeerState::peer)
        .containsExactly(ALICE.peerId(), BOB.peerId());
    assertThat(feed.drain()).isEmpty();
  }

  @Test
  void whatOneFeedIsWokenForCanBeDrainedFromAllOthers() {
    List<PeerFeed> later = new ArrayList<>();
    List<PeerState> drained = new ArrayList<>();
    var unused = table.feed(() -> drained.addAll(later.getFirst().drain()));
    later.add(table.feed(wakes::incrementAndGet));

    table.add(StubConnection.from(ALICE), 0);

    assertThat(drained).extracting(PeerState::peer).containsExactly(ALICE.peerId());
  }

  @Test
  void changesOfOnePeerFoldIntoItsLatestStateWithOneWakeUp() {
    PeerFeed feed = table.feed(wakes::incrementAndGet);

    table.add(StubConnection.from(ALICE), 0);
    table.setAnnouncedProtocols(ALICE.peerId(), List.of("/a", "/b"));
    table.addNegotiatedProtocol(ALICE.peerId(), "/c");

    assertThat(wakes).hasValue(1);
    List<PeerState> states = feed.drain();
    assertThat(states).hasSize(1);
    assertThat(states.getFirst().protocols()).containsExactly("/a", "/b", "/c");
    assertThat(states.getFirst().identified()).isTrue();
    table.addNegotiatedProtocol(ALICE.peerId(), "/d");
    assertThat(wakes).hasValue(2);
  }

  @Test
  void whoCameAndWentUnnoticedIsNotReported() {
    PeerFeed feed = table.feed(wakes::incrementAndGet);
    StubConnection brief = StubConnection.from(ALICE);

    table.add(brief, 0);
    table.remove(brief, End.FINISHED);

    assertThat(feed.drain()).isEmpty();
  }

  @Test
  void whoLeftIsReportedOnce() {
    PeerFeed feed = table.feed(wakes::incrementAndGet);
    StubConnection way = StubConnection.from(ALICE);
    table.add(way, 0);
    feed.drain();

    table.remove(way, End.FINISHED);

    List<PeerState> states = feed.drain();
    assertThat(states).hasSize(1);
    assertThat(states.getFirst().connected()).isFalse();
    assertThat(table.remove(way, End.FINISHED)).isFalse();
    assertThat(feed.drain()).isEmpty();
  }

  @Test
  void whatAPeerWithdrawsItNoLongerSpeaks() {
    table.add(StubConnection.from(ALICE), 0);
    table.addNegotiatedProtocol(ALICE.peerId(), "/early");
    table.setAnnouncedProtocols(ALICE.peerId(), List.of("/a"));
    assertThat(table.peer(ALICE.peerId()).orElseThrow().protocols())
        .containsExactly("/a", "/early");

    table.setAnnouncedProtocols(ALICE.peerId(), List.of("/b"));

    assertThat(table.peer(ALICE.peerId()).orElseThrow().protocols()).containsExactly("/b");
  }

  @Test
  void aPeerThatComesBackHasAnotherEpochAndMustTellItsProtocolsAgain() {
    StubConnection first = StubConnection.from(ALICE);
    table.add(first, 0);
    table.setAnnouncedProtocols(ALICE.peerId(), List.of("/a"));
    long before = table.peer(ALICE.peerId()).orElseThrow().epoch();

    table.remove(first, End.FINISHED);
    table.add(StubConnection.from(ALICE), 0);

    PeerState after = table.peer(ALICE.peerId()).orElseThrow();
    assertThat(after.epoch()).isNotEqualTo(before);
    assertThat(after.protocols()).isEmpty();
    assertThat(after.identified()).isFalse();
  }

  @Test
  void aDirectConnectionIsPreferredToALimitedOne() {
    StubConnection relayed =
        new StubConnection(ALICE, Direction.OUTBOUND, true, "/ip4/192.0.2.7/tcp/1");
    StubConnection direct = StubConnection.from(ALICE);
    table.add(relayed, 0);
    table.add(direct, 1);

    assertThat(table.preferred(ALICE.peerId())).contains(direct);
    table.remove(direct, End.FINISHED);
    assertThat(table.preferred(ALICE.peerId())).contains(relayed);
  }

  @Test
  void whatIsSaidOfStrangersIsNotKept() {
    table.setAnnouncedProtocols(ALICE.peerId(), List.of("/a"));
    table.addNegotiatedProtocol(ALICE.peerId(), "/a");

    assertThat(table.peer(ALICE.peerId())).isEmpty();
    assertThat(table.peers()).isEmpty();
  }

  @Test
  void protocolsOfOnePeerAreBounded() {
    table.add(StubConnection.from(ALICE), 0);

    table.setAnnouncedProtocols(
        ALICE.peerId(), IntStream.range(0, 5_000).mapToObj(i -> "/p" + i).toList());

    assertThat(table.peer(ALICE.peerId()).orElseThrow().protocols()).hasSize(1_024);
  }

  @Test
  void aClosedFeedIsNotWoken() {
    PeerFeed feed = table.feed(wakes::incrementAndGet);
    feed.close();

    table.add(StubConnection.from(ALICE), 0);

    assertThat(wakes).hasValue(0);
  }

  @Test
  void aboveTheHighWatermarkTheYoungestOfEqualsAreClosed() {
    List<StubConnection> all = connected(4);
    assertThat(table.prune(60_000)).isZero();
    all.addAll(connected(1));

    assertThat(table.prune(60_000)).isEqualTo(3);

    assertThat(all.subList(0, 2)).allMatch(way -> way.ended() == null);
    assertThat(all.get(2).ended().code()).isEqualTo(ErrorCode.GARBAGE_COLLECTED);
    assertThat(all.get(2).ended().detail()).contains("kaiku.swarm.connections.high");
    connected(5);
    assertThat(table.prune(69_999)).as("rounds keep their distance").isZero();
    assertThat(table.prune(70_000)).isPositive();
  }

  @Test
  void youngConnectionsAreSpared() {
    List<StubConnection> all = connected(6);
    assertThat(table.prune(20_013)).as("20 s after the third was opened").isEqualTo(3);
    assertThat(all.subList(3, 6)).allMatch(way -> way.ended() == null);
  }

  @Test
  void prunesWhatIsWorthLeastAndNeverWhatIsProtected() {
    List<StubConnection> all = connected(6);
    Registration mesh = table.protect(all.get(5).remotePeer(), "mesh");
    Registration seed = table.protect(all.get(5).remotePeer(), "seed");
    mesh.close();
    table.tag(all.get(4).remotePeer(), "mesh", 10);
    table.tag(all.get(4).remotePeer(), "dht", -3);
    table.tag(all.get(0).remotePeer(), "gone", 50);
    table.tag(all.get(0).remotePeer(), "gone", 0);

    assertThat(table.prune(60_000)).isEqualTo(4);

    assertThat(all.get(4).ended()).isNull();
    assertThat(all.get(5).ended()).isNull();
    seed.close();
    table.tag(all.get(5).remotePeer(), "dht", -1);
    connected(3);
    assertThat(table.prune(90_000)).isEqualTo(3);
    assertThat(all.get(5).ended()).as("no longer protected").isNotNull();
  }

  @Test
  void thoseWhoDialedUsGoBeforeThoseWeDialed() {
    List<StubConnection> all = connected(4);
    StubConnection dialed =
        new StubConnection(Keys.of(77), Direction.OUTBOUND, false, "/ip4/192.0.2.7/tcp/1");
    table.add(dialed, 100);

    assertThat(table.prune(60_000)).isEqualTo(3);

    assertThat(dialed.ended()).isNull();
    assertThat(all.get(0).ended()).isNull();
  }

  /** Connections of as many peers, the first the oldest. */
  private List<StubConnection> connected(int count) {
    List<StubConnection> all = new ArrayList<>();
    for (int i = 0; i < count; i++) {
      StubConnection way = StubConnection.from(Keys.of(++peers));
      table.add(way, peers);
      all.add(way);
    }
    return all;
  }
}
