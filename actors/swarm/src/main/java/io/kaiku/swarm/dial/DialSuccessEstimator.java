package io.kaiku.swarm.dial;

import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.belief.Beliefs;
import io.kaiku.kernel.belief.Beliefs.Question;
import io.kaiku.kernel.belief.Beliefs.Subject;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.id.PeerId;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.Collectors;

/**
 * Estimates the probability that dialing an address succeeds, from the results of earlier dials.
 *
 * <p>A failure counts against the address's transport and network only if another address of the
 * same peer worked. If none did, the peer or the local network may be down.
 */
final class DialSuccessEstimator {
  private static final double PRIOR = 0.8;
  private static final Duration LONG_HALF_LIFE = Duration.ofDays(1);
  private static final Duration SHORT_HALF_LIFE = Duration.ofHours(6);

  /** Weight, relative to a failure, of an attempt that was cancelled because a later one won. */
  private static final double OVERTAKEN_WEIGHT = 0.3;

  /**
   * How long a successful dial counts as evidence that the local network is up for a later attempt.
   */
  private static final long NETWORK_UP_MS = 5_000;

  /** A failed attempt and its start time. */
  record FailedAttempt(Multiaddr address, AttemptError error, long startMs) {}

  private final Beliefs beliefs;
  private OptionalLong lastSuccessMs = OptionalLong.empty();

  DialSuccessEstimator(Beliefs beliefs) {
    this.beliefs = beliefs;
  }

  Odds odds(DialTarget target, Multiaddr address, long nowMs) {
    return beliefs.odds(question(target, address), nowMs);
  }

  void recordSuccess(DialTarget target, Multiaddr address, long startMs, long nowMs) {
    lastSuccessMs = OptionalLong.of(nowMs);
    beliefs.succeeded(question(target, address), nowMs - startMs, nowMs);
  }

  void recordOvertaken(DialTarget target, Multiaddr address, long nowMs) {
    beliefs.failed(question(target, address), OVERTAKEN_WEIGHT, nowMs);
  }

  /** Records a failed attempt. {@code reached} is whether another address of the peer succeeded. */
  void recordFailure(DialTarget target, FailedAttempt attempt, boolean reached, long nowMs) {
    Question question = question(target, attempt.address);
    boolean networkUp =
        lastSuccessMs.stream().anyMatch(thenMs -> attempt.startMs - thenMs <= NETWORK_UP_MS);
    boolean conclusive =
        switch (attempt.error) {
          case UNREACHABLE, HANDSHAKE, WRONG_PEER -> true;
          case TIMEOUT, NO_ROUTE -> reached || networkUp;
          case UNSUPPORTED, NOT_ALLOWED, SELF -> false;
        };
    if (conclusive) {
      boolean general = reached && attempt.error != AttemptError.WRONG_PEER;
      beliefs.failed(
          general ? question : new Question(PRIOR, List.of(question.subjects().getLast())),
          1,
          nowMs);
    }
  }

  /**
   * Returns the estimate's keys from general to specific: address type, network or relay, peer, and
   * address. Remote peers choose the addresses, so the keys are kept short.
   */
  private static Question question(DialTarget target, Multiaddr address) {
    String kind =
        "dial "
            + address.scope()
            + " "
            + address.components().stream()
                .limit(5)
                .map(part -> part.protocol().name())
                .collect(Collectors.joining("/"));
    String network =
        address.has(Protocol.P2P_CIRCUIT)
            ? address.decapsulate(Protocol.P2P_CIRCUIT).peerId().map(PeerId::toString).orElse("")
            : address.ip().map(ip -> IpPrefix.siteOf(ip).toString()).orElse("");
    String peer = target.expected().map(PeerId::toString).orElse(network);
    return new Question(
        PRIOR,
        List.of(
            new Subject(kind, 8, LONG_HALF_LIFE),
            new Subject(kind + " at " + network, 4, LONG_HALF_LIFE),
            new Subject(kind + " of " + peer, 8, SHORT_HALF_LIFE),
            new Subject(
                "dial " + peer + " " + Integer.toHexString(address.toString().hashCode()),
                2,
                SHORT_HALF_LIFE)));
  }
}
