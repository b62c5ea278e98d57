package io.kaiku.overlay.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.SignedEnvelope;

/**
 * An encoded {@link MemberStatus} with the signature of its member, which lets other members
 * forward it.
 *
 * @param signature a signed envelope with the hash of the status, which may be too large for one
 */
public record SignedStatus(Bytes signature, Bytes status) {
  /** The size limit of the encoded status. */
  public static final int MAX_STATUS_BYTES = 60 * 1024;

  private static final int OVERHEAD_BYTES = 128;
  private static final String DOMAIN = "kaiku-overlay-status";
  private static final Bytes PAYLOAD_TYPE = Bytes.utf8("kaiku/status");

  /** Signs an encoded status. */
  public static SignedStatus sign(Identity member, Bytes status) {
    return new SignedStatus(
        SignedEnvelope.seal(member, DOMAIN, PAYLOAD_TYPE, Sha256.of(status)).encoded(), status);
  }

  /** Verifies the signature, and returns the member that has made it. */
  public PeerId verify() throws MalformedException {
    SignedEnvelope envelope = SignedEnvelope.open(signature, DOMAIN);
    if (!envelope.payloadType().equals(PAYLOAD_TYPE)
        || !envelope.payload().equals(Sha256.of(status))) {
      throw new MalformedException("the signature does not belong to the status report");
    }
    return envelope.signer();
  }

  /** Returns an estimate of the bytes that the status takes in a queue or a message. */
  public int size() {
    return OVERHEAD_BYTES + signature.size() + status.size();
  }
}
