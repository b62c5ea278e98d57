package io.kaiku.gossipsub.actor;

/**
 * Thrown when the router rejects the name or the rules of a topic, or an operation on it. It is an
 * illegal argument, because the rules can come from the settings.
 */
public final class TopicRejectedException extends IllegalArgumentException {
  private static final long serialVersionUID = 1;

  private final String problem;
  private final String remedy;

  TopicRejectedException(String problem, String remedy) {
    super(problem + ": " + remedy);
    this.problem = problem;
    this.remedy = remedy;
  }

  /** Returns the reason for the rejection. */
  public String problem() {
    return problem;
  }

  /** Returns what the user can do about it. */
  public String remedy() {
    return remedy;
  }
}
