package io.kaiku.lab.bench.store;

/**
 * A system and how it stores events.
 *
 * @param syncs whether it syncs before it acknowledges, which the rivals do not by default
 * @param copies the number of servers, each of which stores all events
 */
public record Setup(String system, boolean syncs, int copies) {
  /** The end of the label of a system that does not sync. */
  public static final String UNSYNCED = "-default";

  /** Returns the setup that has a {@link #label}. */
  public static Setup of(String label, int copies) {
    return new Setup(label.replace(UNSYNCED, ""), !label.endsWith(UNSYNCED), copies);
  }

  public boolean isKaiku() {
    return system.equals("kaiku");
  }

  /** Returns the name of the system, marked if it does not sync. */
  public String label() {
    return system + (syncs ? "" : UNSYNCED);
  }

  /** Returns the number of copies that an acknowledgement needs. */
  public int quorum() {
    return (copies / 2) + 1;
  }
}
