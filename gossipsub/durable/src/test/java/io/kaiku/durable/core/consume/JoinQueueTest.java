package io.kaiku.durable.core.consume;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class JoinQueueTest {
  private static final List<PeerId> KEEPERS = List.of(SimPeer.numbered(1), SimPeer.numbered(2));

  private final JoinQueue queue = new JoinQueue();
  private final List<JoinQueue.Place> places = new ArrayList<>();
  private final List<Integer> woken = new ArrayList<>();

  private boolean enter(List<PeerId> keepers) {
    int index = places.size();
    places.add(queue.placeFor(() -> woken.add(index)));
    places.getLast().enter(keepers);
    return places.getLast().hasTurn();
  }

  private void fill() {
    for (int i = 0; i < JoinQueue.MIN_TURNS; i++) {
      assertThat(enter(KEEPERS)).isTrue();
    }
  }

  @Test
  void aTurnPassesOnceToTheFirstMemberThatStillWaits() {
    fill();
    for (int i = 0; i < 3; i++) {
      assertThat(enter(KEEPERS.reversed())).isFalse();
    }
    places.get(JoinQueue.MIN_TURNS).leave();
    assertThat(woken).isEmpty();

    places.getFirst().leave();
    places.getFirst().leave();

    assertThat(woken).containsExactly(JoinQueue.MIN_TURNS + 1);
    assertThat(places.get(JoinQueue.MIN_TURNS + 1).hasTurn()).isTrue();
    assertThat(places.getLast().hasTurn()).isFalse();
  }

  @Test
  void promptResponsesAddTurnsAndASlowOneHalvesThem() {
    for (int i = 0; i < 3 * JoinQueue.MAX_TURNS; i++) {
      enter(KEEPERS);
    }
    for (int i = 0; i < 2 * JoinQueue.MAX_TURNS; i++) {
      places.getFirst().adapt(true);
    }
    assertThat(places).filteredOn(JoinQueue.Place::hasTurn).hasSize(JoinQueue.MAX_TURNS);

    places.getFirst().adapt(false);
    places.subList(0, JoinQueue.MAX_TURNS).forEach(JoinQueue.Place::leave);

    assertThat(places).filteredOn(JoinQueue.Place::hasTurn).hasSize(JoinQueue.MAX_TURNS / 2);
  }

  @Test
  void anUrgentMemberGetsTheNextTurn() {
    fill();
    enter(KEEPERS);
    enter(KEEPERS);

    places.getLast().moveToFront();
    places.getFirst().leave();

    assertThat(woken).containsExactly(places.size() - 1);
  }

  @Test
  void membersOfOtherKeepersDoNotWait() {
    fill();

    assertThat(enter(List.of(SimPeer.numbered(3)))).isTrue();
  }

  @Test
  void theLeastRoundTripIsSharedUntilTheQueueIsEmpty() {
    fill();
    assertThat(places.getFirst().leastRoundTripMs(5)).isEqualTo(5);
    assertThat(places.getLast().leastRoundTripMs(900)).isEqualTo(5);

    places.forEach(JoinQueue.Place::leave);
    enter(KEEPERS);

    assertThat(places.getLast().leastRoundTripMs(80)).isEqualTo(80);
  }
}
