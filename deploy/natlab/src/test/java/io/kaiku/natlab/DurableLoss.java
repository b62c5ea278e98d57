package io.kaiku.natlab;

import static io.kaiku.natlab.DurableNode.CLIENTS;
import static io.kaiku.natlab.DurableNode.KEEPER_AP;
import static io.kaiku.natlab.DurableNode.KEEPER_EU;
import static io.kaiku.natlab.DurableNode.KEEPER_US;

import java.io.IOException;
import java.util.List;

/**
 * The faults that destroy acknowledged events. The loss must be reported, and all guarantees must
 * hold for the events that follow.
 */
final class DurableLoss {
  private static final String DIVERGED = "has applied entries that its group's log no longer has";

  private DurableLoss() {}

  /** Applies a fault of the store to a lone keeper. The clients keep running. */
  static void damageOnlyCopy(DurableTrial trial, DurableFault fault) throws IOException {
    DurableCluster cluster = trial.cluster;

    trial.allowOutage();
    if (fault == DurableFault.STORE_RESTORED) {
      fault.backUp(cluster);
    }
    trial.publishUntil(0.2);
    trial.awaitCommitted();
    trial.pause();
    trial.awaitSettled();
    trial.check(cluster.history.judgeSubscription());
    cluster.kill(cluster.keepers);
    cluster.forgetHistory();
    fault.damage(cluster);
    cluster.start(cluster.keepers);
    trial.resume();
    if (fault == DurableFault.BITS_FLIPPED) {
      // The scrubber takes a day for a pass, so a replay must find the damage.
      cluster.on(KEEPER_EU).send("replay");
      trial.awaitLogged(cluster.keepers, "are damaged");
      trial.awaitUnavailable(KEEPER_EU);
    } else if (fault == DurableFault.STORE_WIPED) {
      // An empty keeper cannot tell that it has had events, so it begins a new topic.
      trial.awaitLogged(CLIENTS, "has returned with another store");
      return;
    } else {
      trial.awaitLogged(cluster.keepers, "acknowledged events");
    }
    cluster.on(KEEPER_EU).send("keeper give-up");
  }

  /**
   * Stores events only in eu and us, rolls back eu, and lets eu and ap go on without us. The
   * clients are restarted, so that only us knows of those events when it returns.
   */
  static void rollBackWhileOtherCopyIsAway(DurableTrial trial) throws IOException {
    DurableCluster cluster = trial.cluster;
    List<DurableNode> majority = List.of(KEEPER_EU, KEEPER_AP);
    List<DurableNode> witness = List.of(KEEPER_US);
    trial.allowOutage();
    cluster.kill(List.of(KEEPER_AP));
    StoreDamage.backUp(cluster, KEEPER_EU, cluster.volumeOf(KEEPER_EU));
    trial.publishUntil(0.2);
    trial.awaitCommitted();
    cluster.kill(List.of(KEEPER_EU, KEEPER_US));
    cluster.kill(CLIENTS);
    cluster.forgetHistory();
    StoreDamage.rollBack(cluster.volumeOf(KEEPER_EU));
    cluster.start(majority);
    cluster.start(CLIENTS);
    trial.awaitAllWorking();

    cluster.start(witness);
    trial.awaitLogged(witness, DIVERGED);
    trial.awaitLogged(majority, "acknowledged events may be missing");
    trial.awaitAllWorking();

    cluster.stop(KEEPER_US);
    StoreDamage.wipe(cluster.volumeOf(KEEPER_US));
    cluster.start(witness);
  }
}
