package io.kaiku.border.core;

import io.kaiku.border.proto.BorderConnect;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import java.util.Comparator;
import java.util.List;

/**
 * The request for a circuit along a path that its source has chosen. It names only PeerIds, so it
 * cannot make a border node dial.
 *
 * @param hops the source, the border nodes between, and the destination
 */
public record CircuitPath(List<Hop> hops) {
  /** The protocol ID. */
  public static final String PROTOCOL = "/kaiku/border/circuit/1.0.0";

  /** The ID with which a path is requested that has a TCP connection of its own for each hop. */
  public static final String DEDICATED_PROTOCOL = "/kaiku/border/dedicated/1.0.0";

  /** The maximum size of a request or a response. */
  public static final int MAX_BYTES = 2_048;

  static final int MAX_HOPS = Route.MAX_HOPS + 2;

  /**
   * Puts the best path first. Rendezvous hashing spreads the circuits over paths of equal cost, and
   * gives both ends the same order.
   */
  public static final Comparator<CircuitPath> PREFERENCE =
      Comparator.<CircuitPath>comparingInt(path -> Hop.cost(path.hops))
          .thenComparingLong(CircuitPath::weight);

  /** Returns the peer that requests the circuit. */
  public Hop source() {
    return hops.getFirst();
  }

  /** Returns the peer that the circuit leads to. */
  public Hop destination() {
    return hops.getLast();
  }

  /** Returns the hop that passes the circuit to the destination. */
  public Hop lastForwarder() {
    return hops.get(hops.size() - 2);
  }

  private long weight() {
    long sum = 0;
    for (Hop hop : hops) {
      sum += mix(hop.peer().hashCode());
    }
    return mix(sum);
  }

  /** The finalizer of SplitMix64. */
  private static long mix(long value) {
    long mixed = (value ^ (value >>> 30)) * 0xBF58476D1CE4E5B9L;
    mixed = (mixed ^ (mixed >>> 27)) * 0x94D049BB133111EBL;
    return mixed ^ (mixed >>> 31);
  }

  /** Returns the wire format. */
  public Bytes encode() {
    return ProtoBytes.encode(BorderConnect.newBuilder().addAllHops(Hop.encode(hops)).build());
  }

  /** Decodes a request, and rejects one with a loop. */
  public static CircuitPath decode(Bytes bytes) throws MalformedException {
    var message = BorderLimits.BORDER_CONNECT.parse(bytes, BorderConnect.parser());
    return new CircuitPath(Hop.decode(message.getHopsList(), 2));
  }
}
