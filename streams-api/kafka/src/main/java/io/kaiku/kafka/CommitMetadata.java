package io.kaiku.kafka;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.kafka.core.PartitionState;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.stream.LongStream;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.jspecify.annotations.Nullable;

/**
 * What a member stores in the metadata of a committed offset. It is {@link #PREFIX} and the Base64
 * of a sequence of varints and strings, as {@link #write} orders them.
 *
 * @param finished the number of finished events beyond the offset, even if the state omits some
 * @param epoch see {@link EpochTracker}; it is stored in the field that Kafka has for it
 */
record CommitMetadata(
    long generation,
    PartitionState state,
    long finished,
    SubscriptionDetails.Load load,
    Optional<Integer> epoch) {
  /** The default limit of the brokers. */
  static final int MAX_CHARS = 4_096;

  private static final String PREFIX = "kaiku1:";

  /** Returns the metadata of a complete state. */
  static CommitMetadata of(long generation, PartitionState state, SubscriptionDetails.Load load) {
    return new CommitMetadata(generation, state, state.finished().count(), load, Optional.empty());
  }

  CommitMetadata withEpoch(Optional<Integer> leaderEpoch) {
    return new CommitMetadata(generation, state, finished, load, leaderEpoch);
  }

  /**
   * Returns the offset and the metadata to commit, within {@code maxChars}. The failures get at
   * most half of the space: their texts are truncated, and if that is not enough, the last failures
   * are omitted. The last ranges of finished events are then omitted as needed. An omission only
   * causes extra attempts and redeliveries.
   */
  OffsetAndMetadata encode(int maxChars) {
    int maxBytes = (maxChars - PREFIX.length()) / 4 * 3;
    int textChars = 512;
    int failures = state.failures().size();
    while (failures > 0 && write(failures, textChars, 0).length > maxBytes / 2) {
      failures -= textChars == 0 ? 1 : 0;
      textChars = textChars * 3 / 4;
    }
    int ranges = Math.min(state.finished().size(), maxBytes / 2);
    byte[] encoded = write(failures, textChars, ranges);
    while (encoded.length > maxBytes && ranges > 0) {
      ranges = ranges * 7 / 8;
      encoded = write(failures, textChars, ranges);
    }
    return new Position(state.handled(), epoch)
        .toCommit(PREFIX + Base64.getEncoder().encodeToString(encoded));
  }

  private byte[] write(int failures, int textChars, int ranges) {
    var bytes = new ByteArrayOutputStream();
    CodedOutputStream out = CodedOutputStream.newInstance(bytes, 256);
    PartitionState.Owner owner = state.owner();
    try {
      numbers(out, generation, state.handled(), finished, state.progressMs(), owner.token());
      numbers(out, flags(owner.isActive(), owner.onProbation(), load.stuck()));
      numbers(out, load.concurrency(), load.running(), load.queued());
      out.writeStringNoTag(load.dataCentre());
      numbers(out, failures);
      for (FailedEvent failure : state.failures().subList(0, failures)) {
        FailedEvent.Attempts attempts = failure.attempts();
        numbers(out, failure.event().number(), failure.timeMs(), failure.sinceMs());
        numbers(out, flags(failure.isRetry(), failure.onTrial(), attempts.givenUp()));
        numbers(out, failure.crashes(), attempts.count(), attempts.dueMs(), attempts.delayMs());
        out.writeStringNoTag(cut(failure.key(), textChars));
        out.writeStringNoTag(cut(attempts.error(), textChars));
      }
      Ranges done = state.finished();
      numbers(out, ranges);
      for (int i = 0; i < ranges; i++) {
        long before = i == 0 ? state.handled() : done.last(i - 1);
        numbers(out, done.first(i) - before, done.last(i) - done.first(i));
      }
      out.flush();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return bytes.toByteArray();
  }

  private static void numbers(CodedOutputStream out, long... numbers) throws IOException {
    for (long number : numbers) {
      out.writeUInt64NoTag(number);
    }
  }

  private static long flags(boolean first, boolean second, boolean third) {
    return (first ? 1 : 0) | (second ? 2 : 0) | (third ? 4 : 0);
  }

  private static String cut(String text, int chars) {
    return text.codePointCount(0, text.length()) <= chars
        ? text
        : text.substring(0, text.offsetByCodePoints(0, chars));
  }

  /** Parses a commit, or returns null if a client other than Kaiku has set the offset. */
  static @Nullable CommitMetadata decode(OffsetAndMetadata commit, KafkaPartition partition) {
    if (!commit.metadata().startsWith(PREFIX)) {
      return null;
    }
    try {
      CommitMetadata decoded =
          read(
              CodedInputStream.newInstance(
                  Base64.getDecoder().decode(commit.metadata().substring(PREFIX.length()))),
              partition);
      return decoded.state.handled() == commit.offset()
          ? decoded.withEpoch(commit.leaderEpoch())
          : null;
    } catch (IOException | IllegalArgumentException e) {
      return null;
    }
  }

  private static CommitMetadata read(CodedInputStream in, KafkaPartition partition)
      throws IOException {
    long generation = number(in);
    long handled = number(in);
    long finished = number(in);
    long progressMs = number(in);
    long token = number(in);
    long flags = number(in);
    int concurrency = count(in);
    int running = count(in);
    int queued = count(in);
    var load =
        new SubscriptionDetails.Load(
            in.readString(), concurrency, running, queued, (flags & 4) != 0);
    List<FailedEvent> failures = new ArrayList<>();
    for (int left = count(in); left > 0; left--) {
      failures.add(readFailure(in, partition));
    }
    LongStream.Builder bounds = LongStream.builder();
    long last = handled;
    for (int left = count(in); left > 0; left--) {
      long first = last + number(in);
      last = first + number(in);
      bounds.add(first).add(last);
    }
    var owner = new PartitionState.Owner(token, (flags & 1) != 0, (flags & 2) != 0);
    Ranges done = Ranges.ofBounds(bounds.build().toArray());
    return new CommitMetadata(
        generation,
        new PartitionState(handled, done, owner, failures, progressMs),
        finished,
        load,
        Optional.empty());
  }

  private static FailedEvent readFailure(CodedInputStream in, KafkaPartition partition)
      throws IOException {
    EventRef event = partition.refOf(number(in));
    long timeMs = number(in);
    long sinceMs = number(in);
    long flags = number(in);
    int crashes = count(in);
    int attempts = count(in);
    long dueMs = number(in);
    long delayMs = number(in);
    String key = in.readString();
    return new FailedEvent(
        event,
        timeMs,
        key,
        (flags & 1) != 0,
        sinceMs,
        new FailedEvent.Attempts(attempts, in.readString(), dueMs, delayMs, (flags & 4) != 0),
        crashes,
        (flags & 2) != 0);
  }

  private static long number(CodedInputStream in) throws IOException {
    long number = in.readUInt64();
    if (number < 0 || number > Batch.MAX_NUMBER) {
      throw new IOException("a number is out of range");
    }
    return number;
  }

  private static int count(CodedInputStream in) throws IOException {
    return (int) Math.min(number(in), Integer.MAX_VALUE);
  }
}
