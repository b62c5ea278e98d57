package io.kaiku.reach.dcutr;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.reach.nat.Nat;

/** Holds a type that remains for compatibility. No method of the API returns or accepts it. */
public final class DcutrMessage {
  private DcutrMessage() {}

  /** An address in a CONNECT message, and the NAT type that its sender reports for it. */
  public record Offer(Multiaddr address, Nat nat) {}
}
