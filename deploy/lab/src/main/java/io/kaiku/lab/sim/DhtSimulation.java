package io.kaiku.lab.sim;

import io.kaiku.kademlia.core.Contact;
import io.kaiku.kademlia.core.Kademlia;
import io.kaiku.kademlia.core.Key;
import io.kaiku.kademlia.core.Lookup;
import io.kaiku.kademlia.core.Message;
import io.kaiku.kademlia.core.Validators;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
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
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Lookups in a DHT of many peers, whose tables hold what they would after a while: random peers of
 * each distance, as many as there is room for.
 */
final class DhtSimulation {
  private static final int K = 20;
  private static final int ALPHA = 10;

  /** One way, as between continents and within one. */
  private static final Latency LATENCY = Latency.uniform(5, 100);

  private static final long MOST_MS = 60_000;
  private static final long HOUR_MS = 3_600_000;
  private static final Validators OPEN = new Validators(Map.of(), List.of("sim"));
  private static final Bytes VALUE = Bytes.utf8("what is sought");

  /** How long peers come and go before anything is sought. */
  private static final int HOURS = 1;

  /** So many peers come and go at most: they all look after their tables for an hour. */
  private static final int MOST_RESTLESS = 10_000;

  /**
   * What is wrong with the network.
   *
   * @param gone percent of peers that cannot be connected to any more
   * @param silent percent of peers that can, and say nothing
   * @param churn percent of peers that leave within an hour, while as many others come
   * @param sybils peers around each key that hide what is stored there
   * @param hostile percent of peers that name only one another
   * @param paths on which each lookup searches
   */
  record Trouble(
      String name, int gone, int silent, int churn, int sybils, int hostile, int paths) {}

  /** Over all lookups; half of them, and 95 of 100, had no more. */
  record Figure(double mean, long p50, long p95) {
    static Figure of(List<Long> values) {
      var sorted = new ArrayList<>(values);
      Collections.sort(sorted);
      return new Figure(
          sorted.stream().mapToLong(Long::longValue).average().orElse(0),
          at(sorted, 50),
          at(sorted, 95));
    }

    private static long at(List<Long> sorted, int percent) {
      return sorted.isEmpty() ? 0 : sorted.get((sorted.size() - 1) * percent / 100);
    }
  }

  /**
   * What came of it.
   *
   * @param peers that were there in the beginning
   * @param hops how many peers, one after the other, led to the one that was sought
   * @param greedyHops how many would, if each one named the nearest that it knows; 0 where that is
   *     no measure
   * @param questions asked in one lookup
   * @param millis of virtual time that a lookup took
   */
  record Report(
      int peers,
      double foundPercent,
      double hops,
      double greedyHops,
      Figure questions,
      Figure millis) {}

  private final int lookups;
  private final Trouble trouble;
  private final SplittableRandom random;
  private final SimNetwork<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> network;

  /** All that were there in the beginning, by their place in the key space. */
  private final List<Contact> sorted = new ArrayList<>();

  private final Set<PeerId> silent = new HashSet<>();
  private final Set<PeerId> hostile = new HashSet<>();
  private final List<Contact> conspiracy = new ArrayList<>();

  /** Those that can seek and be sought. */
  private final List<SimPeer<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event>> honest =
      new ArrayList<>();

  /** Those that had something to do; of a million peers most never have. */
  private final Map<PeerId, Kademlia> awake = new HashMap<>();

  /** Those that came later, and know nobody. */
  private final Set<PeerId> newcomers = new HashSet<>();

  /** Each has a value and a provider. */
  private final List<Bytes> keys = new ArrayList<>();

  /** The listeners of the measured lookups. A lookup's request ID is its index plus one. */
  private final List<Predicate<Lookup.Event>> listeners = new ArrayList<>();

  private DhtSimulation(int peers, long seed, int lookups, Trouble trouble) {
    this.lookups = lookups;
    this.trouble = trouble;
    this.random = new SplittableRandom(seed);
    this.network =
        SimNetwork.<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event>seeded(
                seed, (peer, own) -> machine(peer))
            .latency(LATENCY)
            .roundTripsToConnect(3);
    network.told(this::happened);
    populate(peers, seed);
  }

  /** Runs so many lookups in a network of so many peers; the same seed gives the same report. */
  static Report run(int peers, long seed, int lookups, Trouble trouble) {
    int those = trouble.churn > 0 ? Math.min(peers, MOST_RESTLESS) : peers;
    return new DhtSimulation(those, seed, lookups, trouble).report();
  }

