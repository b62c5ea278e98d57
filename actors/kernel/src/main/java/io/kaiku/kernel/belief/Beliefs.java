package io.kaiku.kernel.belief;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Counts how tries ended, and gives the odds of the next one (actors/swarm/docs/beliefs.md).
 *
 * <p>A question is a chain of subjects from the general to the particular, such as a transport, a
 * network and an address. The mean of each is the prior of the next. Counts fade with time, so odds
 * return to their prior, and what was given up is tried again. Only what this peer has seen itself
 * belongs here, never what others say of third parties. Bounded and thread-safe.
 */
public final class Beliefs {
  private static final int MAX_SUBJECTS = 32_768;
  private static final int MAX_PEERS = 256;
  private static final int DECISIONS_A_PEER = 24;

  /** About so many tries are remembered of a subject, however fast they come. */
  private static final double MEMORY = 32;

  /** Nothing is certain. */
  private static final double DOUBT = 0.01;

  /**
   * Something on which success depends.
   *
   * @param priorWeight as how many tries its prior counts
   * @param halfLife of its counts
   */
  public record Subject(String name, double priorWeight, Duration halfLife) {}

  /**
   * Whether a try will succeed.
   *
   * @param prior what is expected before any try
   * @param subjects the most general first
   */
  public record Question(double prior, List<Subject> subjects) {}

  /** What was decided about a peer, and on which odds. */
  public record Decision(long atMs, String what, Odds odds) {
    @Override
    public String toString() {
      return what + ": " + odds;
    }
  }

  private record Count(double successes, double failures, double usualMs, long atMs) {
    static final int BYTES = 32;

    Count times(double share) {
      return new Count(share * successes, share * failures, usualMs, atMs);
    }
  }

  /** The one that was learnt of longest ago first. */
  private final LinkedHashMap<String, Count> counts = new LinkedHashMap<>();

  private final LinkedHashMap<PeerId, Deque<Decision>> decisions = new LinkedHashMap<>();

  /** The odds of the next try. */
  public synchronized Odds odds(Question question, long nowMs) {
    return chain(question, nowMs).getLast();
  }

  /** A try has succeeded, after so long. */
  public void succeeded(Question question, long tookMs, long nowMs) {
    learn(question, true, 1, Math.max(1, tookMs), nowMs);
  }

  /**
   * A try has failed.
   *
   * @param weight 1, or less if it is not sure that it would not have succeeded
   */
  public void failed(Question question, double weight, long nowMs) {
    learn(question, false, weight, 0, nowMs);
  }

  /**
   * An outcome counts for a more general subject only as far as the particular one had not shown it
   * before: one dead address that is dialed all day says little about its transport.
   */
  private synchronized void learn(
      Question question, boolean success, double given, long tookMs, long nowMs) {
    List<Odds> chain = chain(question, nowMs);
    double weight = given;
    for (int level = chain.size() - 1; level >= 0; level--) {
      Subject subject = question.subjects.get(level);
      Count old = count(subject, nowMs).times(1 - weight / MEMORY);
      double usualMs = old.usualMs == 0 ? tookMs : old.usualMs + (tookMs - old.usualMs) / 4;
      keep(
          subject.name,
          success
              ? new Count(old.successes + weight, old.failures, usualMs, nowMs)
              : new Count(old.successes, old.failures + weight, old.usualMs, nowMs));
      Odds before = chain.get(level);
      weight *=
          1 - (success ? before.successes() / before.alpha() : before.failures() / before.beta());
    }
  }

  private List<Odds> chain(Question question, long nowMs) {
    List<Odds> chain = new ArrayList<>(question.subjects.size());
    double prior = question.prior;
    double usualMs = 0;
    for (Subject subject : question.subjects) {
      Count count = count(subject, nowMs);
      usualMs = count.usualMs > 0 ? count.usualMs : usualMs;
      double alpha = count.successes + subject.priorWeight * prior;
      double beta = count.failures + subject.priorWeight * (1 - prior);
      chain.add(new Odds(alpha, beta, count.successes, count.failures, usualMs));
      prior = Math.clamp(chain.getLast().mean(), DOUBT, 1 - DOUBT);
    }
    return chain;
  }

  private Count count(Subject subject, long nowMs) {
    Count count = counts.get(subject.name);
    if (count == null) {
      return new Count(0, 0, 0, nowMs);
    }
    double halvings = (double) Math.max(0, nowMs - count.atMs) / subject.halfLife.toMillis();
    return count.times(StrictMath.pow(0.5, halvings));
  }

  private void keep(String subject, Count count) {
    counts.putLast(subject, count);
    if (counts.size() > MAX_SUBJECTS) {
      counts.pollFirstEntry();
    }
  }

  /** We are in another network: what was learnt keeps a quarter of its weight. */
  public synchronized void doubt() {
    counts.replaceAll((subject, count) -> count.times(0.25));
  }

  /** Remembers a decision, for whoever asks {@link #why}. */
  public synchronized void decided(PeerId peer, Decision decision) {
    Deque<Decision> its = decisions.getOrDefault(peer, new ArrayDeque<>(2));
    its.add(decision);
    if (its.size() > DECISIONS_A_PEER) {
      its.remove();
    }
    decisions.putLast(peer, its);
    if (decisions.size() > MAX_PEERS) {
      decisions.pollFirstEntry();
    }
  }

  /** The last decisions about a peer, the oldest first. */
  public synchronized List<Decision> why(PeerId peer) {
    return List.copyOf(decisions.getOrDefault(peer, new ArrayDeque<>(0)));
  }

  /** All counts by their subjects, for {@link #recall} in another life. */
  public synchronized Map<Bytes, Bytes> notes() {
    Map<Bytes, Bytes> notes = new LinkedHashMap<>();
    counts.forEach(
        (subject, count) -> {
          ByteBuffer note = ByteBuffer.allocate(Count.BYTES).putDouble(count.successes);
          note.putDouble(count.failures).putDouble(count.usualMs).putLong(count.atMs);
          notes.put(Bytes.utf8(subject), Bytes.wrap(note.array()));
        });
    return notes;
  }

  /** Takes one of {@link #notes}, unless it is broken. */
  public synchronized void recall(Bytes subject, Bytes note) {
    if (note.size() == Count.BYTES) {
      ByteBuffer read = note.asByteBuffer();
      Count count = new Count(read.getDouble(), read.getDouble(), read.getDouble(), read.getLong());
      if (Math.min(count.successes, count.failures) >= 0
          && count.successes + count.failures <= MEMORY + 1
          && Double.isFinite(count.usualMs)) {
        keep(subject.utf8(), count);
      }
    }
  }
}
