package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.Reason;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * One iterative Kademlia lookup (libp2p specs, kad-dht/README.md, "Peer routing"). It queries the
 * closest known peers for closer ones until the k closest have responded, and may then send them
 * follow-up requests such as PUT_VALUE.
 *
 * <p>With several disjoint paths, no peer is queried on more than one, so a malicious peer can
 * mislead only its own path (S/Kademlia, section 4.4).
 */
public final class Lookup implements Machine<Lookup.Start, KademliaMessage, Long, Lookup.Event> {

  /** The only command, which starts the lookup. */
  public record Start() {}

  /**
   * What a lookup searches for.
   *
   * @param request the request that every queried peer receives
   * @param quorum the number of values or providers that ends the lookup early; 0 for none
   * @param followUps the requests that are sent to the closest peers at the end, one at a time
   */
  public record Goal(KademliaMessage request, int quorum, List<KademliaMessage> followUps) {
    public Goal {
      followUps = List.copyOf(followUps);
    }

    /** Returns the parameters of a lookup that finds the peers closest to a key. */
    public static Goal closestPeers(Bytes key) {
      return new Goal(KademliaMessage.request(KademliaMessage.Type.FIND_NODE, key), 0, List.of());
    }

    /**
     * Returns the parameters of a lookup that finds the value of a key, and ends after {@code
     * quorum} valid values.
     */
    public static Goal value(Bytes key, int quorum) {
      return new Goal(
          KademliaMessage.request(KademliaMessage.Type.GET_VALUE, key), quorum, List.of());
    }

    /** Returns the parameters of a lookup that finds up to {@code quorum} providers of a key. */
    public static Goal providers(Bytes key, int quorum) {
      return new Goal(
          KademliaMessage.request(KademliaMessage.Type.GET_PROVIDERS, key), quorum, List.of());
    }

    /** Returns the parameters of a lookup that sends a request to the peers closest to its key. */
    public static Goal store(KademliaMessage message) {
      return store(List.of(message));
    }

    /**
     * Returns the parameters of a lookup that sends several requests whose keys have the same
     * closest peers.
     */
    static Goal store(List<KademliaMessage> messages) {
      var middle = messages.get(messages.size() / 2).key();
      return new Goal(KademliaMessage.request(KademliaMessage.Type.FIND_NODE, middle), 0, messages);
    }

    /**
     * Announces a provider. go-libp2p and js-libp2p silently drop a provider without addresses, so
     * such a record is read back to learn which servers have stored it.
     */
    static Goal announce(KademliaMessage record) {
      return isAddressless(record)
          ? store(
              List.of(
                  record,
                  KademliaMessage.request(KademliaMessage.Type.GET_PROVIDERS, record.key())))
          : store(record);
    }

    private static boolean isAddressless(KademliaMessage record) {
      return record.providers().stream().anyMatch(provider -> provider.addresses().isEmpty());
    }
  }

  /** The progress and results of a lookup. */
  public sealed interface Event {
    /** A new candidate was found. The actor must record its addresses so that it can be dialed. */
    record Discovered(Contact contact) implements Event {}

    /** A request was sent to a peer. */
    record Queried(PeerId peer) implements Event {}

    /** A peer responded. */
    record Responded(PeerId peer, KademliaMessage response) implements Event {}

    /** A request to a peer failed. */
    record Failed(PeerId peer, Reason reason) implements Event {}

    /** The peer whose ID is the key was found, with unverified addresses. */
    record PeerFound(Contact contact) implements Event {}

    /** A provider of the key was found. Each provider is reported once. */
    record Provider(Contact contact) implements Event {}

    /** A valid value was found that is better than all earlier ones. */
    record Value(Bytes value) implements Event {}

    /**
     * The lookup has finished.
     *
     * @param closest the closest peers that responded, closest first
     * @param stored the number of follow-up requests that stored their record
     */
    record Finished(List<Contact> closest, int stored) implements Event {
      public Finished {
        closest = List.copyOf(closest);
      }
    }

