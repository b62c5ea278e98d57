package io.kaiku.trust;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.node.metrics.Counters;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Counts the denials of a policy, and logs each distinct one once in ten minutes. The log of an
 * audit thus lists the lines that the policy lacks. Thread-safe.
 */
final class DenialLog implements Authorizer.Observer {
  private static final Logger LOG = LoggerFactory.getLogger("io.kaiku.access");
  private static final long INTERVAL_MS = 600_000;

  /** The most lines in one interval, because remote peers choose the names in them. */
  private static final int MAX_LINES = 2_000;

  private final Counters counters;
  private final LongSupplier clock;
  private final Map<Denial, Boolean> logged = new LinkedHashMap<>();
  private long intervalStartMs;

  DenialLog(Counters counters, LongSupplier clock) {
    this.counters = counters;
    this.clock = clock;
    this.intervalStartMs = clock.getAsLong();
  }

  @Override
  public void onDenied(Denial denial, boolean isEnforced) {
    counters.count(isEnforced ? "access.denied" : "access.audited");
    if (isNew(denial, isEnforced)) {
      LOG.atWarn()
          .addKeyValue("event", isEnforced ? "access.denied" : "access.audited")
          .addKeyValue("service", denial.subject())
          .log("{}: {}", isEnforced ? "denied" : "allowed only in audit mode", denial.text());
    }
  }

  private synchronized boolean isNew(Denial denial, boolean isEnforced) {
    long nowMs = clock.getAsLong();
    if (nowMs - intervalStartMs >= INTERVAL_MS) {
      intervalStartMs = nowMs;
      logged.clear();
    }
    return logged.size() < MAX_LINES
        && !Boolean.valueOf(isEnforced).equals(logged.put(denial, isEnforced));
  }
}
