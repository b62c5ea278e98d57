package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.StreamPeer.Kind;
import io.kaiku.gossipsub.core.ordering.OrderingConfig;
import io.kaiku.gossipsub.core.ordering.OrderingEvent;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.HistoryChecker;
import io.kaiku.simkit.HistoryChecker.Verdict;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.Topology;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** A simulated network of {@link StreamPeer}s on one topic, whose histories a checker judges. */
final class StreamNetwork {

  static final String TOPIC = "orders";

  final SimNetwork<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> net;
  final HistoryChecker checker = new HistoryChecker();
  final GossipsubConfig config;

  /** Whether a peer may connect to a publisher in order to repair its stream. */
  boolean dialing = true;

  /** The largest difference between the clocks of the peers that are added from now on. */
  long clockSpreadMs = 3_600_000;

  /** The events that have crossed into another data centre, in batches and in repairs. */
  long crossings;

  private final List<String> labels = new ArrayList<>();
  private final List<Kind> kinds = new ArrayList<>();
  private final Map<PeerId, StreamPeer> processes = new HashMap<>();
  private final Set<String> publishers = new LinkedHashSet<>();
  private int starts;
  private @Nullable StreamPeer crashing;

  StreamNetwork(long seed, OrderingConfig ordering) {
    this.config = SpecDefaults.CONFIG.withOrdering(ordering);
    this.net = SimNetwork.seeded(seed, this::spawn);
    net.protocol(Gossipsub.PROTOCOLS.getFirst())
        .latency(
            (from, to, random) ->
                labels.get(from).equals(labels.get(to))
                    ? random.nextInt(1, 4)
                    : random.nextInt(40, 80));
  }

  StreamNetwork(long seed) {
    this(seed, OrderingConfig.DEFAULTS);
  }

  /** Returns three fully connected data centres: peers 0 to 2 in eu, 3 to 5 in us, 6 to 8 in ap. */
  static StreamNetwork dataCentres(long seed, OrderingConfig ordering) {
    var world = new StreamNetwork(seed, ordering).add(3, "eu").add(3, "us").add(3, "ap");
    return world.start(Topology.full());
  }

  static StreamNetwork dataCentres(long seed) {
    return dataCentres(seed, OrderingConfig.DEFAULTS);
  }

  StreamNetwork add(int count, String dataCentre) {
    return add(count, dataCentre, Kind.CURRENT);
  }

  StreamNetwork add(int count, String dataCentre, Kind kind) {
    for (int i = 0; i < count; i++) {
      labels.add(dataCentre);
      kinds.add(kind);
      net.add();
    }
    return this;
  }

  /** Connects the peers, subscribes all of them, and lets the meshes form. */
  StreamNetwork start(Topology topology) {
    net.wire(topology);
    IntStream.range(0, labels.size()).forEach(this::subscribe);
    return run(3_000);
  }

  StreamPeer peer(int index) {
    return Objects.requireNonNull(processes.get(net.peer(index).id()));
  }

  long nowMs() {
    return net.nowMs();
  }

  StreamNetwork run(long durationMs) {
    net.runForMs(durationMs);
    return this;
  }

  /** Subscribes a peer, which is then due all events that are published from now on. */
  void subscribe(int index) {
    StreamPeer peer = peer(index);
    HistoryChecker.Subscriber history = checker.subscriber(peer.name());
    publishers.forEach(name -> history.joinedAfter(name, checker.publisher(name).count()));
    peer.history = history;
    command(index, new GossipsubCommand.Subscribe(List.of(TOPIC)));
  }

  void command(int index, GossipsubCommand command) {
    net.command(net.peer(index), command);
  }

  void publish(int index, int events) {
    publishers.add(peer(index).name());
    command(index, peer(index).publish(events));
  }

  /** Publishes two events every 100 ms from each of some peers. */
  StreamNetwork publishFor(long durationMs, int... indices) {
    for (long ms = 0; ms < durationMs; ms += 100) {
      for (int index : indices) {
        publish(index, 2);
      }
      run(100);
    }
    return this;
  }

