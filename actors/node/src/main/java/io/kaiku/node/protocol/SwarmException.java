package io.kaiku.node.protocol;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.swarm.dial.DialFailure;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import org.jspecify.annotations.Nullable;

/** The failure of a swarm operation. It completes a {@code CompletionStage} and is never thrown. */
public abstract sealed class SwarmException extends Exception {

  private final String problem;
  private final @Nullable String remedy;

  private SwarmException(String problem, @Nullable String remedy) {
    super(remedy == null ? problem : problem + "; " + remedy, null, false, false);
    this.problem = problem;
    this.remedy = remedy;
  }

  /** Returns the message without its remedy. */
  public String problem() {
    return problem;
  }

  /** Returns what the user can do about the failure, if that is known. */
  public Optional<String> remedy() {
    return Optional.ofNullable(remedy);
  }

  /** Returns the cause of a {@link CompletionException}, or any other failure unchanged. */
  public static Throwable causeOf(Throwable failure) {
    return failure instanceof CompletionException wrapped && wrapped.getCause() != null
        ? wrapped.getCause()
        : failure;
  }

  /** The peer is not connected, and the operation does not dial. */
  public static final class NotConnected extends SwarmException {
    public NotConnected(PeerId peer) {
      super("there is no connection to " + peer, null);
    }
  }

  /**
   * The only connection to the peer is a limited relay connection, and the caller has not allowed
   * such connections.
   */
  public static final class OnlyLimited extends SwarmException {
    public OnlyLimited(PeerId peer) {
      super(
          peer + " is reachable only through a relay that limits time and bytes",
          "use openLimited(...) if those limits are acceptable, or a relay that trusts one of"
              + " the two peers (kaiku.relay.serve.trusted)");
    }
  }

  /**
   * A dial has failed. The {@link DialFailure} has the error of each address, and the time after
   * which a retry is useful.
   */
  public static final class DialFailed extends SwarmException {
    private final DialFailure failure;

    public DialFailed(DialFailure failure) {
      super(failure.problem(), failure.remedy());
      this.failure = failure;
    }

    public DialFailure failure() {
      return failure;
    }
  }

  /** A local access rule or resource limit has rejected the connection or substream. */
  public static final class NotAllowed extends SwarmException {
    private final Reason reason;

    public NotAllowed(PeerId peer, Reason reason) {
      super("a connection to " + peer + " is not allowed: " + reason.detail(), null);
      this.reason = reason;
    }

    /**
     * Returns the error code to send to the remote peer, and a description of the rule or limit
     * that caused the rejection.
     */
    public Reason reason() {
      return reason;
    }
  }

  /** The peer is stopping, or its swarm actor was restarted during the operation. */
  public static final class Interrupted extends SwarmException {
    /**
     * Creates the exception for an operation that was interrupted because the local peer is
     * stopping or its swarm actor was restarted.
     *
     * @param operation names the operation in the message, such as {@code "a dial"}
     */
    public Interrupted(String operation) {
      super(
          operation + " was interrupted: the peer is stopping, or its swarm was restarted",
          "try again");
    }
  }
}
