package io.kaiku.streams.internal.cluster;

import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.cluster.Term;
import java.util.Objects;
import java.util.regex.Pattern;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the application's work for each term of a leader or of an owner of keys. */
public final class TermWorker implements RunningOwner.Duty {
  private static final Logger LOG = LoggerFactory.getLogger(Owner.class);
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._:@-]{0,127}");
  private static final Backoff RESTARTS = new Backoff(1_000, 30_000);

  private final String site;
  private final Term.Work work;
  private final Counters counters;
  private final LogThrottle failureLog = new LogThrottle();

  private TermWorker(String site, Term.Work work, Counters counters) {
    this.site = site;
    this.work = work;
    this.counters = counters;
  }

  /** Starts an owner. */
  public static Owner start(Peer peer, OwnedName name, Scope scope, Term.Work work) {
    if (!NAME.matcher(name.name()).matches()) {
      throw new KaikuException.Misconfigured(
          "name",
          "\"" + name.name() + "\" is not a valid name",
          "use 1 to 128 letters, digits and the characters . _ : @ -");
    }
    var worker =
        new TermWorker(
            scope.siteFor(peer.dataCentre(peer.id())),
            Objects.requireNonNull(work, "work"),
            peer.counters("cluster"));
    return new RunningOwner(peer, name, worker).start();
  }

  @Override
  public String site() {
    return site;
  }

  @Override
  public void serve(RunningTerm term) {
    Thread thread = Thread.currentThread();
    term.onEnd(thread::interrupt);
    term.onOverdue(
        () -> {
          if (thread.isAlive()
              && term.isLeased()
              && failureLog.record(1, System.nanoTime() / 1_000_000) > 0) {
            LOG.warn(
                "the successor of {} waits, because its work has not returned ten seconds after it"
                    + " was interrupted",
                term);
          }
        });
    for (int failures = 0; term.isValid(); failures++) {
      long pauseMs = attempt(term) ? Long.MAX_VALUE : RESTARTS.delayMs(failures);
      // The work may have left its own interrupt behind.
      var unused = Thread.interrupted();
      var unusedEnd = term.awaitEnd(pauseMs);
    }
  }

  private boolean attempt(RunningTerm term) {
    try {
      work.run(term);
      return true;
    } catch (Exception | Error e) {
      if (term.isValid()) {
        counters.count("term.work_failed");
        if (failureLog.record(1, System.nanoTime() / 1_000_000) > 0) {
          LOG.error("the work of {} has failed, and runs again after a pause", term, e);
        }
      } else {
        LOG.debug("the work of {} has thrown at its end", term, e);
      }
      return false;
    }
  }
}
