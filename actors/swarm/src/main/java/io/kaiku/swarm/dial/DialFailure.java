package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.TransportException;
import java.util.List;
import java.util.Optional;

/**
 * Describes why a target could not be reached.
 *
 * @param addresses the failure of each address, in the order in which they failed
 * @param retryAfterMs for {@link Kind#BACKING_OFF}, the time until an address may be dialed again;
 *     otherwise 0
 */
public record DialFailure(
    DialTarget target, Kind kind, List<AddressFailure> addresses, long retryAfterMs) {
  private static final int MAX_LISTED = 16;

  public DialFailure {
    addresses = List.copyOf(addresses);
  }

  /** The overall cause of the failure. The constants' names appear in the dial failure counters. */
  public enum Kind {
    /** The target is the local peer. */
    SELF,
    /** No dialable address is known. */
    NO_ADDRESS,
    /** Every address is in back-off. */
    BACKING_OFF,
    /** Every address was tried and failed. */
    ALL_FAILED,
    /** The dial timed out. */
    DEADLINE,
    /** Too many dials are in progress. */
    TOO_MANY_DIALS,
    /** Too many callers are waiting for the same target. */
    TOO_MANY_WAITERS
  }

  /**
   * The failure of one address.
   *
   * @param reason the cause, optionally followed by a semicolon and a remedy
   */
  public record AddressFailure(Multiaddr address, String reason) {
    /** The reason given for an address that no local transport supports. */
    public static final String UNSUPPORTED = "no local transport supports this address";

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

  /** Returns a one-sentence message with the reason for each address, and a remedy. */
  public String message() {
    return problem() + "; " + remedy();
  }

  /** Returns what has failed, with the reason for each address. */
  public String problem() {
    String prefix = "cannot reach " + target;
    return switch (kind) {
      case SELF -> target + " is this peer itself";
      case NO_ADDRESS -> prefix + ": no address is known that could be dialed" + reasons();
      case BACKING_OFF -> prefix + ": every address failed recently" + reasons();
      case ALL_FAILED -> prefix + reasons();
      case DEADLINE -> prefix + " in time" + reasons();
      case TOO_MANY_DIALS -> "cannot dial " + target + ": too many dials are in progress";
      case TOO_MANY_WAITERS ->
          "cannot dial " + target + ": too many callers are already waiting for this dial";
    };
  }

  /** Returns what the user can do about the failure. */
  public String remedy() {
    return switch (kind) {
      case SELF -> "dial a different peer";
      case NO_ADDRESS -> "supply one that ends in /p2p/…, or a seed that knows the peer";
      case BACKING_OFF -> "try again in " + retryAfterMs + " ms";
      case ALL_FAILED ->
          addresses.stream()
              .flatMap(address -> address.remedy().stream())
              .findFirst()
              .orElse(
                  addresses.stream()
                          .allMatch(failure -> failure.reason().equals(AddressFailure.UNSUPPORTED))
                      ? TransportException.Unsupported.REMEDY
                      : "is the peer running, and is one of these addresses reachable from here?");
      case DEADLINE -> "is the peer running? If it is slow, raise kaiku.swarm.dial.timeout";
      case TOO_MANY_DIALS -> "retry later, or raise kaiku.swarm.dial.max-dials";
      case TOO_MANY_WAITERS -> "share the connection, or raise kaiku.swarm.dial.max-waiters";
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
