package io.kaiku.trust.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.function.Consumer;

/**
 * The exchange by which a new connection is admitted. Each side sends a request with its
 * credential, and admits the other by the response. The two exchanges run at the same time.
 *
 * <p>A response carries the policy if the requester has an older one. A peer therefore has the
 * newest policy of its neighbour before any other protocol runs.
 */
public final class Handshake {
  /** The protocol ID. */
  public static final String PROTOCOL = "/kaiku/admission/1.0.0";

  /** The size limit of a request, which an unauthenticated peer sends. */
  public static final int MAX_REQUEST_BYTES = Credential.MAX_BYTES + 1_024;

  /** The size limit of a response. */
  public static final int MAX_RESPONSE_BYTES = SignedPolicy.MAX_BYTES + MAX_REQUEST_BYTES;

  private Handshake() {}

  /** Returns the request of a peer with a credential. */
  public static TrustMessage request(TrustState state, Bytes own) {
    return TrustMessage.of(TrustMessage.Kind.PLAIN, state.policyVersion())
        .withCredentials(List.of(own));
  }

  /** Returns the response to a request that is malformed or refused. */
  public static TrustMessage refusal(MalformedException cause) {
    return TrustMessage.of(TrustMessage.Kind.PLAIN, 0)
        .withRefusal(String.valueOf(cause.getMessage()));
  }

  /** Returns the response to a request. It discloses nothing to a peer that it refuses. */
  public static TrustMessage respond(
      TrustState state, Bytes own, PeerId remote, TrustMessage request, long nowMs) {
    try {
      Credential credential = state.verifyOf(remote, credentialIn(request), nowMs);
      // A newer policy may have withdrawn the revocation. It arrives in the other exchange.
      if (state.revocationOf(credential) == null
          || request.policyVersion() <= state.policyVersion()) {
        state.accept(credential);
      }
    } catch (MalformedException e) {
      return refusal(e);
    }
    SignedPolicy policy = state.policy();
    TrustMessage response = request(state, own);
    return policy != null && request.policyVersion() < state.policyVersion()
        ? response.withPolicy(policy.encoded())
        : response;
  }

  /**
   * Applies a response, and returns normally if the remote peer is admitted.
   *
   * @param onPolicyRefused receives the reason if the response has an unacceptable policy, which
   *     does not prevent the admission
   * @throws MalformedException with the reason why either side refuses the other
   */
  public static void conclude(
      TrustState state,
      PeerId remote,
      TrustMessage response,
      long nowMs,
      Consumer<String> onPolicyRefused)
      throws MalformedException {
    if (!response.refusal().isEmpty()) {
      throw new MalformedException("it refuses this peer: " + response.refusal());
    }
    Credential credential = state.verifyOf(remote, credentialIn(response), nowMs);
    if (!response.policy().isEmpty()) {
      try {
        var unused = state.acceptPolicy(SignedPolicy.open(response.policy()), nowMs);
      } catch (MalformedException e) {
        onPolicyRefused.accept(String.valueOf(e.getMessage()));
      }
    }
    state.accept(credential);
  }

  private static Bytes credentialIn(TrustMessage message) throws MalformedException {
    if (message.credentials().size() != 1) {
      throw new MalformedException("the handshake must carry exactly one credential");
    }
    return message.credentials().getFirst();
  }
}
