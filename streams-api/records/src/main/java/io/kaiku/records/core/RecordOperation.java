package io.kaiku.records.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.records.core.RecordEvent.Metric;
import io.kaiku.records.core.RecordMessage.Response;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * A read or write on the servers closest to a record, in rounds of parallel requests. A round ends
 * when every server has responded or failed. Once a majority has responded, the others get as long
 * again, so that a silent server does not cost a full request timeout.
 */
abstract sealed class RecordOperation permits ReadOperation, WriteOperation {
  /** The least time that the slower servers get after the majority. */
  static final long MIN_GRACE_MS = 2_000;

  /** The request ID of an operation whose result no caller awaits. */
  static final long BACKGROUND = 0;

  /** The time and the effects of the state machine's current step. */
  interface Effects {
    long nowMs();

    void send(RecordOperation operation, PeerId server, RecordMessage request);

    /** Calls {@link #onTimeout} after a delay, unless the operation has finished. */
    void startTimer(RecordOperation operation, long delayMs);

    void emit(RecordEvent event);

    default void count(Metric metric) {
      emit(new RecordEvent.Counted(metric, 1));
    }
  }

  final long requestId;
  final RecordKey key;
  final Tally tally = new Tally();

  private final SignedEntry.Verifier verifier;

  /** The entries seen so far. Most servers send the same ones, which are verified only once. */
  private final Map<Bytes, SignedEntry> verified = new LinkedHashMap<>();

  private final Set<PeerId> awaited = new LinkedHashSet<>();
  private int round;
  private long roundStartMs;
  private int responded;
  private int failed;
  private boolean isTimerStarted;

  RecordOperation(long requestId, RecordKey key, SignedEntry.Verifier verifier) {
    this.requestId = requestId;
    this.key = key;
    this.verifier = verifier;
  }

  /** Starts the first round, or finishes at once. */
  abstract void start(List<PeerId> servers, Effects effects);

  /** Finishes without a round. */
  abstract void abort(String problem, String remedy, Effects effects);

  /** Handles a response, and returns the server's outcome. */
  abstract ServerOutcome evaluate(PeerId server, Response response, Effects effects)
      throws MalformedException;

  /** Starts the next round, or finishes. */
  abstract void onRoundEnd(Effects effects);

  final int round() {
    return round;
  }

  /** Returns whether a round is running. An operation that has started is otherwise finished. */
  final boolean isWaiting() {
    return !awaited.isEmpty();
  }

  final void startRound(Map<PeerId, ? extends RecordMessage> requests, Effects effects) {
    round++;
    roundStartMs = effects.nowMs();
    responded = 0;
    failed = 0;
    isTimerStarted = false;
    requests.forEach(
        (server, request) -> {
          awaited.add(server);
          tally.set(server, ServerOutcome.NO_RESPONSE);
          effects.send(this, server, request);
        });
  }

  final void onResponse(int ofRound, PeerId server, Response response, Effects effects) {
    if (ofRound != round || !awaited.remove(server)) {
      return;
    }
    ServerOutcome outcome;
    try {
      outcome = evaluate(server, response, effects);
    } catch (MalformedException e) {
      effects.count(Metric.RESPONSE_INVALID);
      outcome = ServerOutcome.INVALID;
    }
    long skewMs = effects.nowMs() - response.clockMs();
    if (Math.abs(skewMs) > SlotVersion.MAX_SKEW_MS) {
      tally.addSkew(skewMs);
      outcome = ServerOutcome.CLOCK_SKEW;
    }
    tally.set(server, outcome);
    responded++;
    advance(effects);
  }

  final void onFailure(int ofRound, PeerId server, Reason reason, Effects effects) {
    if (ofRound != round || !awaited.remove(server)) {
      return;
    }
    if (round == 1 && reason.code().equals(ErrorCode.PROTOCOL_NEGOTIATION_FAILED)) {
      tally.set(server, ServerOutcome.UNSUPPORTED);
    } else {
      failed++;
      if (reason.code().equals(ErrorCode.PROTOCOL_VIOLATION)) {
        tally.set(server, ServerOutcome.INVALID);
      }
    }
    advance(effects);
  }

  final void onTimeout(int ofRound, Effects effects) {
    if (ofRound == round && isWaiting()) {
      awaited.clear();
      onRoundEnd(effects);
    }
  }

  private void advance(Effects effects) {
    if (awaited.isEmpty()) {
      onRoundEnd(effects);
    } else if (!isTimerStarted && responded > awaited.size() + failed) {
      isTimerStarted = true;
      effects.startTimer(this, Math.max(MIN_GRACE_MS, effects.nowMs() - roundStartMs));
    }
  }

  /** Verifies an entry, which must belong to this record. */
  final SignedEntry verify(Bytes encoded) throws MalformedException {
    SignedEntry entry = verified.get(encoded);
    if (entry == null) {
      entry = verifier.verify(encoded);
      if (!entry.grant().key().equals(key)) {
        throw new MalformedException("the entry belongs to another record");
      }
      verified.put(encoded, entry);
    }
    return entry;
  }
}
