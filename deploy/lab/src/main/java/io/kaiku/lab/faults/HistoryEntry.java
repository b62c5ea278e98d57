package io.kaiku.lab.faults;

/**
 * What a participant has done or observed.
 *
 * @param participant a name that differs for each start of a bus
 * @param value the fencing token of a handler call, or the number of missed events
 */
public record HistoryEntry(
    String participant, Kind kind, Traffic traffic, LabEvent event, long value) {
  /** The name of the history file in the directory of a run. */
  public static final String FILE = "history";

  public enum Kind {
    /** Recorded before the event is published, or the call is made. */
    SENT,
    /** The event is stored, or the call has the right response. */
    ACKNOWLEDGED,
    /** The event is certainly not stored, or no handler has seen the call. */
    REFUSED,
    /** An operation has failed. The participant's log has the cause. */
    FAILED,
    HANDLED,
    MISSED,
    /** The participant is about to subscribe to the live topics. */
    JOINING,
    /** The participant is due every event that is sent from now on. */
    JOINED,
    /** The participant is about to close its bus. */
    CLOSING,
    /** The participant is about to get SIGKILL. */
    KILLED,
    /** The only keeper of a site is about to stop. */
    OUTAGE,
    /** The participant's process has got no CPU time for a while. */
    STALLED
  }

  /** Returns an entry that concerns no event. */
  public static HistoryEntry of(String participant, Kind kind) {
    return new HistoryEntry(participant, kind, Traffic.VISIT, LabEvent.NONE, 0);
  }

  /** Parses the result of {@link #toString}. */
  public static HistoryEntry parse(String line) {
    String[] fields = line.split(" ");
    if (fields.length == 2) {
      return of(fields[0], Kind.valueOf(fields[1]));
    }
    return new HistoryEntry(
        fields[0],
        Kind.valueOf(fields[1]),
        Traffic.valueOf(fields[2]),
        new LabEvent(fields[3], Integer.parseInt(fields[4]), Integer.parseInt(fields[5])),
        Long.parseLong(fields[6]));
  }

  @Override
  public String toString() {
    String start = participant + " " + kind;
    return equals(of(participant, kind))
        ? start
        : start + " " + traffic + " " + event + " " + value;
  }
}
