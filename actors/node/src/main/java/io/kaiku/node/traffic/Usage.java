package io.kaiku.node.traffic;

import java.time.Duration;

/**
 * The counters of one grant. They are cumulative, so store the latest report of each {@link #id}
 * instead of adding reports up. Kaiku implements this interface, and may add methods.
 */
public interface Usage {
  /** Returns a random ID that is the same in all reports of this use of a grant. */
  String id();

  /** Returns the request that was admitted. */
  ServiceRequest request();

  /**
   * Returns the grant that the admission hook has returned, or {@link Grant#unlimited} if there is
   * no such hook.
   */
  Grant grant();

  /**
   * Returns the bytes that this peer has sent under the grant, without the overhead of framing and
   * encryption.
   */
  long bytes();

  /**
   * Returns the number of copies that an uplink server has delivered to its neighbours, or 0 for
   * the other classes.
   */
  long copies();

  /** Returns how long the service has lasted. */
  Duration duration();

  /** Returns whether the service has ended, so that the counters no longer change. */
  boolean isFinal();
}
