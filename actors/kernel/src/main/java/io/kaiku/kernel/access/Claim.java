package io.kaiku.kernel.access;

/**
 * A role that a peer announces in the service directory. The directory is written and read only by
 * claims, so an announcement cannot be used without its permission.
 *
 * @param protocol the name under which the directory lists it
 * @param target see {@link Permission#target}
 * @param subscription see {@link Permission#subscription}
 */
public record Claim(Kind kind, String protocol, String target, String subscription) {
  /** The roles, each with the right that it needs. */
  public enum Kind {
    /** Responds to the calls of a request topic or an RPC service. */
    SERVER(Right.SERVE),
    /** Passes the requests of other NATS gateways to its clients. */
    GATEWAY(Right.SERVE),
    /** Takes a share of the events of a queue group. */
    QUEUE_MEMBER(Right.CONSUME),
    /** Subscribes to a topic, but discards the messages that belong to no event stream. */
    ORDERED_SUBSCRIBER(Right.SUBSCRIBE),
    /** Is one of the replicas of a name, without serving calls under it. */
    REPLICA(Right.CONSUME),
    /** Watches the replicas of a name, or has found one unreachable. */
    WATCHER(Right.SUBSCRIBE),
    /** Keeps a topic that its settings name. */
    KEEPER(Right.KEEP),
    /** Keeps topics that are created at run time. */
    CATALOGUE(Right.KEEP),
    /** Can order topics, alone or in a keeper group. */
    ORDERING_KEEPER(Right.KEEP);

    private final Right right;

    Kind(Right right) {
      this.right = right;
    }
  }

  /** Creates a claim that names no subscription. */
  public Claim(Kind kind, String protocol, String target) {
    this(kind, protocol, target, "");
  }

  /** Returns what the policy must grant the announcing peer. */
  public Permission permission() {
    return new Permission(kind.right, target, subscription);
  }
}
