package io.kaiku.telemetry.core.prio3;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;

/**
 * Prio3Histogram for one application context (VDAF, sections 7.2 and 7.4.4). A client splits its
 * bucket into additive shares with a proof, and the aggregators verify the proof together without
 * learning the bucket. Messages are in the draft's encoding, and aggregator 0 is the leader.
 * Immutable.
 */
public final class Prio3Histogram {
  public static final int NONCE_BYTES = 16;

  /** The size of a seed, of the verification key and of a verifier message. */
  public static final int SEED_BYTES = Xof.SEED_BYTES;

  private static final byte VERSION = 18;
  private static final byte CLASS_VDAF = 0;
  private static final int ALGORITHM_ID = 4;

  /** The number of proofs, as the byte that binder strings include. */
  private static final Bytes ONE_PROOF = byteOf(1);

  private static final int USAGE_MEASUREMENT_SHARE = 1;
  private static final int USAGE_PROOF_SHARE = 2;
  private static final int USAGE_JOINT_RAND = 3;
  private static final int USAGE_PROVE_RAND = 4;
  private static final int USAGE_QUERY_RAND = 5;
  private static final int USAGE_JOINT_RAND_SEED = 6;
  private static final int USAGE_JOINT_RAND_PART = 7;

  /** The result of sharding, with one input share for each aggregator. */
  public record Shares(Bytes publicShare, List<Bytes> inputShares) {}

  /** One aggregator's state between {@link #verifyInit} and the verifier message. */
  public static final class Verification {
    private final Field128[] outputShare;
    private final Bytes jointRandSeed;
    private final Bytes verifierShare;

    private Verification(Field128[] outputShare, Bytes jointRandSeed, Bytes verifierShare) {
      this.outputShare = outputShare;
      this.jointRandSeed = jointRandSeed;
      this.verifierShare = verifierShare;
    }

    public Bytes verifierShare() {
      return verifierShare;
    }

    /** Returns the output share, if all aggregators have used the same joint randomness. */
    public Field128[] finish(Bytes verifierMessage) throws MalformedException {
      if (!verifierMessage.equals(jointRandSeed)) {
        throw new MalformedException("the joint randomness differs between the aggregators");
      }
      return outputShare.clone();
    }
  }

  private final int length;
  private final int chunkLength;
  private final int shares;
  private final Bytes context;
  private final HistogramProof flp;

  /** Creates an instance for two aggregators, with the shortest proofs. */
  public Prio3Histogram(int length, Bytes context) {
    this(length, HistogramProof.bestChunkLength(length), 2, context);
  }

  Prio3Histogram(int length, int chunkLength, int shares, Bytes context) {
    this.length = length;
    this.chunkLength = chunkLength;
    this.shares = shares;
    this.context = context;
    this.flp = new HistogramProof(length, chunkLength, shares);
  }

  public int chunkLength() {
    return chunkLength;
  }

  /** Returns the number of random bytes that {@link #shard} needs. */
  public int randomBytes() {
    return 2 * shares * SEED_BYTES;
  }

  public int publicShareBytes() {
    return shares * SEED_BYTES;
  }

  public int inputShareBytes(int aggregator) {
    return SEED_BYTES
        + (aggregator == 0 ? (length + flp.proofLength()) * Field128.BYTES : SEED_BYTES);
  }

  public int verifierShareBytes() {
    return flp.verifierLength() * Field128.BYTES + SEED_BYTES;
  }

  /** Splits a measurement. The nonce and the random bytes must come from a secure source. */
  public Shares shard(int bucket, Bytes nonce, Bytes random) {
    Objects.checkIndex(bucket, length);
    Field128[] measurement = new Field128[length];
    // Writing only the one element would make a memory address depend on the bucket.
    Arrays.setAll(measurement, i -> Field128.of(((i ^ bucket) - 1) >>> 31));
    return shard(measurement, nonce, random);
  }

  /** Splits any vector. The aggregators reject one that {@link #shard} cannot have made. */
  Shares shard(Field128[] measurement, Bytes nonce, Bytes random) {
    if (nonce.size() != NONCE_BYTES || random.size() != randomBytes()) {
      throw new IllegalArgumentException("the nonce or the randomness has the wrong size");
    }
    List<Bytes> inputShares = new ArrayList<>();
    Bytes[] parts = new Bytes[shares];
    Field128[] leaderMeasurement = measurement;
    Field128[] helperProofs = Field128.zeros(flp.proofLength());
    for (int helper = 1; helper < shares; helper++) {
      Bytes seed = seedAt(random, 2 * helper - 2);
      Bytes blind = seedAt(random, 2 * helper - 1);
      Field128[] share = helperMeasurement(helper, seed);
      leaderMeasurement = Field128.subtract(leaderMeasurement, share);
      helperProofs = Field128.add(helperProofs, helperProof(helper, seed));
      parts[helper] = jointRandPart(helper, blind, nonce, share);
      inputShares.add(seed.concat(blind));
    }
    Bytes leaderBlind = seedAt(random, 2 * shares - 2);
    parts[0] = jointRandPart(0, leaderBlind, nonce, leaderMeasurement);
    Bytes publicShare = Bytes.join(parts);

    Field128[] proveRand =
        xof(seedAt(random, 2 * shares - 1), USAGE_PROVE_RAND, ONE_PROOF).nextVector(flp.arity());
    Field128[] proof = flp.prove(measurement, proveRand, jointRand(jointRandSeed(publicShare)));
    inputShares.addFirst(
        Bytes.join(
            Field128.encode(leaderMeasurement),
            Field128.encode(Field128.subtract(proof, helperProofs)),
            leaderBlind));
    return new Shares(publicShare, List.copyOf(inputShares));
  }

