package io.kaiku.resume;

import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import java.util.concurrent.Executor;

/**
 * Chooses and opens the carriers of one resumable substream. It is confined to the executor of that
 * substream.
 */
public interface CarrierSelector {

  /** The substream that a selector serves. Its methods must be called in {@link #execute}. */
  interface Client extends Executor {
    /** Takes a new carrier, and resets it if it is no longer needed. */
    void onOpened(Substream carrier);

    /** Returns the bytes that were sent and received so far. */
    long transferredBytes();

    /** Returns the number of frames that have arrived so far. */
    long receivedFrames();

    /** Returns how many of those are acknowledgements. */
    long acknowledgements();

    /** Makes the remote peer send an acknowledgement. */
    void requestAck();

    /** Ends the substream, because its owner is known to be gone, unless it has a carrier. */
    void abandon(End reason);
  }

  /** Creates the selector of each substream. */
  @FunctionalInterface
  interface Factory {
    /** Returns a selector for a substream that this side has opened or accepted. */
    CarrierSelector create(PeerId owner, Direction direction, Client client);
  }

  /** Opens a carrier in place of one that was lost. It is called again until one is confirmed. */
  void replace(Substream lost);

  /** Opens a carrier that is better than the current one, if there can be one. */
  void improve(Substream current);

  /**
   * Watches the working carrier of a substream that this side has opened. It is called every 250 ms
   * after bytes were transferred, and for as long as it returns true.
   */
  default boolean tick(Substream current) {
    return false;
  }

  /** Returns whether a substream should move from its working carrier to a new one. */
  boolean isBetter(Substream candidate, Substream current);

  /** Returns whether a carrier is known to be dead, although it has not ended yet. */
  default boolean isDead(Substream carrier) {
    return false;
  }

  /** Reports a carrier that has ended before it was confirmed. */
  default void onRefused(Substream carrier) {}

  /** Returns why the last attempt has failed, or an empty string. */
  String failure();
}
