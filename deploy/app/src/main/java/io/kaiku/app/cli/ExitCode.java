package io.kaiku.app.cli;

/** The exit codes of all commands. Keep them consistent with the list in {@code kaiku --help}. */
public final class ExitCode {
  public static final int OK = 0;

  /**
   * The operation failed: for example, a ping was lost, no peer accepted an event, or events were
   * missed.
   */
  public static final int FAILED = 1;

  /** The command line is invalid. */
  public static final int USAGE = 2;

  /** The peer could not start: for example, an address is in use or the key file is unreadable. */
  public static final int START_FAILED = 3;

  /** The remote peer is unreachable. */
  public static final int UNREACHABLE = 4;

  /** A durable event was certainly not stored, so publishing it again is safe. */
  public static final int NOT_STORED = 5;

  /** A durable event or a record's entry may or may not be stored. A retry can duplicate it. */
  public static final int OUTCOME_UNKNOWN = 6;

  private ExitCode() {}
}
