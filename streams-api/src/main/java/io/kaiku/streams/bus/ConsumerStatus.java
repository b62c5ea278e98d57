package io.kaiku.streams.bus;

import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.proto.Wire;
import java.util.HexFormat;

/**
 * One running consumer of a named subscription. A leaf may report only its peer and its buckets.
 * Immutable.
 */
public final class ConsumerStatus {
  private final Wire.MemberReport member;

  ConsumerStatus(Wire.MemberReport member) {
    this.member = member;
  }

  /** Returns its ID, which is new at each start. */
  public String id() {
    return HexFormat.of().toHexDigits(member.getId());
  }

  /** Returns the peer ID of its service, or an empty string for a Kafka client other than Kaiku. */
  public String peer() {
    return KafkaPartition.textOf(SubscriptionDetails.peerOf(member));
  }

  /** Returns its data centre, or an empty string. */
  public String dataCentre() {
    return member.getLoad().getDataCentre();
  }

  /** Returns how many of the 64 buckets of keys it owns, or on Kafka, how many partitions. */
  public int buckets() {
    return member.getBuckets();
  }

  /** Returns the most calls of its handler at a time, or 0 if it has not reported that. */
  public int concurrency() {
    return member.getLoad().getConcurrency();
  }

  /** Returns the number of events that it is handling, or that await their acknowledgement. */
  public int running() {
    return member.getLoad().getRunning();
  }

  /** Returns the number of further events in its memory. */
  public int queued() {
    return member.getLoad().getQueued();
  }

  /**
   * Returns whether it has given up its share, because all its calls hang or its subscriber has no
   * demand.
   */
  public boolean stuck() {
    return member.getLoad().getStuck();
  }

  @Override
  public String toString() {
    return id() + " at " + peer() + " (" + buckets() + " buckets" + (stuck() ? ", stuck)" : ")");
  }
}
