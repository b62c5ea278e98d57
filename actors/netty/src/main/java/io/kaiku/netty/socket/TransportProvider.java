package io.kaiku.netty.socket;

import io.kaiku.kernel.net.Transport;

/**
 * Creates a transport that is in an optional jar. Providers are found on the class path with {@link
 * java.util.ServiceLoader}.
 */
public interface TransportProvider {
  /**
   * Creates the transport of one peer. Most peers never use it, so expensive work belongs in {@link
   * Transport#listen}.
   */
  Transport create(TransportEnvironment environment);
}
