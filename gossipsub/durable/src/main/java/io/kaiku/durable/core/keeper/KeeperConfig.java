package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.id.PeerId;
import java.util.function.LongUnaryOperator;
import java.util.function.Predicate;

/**
 * The configuration of the keeper of one topic.
 *
 * @param leaseDelayMs how long one of several keepers grants no new lease after its start
 * @param clock converts the monotonic time of a step into the time of day
 * @param maxDeadLetters the quota of each peer in a topic of dead letters, or 0 for the default
 */
public record KeeperConfig(
    String topic,
    PeerId self,
    Manifest manifest,
    long leaseDelayMs,
    Predicate<GossipMessage> isSigned,
    LongUnaryOperator clock,
    long maxDeadLetters,
    DeclaredAccess declared) {
  /** Creates a configuration whose only access lists are those of the manifest. */
  public KeeperConfig(
      String topic,
      PeerId self,
      Manifest manifest,
      long leaseDelayMs,
      Predicate<GossipMessage> isSigned,
      LongUnaryOperator clock) {
    this(topic, self, manifest, leaseDelayMs, isSigned, clock, 0, DeclaredAccess.NONE);
  }

  KeeperConfig withLeaseDelayMs(long delayMs) {
    return new KeeperConfig(
        topic, self, manifest, delayMs, isSigned, clock, maxDeadLetters, declared);
  }
}
