package io.kaiku.kafka;

import java.util.Optional;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.LogTruncationException;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.TopicPartition;

/**
 * The next offset to read in a partition. After an unclean leader election, Kafka gives the offsets
 * of the lost records to new ones, and only the leader epoch reveals that (KIP-320). Every seek and
 * commit therefore uses this type.
 *
 * @param epoch a leader epoch by whose end the log had reached the offset. Release 1.1 and some of
 *     Kafka's tools store none.
 */
record Position(long offset, Optional<Integer> epoch) {
  /** The start of a new partition, which no truncation can invalidate. */
  static final Position ZERO = new Position(0, Optional.empty());

  static Position of(OffsetAndMetadata commit) {
    return new Position(commit.offset(), commit.leaderEpoch());
  }

  static Position before(ConsumerRecord<?, ?> record) {
    return new Position(record.offset(), record.leaderEpoch());
  }

  static Position after(ConsumerRecord<?, ?> record) {
    return new Position(record.offset() + 1, record.leaderEpoch());
  }

  /** Returns where a partition was truncated, if Kafka has reported that. */
  static Optional<Position> ofDivergence(
      OffsetOutOfRangeException cause, TopicPartition partition) {
    return cause instanceof LogTruncationException truncation
        ? Optional.ofNullable(truncation.divergentOffsets().get(partition)).map(Position::of)
        : Optional.empty();
  }

  OffsetAndMetadata toCommit(String metadata) {
    return new OffsetAndMetadata(offset, epoch, metadata);
  }

  /** Moves a consumer here. Its poll throws if the log has been truncated before this position. */
  void seek(Consumer<?, ?> consumer, TopicPartition partition) {
    consumer.seek(partition, toCommit(""));
  }
}