  private void populate(int peers, long seed) {
    for (int number = 0; number < peers; number++) {
      sorted.add(new Contact(SimPeer.numbered(number), List.of()));
    }
    if (trouble.sybils > 0 || trouble.churn > 0) {
      // So few that their sybils are a tenth of all peers.
      for (int number = 0; number < Math.clamp(peers / 600, 1, 100); number++) {
        keys.add(Bytes.utf8("/sim/" + seed + "/" + number));
      }
    }
    for (var key : keys) {
      for (int number = 0; number < trouble.sybils; number++) {
        var sybil = new Contact(SimPeer.numbered(sorted.size()), near(Key.of(key)), List.of());
        sorted.add(sybil);
        hostile.add(sybil.peer());
      }
    }
    for (int number = 0; number < sorted.size(); number++) {
      var id = sorted.get(number).peer();
      int luck = random.nextInt(100);
      if (number < peers && luck < trouble.hostile) {
        hostile.add(id);
      } else if (number < peers && luck >= 100 - trouble.silent) {
        silent.add(id);
      }
      var peer = network.add(id);
      if (luck < trouble.gone) {
        network.kill(peer);
      } else if (!hostile.contains(id) && !silent.contains(id)) {
        honest.add(peer);
      }
    }
    sorted.sort(Comparator.comparing(Contact::key));
    sorted.stream().filter(contact -> hostile.contains(contact.peer())).forEach(conspiracy::add);
  }

  /** Nearer than any honest peer. Somebody has to try for minutes until an id has such a key. */
  private Key near(Key target) {
    byte[] point = new byte[32];
    random.nextBytes(point);
    target.bytes().slice(0, 5).copyTo(point, 0);
    return Key.at(Bytes.copyOf(point));
  }

  private Machine<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> machine(PeerId peer) {
    if (silent.contains(peer)) {
      return (in, nowMs, out) -> {};
    }
    return hostile.contains(peer)
        ? this::conspire
        : (in, nowMs, out) -> awake(peer).handle(in, nowMs, out);
  }

  private Kademlia awake(PeerId peer) {
    return awake.computeIfAbsent(
        peer,
        first -> {
          var table =
              newcomers.contains(peer) ? List.<Contact>of() : table(new Contact(peer, List.of()));
          return new Kademlia(peer, K, 1_000, OPEN, id -> false, table, random.split());
        });
  }

  /** Names others of its kind, those near what is sought, and keeps nothing. */
  private void conspire(
      In<Kademlia.Command, Message, Kademlia.Timer> in,
      long nowMs,
      Outbox<Message, Kademlia.Timer, Kademlia.Event> out) {
    if (in
        instanceof
        In.Asked<Kademlia.Command, Message, Kademlia.Timer>(
            var from,
            long exchange,
            Message question)) {
      var target = new Contact(from, Key.of(question.key()), List.of());
      int place = Collections.binarySearch(conspiracy, target, Comparator.comparing(Contact::key));
      int first = Math.clamp(Math.abs(place) - K / 2, 0, Math.max(0, conspiracy.size() - K));
      var named = conspiracy.subList(first, Math.min(first + K, conspiracy.size()));
      out.reply(exchange, new Message(question.type(), question.key(), null, List.of(), named));
    }
  }

  private void happened(
      SimPeer<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> peer,
      Kademlia.Event event) {
    if (event
        instanceof
        Kademlia.Event.StartLookup(
            long requestId,
            var goal,
            var seeds,
            long peers,
            var localResults)) {
      Predicate<Lookup.Event> told =
          requestId == Kademlia.BACKGROUND ? ignored -> true : listeners.get((int) requestId - 1);
      boolean unused = localResults.stream().allMatch(told);
      var config = new Lookup.Config(K, ALPHA, trouble.paths);
      network
          .child(
              peer,
              new Lookup(peer.id(), goal, config, OPEN, seeds, peers, peer::connectedTo),
              told)
          .accept(new Lookup.Start());
    }
  }

  /** Random peers of each distance from one: those that share so many bits stand side by side. */
  private List<Contact> table(Contact self) {
    var table = new ArrayList<Contact>();
    int from = 0;
    int to = sorted.size();
    for (int shared = 0; to - from > 1; shared++) {
      int middle = from;
      int end = to;
      while (middle < end) { // the first that has a one at this place
        int half = (middle + end) >>> 1;
        if (bit(sorted.get(half), shared)) {
          end = half;
        } else {
          middle = half + 1;
        }
      }
      if (bit(self, shared)) {
        choose(from, middle, table);
        from = middle;
      } else {
        choose(middle, to, table);
        to = middle;
      }
    }
    return table;
  }

  private static boolean bit(Contact contact, int place) {
    return (contact.key().bytes().at(place / 8) >> (7 - place % 8) & 1) == 1;
  }

  private void choose(int from, int to, List<Contact> table) {
    int count = Math.min(K, to - from);
    int step = count == 0 ? 0 : (to - from) / count;
    for (int i = 0; i < count; i++) {
      table.add(sorted.get(from + i * step + random.nextInt(step)));
    }
  }

