package io.kaiku.services.call;

import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.services.core.ReplicaSelector;
import io.kaiku.services.core.ReplicaSelector.Candidate;
import io.kaiku.services.core.ReplicaSelector.Choice;
import io.kaiku.services.core.ReplicaSelector.Link;
import io.kaiku.services.core.ServiceDirectory;
import io.kaiku.services.core.ServiceOffer;
import io.kaiku.services.core.Status;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The calling side of one service: finds its replicas, chooses one, and opens channels to it.
 * Thread-safe.
 */
public final class ServiceClient {
  /** How long the answer of the neighbours that there is no provider stays valid. */
  private static final long LOOKUP_VALID_NANOS = TimeUnit.MILLISECONDS.toNanos(100);

  /**
   * How often the neighbours are asked, for a second each time, while they do not answer. That
   * outlasts the directory's timeout for one request.
   */
  private static final int MAX_LOOKUPS = 8;

  /** How long the calls of a flood follow the choice that was made for an earlier one. */
  private static final long CHOICE_VALID_NANOS = 1_000_000;

  final CallEnvironment environment;
  final CallLimits limits;
  final DeadlineSweep deadlines;

  private final Claim claim;
  private final String protocol;
  private final PeerId self;
  private final Swarm swarm;
  private final Map<PeerId, CalledReplica> replicas = new ConcurrentHashMap<>();
  private final AtomicInteger pending = new AtomicInteger();
  private final AtomicInteger turn = new AtomicInteger();
  private volatile long lookedUpNanos = System.nanoTime() - LOOKUP_VALID_NANOS;

  private volatile @Nullable RecentChoice recent;

  private record RecentChoice(CalledReplica replica, CallRequest request, long atNanos) {
    boolean appliesTo(CallRequest other) {
      return System.nanoTime() - atNanos < CHOICE_VALID_NANOS
          && replica.multiplexer() != null
          && other.minVersion() == request.minVersion()
          && other.targets().equals(request.targets())
          && other.declaration().equals(request.declaration())
          && other.servers().test(replica.peer);
    }
  }

  /** The result of one choice, with the replica's count of open calls raised if there is one. */
  private record Outlook(@Nullable Selection selection, boolean isPending, Set<PeerId> awaited) {}

  /** A peer that may be called. Its data centre is empty if it has sent no offer. */
  private record Provider(PeerId peer, String dataCentre, List<Multiaddr> addresses) {}

  /**
   * A replica that counts a call as open.
   *
   * @param lastResort whether it has refused the call's declaration, but no other can be reached
   */
  record Selection(CalledReplica replica, boolean lastResort) {}

  /** Creates the client of a protocol. */
  public ServiceClient(Claim claim, CallEnvironment environment, CallLimits limits) {
    this.claim = claim;
    this.protocol = claim.protocol();
    this.environment = environment;
    this.limits = limits;
    this.deadlines = new DeadlineSweep(environment.peer().tools().alarms());
    this.self = environment.peer().id();
    this.swarm = environment.peer().swarm();
  }

  /** Returns a call that has not been started. */
  public ClientCall newCall(CallRequest request) {
    return new ClientCall(this, request);
  }

  /**
   * Returns the peers that a request could go to, after asking the neighbours.
   *
   * @throws CallFailure if there are none
   */
  public List<PeerId> discover(CallRequest request) throws CallFailure {
    lookUpUntilAnswered(request);
    List<PeerId> found = providers(request, true).stream().map(Provider::peer).toList();
    if (found.isEmpty()) {
      throw CallFailure.noResponders(whyNone(request));
    }
    return found;
  }

  /**
   * Closes the channels that have long been idle, or all idle ones. Returns whether the client is
   * now unused.
   */
  public boolean closeIdle(boolean all) {
    for (PeerId peer : replicas.keySet()) {
      replicas.computeIfPresent(
          peer,
          (same, replica) ->
              replica.closeIdle(all ? 0 : CalledReplica.IDLE_NANOS) ? null : replica);
    }
    recent = null;
    return replicas.isEmpty() && pending.get() == 0;
  }

