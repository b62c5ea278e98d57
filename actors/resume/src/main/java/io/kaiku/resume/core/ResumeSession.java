package io.kaiku.resume.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.End;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/**
 * One side of a resumable substream: a byte stream that moves between carriers, which are ordinary
 * substreams. The caller must pass in only carriers of the same authenticated remote peer.
 *
 * <p>Either side may propose a carrier with a RESUME of a new generation, and the highest
 * generation wins. Both stop reading the old carrier when they send their RESUME, so the offset in
 * it is exactly where the other side must continue.
 *
 * <p>A side that has ended closes its direction of the carrier. It keeps resuming until it has read
 * the end of the other direction, because its last acknowledgement or RESET may be lost.
 *
 * @param <C> the type of carriers
 */
public final class ResumeSession<C> {
  /** The memory that a session needs from the start: the initial size of both buffers. */
  public static final int BASE_BYTES = 2 * ResumeWindow.INITIAL_BYTES;

  /** The response to a RESUME for which there is no session. */
  public static final ErrorCode UNKNOWN = ErrorCode.GARBAGE_COLLECTED;

  /** How long the first frame of a carrier, and the response to OPEN, may take. */
  public static final long OPEN_TIMEOUT_MS = 10_000;

  private static final Backoff BACKOFF = new Backoff(250, 2_000);

  /** Performs the effects of a session. Only {@link #consumed} may be called from these methods. */
  public interface Host<C> {
    /** Tries to open a carrier for {@link #resumeOn}. It is called again until one is confirmed. */
    void connect();

    /** Resets a carrier that is no longer used. */
    void drop(C carrier);

    /** Reserves memory for a larger buffer, until it is released or the session has ended. */
    boolean reserve(int bytes);

    /** Releases a part of the reserved memory. */
    void release(int bytes);

    /** Reports that both sides have agreed on a carrier. */
    void onConfirmed();

    void onData(Bytes data);

    void onFin();

    void onEnded(End end);

    /** Reports that the session is no longer needed. It follows {@link #onEnded}. */
    void onReleased();
  }

  private final long id;
  private final Direction direction;
  private final long timeoutMs;
  private final boolean isReadAtOnce;
  private final Host<C> host;
  private final SendBuffer outbound;
  private final ResumeWindow inbound;

  /** What is next written to the carrier. It ends at a frame boundary. */
  private final Deque<Bytes> output = new ArrayDeque<>();

  private @Nullable C carrier;

  /** The carrier before a planned move. A reset now would make the remote peer propose its own. */
  private @Nullable C previous;

  private long generation;
  private boolean confirmed;
  private boolean opened;
  private long deadlineMs;
  private long retryAtMs;
  private long retryDelayMs;
  private @Nullable End end;
  private boolean released;

  /**
   * Creates a session, for which {@link #open} or {@link #accept} must be called next.
   *
   * @param timeoutMs how long it lasts without a carrier, and after its end
   * @param isReadAtOnce whether the applications on both sides consume all data as it arrives. The
   *     window then has its largest size without any memory, and the send buffer shrinks again
   */
  public ResumeSession(
      long id, Direction direction, long timeoutMs, boolean isReadAtOnce, Host<C> host) {
    this.id = id;
    this.direction = direction;
    this.timeoutMs = timeoutMs;
    this.host = host;
    this.isReadAtOnce = isReadAtOnce;
    this.outbound = new SendBuffer(host::reserve);
    this.inbound = new ResumeWindow(host::reserve, isReadAtOnce);
  }

  /** Sends OPEN on the first carrier. */
  public void open(C first, String protocol, long nowMs) {
    carrier = first;
    deadlineMs = nowMs + OPEN_TIMEOUT_MS;
    output.add(new ResumeFrame.Open(id, protocol).encode());
  }

  /** Responds to the OPEN that has arrived on the first carrier. */
  public void accept(C first) {
    carrier = first;
    sendResume();
    setConfirmed();
  }

  /** Returns the carrier that is read and written, or null if there is none. */
  public @Nullable C carrier() {
    return carrier;
  }

