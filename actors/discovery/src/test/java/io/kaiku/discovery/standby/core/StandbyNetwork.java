package io.kaiku.discovery.standby.core;

import io.kaiku.discovery.standby.core.SelfHealing.Command;
import io.kaiku.discovery.standby.core.SelfHealing.Event;
import io.kaiku.discovery.standby.core.SelfHealing.Snapshot;
import io.kaiku.discovery.standby.core.SelfHealing.Tick;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.IntStream;

/**
 * A simulated network that runs {@link SelfHealing} with the default settings. It models what the
 * protocol relies on: identify, the redialing of seeds, and the data directory.
 */
final class StandbyNetwork implements SelfHealing.Host {
  static final long TAKEOVER_MS = 10_000;
  static final long STEP_DOWN_MS = 60_000;
  static final long DRAIN_MS = 120_000;
  static final int REPLACEMENTS = 2;
  static final long SEED_REDIAL_MS = 10_000;

  enum Kind {
    /** A relay and DHT server that is a seed of all peers. */
    SERVER,
    /** A relay and DHT server that is not a seed. */
    UNLISTED_SERVER,
    STANDBY,
    UNREACHABLE_STANDBY,
    CLIENT
  }

  /** A change of a standby's state. */
  record Change(long atMs, Node node, StandbyRole role, RoleState state) {}

  static final class Node {
    final Kind kind;
    final Map<StandbyRole, RoleState> states = new EnumMap<>(StandbyRole.class);
    final Map<PeerId, Bytes> stored = new LinkedHashMap<>();
    final List<Event.NewServer> newServers = new ArrayList<>();
    SimPeer<Command, StandbyMessage, Tick, Event> peer;
    SelfHealing machine;

    Node(Kind kind) {
      this.kind = kind;
    }

    boolean is(StandbyRole role, RoleState state) {
      return peer.alive() && states.get(role) == state;
    }

    boolean isConnectedTo(Node other) {
      return peer.connectedTo(other.peer);
    }

    private Set<StandbyRole> dedicated() {
      return kind == Kind.SERVER || kind == Kind.UNLISTED_SERVER
          ? EnumSet.of(StandbyRole.RELAY, StandbyRole.DHT)
          : EnumSet.noneOf(StandbyRole.class);
    }

    private Set<StandbyRole> announced() {
      Set<StandbyRole> roles = dedicated();
      states.forEach(
          (role, state) -> {
            if (state.isActing() && role != StandbyRole.SEED) {
              roles.add(role);
            }
          });
      if (kind == Kind.SERVER) {
        roles.add(StandbyRole.SEED);
      }
      return roles;
    }

    @Override
    public String toString() {
      return kind + " " + peer.index();
    }
  }

  final SimNetwork<Command, StandbyMessage, Tick, Event> sim;
  final List<Change> changes = new ArrayList<>();
  final SplittableRandom random;
  long requests;
  private final Map<PeerId, Node> nodes = new LinkedHashMap<>();
  private final List<Advert> adverts = new ArrayList<>();
  private Node adding;

  StandbyNetwork(long seed) {
    random = new SplittableRandom(seed);
    sim =
        SimNetwork.<Command, StandbyMessage, Tick, Event>seeded(
                seed, (id, own) -> spawn(nodes.computeIfAbsent(id, absent -> adding), id))
            .latency(Latency.uniform(10, 100))
            .roundTripsToConnect(3)
            .answerWithinMs(5_000);
    sim.told((peer, event) -> onEvent(nodes.get(peer.id()), event));
    sim.watch(
        (peer, in, effects, nowMs) -> {
          if (in instanceof In.PeerUp<Command, StandbyMessage, Tick> up) {
            identify(nodes.get(peer.id()), nodes.get(up.peer()));
          } else if (in instanceof In.PeerDown<Command, StandbyMessage, Tick> down) {
            sim.command(
                peer, new SelfHealing.SetServer(down.peer(), EnumSet.noneOf(StandbyRole.class)));
          } else if (in instanceof In.Asked) {
            requests++;
          }
        });
    sim.after(0, this::redialSeeds);
  }

