package io.kaiku.lab.sim;

import io.kaiku.kademlia.core.Contact;
import io.kaiku.kademlia.core.Kademlia;
import io.kaiku.kademlia.core.KademliaMessage;
import io.kaiku.kademlia.core.Key;
import io.kaiku.kademlia.core.Lookup;
import io.kaiku.kademlia.core.ValidatorRegistry;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.lab.sim.heap.HeapGuard;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Simulates Kademlia lookups in a large network. Routing tables start in their {@linkplain
 * SteadyStateTables steady state}.
 */
final class DhtSimulation {
  private static final int K = 20;
  private static final int ALPHA = 10;

  /** One-way latencies, from those within a continent to those between continents. */
  private static final Latency LATENCY = Latency.uniform(5, 100);

  private static final long TIMEOUT_MS = 60_000;
  private static final long HOUR_MS = 3_600_000;
  private static final ValidatorRegistry VALIDATORS =
      new ValidatorRegistry(Map.of(), List.of("sim"));
  private static final Bytes VALUE = Bytes.utf8("a stored value");

  /** The least heap that a peer takes, which is before it has a routing table. */
  private static final int IDLE_PEER_BYTES = 400;

  /** The virtual time between two checks of the heap, and between two rounds of steady churn. */
  private static final long SLICE_MS = 10;

  /** The duration of the churn before the lookups start. */
  private static final int CHURN_HOURS = 1;

  /**
   * The maximum network size under churn, where every peer maintains its routing table for an hour.
   */
  private static final int MAX_PEERS_WITH_CHURN = 10_000;

  /**
   * The faults and attacks of a scenario.
   *
   * @param unreachable the percentage of peers that refuse connections
   * @param silent the percentage of peers that accept connections but never respond
   * @param churn the percentage of peers that are replaced by new ones within an hour
   * @param sybils the number of peers next to each key that hide its records
   * @param hostile the percentage of peers that return only each other as closer peers
   * @param paths the number of disjoint paths per lookup
   * @param steadyChurn the same as {@code churn}, but the effect of the past on the tables is
   *     sampled instead of simulated, so that it needs no state for idle peers. Requests to
   *     departed peers time out.
   */
  record Faults(
      String name,
      int unreachable,
      int silent,
      int churn,
      int sybils,
      int hostile,
      int paths,
      int steadyChurn) {
    Faults(
        String name, int unreachable, int silent, int churn, int sybils, int hostile, int paths) {
      this(name, unreachable, silent, churn, sybils, hostile, paths, 0);
    }

    static Faults ofSteadyChurn(int percent) {
      return new Faults("steady churn, " + percent + " %/h", 0, 0, 0, 0, 0, 1, percent);
    }
  }

  /** The distribution of a quantity over all lookups. */
  record Distribution(double mean, long p50, long p95) {
    static Distribution of(List<Long> values) {
      var sorted = new ArrayList<>(values);
      Collections.sort(sorted);
      return new Distribution(
          sorted.stream().mapToLong(Long::longValue).average().orElse(0),
          at(sorted, 50),
          at(sorted, 95));
    }

    private static long at(List<Long> sorted, int percent) {
      return sorted.isEmpty() ? 0 : sorted.get((sorted.size() - 1) * percent / 100);
    }
  }

  /**
   * The results of a run.
   *
   * @param peers the initial number of peers
   * @param hops the mean length of the chain of peers that led to the target
   * @param greedyHops the same for greedy routing, in which each peer returns the closest one that
   *     it knows; 0 in a network with faults
   * @param deadPercent the percentage of requests that were sent to departed or silent peers
   * @param requests the requests per lookup
   * @param millis the virtual time per lookup
   */
  record LookupReport(
      int peers,
      double foundPercent,
      double hops,
      double greedyHops,
      double deadPercent,
      Distribution requests,
      Distribution millis) {}

  private final int lookups;
  private final Faults faults;
  private final SplittableRandom random;
  private final SimNetwork<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event>
      network;

  private final SteadyStateTables tables;

  /** The initial number of peers, including sybils. */
  private final int size;

  private final Set<PeerId> killed = new HashSet<>();
  private final Set<PeerId> silent = new HashSet<>();
  private final Set<PeerId> hostile = new HashSet<>();
  private final List<Contact> hostileContacts = new ArrayList<>();

  /** The live, well-behaved peers, from which the origins and targets of lookups are chosen. */
  private final List<SimPeer<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event>>
      honest = new ArrayList<>();

  /**
   * The peers' Kademlia state machines, created on first use. In a network of a million peers, most
   * are never used.
   */
  private final Map<PeerId, Kademlia> machines = new HashMap<>();

