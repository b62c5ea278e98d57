package io.kaiku.records;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.records.core.RecordKey;
import io.kaiku.streams.KaikuException;
import org.jspecify.annotations.Nullable;

/** Identifies a shared record by its owner and its name. Immutable. */
public final class RecordId {
  final RecordKey key;

  RecordId(RecordKey key) {
    this.key = key;
  }

  /**
   * Returns the ID of an owner's record.
   *
   * @param name 1 to 128 ASCII letters, digits and the characters {@code . _ / -}
   * @throws KaikuException.Misconfigured if the name is invalid, or the owner has no Ed25519 key
   */
  public static RecordId of(PeerId owner, String name) {
    try {
      return new RecordId(RecordKey.of(owner, name));
    } catch (MalformedException e) {
      throw invalid(String.valueOf(e.getMessage()));
    }
  }

  /**
   * Parses the form {@code OWNER/NAME}, which {@link #toString} returns.
   *
   * @throws KaikuException.Misconfigured if the text is invalid
   */
  public static RecordId parse(String text) {
    int slash = text.indexOf('/');
    if (slash < 1) {
      throw invalid("it does not begin with the owner's PeerId and a slash");
    }
    try {
      return of(PeerId.parse(text.substring(0, slash)), text.substring(slash + 1));
    } catch (MalformedException e) {
      throw invalid("its owner is not a PeerId: " + e.getMessage());
    }
  }

  private static KaikuException invalid(String cause) {
    return new KaikuException.Misconfigured(
        "record", "the record ID is invalid: " + cause, "use one such as 12D3KooW…/visitors");
  }

  /** Returns the peer whose key signs the record's grants. */
  public PeerId owner() {
    return key.owner();
  }

  /** Returns the name, which is unique among the owner's records. */
  public String name() {
    return key.name();
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return other instanceof RecordId that && key.equals(that.key);
  }

  @Override
  public int hashCode() {
    return key.hashCode();
  }

  /** Returns {@code OWNER/NAME}. */
  @Override
  public String toString() {
    return key.toString();
  }
}
