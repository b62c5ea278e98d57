package io.kaiku.reach.nat;

/** How a NAT or a firewall treats a port (RFC 4787, 4.1 and 5). */
public record Nat(Mapping mapping, Filtering filtering) {
  /** Which outside port the flows of one inside port get. */
  public enum Mapping {
    /** Too few have seen it. */
    UNKNOWN(0.7),
    /** Addresses are not translated. */
    NONE(1),
    /** The same for all destinations: a cone. */
    ENDPOINT_INDEPENDENT(1),
    /** Another for each flow, counted up: symmetric, but predictable. */
    SEQUENTIAL(0.8),
    /** Another for each destination, which cannot be foreseen: symmetric. */
    ENDPOINT_DEPENDENT(0);

    /** The probability that a flow gets the port that was announced for it. */
    private final double foreseen;

    Mapping(double foreseen) {
      this.foreseen = foreseen;
    }
  }

  /** Whose packets are let in at a port from which something went out. */
  public enum Filtering {
    /** Nobody has tried. */
    UNKNOWN(0.3),
    /** Anybody's. */
    ENDPOINT_INDEPENDENT(1),
    /** At least those of the hosts that it went to. */
    ADDRESS_DEPENDENT(1),
    /** Only those of the very ports that it went to. */
    PORT_DEPENDENT(0);

    /** The probability that an expected host gets in from an unexpected port. */
    private final double lenient;

    Filtering(double lenient) {
      this.lenient = lenient;
    }
  }

  /** Whether the ports of two flows look counted up; other hosts may have taken some between. */
  public static boolean countsUp(int port, int next) {
    return next > port && next - port <= 8;
  }

  /** Whether all see the port at the same address. */
  public boolean isStable() {
    return mapping == Mapping.NONE || mapping == Mapping.ENDPOINT_INDEPENDENT;
  }

  /**
   * The probability of a punch between two NATs before any was tried, from 5 % to 90 %. It takes
   * both ports to be foreseen, or one filter to be lenient. Two NATs that count up defeat each
   * other, for every guess at one uses up a port of the other.
   */
  public double punchPrior(Nat other) {
    boolean bothCount = mapping == Mapping.SEQUENTIAL && other.mapping == Mapping.SEQUENTIAL;
    double foreseen = bothCount ? 0 : mapping.foreseen * other.mapping.foreseen;
    return 0.9 - 0.85 * (1 - foreseen) * (1 - filtering.lenient) * (1 - other.filtering.lenient);
  }

  /** Its usual name, such as {@code port-restricted cone NAT}. */
  @Override
  public String toString() {
    return switch (mapping) {
      case NONE -> byFilter("no NAT", "open host", "firewall for hosts", "firewall");
      case ENDPOINT_INDEPENDENT ->
          byFilter(
              "cone NAT",
              "full cone NAT",
              "restricted or full cone NAT",
              "port-restricted cone NAT");
      case SEQUENTIAL -> "sequential symmetric NAT";
      case ENDPOINT_DEPENDENT -> "symmetric NAT";
      case UNKNOWN ->
          byFilter(
              "unknown NAT", "forwarded port", "NAT that filters hosts", "NAT that filters ports");
    };
  }

  private String byFilter(String unknown, String open, String hosts, String ports) {
    return switch (filtering) {
      case UNKNOWN -> unknown;
      case ENDPOINT_INDEPENDENT -> open;
      case ADDRESS_DEPENDENT -> hosts;
      case PORT_DEPENDENT -> ports;
    };
  }
}