    /** Reported by the actor in place of {@link Finished}: the lookup crashed, or never started. */
    record Aborted(Throwable cause) implements Event {}
  }

  /**
   * The parameters of a lookup.
   *
   * @param k the number of closest peers to find
   * @param alpha the number of concurrent requests
   * @param paths the number of disjoint paths
   */
  public record Config(int k, int alpha, int paths) {
    public Config {
      if (k < 1 || paths < 1 || alpha < paths) {
        throw new IllegalArgumentException(
            "kaiku.dht needs k >= 1 and alpha >= disjoint-paths >= 1");
      }
    }
  }

  /**
   * The bounds of the time after which a peer is late, whatever the measured response times. The
   * lower bound allows for pauses of the local process.
   */
  static final long MAX_LATE_MS = 2_000;

  private static final long MIN_LATE_MS = 500;

  /** How often a request in flight is checked for being slow or late. */
  private static final long CHECK_INTERVAL_MS = 100;

  /** The factor by which a lookup may widen beyond k peers when it suspects a Sybil attack. */
  private static final int MAX_WIDENING = 8;

  /** The maximum number of peers per public IP prefix that are accepted from one response. */
  private static final int MAX_PER_PREFIX = 3;

  private static final Reason WRONG_RESPONSE_TYPE =
      new Reason(ErrorCode.PROTOCOL_VIOLATION, "the response type does not match the request");

  private static final int ALL_PATHS = -1;

  private enum State {
    NOT_QUERIED,
    WAITING,

    /**
     * The peer is slow. Its response is still awaited, but it no longer counts against the limit on
     * concurrent requests.
     */
    SLOW,

    /** The peer is late. The lookup no longer waits for it, but still accepts its response. */
    LATE,

    RESPONDED,
    FAILED
  }

  /** The smoothed mean and deviation of response times, computed as in TCP (RFC 6298). */
  private static final class ResponseTimes {
    double meanMs;
    double deviationMs;

    void add(long elapsedMs) {
      deviationMs =
          meanMs == 0 ? elapsedMs / 2.0 : 0.75 * deviationMs + 0.25 * Math.abs(elapsedMs - meanMs);
      meanMs = meanMs == 0 ? elapsedMs : 0.875 * meanMs + 0.125 * elapsedMs;
    }

    /** Returns the mean plus this many deviations, at most {@code MAX_LATE_MS}. */
    double thresholdMs(int deviations) {
      return meanMs == 0 ? MAX_LATE_MS : Math.min(meanMs + deviations * deviationMs, MAX_LATE_MS);
    }
  }

  private static final class Candidate {
    final Contact contact;
    final int path;
    State state = State.NOT_QUERIED;
    long queriedMs;

    /** Whether the peer was already connected when it was queried. */
    boolean connected;

    /** The value that the peer returned, if any. */
    @Nullable Bytes value;

    Candidate(Contact contact, int path) {
      this.contact = contact;
      this.path = path;
    }
  }

  private final PeerId self;
  private final Goal goal;
  private final Config config;
  private final ValidatorRegistry validators;
  private final List<Contact> seeds;
  private final Predicate<PeerId> isConnected;
  private final Key target;

  /**
   * The distance within which k peers are so unlikely that they indicate a Sybil attack; 0 if the
   * network size is unknown.
   */
  private final double sybilDistance;

  /** The distance up to which the lookup searches when it suspects a Sybil attack. */
  private final double widenedDistance;

  /** All known peers, closest first. */
  private final TreeMap<Key, Candidate> candidates;

  private final Map<Long, Candidate> inFlight = new LinkedHashMap<>();
  private final Set<PeerId> providers = new LinkedHashSet<>();
  private long lastExchange;
  private long nowMs;

  /** The response times of connected peers, and separately of peers that must be dialed first. */
  private final ResponseTimes connectedTimes = new ResponseTimes();

  private final ResponseTimes unconnectedTimes = new ResponseTimes();

