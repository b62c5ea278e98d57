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
 * A hierarchical Bayesian (beta-binomial) estimator of the probability that an attempt, such as a
 * dial, will succeed.
 *
 * <p>Outcomes are counted per {@link Subject}. A {@link Question} lists subjects from the most
 * general to the most specific, such as a transport, a network and an address. The posterior mean
 * of each subject is the prior of the next. Counts decay exponentially, so an estimate returns to
 * its prior and an address that has failed is eventually tried again.
 *
 * <pre>{@code
 * Duration hour = Duration.ofHours(1);
 * Question dial =
 *     new Question(0.8, List.of(new Subject("tcp", 8, hour), new Subject(address, 2, hour)));
 * beliefs.failed(dial, 1, nowMs);
 * double probability = beliefs.odds(dial, nowMs).mean();
 * }</pre>
 *
 * <p>Record only outcomes that this peer has observed itself, never reports from remote peers,
 * which could be forged. The class is thread-safe. It keeps the 32,768 most recently updated
 * subjects.
 */
public final class Beliefs {
  private static final int MAX_SUBJECTS = 32_768;
  private static final int MAX_PEERS = 256;
  private static final int MAX_DECISIONS_PER_PEER = 24;

  /** The approximate number of attempts that a subject remembers, regardless of their rate. */
  private static final double EFFECTIVE_SAMPLES = 32;

  /** The minimum distance from 0 and 1 of a prior that is taken from a more general subject. */
  private static final double MIN_PROBABILITY = 0.01;

  /**
   * A factor on which success depends, such as a transport or an address.
   *
   * @param name the key under which outcomes are counted
   * @param priorWeight the number of observed attempts that the prior is worth
   * @param halfLife the time after which an outcome has half of its weight
   */
  public record Subject(String name, double priorWeight, Duration halfLife) {}

  /**
   * Describes an attempt whose probability of success is to be estimated.
   *
   * @param prior the probability of success before any outcome has been observed
   * @param subjects the factors on which success depends, most general first; at least one
   */
  public record Question(double prior, List<Subject> subjects) {}

  /**
   * A decision about a peer, kept for diagnostics.
   *
   * @param atMs when the decision was made
   * @param what a description of the decision
   * @param odds the estimate on which it was based
   */
  public record Decision(long atMs, String what, Odds odds) {
    @Override
    public String toString() {
      return what + ": " + odds;
    }
  }

  private record Count(double successes, double failures, double usualMs, long atMs) {
    static final int BYTES = 32;

    Count scaled(double factor) {
      return new Count(factor * successes, factor * failures, usualMs, atMs);
    }
  }

  /** The outcome counts by subject name, least recently updated first. */
  private final LinkedHashMap<String, Count> counts = new LinkedHashMap<>();

  private final LinkedHashMap<PeerId, Deque<Decision>> decisions = new LinkedHashMap<>();

  /** Returns the estimate for the next attempt. */
  public synchronized Odds odds(Question question, long nowMs) {
    return chain(question, nowMs).getLast();
  }

  /** Records a successful attempt that took {@code tookMs} milliseconds. */
  public void succeeded(Question question, long tookMs, long nowMs) {
    update(question, true, 1, Math.max(1, tookMs), nowMs);
  }

  /**
   * Records a failed attempt.
   *
   * @param weight 1 for a definite failure, or less if the attempt might still have succeeded
   */
  public void failed(Question question, double weight, long nowMs) {
    update(question, false, weight, 0, nowMs);
  }

  /**
   * Records an outcome at each level, most specific first. A more general subject receives only the
   * share that the more specific one did not already predict, so that one dead address that is
   * dialed all day barely affects the estimate for its transport.
   */
  private synchronized void update(
      Question question, boolean success, double initialWeight, long tookMs, long nowMs) {
    List<Odds> chain = chain(question, nowMs);
    double weight = initialWeight;
    for (int level = chain.size() - 1; level >= 0; level--) {
      Subject subject = question.subjects.get(level);
      Count old = count(subject, nowMs).scaled(1 - weight / EFFECTIVE_SAMPLES);
      double usualMs = old.usualMs == 0 ? tookMs : old.usualMs + (tookMs - old.usualMs) / 4;
      store(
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
      prior = Math.clamp(chain.getLast().mean(), MIN_PROBABILITY, 1 - MIN_PROBABILITY);
    }
    return chain;
  }

  private Count count(Subject subject, long nowMs) {
    Count count = counts.get(subject.name);
    if (count == null) {
      return new Count(0, 0, 0, nowMs);
    }
    double halvings = (double) Math.max(0, nowMs - count.atMs) / subject.halfLife.toMillis();
    return count.scaled(StrictMath.pow(0.5, halvings));
  }

  private void store(String subject, Count count) {
    counts.putLast(subject, count);
    if (counts.size() > MAX_SUBJECTS) {
      counts.pollFirstEntry();
    }
  }

  /**
   * Reduces all counts to a quarter of their weight. Called when this peer has moved to another
   * network.
   */
  public synchronized void doubt() {
    counts.replaceAll((subject, count) -> count.scaled(0.25));
  }

  /**
   * Records a decision for {@link #why}. Keeps the last 24 decisions for each of the last 256
   * peers.
   */
  public synchronized void decided(PeerId peer, Decision decision) {
    Deque<Decision> history = decisions.getOrDefault(peer, new ArrayDeque<>(2));
    history.add(decision);
    if (history.size() > MAX_DECISIONS_PER_PEER) {
      history.remove();
    }
    decisions.putLast(peer, history);
    if (decisions.size() > MAX_PEERS) {
      decisions.pollFirstEntry();
    }
  }

  /** Returns the most recent decisions about a peer, oldest first. */
  public synchronized List<Decision> why(PeerId peer) {
    return List.copyOf(decisions.getOrDefault(peer, new ArrayDeque<>(0)));
  }

  /**
   * Returns a serialized snapshot of the counts, keyed by subject name. Pass its entries to {@link
   * #recall} to restore them after a restart.
   */
  public synchronized Map<Bytes, Bytes> notes() {
    Map<Bytes, Bytes> snapshot = new LinkedHashMap<>();
    counts.forEach(
        (subject, count) -> {
          ByteBuffer entry = ByteBuffer.allocate(Count.BYTES).putDouble(count.successes);
          entry.putDouble(count.failures).putDouble(count.usualMs).putLong(count.atMs);
          snapshot.put(Bytes.utf8(subject), Bytes.wrap(entry.array()));
        });
    return snapshot;
  }

  /** Restores one entry of {@link #notes}. An invalid entry is ignored. */
  public synchronized void recall(Bytes subject, Bytes entry) {
    if (entry.size() == Count.BYTES) {
      ByteBuffer buffer = entry.asByteBuffer();
      Count count =
          new Count(buffer.getDouble(), buffer.getDouble(), buffer.getDouble(), buffer.getLong());
      if (Math.min(count.successes, count.failures) >= 0
          && count.successes + count.failures <= EFFECTIVE_SAMPLES + 1
          && Double.isFinite(count.usualMs)) {
        store(subject.utf8(), count);
      }
    }
  }
}
