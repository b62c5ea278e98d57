package io.kaiku.records.core;

/** The timers of the {@link RecordMachine}. */
public sealed interface RecordTimer {
  /** Ends a round of requests without its slowest servers. */
  record RoundTimeout(long number, int round) implements RecordTimer {}

  /** Starts the renewals that are due. */
  record Renew() implements RecordTimer {}

  /** Replicates the next stored record. */
  record Replicate() implements RecordTimer {}
}
