package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.TransportException;
import java.util.List;
import java.util.Optional;

/**
 * Why a target could not be reached.
 *
 * @param addresses what each address answered, in the order of the answers
 * @param retryAfterMs when another dial can do better, for {@link Kind#BACKING_OFF}; else 0
 */
public record DialFailure(
    DialTarget target, Kind kind, List<AddressFailure> addresses, long retryAfterMs) {
  private static final int MAX_LISTED = 16;

  public DialFailure {
    addresses = List.copyOf(addresses);
  }

  /** The kinds of failure. */
  public enum Kind {
    /** The target is the local peer. */
    SELF,
    /** No address is known that could be tried. */
    NO_ADDRESS,
    /** Every address failed a moment ago. */
    BACKING_OFF,
    /** Every address was tried. */
    ALL_FAILED,
    /** The dial took as long as it may. */
    DEADLINE,
    /** Too many dials are under way. */
    TOO_MANY_DIALS,
    /** Too many callers wait for the same target. */
    TOO_MANY_WAITERS
  }

  /**
   * What one address answered.
   *
   * @param reason what was in the way; after its last semicolon, if there is one, what to do
   */
  public record AddressFailure(Multiaddr address, String reason) {
    /** The reason of an address of a kind that nobody here can dial. */
    public static final String UNSUPPORTED = "no transport of this peer speaks it";

    private Optional<String> remedy() {
      int end = reason.lastIndexOf("; ");
      return end < 0 ? Optional.empty() : Optional.of(reason.substring(end + 2));
    }

    @Override
    public String toString() {
      int end = reason.lastIndexOf("; ");
      String problem = end < 0 ? reason : reason.substring(0, end);
      return problem.contains(address.toString()) ? problem : address + ": " + problem;
    }
  }

  /** One readable sentence with every reason and a remedy. */
  public String message() {
    String unreached = "cannot reach " + target;
    return switch (kind) {
      case SELF -> target + " is this peer itself; dial another one";
      case NO_ADDRESS ->
          unreached
              + ": no address is known that could be dialed"
              + reasons()
              + "; give one that ends in /p2p/…, or a seed that knows the peer";
      case BACKING_OFF ->
          unreached
              + ": every address failed a moment ago"
              + reasons()
              + "; try again in "
              + retryAfterMs
              + " ms";
      case ALL_FAILED ->
          unreached
              + reasons()
              + "; "
              + addresses.stream()
                  .flatMap(address -> address.remedy().stream())
                  .findFirst()
                  .orElse(
                      addresses.stream()
                              .allMatch(one -> one.reason().equals(AddressFailure.UNSUPPORTED))
                          ? TransportException.Unsupported.REMEDY
                          : "is the peer running, and is one of these addresses reachable from"
                              + " here?");
      case DEADLINE ->
          unreached
              + " in time"
              + reasons()
              + "; is the peer running, and is it slow? kaiku.swarm.dial.timeout allows more";
      case TOO_MANY_DIALS ->
          "cannot dial "
              + target
              + ": too many dials are under way; wait for some, or raise"
              + " kaiku.swarm.dial.max-dials";
      case TOO_MANY_WAITERS ->
          "cannot dial "
              + target
              + ": too many callers wait for it already; share the connection, or raise"
              + " kaiku.swarm.dial.max-waiters";
    };
  }

  @Override
  public String toString() {
    return message();
  }

  private String reasons() {
    if (addresses.isEmpty()) {
      return "";
    }
    StringBuilder list = new StringBuilder(" (");
    for (int i = 0; i < Math.min(addresses.size(), MAX_LISTED); i++) {
      list.append(i == 0 ? "" : "; ").append(addresses.get(i));
    }
    int more = addresses.size() - MAX_LISTED;
    return list.append(more > 0 ? "; and " + more + " more" : "").append(")").toString();
  }
}
