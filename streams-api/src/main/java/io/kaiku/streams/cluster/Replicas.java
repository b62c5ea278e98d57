package io.kaiku.streams.cluster;

import java.util.List;
import java.util.concurrent.Flow;

/**
 * The replicas of a service, as this peer sees them. It needs no keepers, so other peers can see
 * different ones: use an {@link Owner} for work that only one replica may do. Thread-safe.
 * Applications must not implement this interface.
 *
 * <p>A killed replica is reported within two seconds, and a frozen or cut-off one within ten.
 */
public interface Replicas extends AutoCloseable {
  /** Returns the reachable and the unreachable replicas, in the order of their peer IDs. */
  List<Replica> all();

  /** Returns the reachable ones among them. */
  default List<Replica> reachable() {
    return all().stream().filter(replica -> replica.state() == Replica.State.REACHABLE).toList();
  }

  /**
   * Returns a publisher of the present replicas, and then of each change of a state. A subscriber
   * that falls behind gets only the latest state of each replica. It completes at {@link #close}.
   */
  Flow.Publisher<Replica> changes();

  /**
   * Lists this process among the replicas until it closes this object, although it serves no calls
   * under their name. Idempotent.
   *
   * @return this object
   */
  Replicas join();

  /** Stops watching the replicas. Idempotent. */
  @Override
  void close();
}
