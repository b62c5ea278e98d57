package io.kaiku.wire;

import io.kaiku.kernel.bytes.Bytes;
import io.netty.buffer.ByteBuf;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The record layer of a secured connection, which encrypts and decrypts data after the handshake.
 * It performs no I/O and is not thread-safe.
 *
 * <p>After a {@link WireException}, both directions are permanently unusable, and the connection
 * must be closed without sending anything more.
 */
public interface SecureChannel {
  /** Returns the maximum plaintext size of one record. Multiples of it have the least overhead. */
  int maxPlaintext();

  /**
   * Returns the maximum number of bytes that {@link #seal} writes for a plaintext of this size.
   * Excludes the protocol's own messages, such as TLS post-handshake messages.
   */
  int sealedSize(int plaintext);

  /**
   * Encrypts the concatenation of the parts into as few records as possible. Does not retain the
   * parts.
   *
   * <p>An array-backed target is encrypted in place; other targets may need an extra copy.
   *
   * @param target receives the records at its writer index, and is expanded if necessary
   */
  void seal(List<Bytes> plaintext, ByteBuf target) throws WireException;

  /**
   * Consumes ciphertext up to the end of the next record. The input may be split at any point. Call
   * this method until it returns null.
   *
   * @param ciphertext remains owned by the caller; its reader index advances
   * @param out receives the protocol's own replies, such as a TLS KeyUpdate, which must be sent
   *     before any data that is sealed later
   * @return the plaintext of one record in a new array, possibly empty; or null if all input has
   *     been consumed and the record is incomplete
   */
  @Nullable Bytes open(ByteBuf ciphertext, List<Bytes> out) throws WireException;

  /** Releases off-heap resources. No other method may be called afterwards. */
  default void close() {}
}
