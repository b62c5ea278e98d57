package io.kaiku.node.carrier.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.kaiku.node.carrier.core.StreamRecovery.Action;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

/**
 * Drives {@link StreamRecovery} with random events, in a model of the sender that performs its
 * actions.
 */
class StreamRecoveryPropertyTest {

  private static final int WINDOW = 100;
  private static final End LOST = new End(End.By.NETWORK, ErrorCode.NO_ERROR, "");
  private static final End RESET = new End(End.By.PEER, ErrorCode.NO_ERROR, "");
  private static final List<End> ENDS =
      List.of(
          LOST,
          RESET,
          End.FINISHED,
          new End(End.By.PEER, ErrorCode.SUPPLANTED, ""),
          new End(End.By.US, ErrorCode.SUPPLANTED, ""));

  @Test
  void linkKeepsItsInvariantsAndRecoversWhenFailuresStop() {
    for (long seed = 0; seed < 500; seed++) {
      Model model = new Model(seed);
      for (int step = 0; step < 200; step++) {
        model.randomStep();
      }
      model.heal();
      model.check(model.phase == Phase.OPEN && model.up, "the link is open and the peer is up");
      model.check(!model.staleInbound, "the peer was made to send its state again");
    }
  }

  @Test
  void backOffDoublesUntilThePeerIsUnreachableAndActivityResetsIt() {
    StreamRecovery<Integer> recovery = new StreamRecovery<>();
    recovery.start();
    List<Long> delays = new ArrayList<>();
    for (int failure = 1; failure <= 8; failure++) {
      if (failure > 1) {
        recovery.onRetryTimer();
      }
      List<Action> actions = recovery.onOpenFailed(true);
      assertThat(actions.contains(Action.REPORT_DOWN)).isEqualTo(failure >= 7);
      assertThat(actions.contains(Action.REPORT_UNREACHABLE)).isEqualTo(failure == 7);
      delays.add(recovery.retryDelayMs());
    }
    assertThat(delays).containsExactly(100L, 200L, 400L, 800L, 1_600L, 3_200L, 5_000L, 5_000L);

    assertThat(recovery.onPeerActive()).containsExactly(Action.OPEN);
    recovery.onOpenFailed(true);
    assertThat(recovery.retryDelayMs()).isEqualTo(100);
  }

  @Test
  void linkIsSuspendedOnlyWhileItWaitsForAConnection() {
    StreamRecovery<Integer> recovery = opened();

    assertThat(recovery.onEnded(LOST, true, 0)).containsExactly(Action.RETRANSMIT, Action.OPEN);
    assertThat(recovery.isSuspended()).as("while it moves to another connection").isFalse();
    assertThat(recovery.onOpenFailed(false)).isEmpty();
    assertThat(recovery.isSuspended()).isTrue();
    assertThat(recovery.onConnectionAdded(true)).containsExactly(Action.OPEN);
    assertThat(recovery.isSuspended()).isFalse();
  }

  @Test
  void oversizedFrameIsResentOnlyOnce() {
    StreamRecovery<Integer> recovery = opened();
    List<Integer> dropped = new ArrayList<>();
    List<Integer> sizes = List.of(1, WINDOW + 1, WINDOW);

    assertThat(recovery.framesToResend(sizes, size -> size, dropped::add)).isEqualTo(sizes);
    assertThat(recovery.framesToResend(sizes, size -> size, dropped::add))
        .containsExactly(1, WINDOW);
    assertThat(dropped).containsExactly(WINDOW + 1);
  }

  private static StreamRecovery<Integer> opened() {
    StreamRecovery<Integer> recovery = new StreamRecovery<>();
    recovery.start();
    recovery.onOpened(WINDOW, false, true, 0);
    return recovery;
  }

  /** The event that the modelled sender is waiting for. */
  private enum Phase {
    OPENING,
    OPEN,
    PROBING,
    BACKING_OFF,
    PARKED
  }

  private static final class Model {
    final StreamRecovery<Integer> recovery = new StreamRecovery<>();
    final long seed;
    final SplittableRandom random;
    Phase phase = Phase.PARKED;
    int attempt;
    long nowMs;
    boolean up = true;
    boolean retaining;
    boolean relayed;
    boolean migrating;
    boolean awaitingResume;
    boolean downOwed;
    boolean staleInbound;

    Model(long seed) {
      this.seed = seed;
      this.random = new SplittableRandom(seed);
      perform(recovery.start());
    }

