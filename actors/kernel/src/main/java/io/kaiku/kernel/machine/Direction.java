package io.kaiku.kernel.machine;

/** The side that initiated a connection or substream. */
public enum Direction {
  /** Initiated by the remote peer. */
  INBOUND,
  /** Initiated by the local peer. */
  OUTBOUND
}
