package io.kaiku.durable.core.consume;

import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Objects;
import java.util.SequencedSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Limits the members of a peer that are {@link Joining} at a time. Each set of keepers has its own
 * lane, so keepers that are down delay only their own members. Thread-safe.
 */
public final class JoinQueue {
  /** The turns at a time, at first and while the keepers are slow. */
  static final int MIN_TURNS = 4;

  /** The same after prompt responses. On a long path, few turns would leave the keepers idle. */
  static final int MAX_TURNS = 64;

  private final Map<Set<PeerId>, Lane> lanes = new HashMap<>();

  private static final class Lane {
    final Set<PeerId> keepers;
    final Set<Place> joining = new HashSet<>();
    final SequencedSet<Place> waiting = new LinkedHashSet<>();
    int turns = MIN_TURNS;
    long leastRoundTripMs = Long.MAX_VALUE;

    Lane(Set<PeerId> keepers) {
      this.keepers = keepers;
    }

    void admit() {
      while (joining.size() < turns && !waiting.isEmpty()) {
        Place next = waiting.removeFirst();
        joining.add(next);
        next.wakeUp.run();
      }
    }
  }

  /** The place of one member, which it takes whenever it joins. */
  public final class Place {
    private final Runnable wakeUp;
    private @Nullable Lane lane;

    private Place(Runnable wakeUp) {
      this.wakeUp = wakeUp;
    }

    /** Takes a turn, or a place at the end of the queue. */
    void enter(Collection<PeerId> keepers) {
      synchronized (JoinQueue.this) {
        lane = lanes.computeIfAbsent(new HashSet<>(keepers), Lane::new);
        (lane.joining.size() < lane.turns ? lane.joining : lane.waiting).add(this);
      }
    }

    boolean isFor(Collection<PeerId> keepers) {
      synchronized (JoinQueue.this) {
        return lane != null && lane.keepers.equals(new HashSet<>(keepers));
      }
    }

    void moveToFront() {
      synchronized (JoinQueue.this) {
        if (lane != null && lane.waiting.contains(this)) {
          lane.waiting.addFirst(this);
        }
      }
    }

    boolean hasTurn() {
      synchronized (JoinQueue.this) {
        return lane != null && lane.joining.contains(this);
      }
    }

    /**
     * Returns the least round trip that any member in the queue has reported. One that has started
     * in a rush knows only the long ones.
     */
    long leastRoundTripMs(long ownMs) {
      synchronized (JoinQueue.this) {
        Lane current = Objects.requireNonNull(lane);
        current.leastRoundTripMs = Math.min(current.leastRoundTripMs, ownMs);
        return current.leastRoundTripMs;
      }
    }

    /** Adds a turn after a prompt response, and otherwise halves the turns. */
    void adapt(boolean isPrompt) {
      synchronized (JoinQueue.this) {
        Lane current = Objects.requireNonNull(lane);
        current.turns =
            Math.clamp(isPrompt ? current.turns + 1 : current.turns / 2, MIN_TURNS, MAX_TURNS);
        current.admit();
      }
    }

    /** Ends the turn or the wait, if there is one. Call it also when the member's actor ends. */
    public void leave() {
      synchronized (JoinQueue.this) {
        if (lane == null) {
          return;
        }
        lane.waiting.remove(this);
        lane.joining.remove(this);
        lane.admit();
        if (lane.joining.isEmpty()) {
          lanes.remove(lane.keepers);
        }
        lane = null;
      }
    }
  }

  /**
   * Returns a place for a member.
   *
   * @param wakeUp sends it {@link SubscriptionMember.WakeUp}, without blocking or running it
   */
  public Place placeFor(Runnable wakeUp) {
    return new Place(wakeUp);
  }
}
