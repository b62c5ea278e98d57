package io.kaiku.records.core;

import static io.kaiku.records.core.RecordFixtures.START_MS;

import io.kaiku.kademlia.core.Contact;
import io.kaiku.kademlia.core.Kademlia;
import io.kaiku.kademlia.core.Lookup;
import io.kaiku.kademlia.core.ValidatorRegistry;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.function.Consumer;
import java.util.function.LongFunction;
import java.util.stream.IntStream;

/**
 * A DHT of servers that each run the production {@link Kademlia}, {@link Lookup} and {@link
 * RecordMachine}, joined as their actors join them. The first servers start with the routing tables
 * of a steady state.
 */
final class SimulatedDht {
  static final int K = 20;

  /** Stands in for connection pruning, without which the links would exhaust the heap. */
  private static final int MAX_CONNECTIONS = 40;

  private static final Lookup.Config LOOKUP = new Lookup.Config(K, 10, 1);
  private static final ValidatorRegistry VALIDATORS = new ValidatorRegistry(Map.of(), List.of());

  final SimNetwork<Object, Object, Object, Object> network;
  final List<Server> alive = new ArrayList<>();

  private final SplittableRandom random;
  private final Map<PeerId, Server> servers = new HashMap<>();

  /** The first servers, in the order of their keys. */
  private final List<Contact> sorted;

  private long lastRequestId;

  SimulatedDht(long seed, int size) {
    random = new SplittableRandom(seed);
    network = SimNetwork.seeded(seed, (id, own) -> servers.get(id)::handle);
    network.latency(Latency.uniform(5, 100)).roundTripsToConnect(3);
    network.told((peer, event) -> servers.get(peer.id()).onDhtEvent(event));
    int first = random.nextInt();
    List<Identity> identities =
        IntStream.range(0, size).mapToObj(i -> RecordFixtures.identity(first + i)).toList();
    sorted =
        identities.stream()
            .map(identity -> new Contact(identity.peerId(), List.of()))
            .sorted(Comparator.comparing(Contact::key))
            .toList();
    for (Identity identity : identities) {
      alive.add(new Server(identity, table(identity)));
    }
    network.after(0, this::pruneConnections);
  }

  /** Fills each bucket at random from the first servers, whether or not they are still alive. */
  private List<Contact> table(Identity identity) {
    var self = new Contact(identity.peerId(), List.of());
    List<Contact> table = new ArrayList<>();
    List<Contact> near = sorted;
    for (int bit = 0; near.size() > 1; bit++) {
      int split = 0;
      for (int end = near.size(); split < end; ) {
        int middle = (split + end) >>> 1;
        if (isSet(near.get(middle), bit)) {
          end = middle;
        } else {
          split = middle + 1;
        }
      }
      List<Contact> zeros = near.subList(0, split);
      List<Contact> ones = near.subList(split, near.size());
      List<Contact> bucket = isSet(self, bit) ? zeros : ones;
      near = isSet(self, bit) ? ones : zeros;
      if (!bucket.isEmpty()) {
        var chosen = random.ints(0, bucket.size()).distinct().limit(Math.min(K, bucket.size()));
        chosen.forEach(index -> table.add(bucket.get(index)));
      }
    }
    return table;
  }

  private static boolean isSet(Contact contact, int bit) {
    return (contact.key().bytes().at(bit / 8) >> (7 - bit % 8) & 1) == 1;
  }

  private void pruneConnections() {
    for (Server server : alive) {
      var neighbours = server.peer.neighbours();
      neighbours.stream()
          .limit(Math.max(0, neighbours.size() - MAX_CONNECTIONS))
          .forEach(oldest -> network.disconnect(server.peer, servers.get(oldest).peer));
    }
    network.after(60_000, this::pruneConnections);
  }

  Server randomServer() {
    return alive.get(random.nextInt(alive.size()));
  }

  /**
   * Kills a server for good, and lets a new one join through three seeds that it can reach.
   *
   * @param isCold whether the new server builds its routing table, which takes a thousand requests.
   *     Otherwise it starts with a stale one, as from a data directory, and looks itself up once
   */
  void replace(Server leaving, boolean isCold) {
    alive.remove(leaving);
    network.kill(leaving.peer);
    Identity identity = RecordFixtures.identity(random.nextInt());
    var joining = new Server(identity, isCold ? List.of() : table(identity));
    for (int seeds = 0; seeds < 3; ) {
      seeds += network.connect(joining.peer, randomServer().peer) ? 1 : 0;
    }
    if (!isCold) {
      joining.nearest(identity.peerId().bytes(), closest -> {});
    }
    alive.add(joining);
  }

  /** One peer. The simulator runs its DHT, and its other state machines as children. */
  final class Server {
    final Identity identity;
    final SimPeer<Object, Object, Object, Object> peer;

