package io.kaiku.lab.bench.durable;

/**
 * A system and how it stores events.
 *
 * @param syncs whether it syncs before it acknowledges, which the rivals do not by default
 * @param copies the number of servers, each of which stores all events
 */
public record Setup(DurableSystem system, boolean syncs, int copies) {
  /** Returns the name of the system, marked if it does not sync. */
  public String label() {
    return system.label() + (syncs ? "" : "-default");
  }

  /** Returns the number of copies that an acknowledgement needs. */
  int quorum() {
    return (copies / 2) + 1;
  }
}
