package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.telemetry.core.prio3.Prio3Histogram;
import java.util.random.RandomGenerator;

/**
 * A report, whose parts have sizes that the task fixes.
 *
 * @param helperPart the helper's input share, encrypted to it
 * @param leaderPart the leader's input share, encrypted to it. The leader replaces it with its
 *     verifier share when it forwards the report
 */
record SealedReport(Bytes nonce, Bytes publicShare, Bytes helperPart, Bytes leaderPart) {
  private static final Bytes INFO = Bytes.utf8("kaiku-telemetry/1 input share");

  /** Shards and seals a measurement. */
  static SealedReport of(TaskConfig task, long period, int bucket, RandomGenerator random) {
    Bytes nonce = TaskConfig.randomBytes(Prio3Histogram.NONCE_BYTES, random);
    Bytes seeds = TaskConfig.randomBytes(task.prio3().randomBytes(), random);
    return seal(task, period, nonce, task.prio3().shard(bucket, nonce, seeds), random);
  }

  static SealedReport seal(
      TaskConfig task,
      long period,
      Bytes nonce,
      Prio3Histogram.Shares shares,
      RandomGenerator random) {
    Bytes context = context(task, period, nonce, shares.publicShare());
    Bytes[] sealed = new Bytes[2];
    for (int role = 0; role < sealed.length; role++) {
      sealed[role] =
          task.aggregator(role).seal(info(role), context, shares.inputShares().get(role), random);
    }
    return new SealedReport(
        nonce, shares.publicShare(), sealed[TaskConfig.HELPER], sealed[TaskConfig.LEADER]);
  }

  /** Returns the size of an uploaded report. */
  static int uploadBytes(TaskConfig task) {
    return leaderOffset(task) + sealedBytes(task, TaskConfig.LEADER);
  }

  /** Splits an uploaded or forwarded report. The size of the leader's part is not checked. */
  static SealedReport decode(TaskConfig task, Bytes encoded) throws MalformedException {
    int helperOffset = Prio3Histogram.NONCE_BYTES + task.prio3().publicShareBytes();
    if (encoded.size() < leaderOffset(task)) {
      throw new MalformedException("the report is truncated");
    }
    return new SealedReport(
        nonceOf(encoded),
        encoded.slice(Prio3Histogram.NONCE_BYTES, helperOffset),
        encoded.slice(helperOffset, leaderOffset(task)),
        encoded.slice(leaderOffset(task)));
  }

  /** Returns a copy of the nonce of an encoded report. */
  static Bytes nonceOf(Bytes encoded) {
    return encoded.slice(0, Prio3Histogram.NONCE_BYTES).compact();
  }

  Bytes encode() {
    return Bytes.join(nonce, publicShare, helperPart, leaderPart);
  }

  SealedReport forwarded(Bytes leaderVerifierShare) {
    return new SealedReport(nonce, publicShare, helperPart, leaderVerifierShare);
  }

  /** Decrypts an input share, which fails if it was sealed for another task or period. */
  Bytes open(TaskConfig task, long period, int role, HpkeKeyPair keys) throws MalformedException {
    return keys.open(
        info(role),
        context(task, period, nonce, publicShare),
        role == TaskConfig.LEADER ? leaderPart : helperPart);
  }

  private static Bytes info(int role) {
    return INFO.concat(Bytes.wrap(new byte[] {(byte) role}));
  }

  private static Bytes context(TaskConfig task, long period, Bytes nonce, Bytes publicShare) {
    return Bytes.join(task.id(), TaskConfig.bigEndian(period), nonce, publicShare);
  }

  private static int leaderOffset(TaskConfig task) {
    return Prio3Histogram.NONCE_BYTES
        + task.prio3().publicShareBytes()
        + sealedBytes(task, TaskConfig.HELPER);
  }

  private static int sealedBytes(TaskConfig task, int role) {
    return task.prio3().inputShareBytes(role) + HpkeKeyPair.OVERHEAD_BYTES;
  }
}