  /** Computes one aggregator's verifier share for a report. */
  public Verification verifyInit(
      Bytes verifyKey, int aggregator, Bytes nonce, Bytes publicShare, Bytes inputShare)
      throws MalformedException {
    requireSize("nonce", nonce, NONCE_BYTES);
    requireSize("public share", publicShare, publicShareBytes());
    requireSize("input share", inputShare, inputShareBytes(aggregator));
    Bytes body = withoutLastSeed(inputShare);
    Field128[] measurement;
    Field128[] proof;
    if (aggregator == 0) {
      measurement = Field128.decode(body.slice(0, length * Field128.BYTES), length);
      proof = Field128.decode(body.slice(length * Field128.BYTES), flp.proofLength());
    } else {
      measurement = helperMeasurement(aggregator, body);
      proof = helperProof(aggregator, body);
    }
    Bytes part = jointRandPart(aggregator, lastSeed(inputShare), nonce, measurement);
    byte[] parts = publicShare.toArray();
    part.copyTo(parts, aggregator * SEED_BYTES);
    Bytes seed = jointRandSeed(Bytes.wrap(parts));
    Field128[] queryRand =
        xof(verifyKey, USAGE_QUERY_RAND, ONE_PROOF.concat(nonce))
            .nextVector(HistogramProof.QUERY_RAND_LENGTH);
    Field128[] verifier = flp.query(measurement, proof, queryRand, jointRand(seed));
    return new Verification(measurement, seed, Field128.encode(verifier).concat(part));
  }

  /**
   * Combines the verifier shares of all aggregators, in their order, into the verifier message.
   *
   * @throws MalformedException if the report is invalid
   */
  public Bytes verifierMessage(List<Bytes> verifierShares) throws MalformedException {
    Field128[] verifier = Field128.zeros(flp.verifierLength());
    Bytes[] parts = new Bytes[shares];
    for (int aggregator = 0; aggregator < shares; aggregator++) {
      Bytes share = verifierShares.get(aggregator);
      requireSize("verifier share", share, verifierShareBytes());
      verifier = Field128.add(verifier, Field128.decode(withoutLastSeed(share), verifier.length));
      parts[aggregator] = lastSeed(share);
    }
    if (!flp.decide(verifier)) {
      throw new MalformedException("the proof is invalid");
    }
    return jointRandSeed(Bytes.join(parts));
  }

  private Field128[] helperMeasurement(int helper, Bytes seed) {
    return xof(seed, USAGE_MEASUREMENT_SHARE, byteOf(helper)).nextVector(length);
  }

  private Field128[] helperProof(int helper, Bytes seed) {
    return xof(seed, USAGE_PROOF_SHARE, ONE_PROOF.concat(byteOf(helper)))
        .nextVector(flp.proofLength());
  }

  private Bytes jointRandPart(int aggregator, Bytes blind, Bytes nonce, Field128[] share) {
    Bytes binder = Bytes.join(byteOf(aggregator), nonce, Field128.encode(share));
    return xof(blind, USAGE_JOINT_RAND_PART, binder).nextSeed();
  }

  private Bytes jointRandSeed(Bytes parts) {
    return xof(Bytes.wrap(new byte[SEED_BYTES]), USAGE_JOINT_RAND_SEED, parts).nextSeed();
  }

  private Field128[] jointRand(Bytes seed) {
    return xof(seed, USAGE_JOINT_RAND, ONE_PROOF).nextVector(flp.jointRandLength());
  }

  private Xof xof(Bytes seed, int usage, Bytes binder) {
    ByteBuffer tag = ByteBuffer.allocate(8).put(VERSION).put(CLASS_VDAF);
    tag.putInt(ALGORITHM_ID).putShort((short) usage);
    return new Xof(seed, Bytes.wrap(tag.array()).concat(context), binder);
  }

  private static Bytes seedAt(Bytes seeds, int index) {
    return seeds.slice(index * SEED_BYTES, (index + 1) * SEED_BYTES);
  }

  private static Bytes lastSeed(Bytes message) {
    return message.slice(message.size() - SEED_BYTES);
  }

  private static Bytes withoutLastSeed(Bytes message) {
    return message.slice(0, message.size() - SEED_BYTES);
  }

  private static Bytes byteOf(int value) {
    return Bytes.wrap(new byte[] {(byte) value});
  }

  private static void requireSize(String name, Bytes message, int size) throws MalformedException {
    if (message.size() != size) {
      throw new MalformedException(
          "the " + name + " has " + message.size() + " bytes, not " + size);
    }
  }
}
