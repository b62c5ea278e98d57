package io.kaiku.node.carrier;

import io.kaiku.node.carrier.LinkCodec.Frame;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;

/**
 * What one peer was sent and has not confirmed yet. On protocols of our own (docs/receipts.md) an
 * empty message asks the peer to say when it has taken everything before; the answer is a byte on
 * the other direction of the substream. Thread-safe.
 */
final class AckTracker {
  /** It is asked after so many messages, and when nothing more waits. */
  private static final int PER_QUESTION = 64;

  /** Messages that nobody waits for are asked about so often: silence shows a dead link. */
  private static final long WATCH_MS = 1_000;

  /** A peer that reads on and does not answer is not kept book of for longer. */
  private static final long FORGET_MS = 10_000;

  /** Round trips do not raise the acknowledgement timeout beyond this value. */
  static final long MAX_TIMEOUT_MS = 1_000;

  private record Question(List<Object> keys, int kept, long askedMs) {}

  private final Deque<Question> questions = new ArrayDeque<>();
  private List<Object> unasked = new ArrayList<>();
  private long heardMs;
  private long askedMs;

  /** Messages since the last question, and questions whose answers mean nothing any more. */
  private int written;

  private long forgotten;

  /** What may have to be written again, and how much of it no question covers yet. */
  private final Deque<Frame> kept = new ArrayDeque<>(0);

  private int keptUnasked;
  private long keptBytes;

  /** How long an answer takes while nothing else waits, or -1 before the first. */
  private long usualMs = -1;

  /** A message was written that somebody waits for. */
  synchronized void wrote(Object key) {
    unasked.add(key);
    written++;
  }

  /** A message was written that nobody waits for. */
  synchronized void wrote() {
    written++;
  }

  /** Something was written that is kept until it is confirmed. */
  synchronized void keep(Frame what) {
    kept.add(what);
    keptUnasked++;
    keptBytes += what.framed().size();
  }

  synchronized long keptBytes() {
    return keptBytes;
  }

  /** What is kept, the oldest first. */
  synchronized List<Frame> kept() {
    return List.copyOf(kept);
  }

  /**
   * Whether a question has to be written now, which counts as written then.
   *
   * @param idle whether nothing more waits to be written
   */
  synchronized boolean asks(boolean idle, long nowMs) {
    boolean wanted =
        !unasked.isEmpty() || keptUnasked > 0 || (written > 0 && nowMs - askedMs >= WATCH_MS);
    if (idle ? !wanted : Math.max(written, keptUnasked) < PER_QUESTION) {
      return false;
    }
    if (questions.isEmpty()) {
      heardMs = nowMs;
    }
    questions.add(new Question(unasked, keptUnasked, nowMs));
    while (kept.isEmpty() && waitedMs(nowMs) > FORGET_MS) {
      questions.remove();
      forgotten++;
    }
    askedMs = nowMs;
    written = 0;
    keptUnasked = 0;
    unasked = new ArrayList<>();
    return true;
  }

  /** The peer has answered the oldest questions; what it has taken by that. */
  synchronized List<Object> answered(int count, long nowMs) {
    List<Object> taken = new ArrayList<>();
    long stale = Math.min(forgotten, count);
    forgotten -= stale;
    for (long i = stale; i < count && !questions.isEmpty(); i++) {
      Question first = questions.remove();
      taken.addAll(first.keys());
      for (int frame = 0; frame < first.kept(); frame++) {
        keptBytes -= kept.remove().framed().size();
      }
      if (questions.isEmpty()) {
        learn(nowMs - first.askedMs());
      }
    }
    heardMs = nowMs;
    return taken;
  }

  /** The substream has ended: what was written on it is never confirmed. */
  synchronized List<Object> abandon() {
    List<Object> open = new ArrayList<>();
    questions.forEach(question -> open.addAll(question.keys()));
    open.addAll(unasked);
    questions.clear();
    unasked = new ArrayList<>();
    return open;
  }

  /** Whether something is not confirmed yet. */
  synchronized boolean isWaiting() {
    return !questions.isEmpty() || !unasked.isEmpty();
  }

  /** How long the oldest question has waited for its answer. */
  synchronized long waitedMs(long nowMs) {
    return questions.isEmpty() ? 0 : nowMs - questions.element().askedMs();
  }

  /** For how long the peer has answered nothing though it was asked. */
  synchronized long silentMs(long nowMs) {
    return questions.isEmpty() ? 0 : nowMs - heardMs;
  }

  /** Returns the acknowledgement timeout, which is at least {@code minMs}. */
  synchronized long patienceMs(long minMs) {
    long maxMs = Math.max(minMs, MAX_TIMEOUT_MS);
    return usualMs < 0 ? maxMs : Math.min(maxMs, minMs + 2 * usualMs);
  }

  /** Follows a shorter time at once and a longer one slowly: queues must not make us patient. */
  private void learn(long sampleMs) {
    usualMs = usualMs < 0 || sampleMs < usualMs ? sampleMs : usualMs + (sampleMs - usualMs) / 16;
  }
}