  /** The number of responses, and of requests that succeeded, failed or became slow. */
  private int responses;

  private int outcomes;

  private @Nullable Bytes best;
  private int values;

  private final List<Contact> closest = new ArrayList<>();

  /** The closest peers for which no follow-up request has failed. */
  private final List<Contact> followUpTargets = new ArrayList<>();

  /**
   * The peers that have yet to respond to the current follow-up request, such as PUT_VALUE, by
   * request number.
   */
  private final Map<Long, Contact> followUpsInFlight = new LinkedHashMap<>();

  private int followUpsSent;
  private boolean searching;
  private int stored;

  /**
   * Creates a lookup, which runs once it receives {@link Start}.
   *
   * @param seeds the closest peers from the routing table
   * @param networkSize the estimated number of servers, or 0 if it is unknown
   * @param isConnected tests whether a peer is connected, and so responds sooner
   */
  public Lookup(
      PeerId self,
      Goal goal,
      Config config,
      ValidatorRegistry validators,
      List<Contact> seeds,
      long networkSize,
      Predicate<PeerId> isConnected) {
    this.self = self;
    this.goal = goal;
    this.config = config;
    this.validators = validators;
    this.seeds = List.copyOf(seeds);
    this.isConnected = isConnected;
    this.target = Key.of(goal.request.key());
    this.sybilDistance = networkSize == 0 ? 0 : config.k / 3.0 / networkSize;
    this.widenedDistance = 24 * sybilDistance;
    this.candidates = new TreeMap<>(target::compareDistances);
  }

  @Override
  public void handle(
      In<Start, KademliaMessage, Long> in, long now, Outbox<KademliaMessage, Long, Event> out) {
    nowMs = now;
    switch (in) {
      case In.Do<Start, KademliaMessage, Long> command -> start(out);
      case In.Answered<Start, KademliaMessage, Long>(long exchange, var response) -> {
        var candidate = inFlight.remove(exchange);
        if (followUpsInFlight.remove(exchange) != null) {
          stored += confirmsStorage(goal.followUps.get(followUpsSent - 1), response) ? 1 : 0;
          sendNextFollowUp(out);
        } else if (searching && candidate != null) {
          if (response.type() == goal.request.type()) {
            onResponse(candidate, response, out);
          } else {
            onFailure(candidate, WRONG_RESPONSE_TYPE, out);
          }
        }
      }
      case In.Failed<Start, KademliaMessage, Long>(long exchange, var reason) -> {
        var candidate = inFlight.remove(exchange);
        var failedTarget = followUpsInFlight.remove(exchange);
        if (failedTarget != null) {
          followUpTargets.remove(failedTarget);
          sendNextFollowUp(out);
        } else if (searching && candidate != null) {
          onFailure(candidate, reason, out);
        }
      }
      case In.Fired<Start, KademliaMessage, Long>(Long exchange) -> {
        var candidate = inFlight.get(exchange);
        if (searching && candidate != null) {
          checkResponseTime(candidate, exchange, out);
        }
      }
      default -> throw in.unexpected();
    }
  }

  /**
   * Returns whether a response shows that the server has stored the record that this lookup
   * publishes.
   */
  private boolean confirmsStorage(KademliaMessage request, KademliaMessage response) {
    return switch (request.type()) {
      case ADD_PROVIDER -> !Goal.isAddressless(request); // the protocol has no acknowledgement
      case GET_PROVIDERS ->
          response.providers().stream().anyMatch(provider -> provider.peer().equals(self));
      default -> request.type() == response.type();
    };
  }

  private void start(Outbox<KademliaMessage, Long, Event> out) {
    searching = true;
    for (int i = 0; i < seeds.size(); i++) {
      addCandidate(seeds.get(i), i % config.paths);
    }
    emitIfFound(seeds, out);
    advance(out);
  }