  /** Counts a call as pending until {@link #leave}. */
  void enter() throws CallFailure {
    if (!tryEnter()) {
      throw limits.tooManyPending();
    }
  }

  /** Like {@link #enter}, but returns false instead of failing. */
  boolean tryEnter() {
    boolean isAdmitted = pending.incrementAndGet() <= limits.maxCalls();
    if (!isAdmitted) {
      leave();
    }
    return isAdmitted;
  }

  void leave() {
    pending.decrementAndGet();
  }

  /**
   * Waits for a connected replica, and counts a call as open there.
   *
   * @param allowsLastResort whether a replica that has refused the declaration may be chosen
   * @return null if no replica other than the tried ones can be reached, or the call is cancelled
   */
  @Nullable Selection select(
      CallRequest request, Set<PeerId> tried, boolean allowsLastResort, BooleanSupplier cancelled)
      throws CallFailure {
    ReplicaDialer dialer = environment.dialer();
    for (boolean lookedUp = false; ; ) {
      CompletableFuture<Void> dialed = dialer.nextResult();
      Outlook outlook = choose(request, tried, allowsLastResort);
      if (outlook.selection != null) {
        return outlook.selection;
      }
      if (request.deadline().hasPassed()) {
        throw new CallFailure(
            Status.refusal(
                Status.DEADLINE_EXCEEDED, "no replica could be reached before the deadline"));
      }
      if (cancelled.getAsBoolean()
          || (!tried.isEmpty()
              && !request.targets().isEmpty()
              && tried.containsAll(request.targets()))) {
        return null;
      }
      if (outlook.isPending) {
        awaitConnection(request, outlook.awaited, dialed);
      } else if (lookedUp) {
        return null;
      } else {
        lookedUp = true;
        lookUpUntilAnswered(request);
      }
    }
  }

  private void awaitConnection(
      CallRequest request, Set<PeerId> peers, CompletableFuture<Void> dialed) throws CallFailure {
    CompletableFuture<Void> change = swarm.nextArrival(peers, dialed);
    try {
      if (peers.stream().noneMatch(peer -> isArriving(peer, request, peers.size()))) {
        var unused =
            request.deadline().min(Deadline.inMs(ReplicaDialer.OVERDUE_AFTER_MS)).await(change);
      }
    } finally {
      change.cancel(false);
    }
  }

  /**
   * Returns whether a request may take a connection that is not yet admitted. If the admission
   * fails, only an idempotent call can move to another replica. An early connection does not even
   * show that its replica is alive, so it is taken only if there is no other.
   */
  private boolean isArriving(PeerId peer, CallRequest request, int replicaCount) {
    return !request.resumable()
        && (replicaCount == 1 || request.mayBeReplayed())
        && swarm.arriving(peer, request.mayBeReplayed() && replicaCount == 1).isPresent();
  }

  /** Like {@link #select} for a first attempt, but returns null instead of waiting. */
  @Nullable CalledReplica selectNow(CallRequest request) {
    RecentChoice last = recent;
    if (last != null && last.appliesTo(request) && !last.replica.isSuspect()) {
      last.replica.onChosen(request.deadline());
      return last.replica;
    }
    Selection selection = choose(request, Set.of(), false).selection;
    if (selection == null) {
      return null;
    }
    if (selection.replica.multiplexer() != null) {
      recent = new RecentChoice(selection.replica, request, System.nanoTime());
    }
    return selection.replica;
  }

