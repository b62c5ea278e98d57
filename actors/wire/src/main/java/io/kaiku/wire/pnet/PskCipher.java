package io.kaiku.wire.pnet;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.netty.buffer.ByteBuf;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.random.RandomGenerator;
import org.bouncycastle.crypto.engines.XSalsa20Engine;
import org.bouncycastle.crypto.params.KeyParameter;
import org.bouncycastle.crypto.params.ParametersWithIV;
import org.jspecify.annotations.Nullable;

/**
 * The private network encryption of one connection, which is the lowest layer above the socket
 * (libp2p specs: pnet, "Cryptography of Private Networks"). Each side sends a random nonce, and
 * then XORs all of its bytes with the XSalsa20 key stream for that nonce and the pre-shared key.
 * This only excludes non-members; the security protocol above it provides confidentiality and
 * integrity.
 *
 * <p>An initiator uses its first key. A responder accepts any of its keys, and identifies the right
 * one by trial decryption, because the initiator always starts with the multistream-select header.
 * Not thread-safe.
 */
public final class PskCipher {
  private static final int NONCE_BYTES = 24;
  private static final int BLOCK = 8 * 1024;

  /** The multistream-select header, with which every initiator starts. */
  private static final byte[] FIRST_LINE =
      "\u0013/multistream/1.0.0\n".getBytes(StandardCharsets.US_ASCII);

  private final List<NetworkKey> keys;
  private final Bytes nonce;

  /** Buffers the remote nonce and, on a responder, the encrypted header that follows it. */
  private final byte[] preamble;

  private int preambleSize;
  private @Nullable NetworkKey key;
  private @Nullable XSalsa20Engine readStream;
  private @Nullable XSalsa20Engine writeStream;

  /**
   * Creates the cipher for a new connection.
   *
   * @param keys at least one key
   */
  public PskCipher(Role role, List<NetworkKey> keys, RandomGenerator random) {
    byte[] localNonce = new byte[NONCE_BYTES];
    random.nextBytes(localNonce);
    this.nonce = Bytes.wrap(localNonce);
    if (role == Role.INITIATOR) {
      this.keys = List.of(keys.getFirst());
      this.preamble = new byte[NONCE_BYTES];
      selectKey(keys.getFirst());
    } else {
      this.keys = keys;
      this.preamble = new byte[NONCE_BYTES + FIRST_LINE.length];
    }
  }

  /**
   * Returns the local nonce, which must be sent first and unencrypted, without waiting for the
   * remote peer.
   */
  public Bytes nonce() {
    return nonce;
  }

  /** Returns the key of this connection, or null if a responder has not identified it yet. */
  public @Nullable NetworkKey key() {
    return key;
  }

  /** Encrypts outbound bytes in place. */
  public void encrypt(ByteBuf out) {
    if (writeStream == null) {
      throw new IllegalStateException("a responder cannot send before it has identified the key");
    }
    apply(writeStream, out);
  }

  /**
   * Decrypts inbound bytes in place. At the start of the connection, first removes the preamble
   * from the buffer.
   *
   * @return plaintext that precedes the bytes left in {@code in}: the header that was consumed to
   *     identify the key, or usually nothing
   * @throws WireException if the remote peer uses none of the keys
   */
  public Bytes decrypt(ByteBuf in) throws WireException {
    Bytes header = Bytes.EMPTY;
    if (readStream == null) {
      int count = Math.min(preamble.length - preambleSize, in.readableBytes());
      in.readBytes(preamble, preambleSize, count);
      preambleSize += count;
      if (preambleSize < preamble.length) {
        return header;
      }
      header = identifyKey();
    }
    apply(Objects.requireNonNull(readStream), in);
    return header;
  }

  private Bytes identifyKey() throws WireException {
    int size = preamble.length - NONCE_BYTES;
    byte[] line = new byte[size];
    for (NetworkKey candidate : keys) {
      XSalsa20Engine stream = stream(candidate, Arrays.copyOf(preamble, NONCE_BYTES));
      stream.processBytes(preamble, NONCE_BYTES, size, line, 0);
      if (Arrays.equals(line, 0, size, FIRST_LINE, 0, size)) {
        readStream = stream;
        if (key == null) {
          selectKey(candidate);
        }
        return Bytes.wrap(line);
      }
    }
    throw new WireException(
        Fault.FOREIGN_NETWORK, "the remote peer has none of the keys of this private network");
  }

  private void selectKey(NetworkKey shared) {
    key = shared;
    writeStream = stream(shared, nonce.toArray());
  }

  private static XSalsa20Engine stream(NetworkKey key, byte[] nonce) {
    XSalsa20Engine stream = new XSalsa20Engine();
    stream.init(true, new ParametersWithIV(new KeyParameter(key.secret()), nonce));
    return stream;
  }

  /**
   * Applies the key stream in place. Copies through an array, because socket buffers are direct.
   */
  private static void apply(XSalsa20Engine stream, ByteBuf bytes) {
    byte[] block = new byte[Math.min(BLOCK, bytes.readableBytes())];
    for (int at = bytes.readerIndex(); at < bytes.writerIndex(); at += block.length) {
      int size = Math.min(block.length, bytes.writerIndex() - at);
      bytes.getBytes(at, block, 0, size);
      stream.processBytes(block, 0, size, block, 0);
      bytes.setBytes(at, block, 0, size);
    }
  }
}