  private Report report() {
    store();
    comeAndGo();
    var seeking = new ArrayList<Seeking>();
    for (int number = 0; number < lookups; number++) {
      var lookup = lookup(number);
      seeking.add(lookup);
      network.after(number, lookup::begin);
    }
    network.runUntil(() -> seeking.stream().allMatch(lookup -> lookup.over), lookups + MOST_MS);
    var found = seeking.stream().filter(lookup -> lookup.found).toList();
    return new Report(
        sorted.size(),
        100.0 * found.size() / lookups,
        found.stream().mapToLong(lookup -> lookup.hops).average().orElse(0),
        honest.size() == network.peers().size()
            ? found.stream().mapToLong(this::greedyHops).average().orElse(0)
            : 0,
        Figure.of(seeking.stream().map(lookup -> lookup.questions).toList()),
        Figure.of(seeking.stream().map(lookup -> lookup.endMs - lookup.startMs).toList()));
  }

  private void store() {
    for (var key : keys) {
      var value = Lookup.Goal.store(Message.put(key, VALUE));
      network.command(any(honest), new Kademlia.Command.Find(Kademlia.BACKGROUND, value));
      network.command(any(honest), new Kademlia.Command.Provide(Kademlia.BACKGROUND, key));
    }
    network.runForMs(keys.isEmpty() ? 0 : MOST_MS);
  }

  private void comeAndGo() {
    int events = HOURS * honest.size() * trouble.churn / 100;
    if (events > 0) {
      for (var peer : honest) { // wakes them all
        network.command(
            peer, new Kademlia.Command.SetSelf(new Contact(peer.id(), List.of()), Bytes.EMPTY));
      }
    }
    for (int event = 0; event < events; event++) {
      network.runForMs(HOURS * HOUR_MS / events);
      var gone = honest.remove(random.nextInt(honest.size()));
      network.kill(gone);
      awake.remove(gone.id());
      newcomers.add(SimPeer.numbered(network.peers().size()));
      var newcomer = network.add();
      for (int seed = 0; seed < 3; seed++) {
        network.connect(newcomer, any(honest));
      }
      honest.add(newcomer);
    }
    network.runForMs(events == 0 ? 0 : MOST_MS);
  }

  private <X> X any(List<X> of) {
    return of.get(random.nextInt(of.size()));
  }

  /** Seeks a value, a provider, or a peer. */
  private Seeking lookup(int number) {
    var seeker = any(honest);
    if (keys.isEmpty() || (trouble.churn > 0 && number % 3 == 2)) {
      var sought = any(honest);
      while (sought == seeker) {
        sought = any(honest);
      }
      return new Seeking(seeker, Lookup.Goal.closestPeers(sought.id().bytes()), sought.id());
    }
    var key = any(keys);
    return new Seeking(
        seeker, number % 3 == 0 ? Lookup.Goal.value(key, 1) : Lookup.Goal.providers(key, 1), null);
  }

  /** How many peers lead to the sought one if each names the nearest that it knows. */
  private long greedyHops(Seeking lookup) {
    var out = new Outbox<Message, Kademlia.Timer, Kademlia.Event>();
    var nearest = new ArrayList<>(List.of(lookup.seeker.id()));
    while (!nearest.getLast().equals(lookup.sought)) {
      var at = nearest.getLast();
      awake(at).handle(new In.Asked<>(at, 0, lookup.goal.request()), network.nowMs(), out);
      out.drain(
          effect -> {
            if (effect
                instanceof
                Out.Reply<Message, Kademlia.Timer, Kademlia.Event>(long exchange, var answer)) {
              nearest.add(answer.closerPeers().getFirst().peer());
            }
          });
    }
    return nearest.size() - 1L;
  }

  /** Follows a lookup: who was named by whom. */
  private final class Seeking {
    private final SimPeer<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> seeker;
    private final Lookup.Goal goal;
    private final @Nullable PeerId sought;
    private final Map<PeerId, Long> depths = new HashMap<>();
    private long depth;
    private long questions;
    private long hops;
    private boolean found;
    private boolean over;
    private long startMs;
    private long endMs;

    Seeking(
        SimPeer<Kademlia.Command, Message, Kademlia.Timer, Kademlia.Event> seeker,
        Lookup.Goal goal,
        @Nullable PeerId sought) {
      this.seeker = seeker;
      this.goal = goal;
      this.sought = sought;
    }

    void begin() {
      startMs = network.nowMs();
      listeners.add(this::hear);
      network.command(seeker, new Kademlia.Command.Find(listeners.size(), goal));
    }

    boolean hear(Lookup.Event event) {
      switch (event) {
        case Lookup.Event.Queried(PeerId peer) -> questions++;
        case Lookup.Event.Responded(PeerId peer, var answer) -> {
          depth = depths.getOrDefault(peer, 1L);
          if (peer.equals(sought)) {
            found();
          }
        }
        case Lookup.Event.Discovered(Contact contact) -> depths.put(contact.peer(), depth + 1);
        case Lookup.Event.Value value -> found();
        case Lookup.Event.Provider provider -> found();
        case Lookup.Event.Finished ended -> {
          over = true;
          endMs = network.nowMs();
        }
        default -> {
          // nothing else is sought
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
