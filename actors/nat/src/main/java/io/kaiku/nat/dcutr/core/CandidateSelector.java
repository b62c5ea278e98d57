package io.kaiku.nat.dcutr.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Beliefs.Decision;
import io.kaiku.kernel.belief.Beliefs.Question;
import io.kaiku.kernel.belief.Beliefs.Subject;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.dcutr.core.HolePunchMessage.Candidate;
import io.kaiku.nat.dcutr.core.HolePunchMessage.Connect;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.Upgrades.Outcome;
import io.kaiku.reach.nat.Nat;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;

/**
 * Selects the addresses that a hole punch offers and tries, and learns from its outcomes how likely
 * each pair is to succeed.
 */
final class CandidateSelector {
  /**
   * The minimum probability of success for an attempt. A less promising attempt costs more than it
   * is expected to save.
   */
  private static final double MIN_PROBABILITY = 0.1;

  /** The number of predicted ports that are offered, over all listeners. */
  private static final int MAX_PREDICTED_PORTS = 6;

  private final boolean allowPrivate;
  private final Beliefs beliefs;

  CandidateSelector(boolean allowPrivate, Beliefs beliefs) {
    this.allowPrivate = allowPrivate;
    this.beliefs = beliefs;
  }

  /** Lists predicted ports as ordinary addresses, so that every implementation tries them. */
  static List<Candidate> candidates(List<Port> ports) {
    List<Candidate> candidates = new ArrayList<>();
    for (Port port : ports) {
      if (port.nat().mapping() != Nat.Mapping.SEQUENTIAL) {
        candidates.add(new Candidate(port.address(), port.nat()));
      }
      int end =
          port.next() == 0 ? 0 : Math.min(65_536, port.next() + MAX_PREDICTED_PORTS / ports.size());
      for (int number = port.next(); number < end; number++) {
        candidates.add(new Candidate(Port.withNumber(port.address(), number), port.nat()));
      }
    }
    return candidates;
  }

  /**
   * Pairs the remote candidates with the local ports. It skips ports below 1024, which belong to
   * other services, except for 443, which peers use to pass firewalls.
   */
  List<CandidatePair> pairs(List<Port> localPorts, Connect remoteConnect) {
    List<CandidatePair> pairs = new ArrayList<>();
    for (Candidate remote : remoteConnect.candidates()) {
      Multiaddr address = remote.address();
      int number = Port.numberOf(address);
      if (Port.isOutside(address, allowPrivate) && (number >= 1_024 || number == 443)) {
        var local = localPorts.stream().filter(port -> port.kind().has(address)).findFirst();
        pairs.add(new CandidatePair(remote, local));
      }
    }
    return pairs;
  }

  static boolean isBehindSameNat(List<CandidatePair> pairs) {
    return pairs.stream()
        .anyMatch(
            pair ->
                pair.remoteAddress()
                    .ip()
                    .equals(pair.local().flatMap(port -> port.address().ip())));
  }

  /** Returns the pairs that are worth an attempt. */
  List<CandidatePair> promising(PeerId peer, List<CandidatePair> pairs, long nowMs) {
    return pairs.stream().filter(pair -> odds(peer, pair, nowMs).mean() > MIN_PROBABILITY).toList();
  }

  CandidatePair mostPromising(PeerId peer, List<CandidatePair> pairs, long nowMs) {
    return Collections.max(
        pairs, Comparator.comparingDouble(pair -> odds(peer, pair, nowMs).mean()));
  }

  private Odds odds(PeerId peer, CandidatePair pair, long nowMs) {
    return beliefs.odds(successModel(peer, pair), nowMs);
  }

  /** Records an outcome for {@code kaiku peers --explain}, and returns the pair's odds. */
  Odds recordDecision(PeerId peer, CandidatePair pair, Outcome outcome, long nowMs) {
    Odds odds = odds(peer, pair, nowMs);
    String decision =
        "punch " + pair.describe() + " (" + outcome.name().toLowerCase(Locale.ROOT) + ")";
    beliefs.decided(peer, new Decision(nowMs, decision, odds));
    return odds;
  }

  void recordSuccess(PeerId peer, CandidatePair pair, long tookMs, long nowMs) {
    beliefs.succeeded(successModel(peer, pair), tookMs, nowMs);
  }

  /** Counts one failure for each kind of pair, however many addresses it had. */
  void recordFailure(PeerId peer, List<CandidatePair> pairs, long nowMs) {
    pairs.stream()
        .map(pair -> successModel(peer, pair))
        .distinct()
        .forEach(model -> beliefs.failed(model, 1, nowMs));
  }

  /**
   * Returns the model for the success of a pair. Peers report their own NAT types and can fail on
   * purpose. The prior of a combination of NAT types is therefore so strong that no number of
   * failures rules out a good one. The failures of one peer can rule it out for that peer only.
   */
  private static Question successModel(PeerId peer, CandidatePair pair) {
    String subject = "punch " + pair.describe();
    return new Question(
        pair.localNat().punchPrior(pair.remote().nat()),
        List.of(
            new Subject(subject, 20, Duration.ofDays(1)),
            new Subject(subject + " " + peer, 1, Duration.ofHours(6))));
  }
}
