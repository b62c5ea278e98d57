package io.kaiku.kernel.net;

import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;

/**
 * Opens a line that carries bytes between two peers, such as a Bluetooth socket. The line may
 * change or lose bytes, and needs no encryption of its own.
 */
@FunctionalInterface
public interface ByteLink {

  /**
   * Opens the line. It runs on a thread of its own and may block. If it throws, or if a stream
   * fails or ends, it is called again after a second. Kaiku closes both streams when it is done
   * with them, which must end a read that is blocked.
   */
  Streams open() throws IOException;

  /** The two directions of an open line. */
  record Streams(InputStream in, OutputStream out) {}
}
