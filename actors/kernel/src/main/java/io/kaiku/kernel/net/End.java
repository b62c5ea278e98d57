package io.kaiku.kernel.net;

import io.kaiku.kernel.error.ErrorCode;

/**
 * Describes how a connection or substream was closed.
 *
 * @param by what caused the close
 * @param code the error code of the reset or close; {@code NO_ERROR} if none was given
 * @param detail a locally generated description for logs; may be empty
 */
public record End(By by, ErrorCode code, String detail) {
  /** The cause of a close. */
  public enum By {
    /** Both sides of a substream finished writing, and all data was received. */
    BOTH,
    /**
     * The local peer closed the connection or substream, because the application requested that or
     * the remote peer violated the protocol or a limit.
     */
    US,
    /** The remote peer closed or reset the connection or substream. */
    PEER,
    /** The underlying connection was lost without either side closing it. */
    NETWORK
  }

  /** The normal end of a substream, after both sides have finished writing. */
  public static final End FINISHED = new End(By.BOTH, ErrorCode.NO_ERROR, "");

  /**
   * Returns whether the substream ended normally. If not, data that was sent but not yet read is
   * lost.
   */
  public boolean finished() {
    return by == By.BOTH;
  }

  /** Returns whether the remote peer or a network failure caused the close. */
  public boolean byRemote() {
    return by == By.PEER || by == By.NETWORK;
  }

  /**
   * Returns a description that can follow "the connection was", such as {@code closed by the remote
   * peer with SHUTDOWN}.
   */
  public String sentence() {
    String how =
        switch (by) {
          case BOTH -> "closed normally";
          case US -> "closed locally";
          case PEER -> "closed by the remote peer";
          case NETWORK -> "lost";
        };
    String with = code.equals(ErrorCode.NO_ERROR) ? "" : " with " + code;
    return how + with + (detail.isEmpty() ? "" : ": " + detail);
  }
}
