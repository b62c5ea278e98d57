package io.kaiku.kernel.id;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Multibase;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.Sha256;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The identifier of a peer: a multihash of its public key (libp2p specs: peer-ids, "Peer Ids"). An
 * encoded key of at most 42 bytes, such as an Ed25519 key, is embedded in the ID. A longer key is
 * hashed with SHA2-256.
 *
 * <pre>{@code
 * PeerId peer = PeerId.parse("12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA");
 * Optional<PublicKey> key = peer.publicKey();
 * }</pre>
 *
 * <p>Instances are immutable and cheap to compare and hash. An ID is public and proves nothing by
 * itself. The security handshake verifies that the remote end of a connection owns the ID.
 */
public final class PeerId implements Comparable<PeerId> {
  /** The maximum size, in bytes, of an encoded public key that is embedded instead of hashed. */
  public static final int MAX_INLINE_KEY = 42;

  private static final int IDENTITY = 0x00;
  private static final int SHA2_256 = 0x12;
  private static final int DIGEST_SIZE = 32;
  private static final int CID_V1 = 1;
  private static final int LIBP2P_KEY = 0x72;
  private static final int MAX_TEXT = 128;

  private final Bytes multihash;
  private final int hash;
  private @Nullable String text; // computed lazily; a race only repeats the work

  private PeerId(Bytes multihash) {
    this.multihash = multihash;
    this.hash = multihash.hashCode();
  }

  /** Derives the peer ID from a public key. */
  public static PeerId of(PublicKey key) {
    Bytes encoded = key.encoded();
    return encoded.size() <= MAX_INLINE_KEY
        ? new PeerId(multihash(IDENTITY, encoded))
        : new PeerId(multihash(SHA2_256, Sha256.of(encoded)));
  }

  /**
   * Decodes the binary form that protocols exchange, which is a multihash.
   *
   * @throws MalformedException if the bytes are neither a SHA2-256 multihash nor an identity
   *     multihash with 1 to 42 bytes of content
   */
  public static PeerId fromBytes(Bytes multihash) throws MalformedException {
    long code = Varint.get(multihash, 0);
    int at = Varint.size(code);
    long size = Varint.get(multihash, at);
    at += Varint.size(size);
    if (size != multihash.size() - at) {
      throw new MalformedException(
          "peer id declares a digest of "
              + size
              + " bytes, but "
              + (multihash.size() - at)
              + " follow");
    }
    if (code == SHA2_256 && size != DIGEST_SIZE) {
      throw new MalformedException(
          "peer id has a SHA2-256 digest of " + size + " bytes; it must be 32");
    }
    if (code == IDENTITY && (size == 0 || size > MAX_INLINE_KEY)) {
      throw new MalformedException(
          "peer id embeds a key of " + size + " bytes; it must be 1 to " + MAX_INLINE_KEY);
    }
    if (code != SHA2_256 && code != IDENTITY) {
      throw new MalformedException(
          "peer id is a multihash of kind 0x"
              + Long.toHexString(code)
              + "; it must be SHA2-256 or identity");
    }
    return new PeerId(multihash.compact());
  }

  /**
   * Parses either text form: a base58 multihash ({@code 12D3KooW…}, {@code 16Uiu2…}, {@code Qm…})
   * or a version 1 CID in any multibase ({@code bafz…}, {@code k51…}; libp2p specs: RFC 0001).
   *
   * @throws MalformedException if the text is not a peer ID
   */
  public static PeerId parse(String text) throws MalformedException {
    if (text.length() > MAX_TEXT) {
      throw new MalformedException(
          "peer id of " + text.length() + " characters exceeds the limit of " + MAX_TEXT);
    }
    try {
      boolean isBase58 = text.startsWith("1") || text.startsWith("Qm");
      return isBase58
          ? fromBytes(Multibase.BASE58_BTC.decodeDigits(text))
          : fromCid(Multibase.decode(text));
    } catch (MalformedException e) {
      throw new MalformedException(
          "not a peer id, which is written 12D3KooW…, Qm…, or as a CID such as bafz… or k51…: "
              + e.getMessage(),
          e);
    }
  }

  /** Returns the binary form, which is a multihash. */
  public Bytes bytes() {
    return multihash;
  }

  /**
   * Returns the embedded public key, or empty if the ID is a hash or the embedded key is invalid.
   */
  public Optional<PublicKey> publicKey() {
    if (multihash.at(0) != IDENTITY) {
      return Optional.empty();
    }
    try {
      return Optional.of(PublicKey.decode(multihash.slice(2)));
    } catch (MalformedException e) {
      return Optional.empty();
    }
  }

  /** Returns whether this ID is derived from the given key. */
  public boolean matches(PublicKey key) {
    return equals(of(key));
  }

  /**
   * Returns the ID as a version 1 CID in the given base. In {@link Multibase#BASE36}, the ID of an
   * Ed25519 key fits into a DNS label.
   */
  public String toCid(Multibase base) {
    return base.encode(Bytes.wrap(new byte[] {CID_V1, LIBP2P_KEY}).concat(multihash));
  }

  /** Returns the ID as a version 1 CID in base32, {@code bafz…}. */
  public String toCid() {
    return toCid(Multibase.BASE32);
  }

  @Override
  public int compareTo(PeerId other) {
    return multihash.compareTo(other.multihash);
  }

  @Override
  public boolean equals(@Nullable Object other) {
    return this == other
        || (other instanceof PeerId that && hash == that.hash && multihash.equals(that.multihash));
  }

  @Override
  public int hashCode() {
    return hash;
  }

  /** Returns the multihash in base58, such as {@code 12D3KooW…} or {@code Qm…}. */
  @Override
  public String toString() {
    String cached = text;
    if (cached == null) {
      cached = Multibase.BASE58_BTC.digits(multihash);
      text = cached;
    }
    return cached;
  }

  private static PeerId fromCid(Bytes cid) throws MalformedException {
    long version = Varint.get(cid, 0);
    if (version != CID_V1) {
      throw new MalformedException("peer id is a CID of version " + version + "; it must be 1");
    }
    long codec = Varint.get(cid, 1);
    if (codec != LIBP2P_KEY) {
      throw new MalformedException(
          "peer id is a CID of codec 0x"
              + Long.toHexString(codec)
              + "; it must be libp2p-key, 0x72");
    }
    return fromBytes(cid.slice(2));
  }

  private static Bytes multihash(int code, Bytes digest) {
    return Bytes.wrap(new byte[] {(byte) code, (byte) digest.size()}).concat(digest);
  }
}
