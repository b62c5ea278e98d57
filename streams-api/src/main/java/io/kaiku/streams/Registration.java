package io.kaiku.streams;

/**
 * A handle for a registered handler, listener or other resource, which stays active until the
 * handle is closed.
 */
@FunctionalInterface
public interface Registration extends AutoCloseable {
  /** Cancels the registration. Idempotent. */
  @Override
  void close();
}
