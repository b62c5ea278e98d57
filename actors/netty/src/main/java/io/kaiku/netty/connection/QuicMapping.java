package io.kaiku.netty.connection;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.net.End;
import io.netty.handler.codec.quic.QuicChannel;
import io.netty.handler.codec.quic.QuicConnectionCloseEvent;

/**
 * Maps the substreams, error codes and pings of one libp2p connection to QUIC. Confined to the
 * connection's event loop.
 */
public interface QuicMapping {
  /** Returns the bytes that start each outbound stream. */
  Bytes streamHeader();

  /** Returns the QUIC error code with which a stream is reset. */
  long encodeReset(ErrorCode code);

  /** Returns the meaning of the QUIC error code with which the remote peer has reset a stream. */
  ErrorCode decodeReset(long code);

  /**
   * Sends a packet that the remote peer must acknowledge. Returns false if that is not possible.
   */
  boolean probe(QuicChannel channel);

  /**
   * Sends the error code of a closing connection, if CONNECTION_CLOSE cannot carry it. It is called
   * once, after all data has been acknowledged.
   *
   * @return whether anything was sent that must be acknowledged before the close
   */
  boolean announceClose(ErrorCode code);

  /** Returns the application error code of CONNECTION_CLOSE, which must not be negative. */
  int encodeClose(ErrorCode code);

  /** Returns the meaning of a CONNECTION_CLOSE frame that has an application error code. */
  End decodeClose(QuicConnectionCloseEvent closed);
}
