package io.kaiku.kernel.net;

import io.kaiku.kernel.bytes.Bytes;
import java.util.function.Consumer;

/**
 * Unreliable datagrams that are associated with a substream (RFC 9221). They may be lost or
 * reordered, and are not retransmitted or flow-controlled. Thread-safe.
 */
public interface Datagrams {

  /** Returns the maximum size of a datagram, in bytes. */
  int largest();

  /**
   * Sends a datagram, or drops it if too many are already pending.
   *
   * @param dropped called if the datagram is dropped locally
   */
  void send(Bytes data, Runnable dropped);

  /**
   * Sets the receiver of inbound datagrams. It runs on the connection's event loop and must not
   * block.
   */
  void receive(Consumer<Bytes> receiver);
}