  private Outlook choose(CallRequest request, Set<PeerId> tried, boolean allowsLastResort) {
    CalledReplica target = tried.isEmpty() ? connectedTarget(request) : null;
    if (target != null) {
      return new Outlook(new Selection(target, false), false, Set.of());
    }
    Map<PeerId, Provider> providers = new HashMap<>();
    List<Candidate> candidates = new ArrayList<>();
    List<Candidate> refusing = new ArrayList<>();
    List<Provider> untried = providers(request, false);
    untried.removeIf(provider -> tried.contains(provider.peer));
    for (Provider provider : untried) {
      providers.put(provider.peer, provider);
      CalledReplica known = replicas.get(provider.peer);
      boolean refuses = known != null && known.hasRefused(request.declaration());
      (refuses ? refusing : candidates)
          .add(candidateOf(provider, isArriving(provider.peer, request, untried.size())));
    }
    Choice choice = chooseAndDial(candidates, providers);
    boolean lastResort =
        allowsLastResort && choice.chosen() == null && !choice.pending() && !refusing.isEmpty();
    if (lastResort) {
      choice = chooseAndDial(refusing, providers);
    }
    if (choice.chosen() != null) {
      CalledReplica chosen =
          replicas.compute(
              choice.chosen(),
              (peer, known) -> {
                CalledReplica replica =
                    known == null ? new CalledReplica(peer, limits, environment.budget()) : known;
                replica.onChosen(request.deadline());
                return replica;
              });
      return new Outlook(new Selection(chosen, lastResort), false, Set.of());
    }
    return new Outlook(null, choice.pending(), providers.keySet());
  }

  /** Counts a call as open at its only target, if that has been called before and needs no dial. */
  private @Nullable CalledReplica connectedTarget(CallRequest request) {
    PeerId peer = request.targets().size() == 1 ? request.targets().getFirst() : null;
    CalledReplica known = peer == null ? null : replicas.get(peer);
    if (known == null
        || known.hasRefused(request.declaration())
        || !request.servers().test(known.peer)
        || !(known.peer.equals(self)
            || swarm.peer(known.peer).filter(PeerState::connected).isPresent())) {
      return null;
    }
    return replicas.computeIfPresent(
        known.peer,
        (same, replica) -> {
          replica.onChosen(request.deadline());
          return replica;
        });
  }

  private Choice chooseAndDial(List<Candidate> candidates, Map<PeerId, Provider> providers) {
    // An empty list takes no turn, or each call would skip a replica of the next list.
    int next = candidates.isEmpty() ? 0 : turn.getAndIncrement();
    Choice choice = ReplicaSelector.choose(candidates, environment.directory().dataCentre(), next);
    for (PeerId peer : choice.dial()) {
      var unused =
          environment.dialer().dial(peer, Objects.requireNonNull(providers.get(peer)).addresses);
    }
    return choice;
  }

  /**
   * Reports that a replica has refused a declaration, and asks the neighbours for other replicas.
   */
  void onMismatch(CalledReplica replica, CallRequest request, Status refusal) throws CallFailure {
    replica.onRefused(request.declaration());
    environment.counters().count("call.mismatch");
    environment
        .peer()
        .tools()
        .log()
        .warn(
            "call.mismatch",
            replica.peer,
            () ->
                "calls prefer other replicas to this one, because "
                    + refusal.description()
                    + "; give unrelated services different names, and incompatible versions"
                    + " different major versions");
    var unused = lookUp(request.deadline());
  }

