package io.kaiku.reach.relay;

/** The statistics of a circuit relay. */
public final class RelayService {
  private RelayService() {}

  /** The current number of reservations and circuits of a relay. */
  public record Load(int reservations, int circuits) {}
}
