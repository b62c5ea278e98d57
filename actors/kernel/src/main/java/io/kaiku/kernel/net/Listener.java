package io.kaiku.kernel.net;

import io.kaiku.kernel.addr.Multiaddr;
import java.util.List;
import java.util.concurrent.CompletionStage;

/** A bound socket that accepts inbound connections. Created by {@link Transport#listen}. */
public interface Listener {

  /**
   * Returns the addresses at which this listener can be dialed, without {@code /p2p}. They have the
   * actual port, and a wildcard IP address is expanded to the addresses of the network interfaces.
   * The result changes when the interfaces do.
   */
  List<Multiaddr> addresses();

  /**
   * Stops accepting connections. Handshakes in progress fail, and established connections stay
   * open. Idempotent.
   */
  CompletionStage<Void> close();
}
