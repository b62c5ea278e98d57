package io.kaiku.services.call;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * The start of a call.
 *
 * @param minVersion the least minor version that the replica must have
 * @param context headers that are sent only if they differ from those of the previous call on a
 *     substream
 * @param end whether {@code messages} are all that the caller sends
 * @param unary whether neither side sends a stream
 * @param idempotent whether another replica may be tried although one may have taken the call
 * @param resumable whether the call outlives its connection
 * @param servers the peers that may be called; it must not block
 * @param targets the peers to call whether or not they are known to offer the service; empty for
 *     any
 * @param declaration the types that the caller declares, for the server to compare, or empty
 */
public record CallRequest(
    String method,
    int minVersion,
    Map<String, String> context,
    Map<String, String> headers,
    List<Bytes> messages,
    boolean end,
    boolean unary,
    Deadline deadline,
    boolean idempotent,
    boolean resumable,
    Predicate<PeerId> servers,
    List<PeerId> targets,
    Bytes declaration) {

  /** Returns whether the request may be sent as early data. */
  boolean mayBeReplayed() {
    return idempotent && end;
  }

  /** Returns this request for one peer. */
  public CallRequest to(PeerId peer) {
    return to(peer, servers);
  }

  /** Returns this request for one peer, which is called only while it meets a condition. */
  CallRequest to(PeerId peer, Predicate<PeerId> permitted) {
    return new CallRequest(
        method,
        minVersion,
        context,
        headers,
        messages,
        end,
        unary,
        deadline,
        idempotent,
        resumable,
        permitted,
        List.of(peer),
        declaration);
  }
}
