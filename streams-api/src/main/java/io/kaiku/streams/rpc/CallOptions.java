package io.kaiku.streams.rpc;

import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.Headers;
import java.time.Duration;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The options of a request, or of the calls of an RPC client. Immutable. Invalid arguments cause a
 * {@link KaikuException.Misconfigured}.
 *
 * <pre>{@code
 * CallOptions options = CallOptions.defaults().withTimeout(Duration.ofSeconds(1)).withContext("tenant", "acme");
 * }</pre>
 */
public final class CallOptions {
  private static final CallOptions DEFAULTS =
      new CallOptions(null, Map.of(), Map.of(), false, false, "");

  final @Nullable Duration timeout;
  final Map<String, String> headers;
  final Map<String, String> context;
  final boolean idempotent;
  final boolean resumable;
  final String target;

  private CallOptions(
      @Nullable Duration timeout,
      Map<String, String> headers,
      Map<String, String> context,
      boolean idempotent,
      boolean resumable,
      String target) {
    this.timeout = timeout;
    this.headers = headers;
    this.context = context;
    this.idempotent = idempotent;
    this.resumable = resumable;
    this.target = target;
  }

  /**
   * Returns the defaults: the timeout of {@code kaiku.services.timeout}, no headers, and any
   * replica.
   */
  public static CallOptions defaults() {
    return DEFAULTS;
  }

  /**
   * Returns a copy with a timeout for each whole call. Without one, a streaming call has no
   * deadline. A call that is made in a handler also ends at the deadline of that handler's call.
   */
  public CallOptions withTimeout(Duration limit) {
    if (!limit.isPositive()) {
      throw new KaikuException.Misconfigured(
          "timeout", "the timeout is " + limit, "use a positive one");
    }
    return new CallOptions(limit, headers, context, idempotent, resumable, target);
  }

  /**
   * Returns a copy with a header that is sent with each call. A call may have 64, of 16 KiB
   * together.
   *
   * @param name an HTTP field name, which is converted to lower case
   */
  public CallOptions withHeader(String name, String value) {
    return new CallOptions(
        timeout,
        Headers.merge(headers, Map.of(name, value)),
        context,
        idempotent,
        resumable,
        target);
  }

  /**
   * Returns a copy with a header that is sent once for many calls, such as a token or a tenant. The
   * handler sees it like any other. The context has its own limits of 64 headers and 16 KiB.
   */
  public CallOptions withContext(String name, String value) {
    return new CallOptions(
        timeout,
        headers,
        Headers.merge(context, Map.of(name, value)),
        idempotent,
        resumable,
        target);
  }

  /**
   * Returns a copy whose calls are repeated at another replica if the first has failed without a
   * response.
   */
  public CallOptions withIdempotent(boolean mayRepeat) {
    return new CallOptions(timeout, headers, context, mayRepeat, resumable, target);
  }

  /**
   * Returns a copy whose calls continue when their connection is lost or replaced, which suits long
   * streams. Each call takes two more round trips to start, and a server that has crashed is
   * noticed only at the deadline or after {@code kaiku.resume.timeout}. A server without {@code
   * kaiku.services.resumable} gets plain calls.
   */
  public CallOptions withResumable(boolean outlivesConnection) {
    return new CallOptions(timeout, headers, context, idempotent, outlivesConnection, target);
  }

  /**
   * Returns a copy whose calls go only to a name in the {@link AddressBook}, a peer ID, or an
   * address that ends in one.
   */
  public CallOptions withTarget(String nameOrPeer) {
    return new CallOptions(
        timeout,
        headers,
        context,
        idempotent,
        resumable,
        Objects.requireNonNull(nameOrPeer, "nameOrPeer"));
  }

  /** Returns a copy with the headers of a trace, or these options if they have no room. */
  CallOptions withTrace(Map<String, String> trace) {
    try {
      return trace.isEmpty()
          ? this
          : new CallOptions(
              timeout, Headers.merge(headers, trace), context, idempotent, resumable, target);
    } catch (KaikuException.Misconfigured full) {
      return this;
    }
  }

  /** Returns a copy whose context also has the entries that it does not set itself. */
  CallOptions withDefaultContext(Map<String, String> defaults) {
    return new CallOptions(
        timeout,
        headers,
        context.isEmpty() ? defaults : Headers.merge(defaults, context),
        idempotent,
        resumable,
        target);
  }
}