    /**
     * Applies one random event. With an even seed, attempts fail so often that the peer becomes
     * unreachable.
     */
    void randomStep() {
      nowMs += random.nextInt(3_000);
      switch (random.nextInt(12)) {
        case 0 -> {
          perform(recovery.onInboundOpened());
          check(!downOwed, "PeerDown precedes the first message of an inbound substream");
        }
        case 1 -> perform(recovery.onPeerActive());
        case 2 -> perform(recovery.onConnectionAdded(random.nextBoolean()));
        case 3 -> perform(recovery.onMigrationTimer());
        default -> advance(random.nextInt(10) < (seed % 2 == 0 ? 1 : 7));
      }
    }

    void heal() {
      for (int step = 0; step < 3 && phase != Phase.OPEN; step++) {
        advance(true);
      }
    }

    /** Delivers the event that the modelled sender is waiting for. */
    private void advance(boolean opens) {
      check(recovery.isCurrent(attempt), "the awaited event belongs to the current attempt");
      switch (phase) {
        case OPENING -> {
          if (opens) {
            retaining = random.nextBoolean();
            relayed = random.nextBoolean();
            perform(
                recovery.onOpened(retaining ? WINDOW : 0, relayed, random.nextBoolean(), nowMs));
          } else {
            failOpen(random.nextBoolean());
          }
        }
        case OPEN -> end(ENDS.get(random.nextInt(ENDS.size())));
        case PROBING -> perform(recovery.onProbed(random.nextBoolean()));
        case BACKING_OFF -> perform(recovery.onRetryTimer());
        case PARKED -> perform(recovery.onConnectionAdded(true));
      }
    }

    private void failOpen(boolean connected) {
      phase = Phase.PARKED;
      perform(recovery.onOpenFailed(connected));
      check(phase == Phase.BACKING_OFF || !connected, "a connected peer is always retried");
    }

    private void end(End end) {
      boolean mustResume = migrating || (retaining && end.equals(LOST));
      boolean mustBreak = !migrating && (!retaining || end.equals(RESET));
      List<Action> actions = recovery.onEnded(end, random.nextInt(4) == 0, nowMs);
      check(!mustResume || actions.equals(List.of(Action.RETRANSMIT, Action.OPEN)), "it resumes");
      check(!mustBreak || actions.contains(Action.BREAK), "it breaks");
      perform(actions);
    }

    private void perform(List<Action> actions) {
      for (Action action : actions) {
        switch (action) {
          case OPEN -> {
            check(phase != Phase.OPENING, "one attempt runs at a time");
            check(phase != Phase.OPEN || actions.contains(Action.RETRANSMIT), "one stream is open");
            check(!downOwed, "PeerDown is reported before a broken link reopens");
            await(Phase.OPENING);
          }
          case START_WRITING -> {
            check(up && !awaitingResume, "the protocol is notified before frames are written");
            phase = Phase.OPEN;
          }
          case SCHEDULE_RETRY -> {
            check(recovery.retryDelayMs() >= 100, "retries are spaced");
            check(recovery.retryDelayMs() <= 5_000, "the back-off is bounded");
            await(Phase.BACKING_OFF);
          }
          case PROBE -> phase = Phase.PROBING;
          case MIGRATE -> {
            check(phase == Phase.OPEN && relayed && !migrating, "a relayed stream migrates once");
            migrating = true;
          }
          case RESET -> check(migrating, "only a migration resets the substream");
          case RETRANSMIT -> {
            migrating = false;
            awaitingResume = true;
          }
          case REPORT_RESUMED -> {
            check(awaitingResume, "a resume follows a retransmission");
            awaitingResume = false;
          }
          case BREAK -> {
            downOwed = true;
            staleInbound = true;
          }
          case REPORT_UNREACHABLE -> check(actions.contains(Action.REPORT_DOWN), "it goes down");
          case MARK_INBOUND -> staleInbound = true;
          case RESET_INBOUND -> staleInbound = false;
          case REPORT_DOWN -> {
            up = false;
            downOwed = false;
          }
          case REPORT_UP -> up = true;
        }
      }
    }

    private void await(Phase next) {
      check(!recovery.isCurrent(attempt), "the events of the previous attempt are stale");
      attempt = recovery.attempt();
      phase = next;
    }

    void check(boolean holds, String invariant) {
      if (!holds) {
        throw new AssertionError("seed " + seed + " violates: " + invariant);
      }
    }
  }
}
