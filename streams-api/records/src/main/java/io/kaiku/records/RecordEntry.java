package io.kaiku.records;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.records.core.SignedEntry;
import io.kaiku.records.core.SlotVersion;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/** The value of one slot. The signatures of its writer and the owner are verified. Immutable. */
public final class RecordEntry {
  private final SignedEntry signed;

  RecordEntry(SignedEntry signed) {
    this.signed = signed;
  }

  /** Returns the slot, from 0 to 255. */
  public int slot() {
    return signed.grant().slot();
  }

  /** Returns the peer that has signed the value. */
  public PeerId writer() {
    return signed.grant().writer();
  }

  /** Returns the value, of at most 1,024 bytes. */
  public Bytes value() {
    return signed.value();
  }

  /** Returns the value as UTF-8. Malformed input is replaced. */
  public String text() {
    return signed.value().utf8();
  }

  /** Returns when the writer last signed the value, by its own clock. A renewal advances it. */
  public Instant timestamp() {
    return Instant.ofEpochMilli(signed.timestampMs());
  }

  /** Returns when the entry disappears unless it is renewed: 48 hours after its timestamp. */
  public Instant expires() {
    return timestamp().plusMillis(SlotVersion.LIFETIME_MS);
  }

  /** Returns the grant under which the entry was written. */
  public RecordGrant grant() {
    return new RecordGrant(signed.grant());
  }

  /** Returns the libp2p signed envelope, with which a third party can verify the entry. */
  public Bytes envelope() {
    return signed.encoded();
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof RecordEntry that && signed.version().equals(that.signed.version());
  }

  @Override
  public int hashCode() {
    return signed.version().hashCode();
  }

  @Override
  public String toString() {
    return signed.slotId() + ": " + value().size() + " bytes by " + writer() + " at " + timestamp();
  }
}