  /**
   * Returns whether the substream is open and its carrier is confirmed. It then needs a tick only
   * after it has received data.
   */
  public boolean isRunning() {
    return confirmed && end == null;
  }

  /** Returns whether there is no carrier, and the remote peer may not have received everything. */
  public boolean needsCarrier() {
    return carrier == null && !released && (end == null || end.by() != End.By.PEER);
  }

  /** Returns the bytes that wait for credit or for a carrier. */
  public long queuedBytes() {
    return outbound.queuedBytes();
  }

  /** Queues bytes. The caller limits {@link #queuedBytes}. */
  public void write(Bytes data) {
    if (end == null) {
      outbound.write(data);
    }
  }

  /** Closes the outbound direction after the queued bytes. */
  public void finish() {
    outbound.finish();
  }

  /** Reports bytes that the application has consumed, which frees credit. */
  public void consumed(int bytes) {
    inbound.onConsumed(bytes);
  }

  /** Aborts both directions, and notifies the remote peer now or on the next carrier. */
  public void reset(ErrorCode code, String detail, long nowMs) {
    if (end == null) {
      output.add(new ResumeFrame.Reset(code).encode());
      end(new End(End.By.US, code, detail), nowMs);
    }
  }

  /** Ends the substream, unless it has ended, and releases it without notifying the remote peer. */
  public void abandon(End reason, long nowMs) {
    if (end == null) {
      end(reason, nowMs);
    }
    replaceCarrier(null);
    release();
  }

  /** Proposes a carrier that this side has opened, in place of a lost or a worse one. */
  public void resumeOn(C proposed, long nowMs) {
    if (end != null && !needsCarrier()) {
      host.drop(proposed);
      return;
    }
    dropPrevious();
    previous = carrier;
    carrier = proposed;
    output.clear();
    clearConfirmed(nowMs);
    generation += (generation % 2 == 0) == (direction == Direction.OUTBOUND) ? 2 : 1;
    sendResume();
    repeatReset();
  }

  /** Handles the RESUME with which a carrier of the remote peer begins. */
  public void onProposal(C proposed, ResumeFrame.Resume resume, long nowMs) {
    if (released || resume.generation() <= generation) {
      host.drop(proposed);
      return;
    }
    replaceCarrier(proposed);
    generation = resume.generation();
    sendResume();
    repeatReset();
    clearConfirmed(nowMs);
    onFrame(proposed, resume, nowMs);
  }

  /** Handles any later frame. Those of former carriers are ignored. */
  public void onFrame(C from, ResumeFrame frame, long nowMs) {
    if (!from.equals(carrier) || end != null) {
      return;
    }
    try {
      handle(frame, nowMs);
    } catch (MalformedException e) {
      onMalformed(e, nowMs);
    }
    if (end == null && outbound.isFinished() && inbound.isFinished()) {
      output.add(inbound.ack().encode());
      end(End.FINISHED, nowMs);
    }
  }

  /** Resets the substream because the remote peer has violated the protocol. */
  public void onMalformed(MalformedException cause, long nowMs) {
    reset(ErrorCode.PROTOCOL_VIOLATION, String.valueOf(cause.getMessage()), nowMs);
  }

  private void handle(ResumeFrame frame, long nowMs) throws MalformedException {
    if (frame instanceof ResumeFrame.Reset(ErrorCode code)) {
      String detail =
          !confirmed && code.equals(UNKNOWN)
              ? "it has restarted, or has waited too long for this peer"
              : "";
      end(new End(End.By.PEER, code, detail), nowMs);
      return;
    }
    if (!confirmed) {
      if (!(frame instanceof ResumeFrame.Resume resume)
          || resume.id() != id
          || resume.generation() != generation) {
        throw new MalformedException("a carrier does not begin with the matching RESUME");
      }
      outbound.onResumed(resume.ack());
      setConfirmed();
      return;
    }
    switch (frame) {
      case ResumeFrame.Data(Bytes data) -> {
        inbound.onData(data.size());
        host.onData(data);
      }
      case ResumeFrame.Fin() -> {
        inbound.onFin();
        host.onFin();
      }
      case ResumeFrame.Ack ack -> {
        outbound.onAck(ack);
        if (isReadAtOnce) {
          outbound.shrink(host::release);
        }
      }
      case ResumeFrame.Blocked(long capacity) -> inbound.onBlocked(capacity);
      default -> throw new MalformedException("a second OPEN or RESUME on one carrier");
    }
  }

