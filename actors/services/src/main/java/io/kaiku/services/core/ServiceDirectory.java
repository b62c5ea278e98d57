package io.kaiku.services.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.services.core.DirectoryMessage.AgedOffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The state machine that distributes the service offers of all peers to every peer.
 *
 * <p>Each change of an {@link Offer} is flooded, and a new neighbour is sent all offers. An offer
 * expires unless its peer renews it. No clocks are compared, because an offer travels with its age.
 * A network without services exchanges no messages.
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

  static final long TTL_MS = 60_000;
  static final int MAX_OFFERS = 4_096;

  private static final long RENEW_MS = 20_000;
  private static final long TICK_MS = 1_000;
  private static final long MAX_TABLE_BYTES = 8 << 20;
  private static final int LOOKUP_PEERS = 8;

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
   * @param token is reported in {@link Announced}; it increases with each change of the services
   */
  public record SetLocal(long token, List<Multiaddr> addresses, Map<String, Integer> services)
      implements Command {}

  /**
   * Asks the neighbours for the offers of a service; {@link LookedUp} follows, unless all requests
   * fail.
   */
  public record Lookup(String protocol) implements Command {}

  /** An output for the local peer. */
  public sealed interface Event {}

  /** Reports the current offer of a remote peer. */
  public record Updated(Offer offer) implements Event {}

  /** Reports that the offer of a remote peer has expired or was evicted. */
  public record Removed(PeerId peer) implements Event {}

  /** Reports that every neighbour has received a {@link SetLocal}, or has failed to. */
  public record Announced(long token) implements Event {}

  /** Reports that the neighbours have answered, or that one has named a provider. */
  public record LookedUp(String protocol) implements Event {}

  /** Reports offers that were forged, or that exceeded a limit. */
  public record Ignored(PeerId from, String cause) implements Event {}

  /** The only timer, which runs while there are offers. */
  public enum Timer {
    TICK
  }

  private record Entry(Offer offer, long signedMs) {}

  /** An unanswered request: a lookup, or a push that may include the local offer of a token. */
  private record Request(Neighbour to, String lookup, long token) {}

  private static final class Neighbour {
    final PeerId id;
    final TokenBucket checks;

    /** The peers whose offers this neighbour has yet to be sent. */
    final SequencedSet<PeerId> unsent = new LinkedHashSet<>();

    boolean pushing;

    /** The latest token whose offer the neighbour has received, or has failed to. */
    long confirmed;

    Neighbour(PeerId id, long confirmed, long nowMs) {
      this.id = id;
      this.confirmed = confirmed;
      this.checks = new TokenBucket(MAX_OFFERS, CHECKS_PER_SECOND, nowMs);
    }
  }

  private final Identity identity;
  private final PeerId self;
  private final String dataCentre;
  private final Map<PeerId, Entry> offers = new LinkedHashMap<>();
  private final Set<Bytes> envelopes = new HashSet<>();
  private final Map<PeerId, Neighbour> neighbours = new LinkedHashMap<>();
  private final Map<Long, Request> requests = new HashMap<>();

  /** The number of unanswered requests of each lookup. */
  private final Map<String, OpenLookup> lookups = new HashMap<>();

  private SetLocal local = new SetLocal(0, List.of(), Collections.emptyMap());
  private long announced;
  private long seq;
  private long tableBytes;
  private long lastRequest;
  private boolean ticking;
  private long nowMs;
  private Outbox<DirectoryMessage, Timer, Event> out = new Outbox<>();

  /** Creates the directory of a peer that has no services yet. */
  public ServiceDirectory(Identity identity, String dataCentre) {
    this.identity = identity;
    this.self = identity.peerId();
    this.dataCentre = dataCentre;
  }

  @Override
  public void handle(
      In<Command, DirectoryMessage, Timer> in,
      long now,
      Outbox<DirectoryMessage, Timer, Event> outbox) {
    nowMs = now;
    out = outbox;
    switch (in) {
      case In.Do(SetLocal next) -> setLocal(next);
      case In.Do(Lookup(String protocol)) -> lookUp(protocol);
      case In.PeerUp(var peer, var link) -> addNeighbour(peer);
      case In.PeerDown(var peer) -> neighbours.remove(peer);
      case In.Asked(var from, long id, var request) -> {
        merge(from, request);
        out.reply(
            id,
            request.lookup().isEmpty() ? DirectoryMessage.EMPTY : providersOf(request.lookup()));
      }
      case In.Answered(long id, var response) -> onResponse(id, response, true);
      case In.Failed(long id, var reason) -> onResponse(id, DirectoryMessage.EMPTY, false);
      case In.Fired(var timer) -> tick();
      default -> throw in.unexpected();
    }
    neighbours.values().forEach(this::push);
    if (announced < local.token
        && neighbours.values().stream()
            .allMatch(peer -> peer.confirmed == local.token || !offers.containsKey(self))) {
      announced = local.token;
      out.emit(new Announced(announced));
    }
    if (!ticking && !offers.isEmpty()) {
      ticking = true;
      out.after(TICK_MS, Timer.TICK);
    }
  }

  private void setLocal(SetLocal next) {
    if (next.token < local.token) {
      return; // A command from an address change has overtaken it.
    }
    boolean changed =
        next.token != local.token
            || (!next.services.isEmpty() && !next.addresses.equals(local.addresses));
    local = next;
    if (changed) {
      signLocal();
    }
  }

  private void signLocal() {
    seq = Math.max(seq + 1, nowMs);
    store(
        new Entry(Offer.sign(identity, seq, dataCentre, local.addresses, local.services), nowMs),
        self);
  }

  private void addNeighbour(PeerId peer) {
    var neighbour = new Neighbour(peer, announced, nowMs);
    neighbour.unsent.addAll(offers.keySet());
    neighbours.put(peer, neighbour);
  }

  private static final class OpenLookup {
    int requests;
    boolean answered;

    OpenLookup(int requests) {
      this.requests = requests;
    }
  }

  private void lookUp(String protocol) {
    List<Neighbour> asked = neighbours.values().stream().limit(LOOKUP_PEERS).toList();
    if (asked.isEmpty()) {
      out.emit(new LookedUp(protocol));
    } else if (lookups.putIfAbsent(protocol, new OpenLookup(asked.size())) == null) {
      asked.forEach(peer -> ask(new Request(peer, protocol, 0), List.of()));
    }
  }

  private void ask(Request request, List<AgedOffer> pushed) {
    requests.put(++lastRequest, request);
    out.ask(request.to.id, lastRequest, new DirectoryMessage(pushed, request.lookup));
  }

  private void onResponse(long id, DirectoryMessage response, boolean answered) {
    Request request = requests.remove(id);
    if (request == null) {
      return;
    }
    merge(request.to.id, response);
    if (request.lookup.isEmpty()) {
      // What a failed push has lost follows with the next renewal.
      request.to.pushing = false;
      request.to.confirmed = Math.max(request.to.confirmed, request.token);
      return;
    }
    OpenLookup lookup = Objects.requireNonNull(lookups.get(request.lookup));
    lookup.answered |= answered;
    if (--lookup.requests == 0) {
      lookups.remove(request.lookup);
    }
    if (!response.offers().isEmpty() || (lookup.requests == 0 && lookup.answered)) {
      out.emit(new LookedUp(request.lookup));
    }
  }

  private DirectoryMessage providersOf(String protocol) {
    SequencedSet<PeerId> providers = new LinkedHashSet<>();
    offers.forEach(
        (peer, entry) -> {
          if (entry.offer.services().containsKey(protocol)) {
            providers.add(peer);
          }
        });
    return new DirectoryMessage(take(providers), "");
  }

  private void push(Neighbour to) {
    if (!to.pushing && !to.unsent.isEmpty()) {
      to.pushing = true;
      List<AgedOffer> pushed = take(to.unsent);
      ask(new Request(to, "", to.unsent.contains(self) ? 0 : local.token), pushed);
    }
  }

  /** Removes as many peers as fit into a message, and returns their offers. */
  private List<AgedOffer> take(SequencedSet<PeerId> peers) {
    List<AgedOffer> taken = new ArrayList<>();
    int bytes = 0;
    while (!peers.isEmpty()
        && taken.size() < DirectoryMessage.MAX_OFFERS
        && bytes < DirectoryMessage.MAX_BYTES - 2 * Offer.MAX_BYTES) {
      Entry entry = Objects.requireNonNull(offers.get(peers.removeFirst()));
      taken.add(new AgedOffer(entry.offer.envelope(), nowMs - entry.signedMs));
      bytes += entry.offer.envelope().size();
    }
    return taken;
  }

  private void merge(PeerId from, DirectoryMessage message) {
    Neighbour sender = neighbours.get(from);
    for (AgedOffer aged : message.offers()) {
      if (sender == null || aged.ageMs() >= TTL_MS || envelopes.contains(aged.envelope())) {
        continue;
      }
      if (!sender.checks.take(nowMs)) {
        out.emit(new Ignored(from, "rate"));
        return;
      }
      try {
        accept(new Entry(Offer.open(aged.envelope()), nowMs - aged.ageMs()), from);
      } catch (MalformedException e) {
        out.emit(new Ignored(from, "malformed"));
        return;
      }
    }
  }

  private void accept(Entry entry, PeerId from) {
    Offer offer = entry.offer;
    Entry known = offers.get(offer.peer());
    if (offer.peer().equals(self)) {
      // An earlier process with this key has signed it. Replacing it also withdraws its services.
      if (offer.seq() > seq && (!offer.services().isEmpty() || !local.services.isEmpty())) {
        seq = offer.seq();
        signLocal();
      }
    } else if (known == null || offer.seq() > known.offer.seq()) {
      if (makeRoom(offer, known)) {
        store(entry, from);
        out.emit(new Updated(offer));
      } else {
        out.emit(new Ignored(from, "full"));
      }
    }
  }

  /** Returns whether an offer fits. That of a neighbour displaces those of distant peers. */
  private boolean makeRoom(Offer offer, @Nullable Entry replaced) {
    int growth =
        offer.envelope().size() - (replaced == null ? 0 : replaced.offer.envelope().size());
    while ((replaced == null && offers.size() >= MAX_OFFERS)
        || (growth > 0 && tableBytes + growth > MAX_TABLE_BYTES)) {
      Optional<PeerId> victim =
          neighbours.containsKey(offer.peer())
              ? offers.keySet().stream()
                  .filter(peer -> !peer.equals(self) && !neighbours.containsKey(peer))
                  .findAny()
              : Optional.empty();
      if (victim.isEmpty()) {
        return false;
      }
      remove(victim.get());
    }
    return true;
  }

  private void store(Entry entry, PeerId from) {
    PeerId peer = entry.offer.peer();
    release(offers.put(peer, entry));
    envelopes.add(entry.offer.envelope());
    tableBytes += entry.offer.envelope().size();
    for (Neighbour neighbour : neighbours.values()) {
      if (!neighbour.id.equals(from)) {
        neighbour.unsent.add(peer);
      }
    }
  }

  private void remove(PeerId peer) {
    release(offers.remove(peer));
    neighbours.values().forEach(neighbour -> neighbour.unsent.remove(peer));
    out.emit(new Removed(peer));
  }

  private void release(@Nullable Entry entry) {
    if (entry != null) {
      envelopes.remove(entry.offer.envelope());
      tableBytes -= entry.offer.envelope().size();
    }
  }

  private void tick() {
    ticking = false;
    Entry own = offers.get(self);
    if (own != null && !local.services.isEmpty() && nowMs - own.signedMs >= RENEW_MS) {
      signLocal();
    }
    offers.values().stream()
        .filter(entry -> nowMs - entry.signedMs >= TTL_MS)
        .toList()
        .forEach(entry -> remove(entry.offer.peer()));
  }
}