  /** The peers that joined during churn, and therefore start with an empty routing table. */
  private final Set<PeerId> newcomers = new HashSet<>();

  /** The keys for which a value and a provider record are stored. */
  private final List<Bytes> keys = new ArrayList<>();

  /** The listeners of the measured lookups. A lookup's request ID is its index plus one. */
  private final List<Predicate<Lookup.Event>> listeners = new ArrayList<>();

  private int finishedLookups;
  private long deadRequests;

  private DhtSimulation(int peers, long seed, int lookups, Faults faults) {
    this.lookups = lookups;
    this.faults = faults;
    this.random = new SplittableRandom(seed);
    this.network =
        SimNetwork.<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event>seeded(
                seed, (peer, own) -> machine(peer))
            .latency(LATENCY)
            .roundTripsToConnect(3);
    network.told(this::onEvent);
    List<Contact> contacts = populate(peers, seed);
    this.size = contacts.size();
    Map<PeerId, Long> departedForMs = new HashMap<>();
    for (long i = departures(peers, faults, SteadyStateTables.PROBE_CYCLE_MS); i > 0; i--) {
      PeerId id = SimPeer.numbered(contacts.size());
      silent.add(id);
      network.add(id);
      contacts.add(new Contact(id, List.of()));
      departedForMs.put(id, random.nextLong(SteadyStateTables.PROBE_CYCLE_MS));
    }
    this.tables = new SteadyStateTables(contacts, departedForMs, K, random);
  }

  /** Runs lookups in a new network. The same seed gives the same report. */
  static LookupReport run(int peers, long seed, int lookups, Faults faults) {
    try {
      return new DhtSimulation(limit(peers, faults), seed, lookups, faults).report();
    } catch (OutOfMemoryError e) {
      throw HeapGuard.exhausted();
    }
  }

  /** Refuses a network whose peers would not fit into the heap even if all were idle. */
  static void requireRoom(int peers, Faults faults) {
    long withDeparted = peers + departures(peers, faults, SteadyStateTables.PROBE_CYCLE_MS);
    HeapGuard.requireRoom(limit(peers, faults), IDLE_PEER_BYTES * withDeparted / peers);
  }

  private static int limit(int peers, Faults faults) {
    return faults.churn > 0 ? Math.min(peers, MAX_PEERS_WITH_CHURN) : peers;
  }

  /** Returns the number of peers that steady churn replaces in a time. */
  private static long departures(int peers, Faults faults, long durationMs) {
    return durationMs * peers * faults.steadyChurn / (100 * HOUR_MS);
  }

  /** Adds the initial peers, and returns them. */
  private List<Contact> populate(int peers, long seed) {
    List<Contact> contacts = new ArrayList<>();
    for (int number = 0; number < peers; number++) {
      contacts.add(new Contact(SimPeer.numbered(number), List.of()));
    }
    if (faults.sybils > 0 || faults.churn > 0) {
      // Each key is attacked by 60 sybils, so one key per 600 peers limits them to a tenth.
      for (int number = 0; number < Math.clamp(peers / 600, 1, 100); number++) {
        keys.add(Bytes.utf8("/sim/" + seed + "/" + number));
      }
    }
    for (var key : keys) {
      for (int number = 0; number < faults.sybils; number++) {
        var sybil = new Contact(SimPeer.numbered(contacts.size()), near(Key.of(key)), List.of());
        contacts.add(sybil);
        hostile.add(sybil.peer());
      }
    }
    for (int number = 0; number < contacts.size(); number++) {
      var id = contacts.get(number).peer();
      int percentile = random.nextInt(100);
      if (number < peers && percentile < faults.hostile) {
        hostile.add(id);
      } else if (number < peers && percentile >= 100 - faults.silent) {
        silent.add(id);
      }
      var peer = network.add(id);
      if (percentile < faults.unreachable) {
        network.kill(peer);
        killed.add(id);
      } else if (!hostile.contains(id) && !silent.contains(id)) {
        honest.add(peer);
      }
    }
    contacts.stream()
        .filter(contact -> hostile.contains(contact.peer()))
        .sorted(Comparator.comparing(Contact::key))
        .forEach(hostileContacts::add);
    return contacts;
  }

  /**
   * Returns a key that is closer to the target than any honest peer's. A real attacker would need
   * minutes to find a PeerId with such a key.
   */
  private Key near(Key target) {
    byte[] point = new byte[32];
    random.nextBytes(point);
    target.bytes().slice(0, 5).copyTo(point, 0);
    return Key.at(Bytes.copyOf(point));
  }

