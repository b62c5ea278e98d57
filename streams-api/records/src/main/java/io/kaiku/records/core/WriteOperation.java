package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.records.core.RecordEvent.Metric;
import io.kaiku.records.core.RecordMessage.Response;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * Stores an entry on a majority of its servers: a caller's write, or in the background the renewal
 * of an earlier one.
 *
 * <p>The two differ when a server has a newer entry. A write is signed again with a higher
 * timestamp, so a writer needs no stored state to survive a restart or a step of its clock. A
 * renewal ends for good, because it must not undo a later write. For the same reason, a renewal
 * first republishes the old entry, and signs a new one only if that is still current.
 */
final class WriteOperation extends RecordOperation {
  private static final int MAX_ROUNDS = 3;

  /** The mean delay before an entry without a majority is republished. */
  private static final long RETRY_MS = 60_000;

  /** The parts of the state machine that all writes share. */
  record Author(Identity identity, Renewals renewals, RandomGenerator random) {}

  private final Author author;
  private final SignedGrant grant;
  private final Bytes value;

  /** The entry of the current round. */
  private @Nullable SignedEntry entry;

  /** The newest entry that a server has returned, and that supersedes {@link #entry}. */
  private @Nullable SignedEntry rival;

  private @Nullable SignedGrant overlap;
  private List<PeerId> servers = List.of();
  private boolean isAcknowledged;

  /** The last entry of a caller's write that a server has stored, or may have stored. */
  private @Nullable SignedEntry unconfirmed;

  WriteOperation(
      long requestId,
      SignedGrant grant,
      Bytes value,
      Author author,
      SignedEntry.Verifier verifier) {
    super(requestId, grant.key(), verifier);
    this.author = author;
    this.grant = grant;
    this.value = value;
  }

  SlotId slot() {
    return grant.slotId();
  }

  @Override
  void start(List<PeerId> closest, Effects effects) {
    servers = closest;
    SignedEntry held = author.renewals.get(slot());
    if (requestId == BACKGROUND) {
      // A write that has overtaken this renewal must not be signed again with the old value.
      if (held != null && held.grant().equals(grant) && held.value().equals(value)) {
        put(held, effects);
      }
    } else if (held == null && author.renewals.size() >= Renewals.MAX_SLOTS) {
      abort(
          "this peer already renews " + Renewals.MAX_SLOTS + " slots",
          "release some, or write from another peer",
          effects);
    } else if (checkGrant(effects)) {
      signAbove(held, effects);
    }
  }

  /** Returns whether the grant is valid now. Otherwise the write has failed. */
  boolean checkGrant(Effects effects) {
    if (effects.nowMs() >= grant.expiresMs()) {
      abort(
          "the grant expired at " + Instant.ofEpochMilli(grant.expiresMs()),
          "request a new grant from the owner",
          effects);
      return false;
    }
    // The tolerance lets a writer use a new grant although the owner's clock is ahead.
    if (grant.notBeforeMs() - effects.nowMs() > SlotVersion.MAX_SKEW_MS) {
      abort(
          "the grant is not valid before " + Instant.ofEpochMilli(grant.notBeforeMs()),
          "wait until then, or check the clocks of the writer and the owner",
          effects);
      return false;
    }
    return true;
  }

  private void signAbove(@Nullable SignedEntry previous, Effects effects) {
    long timestampMs = Math.max(effects.nowMs(), grant.notBeforeMs());
    timestampMs =
        previous == null ? timestampMs : Math.max(timestampMs, previous.timestampMs() + 1);
    if (grant.covers(timestampMs)) {
      put(SignedEntry.sign(author.identity, grant, timestampMs, value), effects);
    } else {
      abort(
          "the grant ends before the timestamp that the entry needs, "
              + Instant.ofEpochMilli(timestampMs),
          "request a new grant from the owner",
          effects);
    }
  }

  private void put(SignedEntry next, Effects effects) {
    entry = next;
    rival = null;
    isAcknowledged = false;
    Map<PeerId, RecordMessage> requests = new LinkedHashMap<>();
    servers.forEach(server -> requests.put(server, new RecordMessage.Put(next.encoded())));
    startRound(requests, effects);
  }

  @Override
  ServerOutcome evaluate(PeerId server, Response response, Effects effects)
      throws MalformedException {
    isAcknowledged |= response.outcome() == ServerOutcome.OK;
    if (!response.entries().isEmpty()) {
      SignedEntry previous = verify(response.entries().getFirst());
      if (previous.grant().slot() != grant.slot()) {
        throw new MalformedException("the entry belongs to another slot");
      }
      if (previous.version().isLive(effects.nowMs())) {
        overlap = previous.grant().overlaps(grant) ? previous.grant() : overlap;
        SignedEntry newest = rival == null ? Objects.requireNonNull(entry) : rival;
        rival = previous.version().supersedes(newest.version()) ? previous : rival;
      }
    }
    return response.outcome();
  }

