package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.telemetry.core.prio3.Prio3Histogram;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/**
 * A task: its parameters, its two aggregators and their verification key. It is public, and its
 * hash is the context of Prio3. Immutable.
 */
public final class TaskConfig {
  static final int ID_BYTES = 32;
  static final int LEADER = 0;
  static final int HELPER = 1;
  static final Bytes VERIFY_KEY_INFO = Bytes.utf8("kaiku-telemetry/1 verification key");

  /**
   * The verification key, which only the aggregators may know.
   *
   * @param hash commits to the key before any report exists
   * @param sealed the key, encrypted to the leader and to the helper
   */
  record VerifyKey(Bytes hash, List<Bytes> sealed) {}

  private final TaskParameters parameters;
  private final List<AggregatorConfig> aggregators;
  private final VerifyKey verifyKey;
  private final Bytes id;
  private final Prio3Histogram prio3;

  TaskConfig(
      TaskParameters parameters,
      AggregatorConfig leader,
      AggregatorConfig helper,
      VerifyKey verifyKey) {
    if (leader.peer().equals(helper.peer()) || leader.publicKey().equals(helper.publicKey())) {
      throw new IllegalArgumentException(
          "the leader and the helper have the same key, so one party could read every report");
    }
    this.parameters = parameters;
    this.aggregators = List.of(leader, helper);
    this.verifyKey = verifyKey;
    // The addresses are left out, so that an aggregator can move.
    this.id =
        hashOf(
            Bytes.utf8("kaiku-telemetry/1 task"),
            Bytes.utf8(parameters.metric()),
            Bytes.utf8(String.join(",", parameters.buckets())),
            bigEndian(parameters.periodSeconds()),
            bigEndian(parameters.minBatch()),
            bigEndian(parameters.maxBatch()),
            bigEndian(parameters.epsilonMillis()),
            leader.peer().bytes(),
            leader.publicKey(),
            helper.peer().bytes(),
            helper.publicKey(),
            verifyKey.hash());
    this.prio3 = new Prio3Histogram(parameters.buckets().size(), id);
  }

  /**
   * Creates a task with a new verification key.
   *
   * @throws IllegalArgumentException if the aggregators are the same
   */
  public static TaskConfig create(
      TaskParameters parameters,
      AggregatorConfig leader,
      AggregatorConfig helper,
      RandomGenerator random) {
    Bytes key = randomBytes(Prio3Histogram.SEED_BYTES, random);
    List<Bytes> sealed =
        Stream.of(leader, helper)
            .map(aggregator -> aggregator.seal(VERIFY_KEY_INFO, Bytes.EMPTY, key, random))
            .toList();
    return new TaskConfig(parameters, leader, helper, new VerifyKey(Sha256.of(key), sealed));
  }

  public Bytes id() {
    return id;
  }

  public TaskParameters parameters() {
    return parameters;
  }

  public AggregatorConfig leader() {
    return aggregator(LEADER);
  }

  public AggregatorConfig helper() {
    return aggregator(HELPER);
  }

  AggregatorConfig aggregator(int role) {
    return aggregators.get(role);
  }

  VerifyKey verifyKey() {
    return verifyKey;
  }

  Prio3Histogram prio3() {
    return prio3;
  }

  /** Returns the metric and the start of the ID, for messages. */
  @Override
  public String toString() {
    return parameters.metric() + " (" + id.slice(0, 4).hex() + ")";
  }

  static Bytes randomBytes(int size, RandomGenerator random) {
    byte[] bytes = new byte[size];
    random.nextBytes(bytes);
    return Bytes.wrap(bytes);
  }

  static Bytes bigEndian(long value) {
    return Bytes.wrap(ByteBuffer.allocate(Long.BYTES).putLong(value).array());
  }

  private static Bytes hashOf(Bytes... fields) {
    return Sha256.of(Bytes.join(Stream.of(fields).map(Varint::delimited).toArray(Bytes[]::new)));
  }
}
