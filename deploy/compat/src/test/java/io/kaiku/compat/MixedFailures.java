package io.kaiku.compat;

import io.kaiku.compat.probe.FailingMember;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/**
 * Mixes a release with the current build while 300 keys fail. Events may repeat, but none may be
 * skipped, and no step may stall.
 */
final class MixedFailures {
  private static final int ROUND = 10 * FailingMember.KEYS;

  private final Replicas replicas;
  private final Set<String> handled = new HashSet<>();
  private final List<String> faults = new ArrayList<>();
  private int published;

  private MixedFailures(Replicas replicas) {
    this.replicas = replicas;
  }

  /** Returns one line for each fault. */
  static List<String> faults(Build current, Build release) throws Exception {
    try (var replicas = new Replicas(FailingMember.class)) {
      var check = new MixedFailures(replicas);
      check.run(current, release);
      return check.faults;
    }
  }

  private void run(Build current, Build release) throws Exception {
    replicas.startGroup(release);
    ProbeProcess old = replicas.start("a", release);
    ProbeProcess now = replicas.start("c", current);
    now.execute("stored 0");
    block(now);
    takeOver("released majority", old, now);

    // The released keeper is down during this round, so it has to replicate the events.
    replicas.start("b", current).execute("stored " + published);
    replicas.stop("a");
    block(now);
    now.execute("blocked " + FailingMember.KEYS / 2);
    old = replicas.start("a", release);
    takeOver("current majority", old, now);

    // From here on, only the two stores that hold failures are in use.
    replicas.stop("a");
    block(now);
    now.execute("blocked " + FailingMember.KEYS / 2);
    stopConsumer(now);
    replicas.start("b", release);
    old = replicas.start("c", release);
    old.execute("consume");
    finish("rolled back", old);

    // The stores still list the failures of events that the release has handled since.
    replicas.start("b", current);
    now = replicas.start("c", current);
    now.execute("blocked 0");
    publish(now);
    now.execute("consume");
    finish("upgraded again", now);
  }

  private void publish(ProbeProcess replica) throws Exception {
    replica.execute("publish " + published + " " + (published + ROUND));
    published += ROUND;
  }

  /** Publishes a round, of which a current consumer handles every other event. */
  private void block(ProbeProcess now) throws Exception {
    publish(now);
    now.execute("fail");
    now.execute("handled " + ROUND / 2);
    now.execute("lag " + (ROUND - 1));
  }

  /** Starts a released consumer beside the failing one, and then leaves all keys to it. */
  private void takeOver(String phase, ProbeProcess old, ProbeProcess now) throws Exception {
    old.execute("stored " + published);
    now.execute("stored " + published);
    old.execute("consume");
    old.execute("handled " + ROUND / 10);
    stopConsumer(now);
    finish(phase, old);
  }

  private void finish(String phase, ProbeProcess replica) throws Exception {
    replica.execute("lag 0");
    stopConsumer(replica);
    if (handled.size() != published) {
      faults.add(phase + ": " + handled.size() + " of " + published + " events were handled");
    }
  }

  private void stopConsumer(ProbeProcess replica) throws Exception {
    replica.execute("stop");
    Stream.of(replica.printed("handled").getLast().split(" "))
        .filter(number -> !number.isEmpty())
        .forEach(handled::add);
  }
}