  /** Reports every occurrence of the target peer, because the first addresses may be wrong. */
  private void emitIfFound(List<Contact> contacts, Outbox<KademliaMessage, Long, Event> out) {
    if (goal.request.type() == KademliaMessage.Type.FIND_NODE) {
      contacts.stream()
          .filter(contact -> contact.peer().bytes().equals(goal.request.key()))
          .forEach(contact -> out.emit(new Event.PeerFound(contact)));
    }
  }

  private boolean addCandidate(Contact contact, int path) {
    return !contact.peer().equals(self)
        && candidates.putIfAbsent(contact.key(), new Candidate(contact, path)) == null;
  }

  private void onResponse(
      Candidate from, KademliaMessage response, Outbox<KademliaMessage, Long, Event> out) {
    responseTimesOf(from).add(nowMs - from.queriedMs);
    transition(from, State.RESPONDED);
    responses++;
    out.emit(new Event.Responded(from.contact.peer(), response));
    response.closerPeers().stream()
        .limit(2L * config.k)
        .filter(new DiversityFilter(24, MAX_PER_PREFIX)::tryAdmit)
        .filter(contact -> addCandidate(contact, from.path))
        .forEach(contact -> out.emit(new Event.Discovered(contact)));
    emitIfFound(response.closerPeers(), out);
    if (goal.request.type() == KademliaMessage.Type.GET_PROVIDERS) {
      for (var provider : response.providers()) {
        if (providers.size() < goal.quorum && providers.add(provider.peer())) {
          out.emit(new Event.Provider(provider));
        }
      }
    }
    if (goal.request.type() == KademliaMessage.Type.GET_VALUE
        && response.value() != null
        && response.key().equals(goal.request.key())) {
      from.value = response.value();
      onValue(response.value(), out);
    }
    if (goal.quorum > 0 && Math.max(values, providers.size()) >= goal.quorum) {
      finish(out);
    } else {
      advance(out);
    }
  }

  private ResponseTimes responseTimesOf(Candidate candidate) {
    return candidate.connected ? connectedTimes : unconnectedTimes;
  }

  private void transition(Candidate candidate, State state) {
    outcomes += candidate.state == State.WAITING ? 1 : 0;
    candidate.state = state;
  }

  private void onFailure(
      Candidate candidate, Reason reason, Outbox<KademliaMessage, Long, Event> out) {
    transition(candidate, State.FAILED);
    out.emit(new Event.Failed(candidate.contact.peer(), reason));
    advance(out);
  }

  /**
   * Marks a peer as slow or late, relative to the measured response times. Waiting for the request
   * timeout of every dead peer would make lookups many times slower.
   */
  private void checkResponseTime(
      Candidate candidate, long exchange, Outbox<KademliaMessage, Long, Event> out) {
    long ageMs = nowMs - candidate.queriedMs;
    if (ageMs >= Math.max(responseTimesOf(candidate).thresholdMs(3), MIN_LATE_MS)) {
      transition(candidate, State.LATE);
      advance(out);
      return;
    }
    out.after(CHECK_INTERVAL_MS, exchange);
    if (candidate.state == State.WAITING && ageMs >= responseTimesOf(candidate).thresholdMs(1)) {
      transition(candidate, State.SLOW);
      advance(out);
    }
  }

  /** Validates a value and reports it if it is the best so far. */
  private void onValue(Bytes value, Outbox<KademliaMessage, Long, Event> out) {
    try {
      var key = goal.request.key();
      validators.check(key, value, nowMs);
      values++;
      if (best == null || validators.isBetter(key, value, best)) {
        best = value;
        out.emit(new Event.Value(value));
      }
    } catch (MalformedException e) {
      // Ignore the value. Its sender receives the best value when the lookup finishes.
    }
  }

  /**
   * Sends requests up to the concurrency limit, and finishes if no peer is left to query or to
   * await.
   */
  private void advance(Outbox<KademliaMessage, Long, Event> out) {
    // Late peers are still awaited, up to the request deadline, while there is no response at all.
    boolean waiting = responses == 0 && !inFlight.isEmpty();
    for (int path = 0; path < config.paths; path++) {
      waiting |= advance(path, out);
    }
    if (!waiting) {
      finish(out);
    }
  }

