package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.services.core.ReplicaSelector.Candidate;
import io.kaiku.services.core.ReplicaSelector.Choice;
import io.kaiku.services.core.ReplicaSelector.Link;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ReplicaSelectorTest {
  private int peers;

  private Candidate replica(String dataCentre, Link link, long roundTrip, int openCalls) {
    return new Candidate(SimPeer.numbered(peers++), dataCentre, link, roundTrip, openCalls, false);
  }

  private static Choice choose(Candidate... candidates) {
    return ReplicaSelector.choose(List.of(candidates), "eu", 0);
  }

  @Test
  void theOwnDataCentreComesFirstThenTheNearestThenTheLoad() {
    Candidate busy = replica("eu", Link.CONNECTED, 1, 100);
    Candidate near = replica("us", Link.CONNECTED, 40, 9);
    Candidate idleNear = replica("us", Link.CONNECTED, 45, 1);
    Candidate far = replica("ap", Link.CONNECTED, 90, 0);

    assertThat(choose(far, near, busy).chosen()).isEqualTo(busy.peer());
    assertThat(choose(far, near, idleNear).chosen()).isEqualTo(idleNear.peer());
  }

  @Test
  void equalReplicasTakeTurnsAndASuspectOneIsAvoided() {
    List<Candidate> replicas =
        List.of(
            replica("eu", Link.CONNECTED, 1, 2),
            replica("eu", Link.CONNECTED, 1, 2),
            new Candidate(SimPeer.numbered(9), "eu", Link.CONNECTED, 1, 0, true));

    assertThat(
            IntStream.range(0, 3)
                .mapToObj(turn -> ReplicaSelector.choose(replicas, "eu", turn).chosen()))
        .containsExactly(replicas.get(0).peer(), replicas.get(1).peer(), replicas.get(0).peer());
  }

  @Test
  void aCallWaitsForANearReplicaOnlyWhileItsFirstDialIsRecent() {
    Candidate far = replica("us", Link.CONNECTED, 40, 0);
    Candidate idle = replica("eu", Link.IDLE, 0, 0);
    Candidate failed = replica("eu", Link.RETRY, 0, 0);

    assertThat(choose(far, idle)).isEqualTo(new Choice(null, List.of(idle.peer()), true));
    assertThat(choose(far, replica("eu", Link.OVERDUE, 0, 0)).chosen()).isEqualTo(far.peer());
    assertThat(choose(far, failed))
        .isEqualTo(new Choice(far.peer(), List.of(failed.peer()), false));
    assertThat(choose(replica("eu", Link.DOWN, 0, 0)))
        .isEqualTo(new Choice(null, List.of(), false));
  }

  @Test
  void aHealthyReplicaAnywhereIsPreferredToASuspectOne() {
    var hung = new Candidate(SimPeer.numbered(90), "eu", Link.CONNECTED, 1, 0, true);
    var farHung = new Candidate(SimPeer.numbered(91), "us", Link.CONNECTED, 0, 0, true);
    Candidate far = replica("us", Link.CONNECTED, 40, 5);
    Candidate farIdle = replica("us", Link.IDLE, 0, 0);

    assertThat(choose(hung, far).chosen()).isEqualTo(far.peer());
    assertThat(choose(hung, farIdle)).isEqualTo(new Choice(null, List.of(farIdle.peer()), true));
    assertThat(choose(hung, replica("us", Link.OVERDUE, 0, 0)).chosen()).isEqualTo(hung.peer());
    assertThat(choose(farHung, hung).chosen()).isEqualTo(hung.peer());
  }

  @Test
  void theDialsAreBounded() {
    Stream<Candidate> stuck =
        Stream.generate(() -> replica("eu", Link.OVERDUE, 0, 0))
            .limit(ReplicaSelector.MAX_CONNECTED);
    Candidate far = replica("us", Link.CONNECTED, 40, 0);
    assertThat(
            choose(
                    Stream.concat(stuck, Stream.of(far, replica("eu", Link.IDLE, 0, 0)))
                        .toArray(Candidate[]::new))
                .chosen())
        .isEqualTo(far.peer());
    assertThat(
            choose(
                    Stream.generate(() -> replica("eu", Link.IDLE, 0, 0))
                        .limit(500)
                        .toArray(Candidate[]::new))
                .dial())
        .hasSize(ReplicaSelector.MAX_CONNECTED);
  }
}