  /**
   * Handles the end of a carrier's input.
   *
   * @param how {@link End#FINISHED} if the remote peer has closed its direction
   * @return whether the caller must close the other direction. During a move it must not, because
   *     the remote peer would take that for the end of this side, and forget the session
   */
  public boolean onCarrierEnded(C ended, End how, long nowMs) {
    if (!ended.equals(carrier)) {
      return false;
    }
    if (end != null && how.finished()) {
      carrier = null;
      release();
      return true;
    }
    if (!opened) {
      abandon(
          how.finished()
              ? new End(End.By.PEER, ErrorCode.PROTOCOL_VIOLATION, "no response to OPEN")
              : how,
          nowMs);
    } else {
      replaceCarrier(null);
      clearConfirmed(nowMs);
      tick(nowMs);
    }
    return false;
  }

  /** Tries to get a carrier at once, because a connection or a network has become available. */
  public void retry(long nowMs) {
    retryAtMs = nowMs;
    tick(nowMs);
  }

  /** Makes the remote peer send an acknowledgement, which shows that the carrier works. */
  public void requestAck() {
    if (isRunning() && output.isEmpty()) {
      output.add(outbound.ackRequest());
    }
  }

  /** Acknowledges recent data, repeats the attempt to get a carrier, and enforces the timeouts. */
  public void tick(long nowMs) {
    inbound.onTick();
    if (released || isRunning()) {
      return;
    }
    if (nowMs >= deadlineMs) {
      String detail =
          opened
              ? "it could not be resumed within " + timeoutMs + " ms"
              : "no response within " + OPEN_TIMEOUT_MS + " ms";
      abandon(new End(End.By.NETWORK, ErrorCode.NO_ERROR, detail), nowMs);
    } else if (needsCarrier() && nowMs >= retryAtMs) {
      retryDelayMs = BACKOFF.nextMs(retryDelayMs);
      retryAtMs = nowMs + retryDelayMs;
      host.connect();
    }
  }

  /** Returns the next bytes to write to the carrier, or null. */
  public @Nullable Bytes poll() {
    if (output.isEmpty() && isRunning()) {
      if (inbound.isAckDue()) {
        output.add(inbound.ack().encode());
      }
      outbound.poll(output);
    }
    return output.poll();
  }

  /**
   * Returns whether everything has been written, so that the carrier's direction is to be closed.
   */
  public boolean isOutputComplete() {
    return end != null && output.isEmpty();
  }

  private void sendResume() {
    output.add(new ResumeFrame.Resume(id, generation, inbound.ack()).encode());
  }

  private void repeatReset() {
    if (end != null && !end.finished()) {
      output.add(new ResumeFrame.Reset(end.code()).encode());
    }
  }

  private void setConfirmed() {
    confirmed = true;
    opened = true;
    dropPrevious();
    host.onConfirmed();
  }

  private void clearConfirmed(long nowMs) {
    if (isRunning()) {
      deadlineMs = nowMs + timeoutMs;
      retryAtMs = nowMs;
      retryDelayMs = 0;
    }
    confirmed = false;
  }

  private void replaceCarrier(@Nullable C replacement) {
    dropPrevious();
    if (carrier != null) {
      host.drop(carrier);
    }
    carrier = replacement;
    output.clear();
  }

  private void dropPrevious() {
    if (previous != null) {
      host.drop(previous);
      previous = null;
    }
  }

  private void end(End reason, long nowMs) {
    end = reason;
    deadlineMs = nowMs + timeoutMs;
    outbound.clear();
    host.onEnded(reason);
  }

  private void release() {
    if (!released) {
      released = true;
      dropPrevious();
      host.onReleased();
    }
  }
}