  /**
   * Sends requests on one path up to its concurrency limit. Returns whether one of its closest
   * peers has yet to respond.
   */
  private boolean advance(int path, Outbox<KademliaMessage, Long, Event> out) {
    int freeSlots = config.alpha / config.paths;
    for (var candidate : inFlight.values()) {
      freeSlots -= candidate.path == path && candidate.state == State.WAITING ? 1 : 0;
    }
    boolean waiting = false;
    for (var candidate : closestCandidates(path)) {
      if (candidate.state == State.NOT_QUERIED && freeSlots > 0) {
        freeSlots--;
        query(candidate, out);
      }
      waiting |= candidate.state != State.RESPONDED;
    }
    return waiting;
  }

  /**
   * Returns the k closest candidates of a path, plus as many as are expected not to respond.
   *
   * <p>If the k closest lie in a region that should hold only k/3 peers, they are probably Sybils
   * that censor the key. The result then covers the region that should hold 8k peers (Sridhar et
   * al., "Content Censorship in the InterPlanetary File System", NDSS 2024).
   */
  private List<Candidate> closestCandidates(int path) {
    var closest = new ArrayList<Candidate>();
    double count = 0;
    double kthDistance = 0;
    for (var candidate : candidates.values()) {
      if ((path != ALL_PATHS && candidate.path != path)
          || candidate.state == State.FAILED
          || candidate.state == State.LATE) {
        continue;
      }
      double distance = target.distance(candidate.contact.key());
      if (count >= config.k
          && (kthDistance > sybilDistance
              || distance > widenedDistance
              || count >= MAX_WIDENING * config.k)) {
        break;
      }
      closest.add(candidate);
      count +=
          switch (candidate.state) {
            case RESPONDED -> 1;
            case NOT_QUERIED, WAITING -> (responses + 1.0) / (outcomes + 1);
            default -> 0;
          };
      kthDistance = count <= config.k ? distance : kthDistance;
    }
    return closest;
  }

  private void query(Candidate candidate, Outbox<KademliaMessage, Long, Event> out) {
    candidate.state = State.WAITING;
    candidate.queriedMs = nowMs;
    candidate.connected = isConnected.test(candidate.contact.peer());
    inFlight.put(++lastExchange, candidate);
    out.emit(new Event.Queried(candidate.contact.peer()));
    out.ask(candidate.contact.peer(), lastExchange, goal.request);
    out.after(CHECK_INTERVAL_MS, lastExchange);
  }

  /**
   * Ends the search, sends the best value to the closest peers that lack it, and starts the
   * follow-ups.
   */
  private void finish(Outbox<KademliaMessage, Long, Event> out) {
    searching = false;
    for (var candidate : closestCandidates(ALL_PATHS)) {
      if (candidate.state == State.RESPONDED) {
        closest.add(candidate.contact);
        if (best != null && !best.equals(candidate.value)) {
          var better = KademliaMessage.put(goal.request.key(), best);
          out.ask(candidate.contact.peer(), ++lastExchange, better);
        }
      }
    }
    followUpTargets.addAll(closest);
    sendNextFollowUp(out);
  }

  /** Sends the next follow-up once the previous one has completed everywhere, or finishes. */
  private void sendNextFollowUp(Outbox<KademliaMessage, Long, Event> out) {
    if (followUpsInFlight.isEmpty() && followUpsSent < goal.followUps.size()) {
      for (var contact : followUpTargets) {
        followUpsInFlight.put(++lastExchange, contact);
        out.ask(contact.peer(), lastExchange, goal.followUps.get(followUpsSent));
      }
      followUpsSent++;
    }
    if (followUpsInFlight.isEmpty()) {
      out.emit(new Event.Finished(closest, stored));
    }
  }
}
