package io.kaiku.kademlia.core;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The Kademlia DHT state of one peer (libp2p specs, kad-dht/README.md). It maintains the routing
 * table, serves requests from the table and the {@link RecordStore}, and schedules the lookups that
 * refresh the table and republish provider records. Each {@link Lookup} is a separate state
 * machine, which the actor starts on {@link Event.StartLookup}.
 */
public final class Kademlia
    implements Machine<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> {

  /** The request ID of a lookup whose results no caller awaits. */
  public static final long BACKGROUND = 0;

  /** A command from the local peer. A {@code requestId} is repeated in the resulting event. */
  public sealed interface Command {
    /** Starts a lookup. */
    record Find(long requestId, Lookup.Goal goal) implements Command {}

    /** Announces the local peer as a provider of a key, now and periodically from now on. */
    record Provide(long requestId, Bytes key) implements Command {}

    /** Stops announcing a key. The records on other servers expire in time. */
    record StopProviding(Bytes key) implements Command {}

    /**
     * Replaces the addresses of the local peer.
     *
     * @param record the signed peer record to publish in the DHT, or empty for none
     */
    record SetSelf(Contact contact, Bytes record) implements Command {}

    /** Completes {@link Event.ResolveServer}. A server without addresses leaves the table. */
    record ServerResolved(Contact contact) implements Command {}

    /** Completes {@link Event.ResolveTarget} by sending the response with the target added. */
    record TargetResolved(long exchange, KademliaMessage response, Contact target)
        implements Command {}

    /**
     * Reports a server that replaces lost ones. Once it has responded, the local peer publishes its
     * provider records and values again, and the values that it stores for others. If the server is
     * the local peer, it stores its own values.
     */
    record HandOver(PeerId server) implements Command {}

    /** Requests {@link Event.Buckets}. */
    record GetBuckets() implements Command {}
  }

  /** An output of the state machine: a notification, or a task that its actor must perform. */
  public sealed interface Event {
    /**
     * The actor must start a lookup.
     *
     * @param networkSize the estimated number of servers, or 0 if it is unknown
     * @param localResults the matching records of the local store, to be reported first
     */
    record StartLookup(
        long requestId,
        Lookup.Goal goal,
        List<Contact> seeds,
        long networkSize,
        List<Lookup.Event> localResults)
        implements Event {}

    /** A server in the table has responded. The actor must supply its current addresses. */
    record ResolveServer(PeerId peer) implements Event {}

    /**
     * The target of a FIND_NODE request is connected but missing from the response, typically
     * because it is a client. The actor must supply its addresses.
     */
    record ResolveTarget(long exchange, KademliaMessage response, PeerId target) implements Event {}

    /** A change of the state that the actor persists. */
    sealed interface Change extends Event {}

    /** The addresses of a server in the routing table were set or refreshed. */
    record ServerUpdated(Contact contact) implements Change {}

    /** A server was removed from the routing table. */
    record ServerRemoved(PeerId peer) implements Change {}

    /** A record was stored. It is described by its PUT_VALUE or ADD_PROVIDER request. */
    record RecordStored(KademliaMessage request, long atMs) implements Change {}

    /** A stored record expired or was evicted. */
    record RecordRemoved(KademliaMessage request) implements Change {}

    /** A remote peer's request to store a record was rejected. */
    record Rejected(PeerId from, String reason) implements Event {}

    /** The routing table, indexed by common prefix length with the local key. */
    record Buckets(List<List<Contact>> buckets) implements Event {}
  }

  /** The timers of DHT maintenance. At most one timer of each kind is scheduled at a time. */
  public enum Timer {
    /** Refreshes the routing table. */
    REFRESH,
    /** Probes stale servers, expires records and republishes the provider records that are due. */
    PROBE,
    /** Publishes the next batch of the keys and values that must be published again. */
    ANNOUNCE
  }

  /** The delay of the first refresh. It grows tenfold each time, up to the regular interval. */
  static final long FIRST_REFRESH_MS = 500;

  static final long REFRESH_INTERVAL_MS = 10 * 60_000;
  static final long PROBE_INTERVAL_MS = 60_000;
  static final long REPROVIDE_INTERVAL_MS = 22L * 3_600_000;

  /** How long a server may go without responding before it is probed. */
  static final long STALE_AFTER_MS = 30 * 60_000;

  /** The maximum number of lookups per interval that publish records again. */
  private static final int ANNOUNCE_BATCH = 8;

  /**
   * The maximum number of records in one such lookup. They are sent one after another, so longer
   * lookups would overlap and exceed a server's limit on concurrent requests.
   */
  private static final int MAX_RECORDS_PER_LOOKUP = 16;

  private static final long ANNOUNCE_INTERVAL_MS = 1_000;

  /**
   * The deepest bucket that gets a refresh lookup. The lookup of the local key fills the deeper
   * ones.
   */
  private static final int MAX_REFRESHED_BUCKET = 12;

  private final PeerId selfId;
  private final Key selfKey;
  private final int bucketSize;
  private final RandomGenerator random;
  private final Predicate<PeerId> isConnected;
  private final RoutingTable table;
  private final RecordStore records;
  private final NetworkSizeEstimator networkSize;

  private final ProvidedKeys provided;
  private final ValueRepublisher values;

  /** The connected servers of {@link Command.HandOver} that have yet to enter the table. */
  private final Set<PeerId> replacements = new LinkedHashSet<>();

  /** The connected servers, whether or not they are in the table. */
  private final Set<PeerId> connectedServers = new LinkedHashSet<>();

  /** The targets of the probes in flight, by request number. */
  private final Map<Long, Contact> probes = new LinkedHashMap<>();

  /**
   * Whether the latest replacement knows fewer than k servers, so that all keys form one region.
   * The estimate of the network size lags behind such a loss.
   */
  private boolean isFewServersLeft;

  private long nextPurgeMs = Long.MIN_VALUE;
  private long lastExchange;
  private long refreshDelayMs;
  private boolean timersStarted;
  private boolean isAnnounceScheduled;
  private Command.SetSelf self;
  private boolean isPeerRecordPending;

  /**
   * Creates the state machine.
   *
   * @param bucketSize k, which is also the replication factor
   * @param maxKeys the maximum number of keys with values, and separately with provider records
   * @param isConnected tests whether a peer is connected, be it a server or a client
   * @param knownServers the routing table of an earlier run or actor incarnation
   */
  public Kademlia(
      PeerId selfId,
      int bucketSize,
      int maxKeys,
      ValidatorRegistry validators,
      Predicate<PeerId> isConnected,
      List<Contact> knownServers,
      RandomGenerator random) {
    this.selfId = selfId;
    this.selfKey = Key.of(selfId);
    this.bucketSize = bucketSize;
    this.isConnected = isConnected;
    this.random = random;
    this.table = new RoutingTable(selfKey, bucketSize);
    this.records = new RecordStore(validators, maxKeys);
    this.values = new ValueRepublisher(validators);
    this.self = new Command.SetSelf(new Contact(selfId, List.of()), Bytes.EMPTY);
    this.provided = new ProvidedKeys(selfKey, REPROVIDE_INTERVAL_MS, PROBE_INTERVAL_MS);
    this.refreshDelayMs = knownServers.isEmpty() ? FIRST_REFRESH_MS : REFRESH_INTERVAL_MS;
    this.networkSize = new NetworkSizeEstimator(bucketSize);
    knownServers.forEach(contact -> table.addOrRefresh(contact, 0));
    if (knownServers.size() > bucketSize) {
      networkSize.addSample(self.contact, table.closest(selfKey, bucketSize, null));
    }
  }

  /**
   * Restores a record of an earlier run. The local peer's own provider records are skipped, because
   * it may no longer have the content.
   */
  public void restore(KademliaMessage request, long storedAtMs) {
    if (request.value() == null) {
      request.providers().stream()
          .filter(provider -> !provider.peer().equals(selfId))
          .forEach(provider -> records.provide(request.key(), provider, storedAtMs));
      return;
    }
    try {
      records.put(request.key(), request.value(), selfId, storedAtMs);
    } catch (MalformedException e) {
      // Skip the record: the validator of its namespace has changed.
    }
  }

  @Override
  public void handle(
      In<Command, KademliaMessage, Timer> in,
      long nowMs,
      Outbox<KademliaMessage, Timer, Event> out) {
    switch (in) {
      case In.Do<Command, KademliaMessage, Timer>(Command command) ->
          onCommand(command, nowMs, out);
      case In.PeerUp<Command, KademliaMessage, Timer>(var peer, var link) -> {
        connectedServers.add(peer);
        probeIfAdmissible(peer, out);
      }
      // The peer stays in the table until a probe fails, since it can probably be dialed again.
      case In.PeerDown<Command, KademliaMessage, Timer>(var peer) -> {
        connectedServers.remove(peer);
        replacements.remove(peer);
      }
      case In.Asked<Command, KademliaMessage, Timer>(var from, long exchange, var request) -> {
        var response = serve(from, request, nowMs, out);
        var target =
            request.type() == KademliaMessage.Type.FIND_NODE ? missingTarget(from, response) : null;
        if (target == null) {
          out.reply(exchange, response);
        } else {
          out.emit(new Event.ResolveTarget(exchange, response, target));
        }
      }
      case In.Answered<Command, KademliaMessage, Timer>(long exchange, var response) -> {
        var contact = probes.remove(exchange);
        if (contact != null) {
          networkSize.addSample(contact, response.closerPeers());
          if (replacements.contains(contact.peer())) {
            isFewServersLeft = response.closerPeers().size() < bucketSize;
          }
          if (table.addOrRefresh(contact, nowMs)) {
            out.emit(new Event.ResolveServer(contact.peer()));
          }
        }
      }
      case In.Failed<Command, KademliaMessage, Timer>(long exchange, var reason) -> {
        var contact = probes.remove(exchange);
        if (contact != null && table.contains(contact)) {
          table.remove(contact);
          out.emit(new Event.ServerRemoved(contact.peer()));
          probeReplacements(out); // The dead server may have kept them out of the table.
        }
      }
      case In.Fired<Command, KademliaMessage, Timer>(Timer timer) -> {
        switch (timer) {
          case REFRESH -> refresh(nowMs, out);
          case ANNOUNCE -> republish(nowMs, out);
          case PROBE -> {
            table.notSeenFor(STALE_AFTER_MS, nowMs).forEach(contact -> probe(contact, out));
            records.expire(nowMs);
            provided.sweep(regionBits(), nowMs).forEach(keys -> announce(keys, nowMs, out));
            out.after(PROBE_INTERVAL_MS, Timer.PROBE);
          }
        }
      }
      default -> throw in.unexpected();
    }
    if (!timersStarted && table.size() > 0) {
      timersStarted = true;
      out.after(jitter(refreshDelayMs), Timer.REFRESH);
      out.after(jitter(FIRST_REFRESH_MS), Timer.PROBE);
    }
    if (!isAnnounceScheduled && (canAnnounce() || canStoreValues())) {
      isAnnounceScheduled = true;
      out.after(ANNOUNCE_INTERVAL_MS, Timer.ANNOUNCE);
    }
    records.drainChanges().forEach(out::emit);
  }

  private void onCommand(Command command, long nowMs, Outbox<KademliaMessage, Timer, Event> out) {
    switch (command) {
      case Command.Find(long requestId, var goal) -> {
        goal.followUps().forEach(request -> values.remember(request, nowMs));
        out.emit(lookup(requestId, goal, localResults(goal.request(), nowMs)));
      }
      case Command.HandOver(PeerId server) -> handOver(server, nowMs, out);
      case Command.Provide(long requestId, var key) -> provide(requestId, key, nowMs, out);
      case Command.StopProviding(var key) -> {
        provided.forget(key);
        provided.setQueued(key, false);
      }
      case Command.SetSelf changed -> {
        if (!changed.contact.equals(self.contact)) {
          self = changed;
          isPeerRecordPending = !changed.record.isEmpty();
          provided.forget(ValidatorRegistry.peerRecordKey(selfId));
        }
      }
      case Command.ServerResolved(var contact) -> {
        if (table.contains(contact)) {
          if (contact.addresses().isEmpty()) {
            table.remove(contact);
          }
          out.emit(
              table.updateAddresses(contact)
                  ? new Event.ServerUpdated(contact)
                  : new Event.ServerRemoved(contact.peer()));
          if (table.contains(contact) && replacements.remove(contact.peer())) {
            republishAll(nowMs);
          }
        }
      }
      case Command.TargetResolved(long exchange, var response, var target) ->
          out.reply(exchange, response.withCloserPeer(target));
      case Command.GetBuckets() -> out.emit(new Event.Buckets(table.buckets()));
    }
  }

  private List<Lookup.Event> localResults(KademliaMessage request, long nowMs) {
    Stream<Lookup.Event> results =
        switch (request.type()) {
          case GET_VALUE ->
              Stream.ofNullable(records.value(request.key(), nowMs)).map(Lookup.Event.Value::new);
          case GET_PROVIDERS ->
              records.providers(request.key(), nowMs).stream().map(Lookup.Event.Provider::new);
          default -> Stream.of();
        };
    return results.toList();
  }

  private Event lookup(long requestId, Lookup.Goal goal, List<Lookup.Event> localResults) {
    // Start with 3k peers, because the k closest ones in the table may all be Sybils.
    var seeds = table.closest(Key.of(goal.request().key()), 3 * bucketSize, null);
    return new Event.StartLookup(requestId, goal, seeds, networkSize.estimate(), localResults);
  }

  /** Returns the event for a maintenance lookup. The servers that it connects to are probed. */
  private Event backgroundLookup(Lookup.Goal goal) {
    return lookup(BACKGROUND, goal, List.of());
  }

  private void provide(
      long requestId, Bytes key, long nowMs, Outbox<KademliaMessage, Timer, Event> out) {
    out.emit(lookup(requestId, Lookup.Goal.announce(announcement(key, nowMs)), List.of()));
  }

  /** Marks a key as announced now, and returns the request that announces it. */
  private KademliaMessage announcement(Bytes key, long nowMs) {
    provided.onAnnounced(key, nowMs);
    if (key.equals(ValidatorRegistry.peerRecordKey(selfId))) {
      return KademliaMessage.put(key, self.record);
    }
    provided.setQueued(key, self.contact.addresses().isEmpty());
    records.provide(key, self.contact, nowMs);
    return KademliaMessage.provide(key, self.contact);
  }

  private boolean canAnnounce() {
    return provided.hasQueued() && !self.contact.addresses().isEmpty() && table.size() > 0;
  }

  private boolean canStoreValues() {
    return values.hasQueued() && table.size() > 0;
  }

  private void handOver(PeerId server, long nowMs, Outbox<KademliaMessage, Timer, Event> out) {
    if (server.equals(selfId)) {
      values.own(nowMs).forEach(request -> restore(request, nowMs));
    } else if (isConnected.test(server)) {
      replacements.add(server);
      probeReplacements(out);
    }
    if (nowMs >= nextPurgeMs) {
      // Dead servers would otherwise slow down every lookup until they are stale.
      nextPurgeMs = nowMs + PROBE_INTERVAL_MS;
      table.notSeenFor(0, nowMs).stream()
          .filter(contact -> !connectedServers.contains(contact.peer()))
          .forEach(contact -> probe(contact, out));
    }
  }

  private void probeReplacements(Outbox<KademliaMessage, Timer, Event> out) {
    replacements.removeIf(server -> !isConnected.test(server));
    for (PeerId server : replacements) {
      if (probes.values().stream().noneMatch(probed -> probed.peer().equals(server))) {
        probe(new Contact(server, List.of()), out);
      }
    }
  }

  private void republishAll(long nowMs) {
    provided.queueAll();
    if (isPeerRecordPending) {
      isPeerRecordPending = false;
      provided.setQueued(ValidatorRegistry.peerRecordKey(selfId), true);
    }
    values.enqueue(records.values(nowMs), nowMs);
  }

  /** Publishes the next keys and values that are queued, with one lookup for each region. */
  private void republish(long nowMs, Outbox<KademliaMessage, Timer, Event> out) {
    isAnnounceScheduled = false;
    if (table.size() > 3 * bucketSize && nowMs < nextPurgeMs && !probes.isEmpty()) {
      return; // A lookup might start from dead servers only.
    }
    int bits = isFewServersLeft && table.size() < bucketSize ? 0 : regionBits();
    int lookups = 0;
    for (; lookups < ANNOUNCE_BATCH && canAnnounce(); lookups++) {
      announce(provided.nextBatch(bits, MAX_RECORDS_PER_LOOKUP), nowMs, out);
    }
    for (; lookups < ANNOUNCE_BATCH && canStoreValues(); lookups++) {
      out.emit(backgroundLookup(Lookup.Goal.store(values.nextBatch(bits, MAX_RECORDS_PER_LOOKUP))));
    }
    isFewServersLeft &= provided.hasQueued() || values.hasQueued();
  }

  /** Announces the keys of one region with a single lookup. */
  private void announce(List<Bytes> keys, long nowMs, Outbox<KademliaMessage, Timer, Event> out) {
    var requests = keys.stream().map(key -> announcement(key, nowMs)).toList();
    out.emit(backgroundLookup(Lookup.Goal.store(requests)));
  }

  /** Returns the prefix length of a region, whose keys have about the same k closest servers. */
  private int regionBits() {
    long servers = networkSize.estimate();
    return servers == 0
        ? Long.SIZE - 1
        : Long.SIZE - Long.numberOfLeadingZeros((servers - 1) / bucketSize);
  }

  /** Probes a new server whose bucket has room. It enters the table only if it responds. */
  private void probeIfAdmissible(PeerId peer, Outbox<KademliaMessage, Timer, Event> out) {
    var contact = new Contact(peer, List.of());
    if (!table.contains(contact) && table.hasRoomFor(contact)) {
      probe(contact, out);
    }
  }

  /** Requests a peer's neighbours, which tests its liveness and samples the network size. */
  private void probe(Contact contact, Outbox<KademliaMessage, Timer, Event> out) {
    probes.put(++lastExchange, contact);
    out.ask(
        contact.peer(),
        lastExchange,
        KademliaMessage.request(KademliaMessage.Type.FIND_NODE, contact.peer().bytes()));
  }

  /**
   * Looks up the local key, which makes this peer known to its neighbours, and a random key in each
   * more distant bucket that is not full. Also probes random servers to update the size estimate.
   */
  private void refresh(long nowMs, Outbox<KademliaMessage, Timer, Event> out) {
    // Retry the servers that were dropped because their addresses were not yet known.
    connectedServers.forEach(peer -> probeIfAdmissible(peer, out));
    out.emit(backgroundLookup(Lookup.Goal.closestPeers(selfId.bytes())));
    if (isPeerRecordPending) {
      isPeerRecordPending = false;
      provide(BACKGROUND, ValidatorRegistry.peerRecordKey(selfId), nowMs, out);
    }
    var buckets = table.buckets();
    int remaining = table.size();
    for (int bucket = 0; remaining > bucketSize && bucket <= MAX_REFRESHED_BUCKET; bucket++) {
      int size = buckets.get(bucket).size();
      if (size < bucketSize) {
        out.emit(backgroundLookup(Lookup.Goal.closestPeers(randomKeyInBucket(bucket))));
      }
      remaining -= size;
    }
    var servers = table.notSeenFor(0, nowMs);
    for (int i = 0; i < NetworkSizeEstimator.MAX_SAMPLES && !servers.isEmpty(); i++) {
      probe(servers.get(random.nextInt(servers.size())), out);
    }
    refreshDelayMs = Math.min(REFRESH_INTERVAL_MS, 10 * refreshDelayMs);
    out.after(jitter(refreshDelayMs), Timer.REFRESH);
  }

  /** Finds a preimage by trial, because requests carry keys before hashing. */
  private Bytes randomKeyInBucket(int bucket) {
    byte[] candidate = new byte[32];
    Bytes key;
    do {
      random.nextBytes(candidate);
      key = Bytes.copyOf(candidate);
    } while (selfKey.commonPrefixLength(Key.of(key)) != bucket);
    return key;
  }

  private long jitter(long meanMs) {
    return meanMs / 2 + random.nextLong(meanMs);
  }

  /** Returns the target of a FIND_NODE request if it is connected but not in the response. */
  private @Nullable PeerId missingTarget(PeerId requester, KademliaMessage response) {
    try {
      var target = PeerId.fromBytes(response.key());
      boolean isIncluded =
          response.closerPeers().stream().anyMatch(contact -> contact.peer().equals(target));
      return isIncluded || target.equals(requester) || !isConnected.test(target) ? null : target;
    } catch (MalformedException notAPeerId) {
      return null;
    }
  }

  private KademliaMessage serve(
      PeerId from, KademliaMessage request, long nowMs, Outbox<KademliaMessage, Timer, Event> out) {
    var key = request.key();
    var closer = table.closest(Key.of(key), bucketSize, from);
    return switch (request.type()) {
      case FIND_NODE -> request.response(null, List.of(), closer);
      case GET_VALUE -> request.response(records.value(key, nowMs), List.of(), closer);
      case GET_PROVIDERS -> request.response(null, records.providers(key, nowMs), closer);
      case PING -> request.response(null, List.of(), List.of());
      case PUT_VALUE -> {
        try {
          if (request.value() == null) {
            throw new MalformedException("the PUT_VALUE request has no value");
          }
          if (!records.hasRoomFor(from)) {
            throw new MalformedException(
                "the sender has used its quota, a quarter of the record store");
          }
          records.put(key, request.value(), from, nowMs);
          yield request;
        } catch (MalformedException e) {
          out.emit(new Event.Rejected(from, String.valueOf(e.getMessage())));
          yield KademliaMessage.NONE; // older go-libp2p releases panic on any other response
        }
      }
      case ADD_PROVIDER -> {
        request.providers().stream()
            .filter(provider -> provider.peer().equals(from) && records.hasRoomFor(from))
            .findFirst()
            .ifPresentOrElse(
                provider -> records.provide(key, provider, nowMs),
                () ->
                    out.emit(
                        new Event.Rejected(
                            from,
                            "the sender is not the announced provider, or has used its storage"
                                + " quota")));
        yield KademliaMessage.NONE;
      }
    };
  }
}