    private final Machine<Object, Object, Object, Object> kademlia;
    private final Map<Long, Consumer<List<PeerId>>> lookups = new HashMap<>();
    private RecordHost records;

    private Server(Identity identity, List<Contact> table) {
      this.identity = identity;
      PeerId id = identity.peerId();
      kademlia = untyped(new Kademlia(id, K, 1, VALIDATORS, other -> false, table, random.split()));
      servers.put(id, this);
      peer = network.add(id);
      network.command(peer, new Kademlia.Command.SetSelf(new Contact(id, List.of()), Bytes.EMPTY));
    }

    /** Returns the state machine that serves this peer's records. It starts on first use. */
    RecordHost records() {
      records = records == null ? new RecordHost(this, 16_384) : records;
      return records;
    }

    /** Returns a client that uses this peer's DHT, and has neither a cache nor a store. */
    RecordHost newClient() {
      return new RecordHost(this, 0);
    }

    private void handle(
        In<Object, Object, Object> in, long nowMs, Outbox<Object, Object, Object> out) {
      if (in instanceof In.Asked<?, ?, ?> asked && asked.question() instanceof RecordMessage) {
        records().inputs.accept(in);
      } else {
        kademlia.handle(in, nowMs, out);
      }
    }

    private void nearest(Bytes key, Consumer<List<PeerId>> onResult) {
      lookups.put(++lastRequestId, onResult);
      network.command(
          peer, new Kademlia.Command.Find(lastRequestId, Lookup.Goal.closestPeers(key)));
    }

    private void onDhtEvent(Object event) {
      if (event instanceof Kademlia.Event.StartLookup start) {
        var lookup =
            new Lookup(
                peer.id(),
                start.goal(),
                LOOKUP,
                VALIDATORS,
                start.seeds(),
                start.networkSize(),
                peer::connectedTo);
        network
            .child(peer, untyped(lookup), progress -> onLookupEvent(start.requestId(), progress))
            .accept(new Lookup.Start());
      }
    }

    private boolean onLookupEvent(long requestId, Object event) {
      if (event instanceof Lookup.Event.Finished finished && requestId != Kademlia.BACKGROUND) {
        lookups.remove(requestId).accept(finished.closest().stream().map(Contact::peer).toList());
      }
      return !(event instanceof Lookup.Event.Finished);
    }
  }

  /** Runs a {@link RecordMachine} as a child of a peer. */
  final class RecordHost {
    /** The number of lookups, and of rounds of GET requests, that it has started. */
    int lookups;

    int readRounds;

    private final Server server;
    private final Machine<Object, Object, Object, Object> machine;
    private final Map<Long, Consumer<RecordEvent.Result>> requests = new HashMap<>();

    /** Takes any {@link In}, which the simulator wraps in a command. */
    private final Consumer<Object> inputs;

    private RecordHost(Server server, int maxEntries) {
      this.server = server;
      var config = new RecordMachine.Config(K, maxEntries);
      machine =
          untyped(
              new RecordMachine(
                  server.identity, config, new Renewals(), RecordFixtures::verify, random.split()));
      inputs = network.child(server.peer, this::handle, this::onEvent);
    }

    void request(LongFunction<RecordCommand> command, Consumer<RecordEvent.Result> onResult) {
      requests.put(++lastRequestId, onResult);
      inputs.accept(new In.Do<>(command.apply(lastRequestId)));
    }

    private void handle(
        In<Object, Object, Object> in, long nowMs, Outbox<Object, Object, Object> out) {
      machine.handle(in instanceof In.Do(var inner) ? untyped(inner) : in, START_MS + nowMs, out);
      for (var effect : out.effects()) {
        if (effect instanceof Out.Ask<?, ?, ?> ask && ask.question() instanceof RecordMessage.Get) {
          readRounds++;
          return;
        }
      }
    }

    private boolean onEvent(Object event) {
      if (event instanceof RecordEvent.FindServers(long number, Bytes key)) {
        lookups++;
        server.nearest(
            key,
            closest ->
                inputs.accept(
                    new In.Do<>(
                        closest.isEmpty()
                            ? new RecordCommand.LookupFailed(number, "no DHT server responded")
                            : new RecordCommand.ServersFound(number, closest))));
      } else if (event instanceof RecordEvent.Result result) {
        requests.remove(result.requestId()).accept(result);
      }
      return true;
    }
  }

  @SuppressWarnings("unchecked") // each machine receives only the inputs of its own protocol
  private static Machine<Object, Object, Object, Object> untyped(Machine<?, ?, ?, ?> machine) {
    return (Machine<Object, Object, Object, Object>) machine;
  }

  @SuppressWarnings("unchecked") // only inputs are passed as commands
  private static In<Object, Object, Object> untyped(Object input) {
    return (In<Object, Object, Object>) input;
  }
}
