package io.kaiku.persona;

import io.kaiku.kernel.id.PeerId;

/**
 * The authenticated sender of a request for a call. Creating a persona costs nothing, so its ID
 * means something only if you know it already.
 *
 * @see Persona#onCall
 */
public interface Caller {
  /** Returns the ID of the calling persona. */
  PeerId persona();

  /** Returns the service that it requests, which need not have been offered. */
  String service();
}