  private Machine<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> machine(
      PeerId peer) {
    if (silent.contains(peer)) {
      return (in, nowMs, out) -> {};
    }
    return hostile.contains(peer)
        ? this::respondAsHostile
        : (in, nowMs, out) -> kademlia(peer).handle(in, nowMs, out);
  }

  private Kademlia kademlia(PeerId peer) {
    return machines.computeIfAbsent(
        peer,
        first -> {
          var table =
              newcomers.contains(peer)
                  ? List.<Contact>of()
                  : tables.tableOf(new Contact(peer, List.of()));
          return new Kademlia(peer, K, 1_000, VALIDATORS, id -> false, table, random.split());
        });
  }

  /** Responds as a hostile peer: it returns the hostile peers near the key, and stores nothing. */
  private void respondAsHostile(
      In<Kademlia.Command, KademliaMessage, Kademlia.Timer> in,
      long nowMs,
      Outbox<KademliaMessage, Kademlia.Timer, Kademlia.Event> out) {
    if (in
        instanceof
        In.Asked<Kademlia.Command, KademliaMessage, Kademlia.Timer>(
            var from,
            long exchange,
            KademliaMessage request)) {
      var target = new Contact(from, Key.of(request.key()), List.of());
      int index =
          Collections.binarySearch(hostileContacts, target, Comparator.comparing(Contact::key));
      int first = Math.clamp(Math.abs(index) - K / 2, 0, Math.max(0, hostileContacts.size() - K));
      var closerPeers = hostileContacts.subList(first, Math.min(first + K, hostileContacts.size()));
      out.reply(
          exchange,
          new KademliaMessage(request.type(), request.key(), null, List.of(), closerPeers));
    }
  }

  private void onEvent(
      SimPeer<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> peer,
      Kademlia.Event event) {
    if (event
        instanceof
        Kademlia.Event.StartLookup(
            long requestId,
            var goal,
            var seeds,
            long peers,
            var localResults)) {
      Predicate<Lookup.Event> listener =
          requestId == Kademlia.BACKGROUND ? ignored -> true : listeners.get((int) requestId - 1);
      boolean unused = localResults.stream().allMatch(listener);
      var config = new Lookup.Config(K, ALPHA, faults.paths);
      network
          .child(
              peer,
              new Lookup(peer.id(), goal, config, VALIDATORS, seeds, peers, peer::connectedTo),
              listener)
          .accept(new Lookup.Start());
    }
  }

  private LookupReport report() {
    storeRecords();
    runChurn();
    var measured = new ArrayList<MeasuredLookup>();
    for (int number = 0; number < lookups; number++) {
      var lookup = lookup(number);
      measured.add(lookup);
      network.after(number, lookup::start);
    }
    runLookups(measured);
    var found = measured.stream().filter(lookup -> lookup.found).toList();
    return new LookupReport(
        size,
        100.0 * found.size() / lookups,
        found.stream().mapToLong(lookup -> lookup.hops).average().orElse(0),
        honest.size() == network.peers().size()
            ? found.stream().mapToLong(this::greedyHops).average().orElse(0)
            : 0,
        100.0
            * (double) deadRequests
            / (double) Math.max(1, measured.stream().mapToLong(lookup -> lookup.requests).sum()),
        Distribution.of(measured.stream().map(lookup -> lookup.requests).toList()),
        Distribution.of(measured.stream().map(lookup -> lookup.endMs - lookup.startMs).toList()));
  }

  /** Runs until all lookups have finished. Steady churn spares their origins and targets. */
  private void runLookups(List<MeasuredLookup> measured) {
    Set<PeerId> spared = new HashSet<>();
    for (var lookup : measured) {
      spared.add(lookup.origin.id());
      spared.add(Objects.requireNonNullElse(lookup.target, lookup.origin.id()));
    }
    long replaced = 0;
    for (long ms = 0; ms < lookups + TIMEOUT_MS && finishedLookups < lookups; ms += SLICE_MS) {
      for (; replaced < departures(size, faults, ms); replaced++) {
        int index = random.nextInt(honest.size());
        if (!spared.contains(honest.get(index).id())) {
          var leaving = honest.remove(index);
          silent.add(leaving.id());
          network.relaunch(leaving);
          replace(leaving);
        }
      }
      network.runUntil(() -> finishedLookups == lookups, SLICE_MS);
      HeapGuard.check();
    }
  }

  private void storeRecords() {
    for (var key : keys) {
      var value = Lookup.Goal.store(KademliaMessage.put(key, VALUE));
      network.command(pick(honest), new Kademlia.Command.Find(Kademlia.BACKGROUND, value));
      network.command(pick(honest), new Kademlia.Command.Provide(Kademlia.BACKGROUND, key));
    }
    network.runForMs(keys.isEmpty() ? 0 : TIMEOUT_MS);
  }