  /** Returns an idle channel to a replica, or a new one. Nothing has been sent if this fails. */
  CallChannel open(CalledReplica replica, CallRequest request) throws CallFailure {
    Deadline deadline = request.deadline();
    CallChannel idle = request.resumable() ? null : replica.pollIdle();
    if (idle != null) {
      return idle;
    }
    replica.onNewChannel();
    if (replica.peer.equals(self)) {
      ServiceEndpoint local = environment.endpoints().get(protocol);
      if (local == null) {
        throw new CallFailure(Status.refusal(Status.UNAVAILABLE, "this peer does not serve it"));
      }
      return local.connectLocally(self);
    }
    CompletableFuture<CallChannel> opened =
        openSubstream(replica.peer, request)
            .thenApply(
                substream -> {
                  CallChannel channel =
                      NetworkChannel.start(substream, limits.maxMessageBytes(), replica.budget);
                  channel.admission =
                      swarm.admissionOf(substream.connection()).toCompletableFuture();
                  return channel;
                })
            .toCompletableFuture();
    boolean inTime = false;
    try {
      inTime = deadline.await(opened);
    } finally {
      if (!inTime) {
        var unused =
            opened.thenAccept(
                late ->
                    late.abort(Status.of(Status.CANCELLED, "opened too late"), ErrorCode.NO_ERROR));
      }
    }
    if (!inTime) {
      throw new CallFailure(
          Status.refusal(
              Status.DEADLINE_EXCEEDED, "no substream could be opened before the deadline"));
    }
    if (opened.isCompletedExceptionally()) {
      Throwable cause = SwarmException.causeOf(opened.exceptionNow());
      boolean exhausted =
          SubstreamResetException.codeOf(cause).equals(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      throw new CallFailure(
          Status.refusal(
              exhausted ? Status.RESOURCE_EXHAUSTED : Status.UNAVAILABLE, Causes.describe(cause)));
    }
    return opened.resultNow();
  }

  /** Falls back to a plain substream if the server does not accept resumable calls. */
  private CompletionStage<Substream> openSubstream(PeerId peer, CallRequest request) {
    boolean isFramed = ServiceProtocols.isFramed(protocol);
    if (!request.resumable() || !isFramed) {
      // A peer without the protocol would take an unframed message for the next proposal.
      return isFramed
              || environment.directory().index().providersOf(claim).stream()
                  .anyMatch(offer -> offer.peer().equals(peer))
          ? swarm.openAhead(peer, protocol, request.mayBeReplayed())
          : swarm.open(peer, List.of(protocol));
    }
    CompletionStage<Substream> first = environment.resumption().streams().open(peer, protocol);
    return first.exceptionallyCompose(
        failure -> {
          Throwable cause = SwarmException.causeOf(failure);
          if (!(cause instanceof TransportException.NegotiationFailed)
              && !SubstreamResetException.codeOf(cause)
                  .equals(ErrorCode.PROTOCOL_NEGOTIATION_FAILED)) {
            return first;
          }
          environment.counters().count("call.not_resumable");
          return swarm.open(peer, List.of(protocol));
        });
  }

  /** Explains why a request has no replica. */
  String whyNone(CallRequest request) {
    for (Provider provider : providers(request, true)) {
      String failure = environment.dialer().failureOf(provider.peer);
      if (failure != null) {
        return "no replica can be reached: " + failure;
      }
    }
    List<ServiceOffer> offers = environment.directory().index().possibleProvidersOf(claim);
    List<Denial> denials = environment.directory().index().denialsOf(claim);
    if (offers.isEmpty() && !denials.isEmpty()) {
      return "no peer that offers it has the right serve; " + denials.getFirst().text();
    }
    if (!request.targets().isEmpty()
        || (!offers.isEmpty()
            && offers.stream().noneMatch(offer -> request.servers().test(offer.peer())))) {
      return "no peer among the service's permitted servers offers it"
          + (Authorizers.of(swarm).needsPolicy() ? "; a server needs the right serve" : "");
    }
    if (environment.directory().index().lacksCredentials(claim)) {
      return "a peer offers it, but its certificate has not reached this peer, or is no longer"
          + " valid";
    }
    if (!offers.isEmpty()) {
      return "no replica has the minor version " + request.minVersion() + " or a later one";
    }
    boolean isByKey = protocol.endsWith(ServiceProtocols.BY_KEY);
    String other =
        isByKey
            ? protocol.substring(0, protocol.length() - ServiceProtocols.BY_KEY.length())
            : protocol + ServiceProtocols.BY_KEY;
    if (environment.endpoints().containsKey(other)
        || environment.directory().index().protocols().contains(other)) {
      return isByKey
          ? "it is served without keys; call it with client, or serve it with serveByKey"
          : "it is served by key; call it with clientByKey";
    }
    return swarm.peers().isEmpty()
        ? "this peer is not connected to any other"
        : "no peer offers " + protocol;
  }

  /** Silence is no proof that nobody offers the service: the neighbours may be busy or distant. */
  private void lookUpUntilAnswered(CallRequest request) throws CallFailure {
    for (int asked = 1;
        !lookUp(request.deadline())
            && asked < MAX_LOOKUPS
            && !request.deadline().hasPassed()
            && providers(request, true).isEmpty();
        asked++) {
      environment.counters().count("call.lookup_repeated");
    }
  }

  /**
   * Waits until the peer has a neighbour to ask or expects none, and then asks its neighbours.
   *
   * @return whether they have answered
   */
  private boolean lookUp(Deadline deadline) throws CallFailure {
    var unusedJoin = deadline.await(environment.bootstrapped().get());
    if (System.nanoTime() - lookedUpNanos < LOOKUP_VALID_NANOS) {
      return true;
    }
    CompletableFuture<Boolean> lookup =
        environment.directory().lookUp(environment.peer(), claim).toCompletableFuture();
    boolean answered = deadline.await(lookup) && lookup.resultNow();
    if (answered) {
      lookedUpNanos = System.nanoTime();
    }
    return answered;
  }

  /**
   * Returns the peers that a request may go to.
   *
   * @param all whether to include the peers without a directory even if others offer the service
   */
  private List<Provider> providers(CallRequest request, boolean all) {
    List<Provider> found = new ArrayList<>();
    ServiceEndpoint local = environment.endpoints().get(protocol);
    if (local != null && local.version() >= request.minVersion()) {
      found.add(new Provider(self, environment.directory().dataCentre(), List.of()));
    }
    for (ServiceOffer offer : environment.directory().index().providersOf(claim)) {
      if (offer.services().getOrDefault(protocol, 0) >= request.minVersion()) {
        found.add(new Provider(offer.peer(), offer.dataCentre(), offer.addresses()));
      }
    }
    if (!request.targets().isEmpty()) {
      found.removeIf(provider -> !request.targets().contains(provider.peer));
      if (found.isEmpty()) {
        request.targets().forEach(peer -> found.add(new Provider(peer, "", List.of())));
      }
    }
    found.removeIf(provider -> !request.servers().test(provider.peer));
    if (request.targets().isEmpty() && (all || found.isEmpty())) {
      // Other libp2p implementations announce their protocols only by identify.
      for (PeerState peer : swarm.peers()) {
        if (peer.protocols().contains(protocol)
            && !peer.protocols().contains(ServiceDirectory.PROTOCOL)
            && request.servers().test(peer.peer())) {
          found.add(new Provider(peer.peer(), "", List.of()));
        }
      }
    }
    return found;
  }

  private Candidate candidateOf(Provider provider, boolean isArriving) {
    CalledReplica replica = replicas.get(provider.peer);
    Connection connection =
        swarm
            .peer(provider.peer)
            .filter(PeerState::connected)
            .map(state -> state.connections().getFirst())
            .orElse(null);
    long roundTripNanos = Long.MAX_VALUE;
    if (connection != null && !provider.dataCentre.equals(environment.directory().dataCentre())) {
      long measured = connection.stats().rttNanos();
      roundTripNanos = measured < 0 ? Long.MAX_VALUE : measured;
      if (measured < 0) {
        var unused = connection.ping();
      }
    }
    Link link =
        connection != null || isArriving || provider.peer.equals(self)
            ? Link.CONNECTED
            : environment.dialer().linkOf(provider.peer);
    boolean suspect =
        (replica != null && replica.isSuspect()) || (connection != null && connection.limited());
    return new Candidate(
        provider.peer,
        provider.dataCentre,
        link,
        roundTripNanos,
        replica == null ? 0 : replica.openCalls.get(),
        suspect);
  }
}
