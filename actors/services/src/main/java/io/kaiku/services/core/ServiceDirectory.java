package io.kaiku.services.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.services.core.DirectoryMessage.LeasedOffer;
import io.kaiku.services.core.OfferTable.Entry;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The state machine that distributes the service offers of all peers to every peer.
 *
 * <p>Each change of an {@link ServiceOffer} is flooded, and a new neighbour is sent all offers. An
 * offer expires unless its peer renews it. No clocks are compared, because an offer travels with
 * its remaining lifetime. A network without services and subscribers exchanges no messages.
 *
 * <p>In a large network, offers have long {@link Leases}, so expiry no longer reveals a crash in
 * time. A peer that has reason to doubt an offer therefore shortens its lease and floods it again.
 * A living provider then renews it, as a suspected member of SWIM refutes the suspicion. Neighbours
 * also compare checksums, because the next renewal would repair a lost offer too late.
 *
 * <p>A device has an uplink instead of gossipsub, and its link is slow or metered. It is therefore
 * not sent the offers of peers that only subscribe.
 *
 * <p>A lookup asks the neighbours, so that a call does not fail while an offer is still on its way.
 */
public final class ServiceDirectory
    implements Machine<
        ServiceDirectory.Command,
        DirectoryMessage,
        ServiceDirectory.Timer,
        ServiceDirectory.Event> {
  /** The protocol ID. */
  public static final String PROTOCOL = "/kaiku/services/1.0.0";

  private static final long TICK_MS = 1_000;
  private static final int LOOKUP_PEERS = 8;
  private static final int FEW_OFFERS = 32;

  /**
   * The difference between two copies of a lease that their transit times can explain, also in an
   * overloaded network. A copy that is shorter by this much still outlasts the renewal.
   */
  private static final long TRANSIT_MS = Leases.GRACE_MS / 2;

  /**
   * The rate of signature checks that one neighbour can cause: twice that of a full table's
   * renewals.
   */
  private static final int CHECKS_PER_SECOND = 400;

  /** An input from the local peer. */
  public sealed interface Command {}

  /**
   * Sets what this peer offers.
   *
   * @param token is reported in {@link Announced}; it increases with each change of the offer
   */
  public record SetLocal(
      long token,
      List<Multiaddr> addresses,
      Map<String, Integer> services,
      TopicFilter topics,
      TopicFilter catalogue)
      implements Command {
    private boolean isEmpty() {
      return services.isEmpty() && topics.isEmpty();
    }
  }

  /**
   * Asks the neighbours for the offers of a service; {@link LookedUp} follows, unless all requests
   * fail.
   */
  public record Lookup(String protocol) implements Command {}

  /** Reports that a provider could not be dialed, so that its offer must be renewed or expire. */
  public record Suspect(PeerId provider) implements Command {}

  /** Sets whether this peer still waits for the offers of its seeds. */
  public record SetJoining(boolean joining) implements Command {}

  /** An output for the local peer. */
  public sealed interface Event {}

  /** Reports the current offer of a remote peer. */
  public record Updated(ServiceOffer offer) implements Event {}

  /** Reports that the offer of a remote peer has expired or was evicted. */
  public record Removed(PeerId peer) implements Event {}

  /** Reports that every neighbour has received a {@link SetLocal}, or has failed to. */
  public record Announced(long token) implements Event {}

  /**
   * Reports that the neighbours have answered, or that one has named a provider.
   *
   * @param isConclusive false if only neighbours have answered that are still joining the network
   */
  public record LookedUp(String protocol, boolean isConclusive) implements Event {}

  /** Reports that the first neighbour has connected, or that the last one has left. */
  public record Connected(boolean hasNeighbours) implements Event {}

  /** Reports offers that were forged, or that exceeded a limit. */
  public record Ignored(PeerId from, String cause) implements Event {}

  /** The only timer, which runs while there are offers. */
  public enum Timer {
    TICK
  }

  /**
   * An unanswered request: a lookup, a comparison of checksums, or a push that may include the
   * local offer of a token.
   */
  private record Request(
      Neighbour to, String lookup, long token, boolean compares, List<LeasedOffer> ends) {
    Request(Neighbour to, String lookup, long token, boolean compares) {
      this(to, lookup, token, compares, List.of());
    }
  }

  private static final class Neighbour {
    final PeerId id;
    final LineRole role;
    final TokenBucket checks;
    final ChecksumComparison comparison;

    /** The peers whose offers this neighbour has yet to be sent. */
    final SequencedSet<PeerId> unsent = new LinkedHashSet<>();

    /** When those offers must be sent. */
    long pushAtMs;

    boolean pushing;

    /** The latest token whose offer the neighbour has received, or has failed to. */
    long confirmed;

    /** Whether a push has failed since the last comparison. */
    boolean missedPush;

    /** From when it counts as a recipient of this peer's renewals again, after a failed push. */
    long reliableAtMs;

    /** The offers whose end a device has yet to confirm. */
    final Map<PeerId, LeasedOffer> ended = new LinkedHashMap<>();

    Neighbour(PeerId id, LineRole role, long confirmed, long nowMs) {
      this.id = id;
      this.role = role;
      this.confirmed = confirmed;
      this.checks = new TokenBucket(OfferTable.MAX_OFFERS, CHECKS_PER_SECOND, nowMs);
      this.comparison = new ChecksumComparison(nowMs);
      this.reliableAtMs = nowMs;
      this.pushAtMs = nowMs;
    }

    void enqueue(Collection<PeerId> providers, long dueMs) {
      if (unsent.isEmpty() || dueMs - pushAtMs < 0) {
        pushAtMs = dueMs;
      }
      unsent.addAll(providers);
    }
  }

  private final Identity identity;
  private final PeerId self;
  private final String dataCentre;
  private final Predicate<PeerId> isDevice;
  private final RandomGenerator random;
  private final OfferTable offers = new OfferTable();
  private final Map<PeerId, Neighbour> neighbours = new LinkedHashMap<>();
  private final Map<Long, Request> requests = new HashMap<>();

  /** The number of unanswered requests of each lookup. */
  private final Map<String, OpenLookup> lookups = new HashMap<>();

  /** The providers whose connection has closed within the last ticks, and when. */
  private final Map<PeerId, Long> departedMs = new LinkedHashMap<>();

  private final ForwardingDelay delay = new ForwardingDelay(offers);

  private SetLocal local =
      new SetLocal(0, List.of(), Collections.emptyMap(), TopicFilter.EMPTY, TopicFilter.EMPTY);
  private long announced;
  private long seq;
  private long signedMs;
  private long lastPeerDownMs;

  /** Whether an offer has found no room since the last tick. */
  private boolean overflowed;

  private boolean joining;
  private boolean hasGateway;
  private long lastRequest;
  private boolean ticking;
  private long nowMs;
  private Outbox<DirectoryMessage, Timer, Event> out = new Outbox<>();

  /** Creates the directory of a peer that has no services yet. */
  public ServiceDirectory(
      Identity identity, String dataCentre, Predicate<PeerId> isDevice, RandomGenerator random) {
    this.identity = identity;
    this.self = identity.peerId();
    this.dataCentre = dataCentre;
    this.isDevice = isDevice;
    this.random = random;
  }

  @Override
  public void handle(
      In<Command, DirectoryMessage, Timer> in,
      long now,
      Outbox<DirectoryMessage, Timer, Event> outbox) {
    nowMs = now;
    out = outbox;
    boolean wasAlone = neighbours.isEmpty();
    switch (in) {
      case In.Do(SetLocal next) -> setLocal(next);
      case In.Do(Lookup(String protocol)) -> lookUp(protocol);
      case In.Do(Suspect(PeerId provider)) -> suspect(provider);
      case In.Do(SetJoining(boolean value)) -> joining = value;
      case In.PeerUp(var peer, var link) -> addNeighbour(peer, link);
      case In.PeerDown(var peer) -> removeNeighbour(peer);
      case In.Asked(var from, long id, var request) -> {
        merge(from, request);
        List<LeasedOffer> found =
            request.lookup().isEmpty() ? List.of() : providersOf(request.lookup());
        // Full tables keep different subscribers, which no repair would change.
        Long topics =
            offers.isNearlyFull() || isDevice.test(from)
                ? null
                : Long.valueOf(offers.topicsChecksum());
        out.reply(
            id, new DirectoryMessage(found, "", offers.checksum(), topics, List.of(), joining));
      }
      case In.Answered(long id, var response) -> onResponse(id, response);
      case In.Failed(long id, var reason) -> onResponse(id, null);
      case In.Fired(var timer) -> tick();
      default -> throw in.unexpected();
    }
    if (wasAlone != neighbours.isEmpty()) {
      out.emit(new Connected(wasAlone));
    }
    neighbours.values().forEach(this::push);
    if (announced < local.token
        && neighbours.values().stream()
            .allMatch(peer -> peer.confirmed == local.token || offers.get(self) == null)) {
      announced = local.token;
      out.emit(new Announced(announced));
    }
    if (!ticking
        && (!offers.peers().isEmpty()
            || neighbours.values().stream().anyMatch(peer -> !peer.ended.isEmpty()))) {
      ticking = true;
      out.after(TICK_MS, Timer.TICK);
    }
  }

  private void setLocal(SetLocal next) {
    if (next.token < local.token) {
      return; // A command from an address change has overtaken it.
    }
    boolean changed =
        next.token != local.token || (!next.isEmpty() && !next.addresses.equals(local.addresses));
    local = next;
    if (changed) {
      signLocal();
    }
  }

  private void signLocal() {
    seq = Math.max(seq + 1, nowMs);
    signedMs = nowMs;
    long lifetimeMs =
        local.isEmpty()
            ? Leases.SHORT_MS
            : hasGateway ? Leases.MAX_MS : Leases.lifetimeMs(offers.peers().size(), random);
    ServiceOffer offer =
        ServiceOffer.sign(
            identity,
            seq,
            dataCentre,
            local.addresses,
            local.services,
            local.topics,
            local.catalogue);
    flood(self, self::equals, 0, !offers.isRenewal(offer));
    offers.put(new Entry(offer, nowMs + lifetimeMs));
  }

  /**
   * Sends all offers to a new neighbour. If they are many, the side that has dialed waits for those
   * of the other side, and then has few left to send. It does not wait while its own offer is new.
   */
  private void addNeighbour(PeerId peer, PeerLink link) {
    var neighbour = new Neighbour(peer, LineRole.of(link), announced, nowMs);
    if (neighbour.role == LineRole.DISTANT) {
      return;
    }
    hasGateway |= neighbour.role == LineRole.GATEWAY;
    boolean waits =
        link.direction() == Direction.OUTBOUND
            && offers.peers().size() > FEW_OFFERS
            && announced == local.token;
    neighbour.enqueue(offers.peers(), waits ? nowMs + TICK_MS : nowMs);
    neighbours.put(peer, neighbour);
  }

  /**
   * Suspects a provider only after a tick, so that a peer that stops does not suspect all others.
   */
  private void removeNeighbour(PeerId peer) {
    Neighbour left = neighbours.remove(peer);
    if (left == null) {
      return;
    } else if (left.role == LineRole.GATEWAY) {
      hasGateway = false;
      offers.entries().stream()
          .filter(entry -> !entry.offer.peer().equals(self))
          .forEach(entry -> entry.expiresMs = nowMs + Leases.SHORT_MS);
    }
    lastPeerDownMs = nowMs;
    if (offers.get(peer) != null) {
      departedMs.put(peer, nowMs);
    }
  }

  private static final class OpenLookup {
    int requests;
    boolean answered;
    boolean isConclusive;

    OpenLookup(int requests) {
      this.requests = requests;
    }
  }

  private void lookUp(String protocol) {
    List<Neighbour> asked = neighbours.values().stream().limit(LOOKUP_PEERS).toList();
    if (asked.isEmpty()) {
      out.emit(new LookedUp(protocol, true));
    } else if (lookups.putIfAbsent(protocol, new OpenLookup(asked.size())) == null) {
      asked.forEach(peer -> ask(new Request(peer, protocol, 0, false), List.of()));
    }
  }

  private void ask(Request request, List<LeasedOffer> pushed) {
    requests.put(++lastRequest, request);
    var message =
        new DirectoryMessage(pushed, request.lookup, null, null, recipientsOf(pushed), false);
    out.ask(request.to.id, lastRequest, message);
  }

  /**
   * Lists the neighbours that need no forwarded copy of this peer's renewal. If a push to one of
   * them fails, the next renewal must still reach it in time, which only a short lease ensures.
   */
  private List<Long> recipientsOf(List<LeasedOffer> pushed) {
    Entry own = offers.get(self);
    if (own == null
        || hasLongLease(own)
        || pushed.stream().noneMatch(leased -> leased.envelope().equals(own.offer.envelope()))) {
      return List.of();
    }
    return neighbours.values().stream()
        .filter(neighbour -> nowMs - neighbour.reliableAtMs >= 0)
        .limit(DirectoryMessage.MAX_RECIPIENTS)
        .map(neighbour -> DirectoryMessage.tagOf(neighbour.id))
        .toList();
  }

  /** Handles the response to a request, which is null if the request has failed. */
  private void onResponse(long id, @Nullable DirectoryMessage response) {
    Request request = requests.remove(id);
    if (request == null) {
      return;
    }
    Neighbour from = request.to;
    if (response != null) {
      merge(from.id, response);
    }
    if (request.compares) {
      if (from.comparison.showsLoss(response == null ? 0 : differenceTo(from, response), nowMs)) {
        from.enqueue(offers.peers(), nowMs);
      }
    } else if (request.lookup.isEmpty()) {
      from.pushing = false;
      if (response == null) {
        from.missedPush = true;
        from.reliableAtMs = nowMs + Leases.SHORT_MS;
      } else {
        from.ended.values().removeAll(request.ends);
      }
      if (response == null && from.role != LineRole.ORDINARY) {
        from.enqueue(offers.peers(), nowMs);
        from.pushAtMs = nowMs + Leases.MIN_RENEWAL_MS;
      }
      from.confirmed = Math.max(from.confirmed, request.token);
      if (response != null && !from.missedPush && differenceTo(from, response) == 0) {
        from.comparison.restart(nowMs);
      }
    } else {
      onLookupResponse(request.lookup, response);
    }
  }

  private void onLookupResponse(String protocol, @Nullable DirectoryMessage response) {
    OpenLookup lookup = Objects.requireNonNull(lookups.get(protocol));
    lookup.answered |= response != null;
    lookup.isConclusive |=
        response != null && (!response.joining() || !response.offers().isEmpty());
    if (--lookup.requests == 0) {
      lookups.remove(protocol);
    }
    if ((response != null && !response.offers().isEmpty())
        || (lookup.requests == 0 && lookup.answered)) {
      out.emit(new LookedUp(protocol, lookup.isConclusive));
    }
  }

  private long differenceTo(Neighbour from, DirectoryMessage response) {
    Long services = response.checksum();
    Long topics = isDevice.test(from.id) ? null : response.topicsChecksum();
    return (services == null ? 0 : services - offers.checksum())
        + (topics == null ? 0 : topics - offers.topicsChecksum());
  }

  private List<LeasedOffer> providersOf(String protocol) {
    SequencedSet<PeerId> providers = new LinkedHashSet<>();
    for (Entry entry : offers.entries()) {
      if (entry.offer.services().containsKey(protocol)) {
        providers.add(entry.offer.peer());
      }
    }
    return take(providers);
  }

  private void push(Neighbour to) {
    if (to.pushing || (to.unsent.isEmpty() && to.ended.isEmpty()) || nowMs - to.pushAtMs < 0) {
      return;
    }
    if (!to.ended.isEmpty()) {
      List<LeasedOffer> ends = List.of(to.ended.values().iterator().next());
      to.pushing = true;
      ask(new Request(to, "", 0, false, ends), ends);
      return;
    } else if (to.role == LineRole.GATEWAY) {
      to.unsent.retainAll(List.of(self));
    }
    if (isDevice.test(to.id)) {
      to.unsent.removeIf(peer -> !Objects.requireNonNull(offers.get(peer)).concernsServices);
    }
    if (to.unsent.isEmpty()) {
      to.confirmed = local.token;
      return;
    }
    to.pushing = true;
    List<LeasedOffer> pushed = take(to.unsent);
    ask(new Request(to, "", to.unsent.contains(self) ? 0 : local.token, false), pushed);
  }

  /** Removes as many peers as fit into a message, and returns their offers. */
  private List<LeasedOffer> take(SequencedSet<PeerId> peers) {
    List<LeasedOffer> taken = new ArrayList<>();
    int bytes = 0;
    while (!peers.isEmpty()
        && taken.size() < DirectoryMessage.MAX_OFFERS
        && bytes < DirectoryMessage.MAX_BYTES - 2 * ServiceOffer.MAX_BYTES) {
      Entry entry = Objects.requireNonNull(offers.get(peers.removeFirst()));
      taken.add(new LeasedOffer(entry.offer.envelope(), Math.max(0, entry.expiresMs - nowMs)));
      bytes += entry.offer.envelope().size();
    }
    return taken;
  }

  private void merge(PeerId from, DirectoryMessage message) {
    Neighbour sender = neighbours.get(from);
    if (sender == null) {
      return;
    }
    for (LeasedOffer leased : message.offers()) {
      Entry known = offers.find(leased.envelope());
      if (sender.role == LineRole.GATEWAY && hold(leased)) {
        continue;
      } else if (known != null) {
        onDuplicate(known, leased.remainingMs(), sender);
      }
      if (known != null || leased.remainingMs() == 0) {
        continue;
      }
      if (!sender.checks.take(nowMs)) {
        out.emit(new Ignored(from, "rate"));
        return;
      }
      try {
        if (isNewer(ServiceOffer.claimedVersion(leased.envelope()))) {
          long leaseMs = sender.role == LineRole.GATEWAY ? LineRole.HELD_MS : leased.remainingMs();
          var entry = new Entry(ServiceOffer.open(leased.envelope()), nowMs + leaseMs);
          accept(entry, from, message.recipients());
        }
      } catch (MalformedException e) {
        out.emit(new Ignored(from, "malformed"));
        return;
      }
    }
  }

  /**
   * Ends or keeps the offer of another peer as a device's neighbour says, and returns whether that
   * is all to do.
   */
  private boolean hold(LeasedOffer leased) {
    try {
      ServiceOffer.Version version = ServiceOffer.claimedVersion(leased.envelope());
      Entry known = version.peer().equals(self) ? null : offers.get(version.peer());
      if (known != null && leased.remainingMs() == 0) {
        remove(version.peer());
      } else if (known != null) {
        known.expiresMs = nowMs + LineRole.HELD_MS;
      }
      return known != null && !isNewer(version);
    } catch (MalformedException e) {
      return false; // It is reported when it is opened.
    }
  }

  /** Takes over a neighbour's doubt, or notes that the neighbour need not be sent the offer. */
  private void onDuplicate(Entry known, long remainingMs, Neighbour sender) {
    long surplusMs = known.expiresMs - nowMs - remainingMs;
    if (surplusMs > TRANSIT_MS) {
      shorten(known);
    } else if (surplusMs >= -TRANSIT_MS && !known.offer.peer().equals(self)) {
      sender.unsent.remove(known.offer.peer());
    }
  }

  private boolean isNewer(ServiceOffer.Version version) {
    Entry known = offers.get(version.peer());
    return known == null || version.seq() > known.offer.seq();
  }

  /** Handles an offer that is newer than the known one. */
  private void accept(Entry entry, PeerId from, List<Long> recipients) {
    ServiceOffer offer = entry.offer;
    if (offer.peer().equals(self)) {
      // An earlier process with this key has signed it, or it has outlived its withdrawal.
      // Replacing it also withdraws its services.
      if (!offer.isEmpty() || !local.isEmpty()) {
        seq = Math.max(seq, offer.seq());
        signLocal();
      }
    } else if (makeRoom(offer)) {
      // Only the provider may limit the spread of its offer.
      List<Long> served =
          offer.peer().equals(from) && offers.isRenewal(offer) ? recipients : List.of();
      // A delayed push is sent at the next tick after its time.
      flood(
          offer.peer(),
          peer -> peer.equals(from) || served.contains(DirectoryMessage.tagOf(peer)),
          delay.maxMs(offer, neighbours.size(), nowMs) - TICK_MS,
          !offers.isRenewal(offer));
      offers.put(entry);
      out.emit(new Updated(offer));
    } else {
      out.emit(new Ignored(from, "full"));
    }
  }

  /**
   * Returns whether an offer fits. One with services displaces those that have only topics, and
   * that of a neighbour displaces those of distant peers.
   */
  private boolean makeRoom(ServiceOffer offer) {
    while (!offers.hasRoomFor(offer)) {
      if (offer.services().isEmpty() && !offer.isEmpty()) {
        return false;
      }
      Optional<PeerId> victim = findOffer(other -> other.services().isEmpty() && !other.isEmpty());
      if (victim.isEmpty()) {
        overflowed = true;
        if (neighbours.containsKey(offer.peer())) {
          victim = findOffer(other -> !neighbours.containsKey(other.peer()));
        }
      }
      if (victim.isEmpty()) {
        return false;
      }
      remove(victim.get());
    }
    return true;
  }

  private Optional<PeerId> findOffer(Predicate<ServiceOffer> condition) {
    return offers.entries().stream()
        .map(entry -> entry.offer)
        .filter(offer -> !offer.peer().equals(self) && condition.test(offer))
        .map(ServiceOffer::peer)
        .findFirst();
  }

  private void flood(PeerId provider, Predicate<PeerId> except, long delayMs, boolean isChange) {
    List<PeerId> providers = List.of(provider);
    for (Neighbour neighbour : neighbours.values()) {
      boolean isConcerned =
          isChange || neighbour.role != LineRole.DEVICE || provider.equals(neighbour.id);
      if (isConcerned && !except.test(neighbour.id)) {
        neighbour.ended.remove(provider);
        neighbour.enqueue(providers, nowMs + delayMs);
      }
    }
  }

  private void remove(PeerId peer) {
    var end = new LeasedOffer(Objects.requireNonNull(offers.get(peer)).offer.envelope(), 0);
    offers.remove(peer);
    for (Neighbour neighbour : neighbours.values()) {
      neighbour.unsent.remove(peer);
      if (neighbour.role == LineRole.DEVICE && neighbour.ended.size() < OfferTable.MAX_OFFERS) {
        neighbour.ended.put(peer, end);
      }
    }
    out.emit(new Removed(peer));
  }

  private void suspect(PeerId provider) {
    Entry entry = offers.get(provider);
    if (entry != null && !neighbours.containsKey(provider)) {
      shorten(entry);
    }
  }

  /** Makes the renewal of an offer due at all peers. It has an effect once per version. */
  private void shorten(Entry entry) {
    if (hasLongLease(entry) && (!hasGateway || entry.offer.peer().equals(self))) {
      entry.expiresMs = nowMs + Leases.GRACE_MS;
      flood(entry.offer.peer(), self::equals, 0, false);
    }
  }

  private boolean hasLongLease(Entry entry) {
    return entry.expiresMs - nowMs > Leases.SHORT_MS;
  }

  private void tick() {
    ticking = false;
    Entry own = offers.get(self);
    if (own != null
        && !local.isEmpty()
        && own.expiresMs - nowMs <= Leases.GRACE_MS
        && nowMs - signedMs >= Leases.MIN_RENEWAL_MS) {
      signLocal();
    }
    offers.entries().stream()
        .filter(entry -> entry.expiresMs - nowMs <= 0)
        .toList()
        .forEach(entry -> remove(entry.offer.peer()));
    for (PeerId peer : List.copyOf(departedMs.keySet())) {
      if (nowMs - departedMs.getOrDefault(peer, nowMs) >= TICK_MS) {
        departedMs.remove(peer);
        suspect(peer);
      }
    }
    if (needsShortLeases()) {
      offers.entries().forEach(this::shorten);
    }
    overflowed = false;
    if (offers.entries().stream().anyMatch(this::hasLongLease)) {
      neighbours.values().forEach(this::compareIfDue);
    }
  }

  /**
   * Returns whether long leases do harm here: invented offers could keep the table full, or this
   * peer is cut off and misses the withdrawals.
   */
  private boolean needsShortLeases() {
    return overflowed || (neighbours.isEmpty() && nowMs - lastPeerDownMs >= Leases.MIN_RENEWAL_MS);
  }

  private void compareIfDue(Neighbour with) {
    if (with.role == LineRole.ORDINARY && with.comparison.startIfDue(nowMs)) {
      if (with.missedPush) {
        with.missedPush = false;
        with.enqueue(offers.peers(), nowMs);
      } else if (!isDevice.test(with.id)
          || offers.entries().stream()
              .anyMatch(entry -> entry.concernsServices && hasLongLease(entry))) {
        ask(new Request(with, "", 0, true), List.of());
      }
    }
  }
}