  private void runChurn() {
    int events = CHURN_HOURS * honest.size() * faults.churn / 100;
    if (events > 0) {
      for (var peer : honest) { // creates every peer's state machine
        network.command(
            peer, new Kademlia.Command.SetSelf(new Contact(peer.id(), List.of()), Bytes.EMPTY));
      }
    }
    for (int event = 0; event < events; event++) {
      network.runForMs(CHURN_HOURS * HOUR_MS / events);
      var leaving = honest.remove(random.nextInt(honest.size()));
      network.kill(leaving);
      killed.add(leaving.id());
      replace(leaving);
      HeapGuard.check();
    }
    network.runForMs(events == 0 ? 0 : TIMEOUT_MS);
  }

  /** Replaces a departed peer with a new one, which joins through three seeds. */
  private void replace(
      SimPeer<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> departed) {
    machines.remove(departed.id());
    newcomers.add(SimPeer.numbered(network.peers().size()));
    var newcomer = network.add();
    for (int seed = 0; seed < 3; seed++) {
      network.connect(newcomer, pick(honest));
    }
    honest.add(newcomer);
  }

  private <X> X pick(List<X> candidates) {
    return candidates.get(random.nextInt(candidates.size()));
  }

  /** Creates a lookup of a value, a provider or a peer. */
  private MeasuredLookup lookup(int number) {
    var origin = pick(honest);
    if (keys.isEmpty() || (faults.churn > 0 && number % 3 == 2)) {
      var target = pick(honest);
      while (target == origin) {
        target = pick(honest);
      }
      return new MeasuredLookup(origin, Lookup.Goal.closestPeers(target.id().bytes()), target.id());
    }
    var key = pick(keys);
    return new MeasuredLookup(
        origin, number % 3 == 0 ? Lookup.Goal.value(key, 1) : Lookup.Goal.providers(key, 1), null);
  }

  /** Counts the hops to the target if each peer returns the closest peer that it knows. */
  private long greedyHops(MeasuredLookup lookup) {
    var out = new Outbox<KademliaMessage, Kademlia.Timer, Kademlia.Event>();
    var nearest = new ArrayList<>(List.of(lookup.origin.id()));
    while (!nearest.getLast().equals(lookup.target)) {
      var at = nearest.getLast();
      kademlia(at).handle(new In.Asked<>(at, 0, lookup.goal.request()), network.nowMs(), out);
      out.drain(
          effect -> {
            if (effect
                instanceof
                Out.Reply<KademliaMessage, Kademlia.Timer, Kademlia.Event>(
                    long exchange,
                    var response)) {
              nearest.add(response.closerPeers().getFirst().peer());
            }
          });
    }
    return nearest.size() - 1L;
  }

  /** One measured lookup. It tracks the depth at which each peer was discovered. */
  private final class MeasuredLookup {
    private final SimPeer<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> origin;
    private final Lookup.Goal goal;
    private final @Nullable PeerId target;
    private final Map<PeerId, Long> depths = new HashMap<>();
    private long depth;
    private long requests;
    private long hops;
    private boolean found;
    private long startMs;
    private long endMs;

    MeasuredLookup(
        SimPeer<Kademlia.Command, KademliaMessage, Kademlia.Timer, Kademlia.Event> origin,
        Lookup.Goal goal,
        @Nullable PeerId target) {
      this.origin = origin;
      this.goal = goal;
      this.target = target;
    }

    void start() {
      startMs = network.nowMs();
      listeners.add(this::onLookupEvent);
      network.command(origin, new Kademlia.Command.Find(listeners.size(), goal));
    }

    boolean onLookupEvent(Lookup.Event event) {
      switch (event) {
        case Lookup.Event.Queried(PeerId peer) -> {
          requests++;
          deadRequests += silent.contains(peer) || killed.contains(peer) ? 1 : 0;
        }
        case Lookup.Event.Responded(PeerId peer, var response) -> {
          depth = depths.getOrDefault(peer, 1L);
          if (peer.equals(target)) {
            found();
          }
        }
        case Lookup.Event.Discovered(Contact contact) -> depths.put(contact.peer(), depth + 1);
        case Lookup.Event.Value value -> found();
        case Lookup.Event.Provider provider -> found();
        case Lookup.Event.Finished done -> {
          finishedLookups++;
          endMs = network.nowMs();
        }
        default -> {
          // Other events do not affect the measurement.
        }
      }
      return true;
    }

    private void found() {
      hops = found ? hops : depth;
      found = true;
    }
  }
}