  static StandbyConfig config(List<StandbyRole> roles) {
    return new StandbyConfig(roles, 1, REPLACEMENTS, TAKEOVER_MS, STEP_DOWN_MS, DRAIN_MS);
  }

  List<Node> add(Kind kind, int count) {
    return IntStream.range(0, count).mapToObj(i -> add(kind)).toList();
  }

  Node add(Kind kind) {
    Node node = new Node(kind);
    adding = node;
    node.peer = sim.add();
    sim.command(node.peer, describe(node));
    return node;
  }

  /** Connects every peer to this many random others, as peer exchange does. */
  void mesh(int degree) {
    List<Node> all = List.copyOf(nodes.values());
    for (Node node : all) {
      for (int i = 0; i < degree; i++) {
        sim.connect(node.peer, all.get(random.nextInt(all.size())).peer);
      }
    }
  }

  void kill(List<Node> victims) {
    victims.forEach(node -> sim.kill(node.peer));
  }

  void restart(List<Node> victims) {
    for (Node node : victims) {
      sim.restart(node.peer);
      sim.command(node.peer, describe(node));
    }
  }

  List<Node> in(StandbyRole role, RoleState state) {
    return nodes.values().stream().filter(node -> node.is(role, state)).toList();
  }

  long count(StandbyRole role, RoleState state) {
    return changes.stream().filter(change -> change.role == role && change.state == state).count();
  }

  private SelfHealing spawn(Node node, PeerId id) {
    node.states.clear();
    boolean isStandby = node.kind == Kind.STANDBY || node.kind == Kind.UNREACHABLE_STANDBY;
    List<StandbyRoster.Entry> seeds =
        node.stored.values().stream()
            .map(envelope -> new StandbyRoster.Entry(open(envelope), envelope, sim.nowMs()))
            .toList();
    node.machine =
        new SelfHealing(
            config(isStandby ? List.of(StandbyRole.values()) : List.of()),
            id,
            "",
            this,
            describe(node),
            new Snapshot(Map.of(), List.of(), seeds),
            random.split());
    return node.machine;
  }

  private static SelfHealing.SetLocal describe(Node node) {
    return new SelfHealing.SetLocal(
        List.of(),
        node.kind == Kind.STANDBY
            ? EnumSet.allOf(StandbyRole.class)
            : EnumSet.noneOf(StandbyRole.class),
        EnumSet.allOf(StandbyRole.class),
        node.dedicated());
  }

  private void onEvent(Node node, Event event) {
    switch (event) {
      case Event.StateChanged(StandbyRole role, var from, var to) -> {
        node.states.put(role, to.state());
        changes.add(new Change(sim.nowMs(), node, role, to.state()));
        node.peer.neighbours().forEach(neighbour -> identify(nodes.get(neighbour), node));
      }
      case Event.NewServer server -> node.newServers.add(server);
      case Event.SeedStored(PeerId seed, Bytes envelope) -> node.stored.put(seed, envelope);
      case Event.SeedRemoved(PeerId seed) -> node.stored.remove(seed);
      default -> {}
    }
  }

  private void identify(Node local, Node remote) {
    sim.after(
        random.nextLong(20, 200),
        () -> {
          if (local.isConnectedTo(remote)) {
            sim.command(
                local.peer, new SelfHealing.SetServer(remote.peer.id(), remote.announced()));
          }
        });
  }

  private void redialSeeds() {
    for (Node seed : nodes.values()) {
      if (seed.kind == Kind.SERVER) {
        nodes.values().forEach(node -> sim.connect(node.peer, seed.peer));
      }
    }
    sim.after(SEED_REDIAL_MS, this::redialSeeds);
  }

  @Override
  public Bytes seal(Advert advert) {
    adverts.add(advert);
    return Bytes.utf8(Integer.toString(adverts.size() - 1));
  }

  @Override
  public Advert open(Bytes envelope) {
    return adverts.get(Integer.parseInt(envelope.utf8()));
  }

  @Override
  public List<Multiaddr> addressesOf(PeerId peer) {
    return List.of();
  }
}
