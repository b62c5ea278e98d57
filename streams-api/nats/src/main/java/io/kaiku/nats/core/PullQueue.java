package io.kaiku.nats.core;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/**
 * The open pull requests of one JetStream consumer. The requests receive messages in round-robin
 * order. A request that ends early gets a status with its undelivered messages and bytes, which
 * clients need for their accounting. It has no clock. Not thread-safe.
 *
 * @param <R> the receiver of a request
 */
public final class PullQueue<R> {
  public static final int MAX_WAITING = 512;

  /** The status of a request beyond a limit. */
  public static final String TOO_MANY = "409 Exceeded MaxWaiting";

  /** The status after which clients repeat a request. They match its text. */
  public static final String PULL_AGAIN = "409 Leadership Change";

  /** How long no message must have been available before a request ends early. */
  public static final long QUIET_MS = 100;

  private final Receivers<R> receivers;
  private final Deque<Pull<R>> pulls = new ArrayDeque<>();

  /** Connects the queue to its clients. No method may call the queue. */
  public interface Receivers<R> {
    /** Returns whether it will never take a message again. */
    boolean isGone(R receiver);

    /** Returns whether it can take a message now. */
    boolean isReady(R receiver);

    void sendStatus(R receiver, HeaderBlock status);

    void sendHeartbeat(R receiver);

    /** Is called once for each request that was added, when it leaves the queue. */
    void onRemoved(R receiver);
  }

  /**
   * The limits of a request. Each of them except the batch is 0 if there is none.
   *
   * @param noWait whether it ends as soon as no message is available. With an expiry, it waits that
   *     long for its first message.
   */
  public record Limits(
      long batch, long maxBytes, long expiresMs, long heartbeatMs, boolean noWait) {}

  /** What the consumer knows when it has nothing to deliver. */
  public enum Supply {
    /** Messages may be on their way, or wait for a receiver. */
    EXPECTED,
    /** It has delivered all that it knows of. */
    DRAINED,
    /** It has delivered its share, but another gateway has more. */
    ELSEWHERE,
    /**
     * Further messages may wait for acknowledgements, which a client may send only after its batch.
     */
    BLOCKED
  }

  private static final class Pull<R> {
    final R receiver;
    final Limits limits;
    final long startMs;
    long messages;
    long bytes;
    long deliveredMs;
    long signalledMs;

    Pull(R receiver, Limits limits, long nowMs) {
      this.receiver = receiver;
      this.limits = limits;
      this.startMs = nowMs;
      this.deliveredMs = nowMs;
      this.signalledMs = nowMs;
    }

    long bytesLeft() {
      return limits.maxBytes == 0 ? 0 : limits.maxBytes - bytes;
    }

    long expiryMs() {
      return limits.expiresMs == 0 ? Long.MAX_VALUE : startMs + limits.expiresMs;
    }

    long heartbeatMs() {
      return limits.heartbeatMs == 0 ? Long.MAX_VALUE : signalledMs + limits.heartbeatMs;
    }

    /**
     * Returns when the request ends before its expiry. Unless it is {@code noWait}, {@link
     * Supply#BLOCKED} ends it only after a delivery, because an idle client would otherwise pull in
     * a busy loop.
     */
    long earlyEndMs(Supply supply) {
      boolean ends =
          limits.noWait
              ? supply != Supply.EXPECTED && (messages > 0 || limits.expiresMs == 0)
              : supply == Supply.BLOCKED && messages > 0;
      boolean isComplete = supply == Supply.DRAINED && messages > 0;
      return ends ? deliveredMs + (isComplete ? 0 : QUIET_MS) : Long.MAX_VALUE;
    }
  }

  public PullQueue(Receivers<R> receivers) {
    this.receivers = receivers;
  }

  public int size() {
    return pulls.size();
  }

  /** Returns whether a request asks if any message is left. */
  public boolean asksForEnd() {
    return pulls.stream().anyMatch(pull -> pull.limits.noWait && pull.limits.expiresMs == 0);
  }

  public void add(R receiver, Limits limits, long nowMs) {
    if (pulls.size() >= MAX_WAITING) {
      receivers.sendStatus(receiver, HeaderBlock.ofStatus(TOO_MANY));
      receivers.onRemoved(receiver);
    } else {
      pulls.add(new Pull<>(receiver, limits, nowMs));
    }
  }

  /**
   * Chooses the receiver of a message, or returns null if none can take it. {@link #onDelivered}
   * must follow before any other call if the message is sent.
   */
  public @Nullable R choose(int size) {
    for (int turns = pulls.size(); turns > 0; turns--) {
      Pull<R> pull = pulls.remove();
      if (receivers.isGone(pull.receiver)) {
        receivers.onRemoved(pull.receiver);
        continue;
      } else if (pull.limits.maxBytes > 0 && size > pull.bytesLeft()) {
        end(pull, "409 Message Size Exceeds MaxBytes");
        continue;
      }
      pulls.add(pull);
      if (receivers.isReady(pull.receiver)) {
        return pull.receiver;
      }
    }
    return null;
  }

  /** Counts a message for the receiver that was last chosen. */
  public void onDelivered(int size, long nowMs) {
    Pull<R> pull = pulls.getLast();
    pull.messages++;
    pull.bytes += size;
    pull.deliveredMs = nowMs;
    pull.signalledMs = nowMs;
    if (pull.messages == pull.limits.batch) {
      pulls.removeLast();
      if (pull.bytesLeft() > 0) {
        end(pull, "409 Batch Completed");
      } else {
        receivers.onRemoved(pull.receiver);
      }
    } else if (pull.bytes == pull.limits.maxBytes) {
      end(pulls.removeLast(), "409 Message Size Exceeds MaxBytes");
    }
  }

  /** Ends requests and sends heartbeats that are due. Returns when it must be called again. */
  public long advance(Supply supply, long nowMs) {
    long nextMs = Long.MAX_VALUE;
    for (Iterator<Pull<R>> all = pulls.iterator(); all.hasNext(); ) {
      Pull<R> pull = all.next();
      long endMs = Math.min(pull.expiryMs(), pull.earlyEndMs(supply));
      if (receivers.isGone(pull.receiver)) {
        all.remove();
        receivers.onRemoved(pull.receiver);
      } else if (nowMs >= endMs) {
        all.remove();
        if (pull.messages == 0 && pull.limits.expiresMs == 0 && supply == Supply.ELSEWHERE) {
          end(pull, PULL_AGAIN);
        } else if (pull.messages == 0 && pull.limits.expiresMs == 0) {
          receivers.sendStatus(pull.receiver, HeaderBlock.ofStatus("404 No Messages"));
          receivers.onRemoved(pull.receiver);
        } else {
          end(pull, "408 Request Timeout");
        }
      } else {
        if (nowMs >= pull.heartbeatMs()) {
          pull.signalledMs = nowMs;
          receivers.sendHeartbeat(pull.receiver);
        }
        nextMs = Math.min(nextMs, Math.min(endMs, pull.heartbeatMs()));
      }
    }
    return nextMs;
  }

  /** Ends all requests with a status. */
  public void endAll(String status) {
    while (!pulls.isEmpty()) {
      end(pulls.remove(), status);
    }
  }

  private void end(Pull<R> pull, String status) {
    receivers.onRemoved(pull.receiver);
    receivers.sendStatus(
        pull.receiver,
        HeaderBlock.ofStatus(status)
            .with("Nats-Pending-Messages", pull.limits.batch - pull.messages)
            .with("Nats-Pending-Bytes", pull.bytesLeft()));
  }
}
