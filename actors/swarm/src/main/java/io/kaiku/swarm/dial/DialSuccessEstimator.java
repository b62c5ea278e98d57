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
 * What dials teach, and what they do not (docs/beliefs.md). That an address fails says something of
 * its transport and network only if another address of the same peer works. If none does, the peer
 * may be down, or our own network.
 */
final class DialSuccessEstimator {
  private static final double PRIOR = 0.8;
  private static final Duration LONG = Duration.ofDays(1);
  private static final Duration SHORT = Duration.ofHours(6);

  /** Of a failure: an attempt that was cancelled after longer than the winner took. */
  private static final double OVERTAKEN = 0.3;

  /** For so long before a dial, a success shows that our own network was up. */
  private static final long ALIVE_MS = 5_000;

  /** An attempt that has failed. */
  record Miss(Multiaddr address, AttemptError error, long beganMs) {}

  private final Beliefs beliefs;
  private OptionalLong succeededMs = OptionalLong.empty();

  DialSuccessEstimator(Beliefs beliefs) {
    this.beliefs = beliefs;
  }

  Odds odds(DialTarget target, Multiaddr address, long nowMs) {
    return beliefs.odds(question(target, address), nowMs);
  }

  void succeeded(DialTarget target, Multiaddr address, long beganMs, long nowMs) {
    succeededMs = OptionalLong.of(nowMs);
    beliefs.succeeded(question(target, address), nowMs - beganMs, nowMs);
  }

  void overtaken(DialTarget target, Multiaddr address, long nowMs) {
    beliefs.failed(question(target, address), OVERTAKEN, nowMs);
  }

  /** An attempt has failed, and its peer was {@code reached} at another address, or not. */
  void missed(DialTarget target, Miss miss, boolean reached, long nowMs) {
    Question question = question(target, miss.address);
    boolean alive = succeededMs.stream().anyMatch(thenMs -> miss.beganMs - thenMs <= ALIVE_MS);
    boolean proves =
        switch (miss.error) {
          case UNREACHABLE, HANDSHAKE, WRONG_PEER -> true;
          case TIMEOUT, NO_ROUTE -> reached || alive;
          case UNSUPPORTED, NOT_ALLOWED, SELF -> false;
        };
    if (proves) {
      boolean general = reached && miss.error != AttemptError.WRONG_PEER;
      beliefs.failed(
          general ? question : new Question(PRIOR, List.of(question.subjects().getLast())),
          1,
          nowMs);
    }
  }

  /** Kind of address, network or relay, peer, address. Peers choose addresses: names stay short. */
  private static Question question(DialTarget target, Multiaddr address) {
    String kind =
        "dial "
            + address.scope()
            + " "
            + address.components().stream()
                .limit(5)
                .map(part -> part.protocol().name())
                .collect(Collectors.joining("/"));
    String place =
        address.has(Protocol.P2P_CIRCUIT)
            ? address.decapsulate(Protocol.P2P_CIRCUIT).peerId().map(PeerId::toString).orElse("")
            : address.ip().map(ip -> IpPrefix.siteOf(ip).toString()).orElse("");
    String peer = target.expected().map(PeerId::toString).orElse(place);
    return new Question(
        PRIOR,
        List.of(
            new Subject(kind, 8, LONG),
            new Subject(kind + " at " + place, 4, LONG),
            new Subject(kind + " of " + peer, 8, SHORT),
            new Subject(
                "dial " + peer + " " + Integer.toHexString(address.toString().hashCode()),
                2,
                SHORT)));
  }
}
