package io.kaiku.telemetry.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.HpkeKeyPair;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.Identity;
import io.kaiku.telemetry.core.prio3.Prio3Histogram;

/** One aggregator's role in a task, and its secrets for that task. Immutable. */
public final class AggregatorKeys {
  private final TaskConfig task;
  private final int role;
  private final HpkeKeyPair keyPair;
  private final Bytes verifyKey;

  /**
   * Derives the HPKE keys and decrypts the verification key.
   *
   * @throws MalformedException if the identity is not that of an aggregator of the task
   */
  public AggregatorKeys(TaskConfig task, Identity identity) throws MalformedException {
    this.task = task;
    this.role =
        task.leader().peer().equals(identity.peerId()) ? TaskConfig.LEADER : TaskConfig.HELPER;
    if (!task.aggregator(role).peer().equals(identity.peerId())) {
      throw new MalformedException(
          "this peer is "
              + identity.peerId()
              + ", but the task's leader is "
              + task.leader().peer()
              + " and its helper is "
              + task.helper().peer());
    }
    this.keyPair = AggregatorConfig.keyPairOf(identity);
    if (!keyPair.publicKey().equals(task.aggregator(role).publicKey())) {
      throw new MalformedException("the task has another HPKE key for this peer than its own");
    }
    this.verifyKey =
        keyPair.open(TaskConfig.VERIFY_KEY_INFO, Bytes.EMPTY, task.verifyKey().sealed().get(role));
    if (!Sha256.of(verifyKey).equals(task.verifyKey().hash())) {
      throw new MalformedException("the verification key does not match its hash in the task");
    }
  }

  public TaskConfig task() {
    return task;
  }

  public boolean isLeader() {
    return role == TaskConfig.LEADER;
  }

  Bytes verifyKey() {
    return verifyKey;
  }

  Bytes inputShare(long period, SealedReport report) throws MalformedException {
    return report.open(task, period, role, keyPair);
  }

  /** Decrypts this aggregator's input share, and computes its verifier share. */
  Prio3Histogram.Verification verifyInit(long period, SealedReport report)
      throws MalformedException {
    return task.prio3()
        .verifyInit(
            verifyKey, role, report.nonce(), report.publicShare(), inputShare(period, report));
  }
}
