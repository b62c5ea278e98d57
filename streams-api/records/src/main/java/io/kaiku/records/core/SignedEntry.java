package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.records.proto.EntryPayload;

/**
 * The value of one slot at one time. Its signature and its grant have been checked; it may have
 * expired.
 *
 * @param value empty in a tombstone, which marks the slot as deleted
 * @param encoded the signed envelope
 */
public record SignedEntry(SignedGrant grant, SlotVersion version, Bytes value, Bytes encoded) {
  public static final int MAX_VALUE_BYTES = 1_024;

  static final int MAX_BYTES = 1_536;

  private static final String DOMAIN = "kaiku-record-entry";
  private static final Bytes PAYLOAD_TYPE = Bytes.utf8("/kaiku/entry/1");

  /** Decodes and verifies entries: {@link #decode}, or in a simulation a cache in front of it. */
  @FunctionalInterface
  public interface Verifier {
    SignedEntry verify(Bytes encoded) throws MalformedException;
  }

  /** Signs an entry. The caller has checked the writer, the timestamp and the size. */
  static SignedEntry sign(Identity writer, SignedGrant grant, long timestampMs, Bytes value) {
    var payload =
        EntryPayload.newBuilder()
            .setGrant(ProtoBytes.toByteString(grant.encoded()))
            .setTimestampMs(timestampMs)
            .setValue(ProtoBytes.toByteString(value));
    var envelope =
        SignedEnvelope.seal(writer, DOMAIN, PAYLOAD_TYPE, ProtoBytes.encode(payload.build()));
    return of(envelope, grant, timestampMs, value);
  }

  /** Decodes a signed envelope, and verifies it and its grant. */
  public static SignedEntry decode(Bytes encoded) throws MalformedException {
    SignedEnvelope envelope = Envelopes.open(encoded, MAX_BYTES, DOMAIN, PAYLOAD_TYPE);
    EntryPayload payload =
        RecordWireLimits.ENTRY_PAYLOAD.parse(envelope.payload(), EntryPayload.parser());
    SignedGrant grant = SignedGrant.decode(ProtoBytes.fromByteString(payload.getGrant()));
    if (!grant.writer().equals(envelope.signer())) {
      throw new MalformedException("the entry was not signed by the writer that its grant names");
    }
    if (!grant.covers(payload.getTimestampMs())) {
      throw new MalformedException("the entry's timestamp lies outside its grant");
    }
    return of(
        envelope, grant, payload.getTimestampMs(), ProtoBytes.fromByteString(payload.getValue()));
  }

  private static SignedEntry of(
      SignedEnvelope envelope, SignedGrant grant, long timestampMs, Bytes value) {
    var version = new SlotVersion(grant.slot(), timestampMs, Sha256.of(envelope.payload()));
    return new SignedEntry(grant, version, value, envelope.encoded());
  }

  /** Returns the slot that the entry belongs to. */
  public SlotId slotId() {
    return grant.slotId();
  }

  /** Returns the time of signing, in milliseconds since the epoch. */
  public long timestampMs() {
    return version.timestampMs();
  }

  /** Returns whether the entry marks its slot as deleted. */
  public boolean isTombstone() {
    return value.isEmpty();
  }
}