  /** Closes all connections between some peers and the others, until {@code net.heal()}. */
  void cutOff(Integer... indices) {
    Set<Integer> side = Set.of(indices);
    net.partition(peer -> side.contains(peer.index()));
  }

  /** Loses a share of all RPCs except subscriptions and mesh changes, which are never resent. */
  void lose(double share) {
    net.loss(
        (rpc, random) -> rpc.priority() != Rpc.Priority.CONTROL && random.nextDouble() < share);
  }

  void thaw(int index) {
    peer(index).setFrozen(false);
    poke(index);
  }

  /**
   * Makes a peer take a step, in which it sends what was {@linkplain StreamPeer#inject injected}.
   */
  void poke(int index) {
    command(index, new GossipsubCommand.ExpectPeers(false));
  }

  /** Kills a peer. Its history ends there, and is judged only for what it has delivered. */
  void kill(int index) {
    Verdict verdict = verdict(index);
    assertThat(verdict.duplicated() + verdict.reordered() + verdict.invented())
        .as("%s", verdict)
        .isZero();
    if (publishers.contains(peer(index).name())) {
      checker.publisher(peer(index).name()).killed();
    }
    peer(index).history = null;
    net.kill(net.peer(index));
  }

  /** Starts a killed peer as a new process, and subscribes it. */
  void restart(int index, Kind kind) {
    kinds.set(index, kind);
    net.restart(net.peer(index));
    subscribe(index);
  }

  /** Replaces a peer's router but keeps its process. */
  void crashRouter(int index) {
    crashing = peer(index);
    crashing.crashRouter();
    net.relaunch(net.peer(index));
    crashing = null;
  }

  Verdict verdict(int index) {
    return Objects.requireNonNull(peer(index).history).verdict();
  }

  /** Returns the verdicts of the running subscribers. */
  List<Verdict> verdicts() {
    return IntStream.range(0, labels.size())
        .filter(index -> peer(index).history != null)
        .mapToObj(this::verdict)
        .toList();
  }

  void assertComplete() {
    assertThat(verdicts())
        .isNotEmpty()
        .allMatch(Verdict::isComplete)
        .anyMatch(verdict -> verdict.delivered() > 0);
  }

  void assertCorrect() {
    assertThat(verdicts())
        .isNotEmpty()
        .allMatch(Verdict::isCorrect)
        .anyMatch(verdict -> verdict.delivered() > 0);
  }

  long published() {
    return publishers.stream().mapToLong(name -> checker.publisher(name).count()).sum();
  }

  long total(OrderingEvent.Counter counter) {
    return processes.values().stream().mapToLong(peer -> peer.count(counter)).sum();
  }

  boolean sendsHello(PeerId peer) {
    return Objects.requireNonNull(processes.get(peer)).kind != Kind.FOREIGN;
  }

  void onReceived(PeerId from, StreamPeer receiver, Rpc rpc) {
    List<GossipMessage> batches =
        new ArrayList<>(rpc.messages().stream().filter(GossipMessage::isBatch).toList());
    for (Extension extension : rpc.extensions()) {
      if (extension instanceof StreamControl.Repair repair) {
        repair.batches().forEach(encoded -> batches.add(decode(encoded)));
      }
    }
    if (receiver.kind == Kind.NO_DIGESTS) {
      assertThat(rpc.extensions()).noneMatch(StreamControl.Digests.class::isInstance);
    }
    if (!receiver.kind.hasStreams()) {
      assertThat(batches).as("batches for a peer without streams").isEmpty();
    } else if (!Objects.requireNonNull(processes.get(from))
        .dataCentre
        .equals(receiver.dataCentre)) {
      crossings += batches.stream().mapToInt(GossipMessage::publishedEvents).sum();
    }
  }

  static GossipMessage decode(Bytes encoded) {
    try {
      return GossipMessage.decodeBatch(encoded);
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }

  private StreamPeer spawn(PeerId id, RandomGenerator random) {
    if (crashing != null) {
      return crashing;
    }
    int index = id.bytes().beInt(34);
    var peer =
        new StreamPeer(
            this, id, "p" + index + "." + ++starts, labels.get(index), kinds.get(index), random);
    processes.put(id, peer);
    return peer;
  }
}
