package io.kaiku.reach.nat;

/** The mapping and filtering behavior of a NAT or firewall (RFC 4787, sections 4.1 and 5). */
public record Nat(Mapping mapping, Filtering filtering) {
  /** How a NAT assigns external ports to the flows from one internal port. */
  public enum Mapping {
    /** There are too few observations to determine the mapping. */
    UNKNOWN(0.7),
    /** Addresses are not translated. */
    NONE(1),
    /** All destinations see the same port: a cone NAT. */
    ENDPOINT_INDEPENDENT(1),
    /** Each flow gets the next port: a symmetric NAT whose ports can be predicted. */
    SEQUENTIAL(0.8),
    /** Each destination sees a different, unpredictable port: a symmetric NAT. */
    ENDPOINT_DEPENDENT(0);

    /** The probability that a flow gets the port that was announced for it. */
    private final double predictability;

    Mapping(double predictability) {
      this.predictability = predictability;
    }
  }

  /** Which inbound packets a NAT accepts on a port that has sent outbound packets. */
  public enum Filtering {
    /** The filtering has not been tested. */
    UNKNOWN(0.3),
    /** Packets from any host are accepted. */
    ENDPOINT_INDEPENDENT(1),
    /**
     * Packets from any port of a contacted host are accepted, and possibly those of other hosts.
     */
    ADDRESS_DEPENDENT(1),
    /** Only packets from a contacted host and port are accepted. */
    PORT_DEPENDENT(0);

    /** The probability that a packet from another port of a contacted host is accepted. */
    private final double leniency;

    Filtering(double leniency) {
      this.leniency = leniency;
    }
  }

  /**
   * Returns whether the external ports of two consecutive flows look sequential. A small gap is
   * allowed, because other hosts behind the NAT may have taken ports in between.
   */
  public static boolean countsUp(int port, int next) {
    return next > port && next - port <= 8;
  }

  /** Returns whether all destinations see the same external address. */
  public boolean isStable() {
    return mapping == Mapping.NONE || mapping == Mapping.ENDPOINT_INDEPENDENT;
  }

  /**
   * Returns the prior probability that a hole punch between two NATs succeeds, from 5 % to 90 %.
   * Success requires that both external ports are predictable, or that one filter is lenient. Two
   * sequential NATs defeat each other, because every guess at a port of one uses up a port of the
   * other.
   */
  public double punchPrior(Nat other) {
    boolean bothSequential = mapping == Mapping.SEQUENTIAL && other.mapping == Mapping.SEQUENTIAL;
    double predictability =
        bothSequential ? 0 : mapping.predictability * other.mapping.predictability;
    return 0.9
        - 0.85 * (1 - predictability) * (1 - filtering.leniency) * (1 - other.filtering.leniency);
  }

  /** Returns the common name, such as {@code port-restricted cone NAT}. */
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
