package io.kaiku.node.traffic;

import java.util.List;

/**
 * A kind of traffic that a peer sends for other peers. Each class has a rate and a weight in {@code
 * kaiku.traffic}. Compare instances with {@code equals}. This is not an enum, because later
 * releases may add classes.
 */
public final class ServiceClass {
  /**
   * The bytes that the application sends on a substream that {@code Peer.accept} or {@code
   * Peer.handle} serves.
   */
  public static final ServiceClass DIRECT = new ServiceClass("direct");

  /** The bytes of a relay circuit, in both directions. */
  public static final ServiceClass RELAYED = new ServiceClass("relayed");

  /** The copies of a device's messages that an uplink server sends to subscribers. */
  public static final ServiceClass REBROADCAST = new ServiceClass("rebroadcast");

  private final String name;

  private ServiceClass(String name) {
    this.name = name;
  }

  /** Returns all classes. */
  public static List<ServiceClass> values() {
    return List.of(DIRECT, RELAYED, REBROADCAST);
  }

  /** Returns the name that settings and metrics use, such as {@code direct}. */
  @Override
  public String toString() {
    return name;
  }
}
