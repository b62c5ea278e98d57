package io.kaiku.streams;

/**
 * A read or write of a shared record, from the artifact {@code kaiku-records}, has failed.
 *
 * <p>This class extends {@link KaikuException.Unanswered} so that an exhaustive {@code switch} over
 * {@code KaikuException} needs no case for it.
 */
public final class RecordException extends KaikuException.Unanswered {
  private static final long serialVersionUID = 1;

  private final boolean isPending;

  /** Creates the exception from a description of the problem and its remedy. */
  public RecordException(String problem, String remedy, boolean isPending) {
    super("kaiku.records", problem, remedy);
    this.isPending = isPending;
  }

  /**
   * Returns whether a write may take effect although no majority of the servers has acknowledged
   * it. Repeating {@code write} is then harmless, but repeating {@code add} may count twice.
   * Otherwise the operation has had no effect.
   */
  public boolean isPending() {
    return isPending;
  }
}
