package io.kaiku.kernel.record;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import org.jspecify.annotations.Nullable;

/**
 * A {@link PeerRecord} whose signature has been verified (libp2p specs: RFC 0002, RFC 0003).
 * Instances can be created only by verification, so code that accepts this type cannot store a
 * forged record and need not verify it again. Immutable.
 */
public final class SignedRecord {
  private final PeerRecord record;

  private SignedRecord(PeerRecord record) {
    this.record = record;
  }

  /**
   * Decodes an envelope and verifies its signature.
   *
   * @throws MalformedException if the envelope or the record exceeds a limit, the signature is
   *     invalid, or the signer is not the peer that the record describes
   */
  public static SignedRecord open(Bytes envelope) throws MalformedException {
    return new SignedRecord(PeerRecord.open(envelope));
  }

  /**
   * Returns the sequence number in an envelope without verifying its signature. Use it only for
   * envelopes that {@link #open} has accepted before.
   */
  public static long seqOf(Bytes opened) throws MalformedException {
    return PeerRecord.decode(SignedEnvelope.payloadOf(opened)).seq();
  }

  /** Returns the verified record. */
  public PeerRecord record() {
    return record;
  }

  /** Returns the peer that signed the record. */
  public PeerId peer() {
    return record.peer();
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof SignedRecord that && record.equals(that.record);
  }

  @Override
  public int hashCode() {
    return record.hashCode();
  }

  @Override
  public String toString() {
    return "Signed" + record;
  }
}
