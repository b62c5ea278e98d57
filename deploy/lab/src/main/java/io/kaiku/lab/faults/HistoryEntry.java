package io.kaiku.lab.faults;

import io.kaiku.simkit.DurableHistoryChecker;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * What a participant has done or observed.
 *
 * @param participant a name that differs for each start of a bus
 * @param value a number whose meaning depends on the kind, or 0
 * @param offset the offset of a durable event, the due time of a timer, or 0
 * @param nanos when it was made. On Linux, all processes share the clock of {@link System#nanoTime}
 */
public record HistoryEntry(
    String participant,
    Kind kind,
    Traffic traffic,
    LabEvent event,
    long value,
    long offset,
    long nanos) {
  /** The name of the history file in the directory of a run. */
  public static final String FILE = "history";

  public enum Kind {
    /** Recorded before the event is published, or the call is made. The value is the event's ID. */
    SENT,
    /** The event is stored, or the call has the right response. */
    ACKNOWLEDGED,
    /** The acknowledgement reports a duplicate. */
    DEDUPLICATED,
    /** The event is certainly not stored, or no handler has seen the call. */
    REFUSED,
    /** An operation has failed. The participant's log has the cause. */
    FAILED,
    /**
     * The value is the fencing token, the delay of a timer in ms, or the count in a table's row.
     */
    HANDLED,
    /** A replay has had consecutive events of one sender. The value is the number of the last. */
    REPLAYED,
    /** The value is the number of missed events. */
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
    return new HistoryEntry(participant, kind, Traffic.VISIT, LabEvent.NONE, 0, 0, 0);
  }

  /** Parses the result of {@link #toString}. The offset and the time are optional. */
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
        Long.parseLong(fields[6]),
        fields.length > 7 ? Long.parseLong(fields[7]) : 0,
        fields.length > 8 ? Long.parseLong(fields[8]) : 0);
  }

  /** Returns the events of an entry of the kind {@link Kind#REPLAYED}. */
  public Stream<DurableHistoryChecker.Event> replayed() {
    return LongStream.rangeClosed(event.number(), value)
        .mapToObj(number -> new DurableHistoryChecker.Event(event.sender(), number));
  }

  @Override
  public String toString() {
    String start = participant + " " + kind;
    return equals(of(participant, kind))
        ? start
        : start + " " + traffic + " " + event + " " + value + " " + offset + " " + nanos;
  }
}
