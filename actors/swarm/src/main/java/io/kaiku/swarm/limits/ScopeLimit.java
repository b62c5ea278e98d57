package io.kaiku.swarm.limits;

/** The maximum connections and substreams of one scope. */
public record ScopeLimit(Counts connections, Counts streams) {
  /**
   * Limits per direction and in total. The two directions may add up to more than {@code total}.
   */
  public record Counts(int inbound, int outbound, int total) {
    /** No limit. */
    public static final Counts UNLIMITED = new Counts(Integer.MAX_VALUE);

    public Counts {
      if (inbound < 0 || outbound < 0 || total < 0) {
        throw new IllegalArgumentException(
            "limits must not be negative, not " + inbound + ", " + outbound + ", " + total);
      }
    }

    /** Creates a limit with the same maximum for the inbound, the outbound and the total count. */
    public Counts(int each) {
      this(each, each, each);
    }
  }
}
