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
 * One end of a connection of a private network, below everything else on it (libp2p specs: pnet,
 * "Cryptography of Private Networks"): each side sends a random nonce, then all its bytes, XORed
 * with the XSalsa20 stream of the shared key and that nonce. It keeps others out and no more: the
 * security protocol within keeps the secrets.
 *
 * <p>An initiator uses the first of its keys. A responder may be dialed with any of its own, and
 * finds out which it is: what an initiator says always begins with the same line. It belongs to one
 * thread.
 */
public final class PskCipher {
  private static final int NONCE_BYTES = 24;
  private static final int BLOCK = 8 * 1024;

  /** How multistream-select begins. */
  private static final byte[] FIRST_LINE =
      "\u0013/multistream/1.0.0\n".getBytes(StandardCharsets.US_ASCII);

  private final List<NetworkKey> keys;
  private final Bytes nonce;

  /** Their nonce and, at a responder, their first line. */
  private final byte[] opening;

  private int opened;
  private @Nullable NetworkKey key;
  private @Nullable XSalsa20Engine reading;
  private @Nullable XSalsa20Engine writing;

  /**
   * A connection that has just come to be.
   *
   * @param keys at least one
   */
  public PskCipher(Role role, List<NetworkKey> keys, RandomGenerator random) {
    byte[] fresh = new byte[NONCE_BYTES];
    random.nextBytes(fresh);
    this.nonce = Bytes.wrap(fresh);
    if (role == Role.INITIATOR) {
      this.keys = List.of(keys.getFirst());
      this.opening = new byte[NONCE_BYTES];
      use(keys.getFirst());
    } else {
      this.keys = keys;
      this.opening = new byte[NONCE_BYTES + FIRST_LINE.length];
    }
  }

  /** What this side sends first, as it is, without waiting for the other. */
  public Bytes nonce() {
    return nonce;
  }

  /** The key of this connection; null while a responder does not know it yet. */
  public @Nullable NetworkKey key() {
    return key;
  }

  /** Encrypts what is to be sent, where it stands. */
  public void encrypt(ByteBuf out) {
    if (writing == null) {
      throw new IllegalStateException("a responder speaks when it has heard the initiator");
    }
    apply(writing, out);
  }

  /**
   * Decrypts what has come, where it stands, and takes away from its beginning what is not for
   * those above.
   *
   * @return plaintext that comes before it, which had to be read to find the key; most often empty
   * @throws WireException if the other side has none of the keys
   */
  public Bytes decrypt(ByteBuf in) throws WireException {
    Bytes before = Bytes.EMPTY;
    if (reading == null) {
      int taken = Math.min(opening.length - opened, in.readableBytes());
      in.readBytes(opening, opened, taken);
      opened += taken;
      if (opened < opening.length) {
        return before;
      }
      before = open();
    }
    apply(Objects.requireNonNull(reading), in);
    return before;
  }

  private Bytes open() throws WireException {
    int size = opening.length - NONCE_BYTES;
    byte[] line = new byte[size];
    for (NetworkKey candidate : keys) {
      XSalsa20Engine stream = stream(candidate, Arrays.copyOf(opening, NONCE_BYTES));
      stream.processBytes(opening, NONCE_BYTES, size, line, 0);
      if (Arrays.equals(line, 0, size, FIRST_LINE, 0, size)) {
        reading = stream;
        if (key == null) {
          use(candidate);
        }
        return Bytes.wrap(line);
      }
    }
    throw new WireException(
        Fault.FOREIGN_NETWORK, "it has none of the keys of this private network");
  }

  private void use(NetworkKey shared) {
    key = shared;
    writing = stream(shared, nonce.toArray());
  }

  private static XSalsa20Engine stream(NetworkKey key, byte[] nonce) {
    XSalsa20Engine stream = new XSalsa20Engine();
    stream.init(true, new ParametersWithIV(new KeyParameter(key.secret()), nonce));
    return stream;
  }

  /** Buffers of sockets have no array. */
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
