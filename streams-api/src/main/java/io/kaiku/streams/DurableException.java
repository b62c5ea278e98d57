package io.kaiku.streams;

/**
 * An operation on a durable topic has failed. A publish fails with one of the subclasses, which
 * tell whether the event can still be delivered.
 *
 * <p>This class extends {@link KaikuException.Unanswered} so that an exhaustive {@code switch} over
 * {@code KaikuException} needs no case for it.
 */
public non-sealed class DurableException extends KaikuException.Unanswered {
  private static final long serialVersionUID = 1;

  private final String reason;
  private final boolean isDenied;

  /** Creates the exception from a description of the problem and its remedy. */
  public DurableException(String problem, String remedy) {
    this(problem, remedy, false);
  }

  /** Creates the exception, and states whether an access list is the cause. */
  public DurableException(String problem, String remedy, boolean isDenied) {
    this("", problem, remedy, isDenied);
  }

  private DurableException(String outcome, String reason, String remedy, boolean isDenied) {
    super("kaiku.durable", outcome + reason, remedy);
    this.reason = reason;
    this.isDenied = isDenied;
  }

  /**
   * Returns the cause of the failure, such as the state of each keeper, without the outcome and the
   * remedy.
   */
  public final String reason() {
    return reason;
  }

  /**
   * Returns whether an access list of the topic excludes this peer. Unlike after an outage, trying
   * again does not help until the list is changed.
   */
  public final boolean isDenied() {
    return isDenied;
  }

  /**
   * The event was not sent to any keeper, and will never be delivered. Publishing it again is safe.
   */
  public static final class NotStored extends DurableException {
    private static final long serialVersionUID = 1;

    /** Creates the exception for a topic and the cause. */
    public NotStored(String topic, String cause) {
      this(topic, cause, false);
    }

    /** Creates the exception, and states whether an access list is the cause. */
    public NotStored(String topic, String cause, boolean isDenied) {
      super(
          "an event of topic " + topic + " was not stored: ",
          cause,
          isDenied
              ? "add this peer to the topic's publishers, and publish it again"
              : "publish it again from a running peer, once enough keepers accept events",
          isDenied);
    }
  }

  /**
   * The event was sent, but too few keepers have acknowledged it. It may still be stored and
   * delivered, so publishing it again can make a second event, unless the topic deduplicates it by
   * its ID.
   */
  public static final class OutcomeUnknown extends DurableException {
    private static final long serialVersionUID = 1;

    /** Creates the exception for a topic and the cause. */
    public OutcomeUnknown(String topic, String cause) {
      super(
          "an event of topic " + topic + " may or may not be stored: ",
          cause,
          "if you publish it again, give both copies one ID by which consumers can recognize the"
              + " second",
          false);
    }
  }

  /** The topic to be changed does not exist. */
  public static final class NoTopic extends DurableException {
    private static final long serialVersionUID = 1;

    /** Creates the exception for a topic. */
    public NoTopic(String topic) {
      super("the topic " + topic + " does not exist", "check its name, or declare it first");
    }
  }

  /**
   * A request to the catalogue of topics cannot be carried out. Unlike after an outage, repeating
   * it does not help.
   */
  public static final class Refused extends DurableException {
    private static final long serialVersionUID = 1;

    /** Creates the exception, and states whether the cause is that this peer is not a manager. */
    public Refused(String problem, String remedy, boolean isDenied) {
      super(problem, remedy, isDenied);
    }
  }

  /** The subscription to be reset or deleted does not exist. */
  public static final class NoSubscription extends DurableException {
    private static final long serialVersionUID = 1;

    /** Creates the exception for a topic and the cause. */
    public NoSubscription(String topic, String cause) {
      super(cause + " in topic " + topic, "the topic's status lists its subscriptions");
    }
  }
}
