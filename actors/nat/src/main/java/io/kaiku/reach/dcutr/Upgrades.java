package io.kaiku.reach.dcutr;

import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;

/** The results of upgrading relayed connections to direct ones (libp2p specs: relay/DCUtR.md). */
public final class Upgrades {
  private Upgrades() {}

  /**
   * The result of a hole punch attempt.
   *
   * @param number the number of the attempt with this peer, starting at 1
   * @param tookMs the time since the first CONNECT message
   * @param detail the transport and the types of the two NATs
   * @param odds the estimated probability of success, on which the decision to try was based
   */
  public record Attempt(
      PeerId peer, Outcome outcome, int number, long tookMs, String detail, Odds odds) {
    @Override
    public String toString() {
      String result =
          switch (outcome) {
            case DIRECT -> "punched a hole in " + tookMs + " ms on attempt " + number;
            case FAILED -> "stays relayed because hole punch attempt " + number + " failed";
            case HOPELESS ->
                "stays relayed because a hole punch is unlikely to succeed; forward a port to one"
                    + " of the peers";
            case THROTTLED ->
                "stays relayed for now because too many hole punches failed in five minutes";
          };
      return peer + ", " + detail + ": " + result + "; odds " + odds;
    }
  }

  /** How an {@link Attempt} ended. */
  public enum Outcome {
    /** A direct connection was established. */
    DIRECT,
    /** No direct connection was established in time. */
    FAILED,
    /** The attempt was skipped, because its probability of success is too low. */
    HOPELESS,
    /** The attempt was skipped, because too many have failed in the last five minutes. */
    THROTTLED
  }
}
