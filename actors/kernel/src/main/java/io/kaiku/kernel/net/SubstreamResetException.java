package io.kaiku.kernel.net;

import io.kaiku.kernel.error.ErrorCode;

/**
 * Signals that a substream ended abnormally, because it was reset or its connection was closed.
 *
 * <p>The exception has no stack trace, because a remote peer controls how often it is created.
 */
public final class SubstreamResetException extends Exception {

  private final End end;

  /** Creates an exception for a substream that ended in the given way. */
  public SubstreamResetException(End end) {
    super("the substream was " + end.sentence(), null, false, false);
    this.end = end;
  }

  /**
   * Creates an exception that resets a substream with the given code. Fail the stream that writes
   * to the substream, or the one that reads from it, with this exception.
   *
   * @param code the error code to send to the remote peer
   * @param detail a description for the local log, which is not sent
   */
  public SubstreamResetException(ErrorCode code, String detail) {
    this(new End(End.By.US, code, detail));
  }

  /** Returns how the substream ended. */
  public End end() {
    return end;
  }

  /** Returns the libp2p error code of the reset. */
  public ErrorCode code() {
    return end.code();
  }

  /** Returns whether the remote peer or a network failure ended the substream. */
  public boolean byRemote() {
    return end.byRemote();
  }

  /**
   * Returns the code with which a failure resets a substream: its {@link #code} if it is of this
   * class, and otherwise {@code NO_ERROR}.
   */
  public static ErrorCode codeOf(Throwable failure) {
    return failure instanceof SubstreamResetException reset ? reset.code() : ErrorCode.NO_ERROR;
  }
}
