package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import io.kaiku.records.proto.GrantPayload;

/**
 * An owner's permission for one writer to sign the entries of one slot. Its signature and fields
 * have been checked; it may have expired.
 *
 * @param notBeforeMs the first timestamp that an entry may have
 * @param expiresMs the first timestamp that an entry may no longer have
 * @param encoded the signed envelope
 */
public record SignedGrant(
    RecordKey key, int slot, PeerId writer, long notBeforeMs, long expiresMs, Bytes encoded) {
  static final int MAX_BYTES = 352;

  /** The end of the year 9999. The limit keeps arithmetic on times from overflowing. */
  public static final long MAX_TIME_MS = 253_402_300_799_999L;

  private static final String DOMAIN = "kaiku-record-grant";
  private static final Bytes PAYLOAD_TYPE = Bytes.utf8("/kaiku/grant/1");

  /** Checks and signs a grant. */
  public static SignedGrant sign(
      Identity owner, String name, int slot, PeerId writer, long notBeforeMs, long expiresMs)
      throws MalformedException {
    RecordKey key = RecordKey.of(owner.peerId(), name);
    check(slot, writer, notBeforeMs, expiresMs);
    var payload =
        GrantPayload.newBuilder()
            .setName(name)
            .setSlot(slot)
            .setWriter(ProtoBytes.toByteString(writer.bytes()))
            .setNotBeforeMs(notBeforeMs)
            .setExpiresMs(expiresMs);
    var envelope =
        SignedEnvelope.seal(owner, DOMAIN, PAYLOAD_TYPE, ProtoBytes.encode(payload.build()));
    return new SignedGrant(key, slot, writer, notBeforeMs, expiresMs, envelope.encoded());
  }

  /** Decodes and verifies a signed envelope. */
  public static SignedGrant decode(Bytes encoded) throws MalformedException {
    SignedEnvelope envelope = Envelopes.open(encoded, MAX_BYTES, DOMAIN, PAYLOAD_TYPE);
    GrantPayload payload =
        RecordWireLimits.GRANT_PAYLOAD.parse(envelope.payload(), GrantPayload.parser());
    PeerId writer = PeerId.fromBytes(ProtoBytes.fromByteString(payload.getWriter()));
    check(payload.getSlot(), writer, payload.getNotBeforeMs(), payload.getExpiresMs());
    return new SignedGrant(
        RecordKey.of(envelope.signer(), payload.getName()),
        payload.getSlot(),
        writer,
        payload.getNotBeforeMs(),
        payload.getExpiresMs(),
        envelope.encoded());
  }

  private static void check(int slot, PeerId writer, long notBeforeMs, long expiresMs)
      throws MalformedException {
    SlotMap.checkSlot(slot);
    Envelopes.requireEd25519("writer", writer);
    if (notBeforeMs < 0 || expiresMs > MAX_TIME_MS) {
      throw new MalformedException("a grant must lie within the years 1970 to 9999");
    }
    if (expiresMs <= notBeforeMs) {
      throw new MalformedException("a grant must expire after it begins");
    }
  }

  /** Returns the slot that is granted. */
  public SlotId slotId() {
    return new SlotId(key, slot);
  }

  /** Returns whether an entry may have this timestamp. */
  public boolean covers(long timestampMs) {
    return timestampMs >= notBeforeMs && timestampMs < expiresMs;
  }

  /** Returns whether the two grants give one slot to different writers at the same time. */
  public boolean overlaps(SignedGrant other) {
    return slotId().equals(other.slotId())
        && !writer.equals(other.writer)
        && notBeforeMs < other.expiresMs
        && other.notBeforeMs < expiresMs;
  }
}