  @Override
  void onRoundEnd(Effects effects) {
    servers = tally.supportingServers();
    if (requestId == BACKGROUND) {
      endRenewalRound(Objects.requireNonNull(entry), effects);
    } else {
      endWriteRound(Objects.requireNonNull(entry), effects);
    }
  }

  private void endWriteRound(SignedEntry sent, Effects effects) {
    if (isAcknowledged
        || tally.count(ServerOutcome.NO_RESPONSE) + tally.count(ServerOutcome.INVALID) > 0) {
      unconfirmed = sent;
    }
    if (rival != null && round() < MAX_ROUNDS) {
      signAbove(rival, effects);
    } else if (rival != null) {
      abort(
          rival.grant().writer() + " keeps overwriting the slot",
          "give each process its own key and its own slot",
          effects);
    } else if (hasMajority()) {
      hold(sent, Renewals.INTERVAL_MS, effects);
      effects.count(Metric.WRITE_OK);
      if (overlap != null) {
        warn(Metric.GRANT_OVERLAP, describeOverlap(overlap), effects);
      }
      int copies = tally.count(ServerOutcome.OK);
      effects.emit(new RecordEvent.WriteDone(requestId, sent, copies, tally.servers(), overlap));
    } else {
      abort(tally.describe(), tally.remedy(), effects);
    }
  }

  private void endRenewalRound(SignedEntry sent, Effects effects) {
    long nowMs = effects.nowMs();
    if (author.renewals.get(slot()) == null) {
      return; // released meanwhile
    }
    if (rival != null) {
      author.renewals.release(slot());
      warn(
          Metric.RENEWAL_SUPERSEDED,
          slot()
              + " is no longer renewed, because "
              + rival.grant().writer()
              + " has written a newer entry"
              + (overlap == null ? "" : " with an overlapping grant"),
          effects);
    } else if (isDueForSigning(sent, nowMs)) {
      signAbove(sent, effects);
    } else if (!hasMajority()) {
      hold(sent, RETRY_MS, effects);
      abort(tally.describe(), tally.remedy(), effects);
    } else {
      hold(sent, Renewals.INTERVAL_MS, effects);
      effects.count(Metric.RENEWAL_OK);
    }
  }

  /**
   * Without a majority, a later write might go unnoticed, so signing waits until expiry is near.
   */
  private boolean isDueForSigning(SignedEntry sent, long nowMs) {
    long ageMs = nowMs - sent.timestampMs();
    boolean isDue =
        hasMajority()
            ? ageMs >= Renewals.RESIGN_AFTER_MS
            : isAcknowledged && ageMs >= SlotVersion.LIFETIME_MS - Renewals.RESIGN_AFTER_MS;
    return isDue && !sent.isTombstone() && grant.covers(nowMs);
  }

  private boolean hasMajority() {
    return 2 * tally.count(ServerOutcome.OK) > tally.servers();
  }

  private void hold(SignedEntry sent, long meanDelayMs, Effects effects) {
    long delayMs = meanDelayMs / 2 + author.random.nextLong(meanDelayMs);
    author.renewals.hold(sent, effects.nowMs() + delayMs);
  }

  private String describeOverlap(SignedGrant other) {
    return slot()
        + " is also granted to "
        + other.writer()
        + " until "
        + Instant.ofEpochMilli(other.expiresMs())
        + ", so the two writers overwrite each other; the owner must grant them different slots";
  }

  @Override
  void abort(String problem, String remedy, Effects effects) {
    if (requestId == BACKGROUND) {
      warn(
          Metric.RENEWAL_FAILED,
          "cannot renew " + slot() + ": " + problem + "; " + remedy,
          effects);
    } else {
      fail(problem, remedy, effects);
    }
  }

  private void fail(String problem, String remedy, Effects effects) {
    boolean isPending = unconfirmed != null;
    if (unconfirmed != null) {
      // One copy would spread by repair and supersede the held entry, so the write must go on.
      hold(unconfirmed, RETRY_MS, effects);
    }
    String operation =
        isPending
            ? "the write to " + slot() + " is unconfirmed: "
            : "cannot write " + slot() + ": ";
    effects.count(Metric.WRITE_FAILED);
    effects.emit(new RecordEvent.Failed(requestId, operation + problem, remedy, isPending));
  }

  private static void warn(Metric kind, String text, Effects effects) {
    effects.emit(new RecordEvent.Warning(kind, text));
  }
}
