package io.kaiku.streams.cluster;

/**
 * A running process of a service, as one peer sees it.
 *
 * @param id its peer ID
 * @param service the name that its certificate proves, or an empty string
 * @param dataCentre the data centre that it has announced, or an empty string
 */
public record Replica(String id, String service, String dataCentre, State state) {
  /** What this peer knows of a replica. */
  public enum State {
    /** It has joined, or responds again. */
    REACHABLE,
    /** It has crashed, is frozen or is cut off. It may still be working. */
    UNREACHABLE,
    /** It has stopped, or has been unreachable for so long that its announcement has expired. */
    LEFT
  }
}
