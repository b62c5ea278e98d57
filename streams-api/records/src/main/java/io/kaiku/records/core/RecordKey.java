package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.regex.Pattern;

/**
 * The identity of a record.
 *
 * @param hash the key in the DHT and in requests
 */
public record RecordKey(PeerId owner, String name, Bytes hash) {
  static final int MAX_NAME_LENGTH = 128;

  /** ASCII, so that two names that look the same are the same. */
  private static final Pattern NAME = Pattern.compile("[\\w./-]{1," + MAX_NAME_LENGTH + "}");

  private static final Bytes PREFIX = Bytes.utf8("kaiku-record/1");

  /** Checks the name and the type of the owner's key, and derives the hash. */
  public static RecordKey of(PeerId owner, String name) throws MalformedException {
    Envelopes.requireEd25519("owner", owner);
    if (!NAME.matcher(name).matches()) {
      throw new MalformedException(
          "the name of a record consists of 1 to "
              + MAX_NAME_LENGTH
              + " ASCII letters, digits and the characters . _ / -");
    }
    Bytes hash = Sha256.of(PREFIX.concat(Varint.delimited(owner.bytes()), Bytes.utf8(name)));
    return new RecordKey(owner, name, hash);
  }

  @Override
  public String toString() {
    return owner + "/" + name;
  }
}
