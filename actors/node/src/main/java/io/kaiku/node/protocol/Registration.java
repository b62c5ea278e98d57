package io.kaiku.node.protocol;

/** A handle to a listener, handler, timer or other registration. */
public interface Registration extends AutoCloseable {

  /** Cancels the registration. Idempotent. */
  @Override
  void close();
}
