package io.kaiku.streams;

import io.kaiku.kernel.text.Printable;
import io.kaiku.streams.internal.Headers;
import java.util.Arrays;
import java.util.Collections;
import java.util.Map;
import java.util.TreeMap;

/**
 * A request or an RPC has failed. A handler throws it to send a structured error to its caller:
 *
 * <pre>{@code
 * throw new CallException(CallException.Code.NOT_FOUND, "no such article", Map.of("sku", sku));
 * }</pre>
 *
 * <p>Any other exception of a handler is logged by the server, and reaches the caller only as
 * {@link Code#INTERNAL}. So does the failure of a call that the handler has made itself.
 */
public sealed class CallException extends KaikuException.Unanswered {
  private static final long serialVersionUID = 1;

  private final Code code;
  private final String description;
  private final TreeMap<String, String> details;
  private final String operation;
  private final String server;
  private final boolean mayHaveRun;

  /** The kind of a failure. The names and numbers are those of gRPC, so the list does not grow. */
  public enum Code {
    /** The caller has cancelled the call. */
    CANCELLED(1),
    /** The server has sent a code that is not in this list. */
    UNKNOWN(2),
    /** The request is invalid, or cannot be decoded. */
    INVALID_ARGUMENT(3),
    /** The call has not ended in time. */
    DEADLINE_EXCEEDED(4),
    /** Something that the request names does not exist. */
    NOT_FOUND(5),
    /** Something that the request would create exists. */
    ALREADY_EXISTS(6),
    /** The caller may not make this call. */
    PERMISSION_DENIED(7),
    /** A limit on size or on the number of calls was reached. */
    RESOURCE_EXHAUSTED(8),
    /** The system is not in the state that the request needs. */
    FAILED_PRECONDITION(9),
    /** The call conflicted with another. */
    ABORTED(10),
    /** An argument is beyond its valid range. */
    OUT_OF_RANGE(11),
    /** The service has no such method. */
    UNIMPLEMENTED(12),
    /** The handler has failed, or its response cannot be decoded. */
    INTERNAL(13),
    /** No replica could be reached, or the connection was lost during the call. */
    UNAVAILABLE(14),
    /** Data has been lost for good. */
    DATA_LOSS(15),
    /** The request lacks the application's credentials. */
    UNAUTHENTICATED(16);

    private final int number;

    Code(int number) {
      this.number = number;
    }

    /** Returns the code with a number, or {@link #UNKNOWN}. */
    public static Code of(int number) {
      return Arrays.stream(values())
          .filter(code -> code.number == number)
          .findFirst()
          .orElse(UNKNOWN);
    }

    /** Returns the number on the wire. */
    public int number() {
      return number;
    }
  }

  /** No peer provides the service, or none can be reached. No handler has seen the call. */
  public static final class NoResponders extends CallException {
    private static final long serialVersionUID = 1;

    /** Creates the exception for an operation, such as {@code "request to prices"}. */
    public NoResponders(String operation, String description) {
      super(operation, Code.UNAVAILABLE, description, Map.of(), "", false);
    }
  }

  /**
   * Creates an error for a handler to throw. Up to 2,048 characters of the description are sent.
   */
  public CallException(Code code, String description) {
    this(code, description, Map.of());
  }

  /**
   * Creates an error with details that the caller's code can read.
   *
   * @param details as for the headers of a call: up to 64 entries and 16 KiB, with names in lower
   *     case
   */
  public CallException(Code code, String description, Map<String, String> details) {
    this("", code, description, Headers.merge(Map.of(), details), "", true);
  }

  /**
   * Creates the failure that a caller sees.
   *
   * @param operation such as {@code "request to prices"}
   * @param server the peer ID of the replica, or an empty string
   */
  public CallException(
      String operation,
      Code code,
      String description,
      Map<String, String> details,
      String server,
      boolean mayHaveRun) {
    super(
        "kaiku.services",
        (operation.isEmpty()
                ? ""
                : operation + (server.isEmpty() ? "" : " at " + server) + " failed with ")
            + code
            + ": "
            + Printable.replaceControls(description, ' '),
        remedyOf(code, mayHaveRun));
    this.operation = operation;
    this.code = code;
    this.description = description;
    this.details = new TreeMap<>(details);
    this.server = server;
    this.mayHaveRun = mayHaveRun;
  }

  /** Returns the kind of the failure. */
  public Code code() {
    return code;
  }

  /**
   * Returns the description as the server or Kaiku has given it. It may be any text of a remote
   * peer.
   */
  public String description() {
    return description;
  }

  /** Returns the details that the handler has given. */
  public Map<String, String> details() {
    return Collections.unmodifiableMap(details);
  }

  /**
   * Returns the call that has failed, or an empty string if a handler has created this exception.
   */
  public String operation() {
    return operation;
  }

  /** Returns the peer ID of the replica that was tried last, or an empty string. */
  public String server() {
    return server;
  }

  /** Returns false if no handler has seen the call, so that repeating it is safe in any case. */
  public boolean mayHaveRun() {
    return mayHaveRun;
  }

  private static String remedyOf(Code code, boolean mayHaveRun) {
    return switch (code) {
      case UNAVAILABLE ->
          mayHaveRun
              ? "declare the call idempotent if it may be repeated at another replica"
              : "check that the service runs in the same network under this name, or wait for"
                  + " ready()";
      case DEADLINE_EXCEEDED -> "raise the timeout, or make the handler faster";
      case PERMISSION_DENIED -> "add this peer to the service's callers";
      case RESOURCE_EXHAUSTED -> "make fewer or smaller calls, or raise the limit";
      case UNIMPLEMENTED -> "upgrade the server, or give the method a version with RpcMethod.since";
      case INTERNAL -> "see the log of the server, or compare the codecs and classes of both sides";
      case FAILED_PRECONDITION ->
          mayHaveRun
              ? "handle this code in the caller"
              : "start a server that declares the caller's types, and give unrelated services"
                  + " different names";
      default -> "handle this code in the caller";
    };
  }
}
