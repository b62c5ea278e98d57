package io.kaiku.lab.sim.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.border.core.BorderRouter;
import io.kaiku.border.core.BorderRouter.Command;
import io.kaiku.border.core.BorderRouter.Event;
import io.kaiku.border.core.BorderRouter.Timer;
import io.kaiku.border.core.BorderRouter.View;
import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.CircuitStatus;
import io.kaiku.border.core.HomeSite;
import io.kaiku.border.core.Hop;
import io.kaiku.border.core.RouteAdvert;
import io.kaiku.border.core.RouteTable;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * The direct connections of closed sites, on which every peer runs a {@link BorderRouter}. Only
 * border nodes can connect to another site. The services of a scenario keep their numbers, and two
 * border nodes for each data centre follow them.
 */
final class BorderNetwork {
  /** The default of {@code kaiku.border.link-timeout}, after which a silent link is closed. */
  private static final long LINK_TIMEOUT_MS = 3_000;

  final SimNetwork<Command, RouteAdvert, Timer, Event> network;
  private final Scenario scenario;
  private final List<View> views = new ArrayList<>();
  private Set<String> cutSites = Set.of();

  /** Starts all peers. A service has one seed in its site, which may be another service. */
  BorderNetwork(Scenario scenario) {
    this.scenario = scenario;
    this.network = SimNetwork.seeded(scenario.seed, (id, random) -> behindFirewall(numberOf(id)));
    network
        .latency((from, to, random) -> latencyMs(from, to))
        .detectAfterMs(LINK_TIMEOUT_MS)
        .told(this::onEvent)
        .add(scenario.honest + 2 * scenario.dataCentres);
    for (var peer : network.peers()) {
      int self = peer.index();
      views.add(View.empty(peer.id()));
      network.command(
          peer,
          new BorderRouter.SetAddresses(List.of(localAddress(self)), externalAddresses(self)));
      seedsOf(self).forEach(seed -> network.connect(peer, network.peer(seed)));
    }
  }

  /** Drops the adverts on a cut link, for which the simulator would connect again. */
  private Machine<Command, RouteAdvert, Timer, Event> behindFirewall(int self) {
    var router =
        new BorderRouter(
            SimPeer.numbered(self),
            scenario.dataCentre(self),
            isBorder(self),
            HomeSite.Memory.NONE,
            0);
    var effects = new Outbox<RouteAdvert, Timer, Event>();
    return (in, nowMs, out) -> {
      router.handle(in, nowMs, effects);
      effects.drain(
          effect -> {
            switch (effect) {
              case Out.Ask(PeerId to, long id, RouteAdvert advert) -> {
                if (passesFirewall(self, numberOf(to))) {
                  out.ask(to, id, advert);
                }
              }
              case Out.Reply(long id, RouteAdvert ack) -> out.reply(id, ack);
              case Out.After(long delayMs, Timer timer) -> out.after(delayMs, timer);
              case Out.Emit(Event event) -> out.emit(event);
              default -> throw new AssertionError("unexpected effect " + effect);
            }
          });
    };
  }

  private IntStream seedsOf(int peer) {
    int sites = scenario.dataCentres;
    if (isBorder(peer)) {
      return IntStream.of(border(peer % sites, 0), border(0, 0));
    }
    int rank = scenario.draw(Scenario.Purpose.DIAL, peer, -1, peer / sites + 2);
    return IntStream.of(rank < 2 ? border(peer % sites, rank) : (rank - 2) * sites + peer % sites);
  }

  /** Returns the number of the first or second border node of a site. */
  int border(int site, int index) {
    return scenario.honest + index * scenario.dataCentres + site;
  }

  View view(int peer) {
    return views.get(peer);
  }

  /** Drops everything between two sites, whose border nodes notice that only after a timeout. */
  void cut(int site, int other) {
    cutSites = Set.of(scenario.dataCentre(site), scenario.dataCentre(other));
    for (int pair = 0; pair < 4; pair++) {
      var one = network.peer(border(site, pair / 2));
      var two = network.peer(border(other, pair % 2));
      network.after(LINK_TIMEOUT_MS, () -> network.disconnect(one, two));
    }
  }

  void heal() {
    cutSites = Set.of();
  }

  /** Returns the paths from one service to another, by the address that the latter advertises. */
  List<CircuitPath> paths(int from, int to) {
    RouteTable table = view(from).table();
    return SiteAddress.foreign(view(to).addresses(), SiteAddress.of(scenario.dataCentre(from)))
        .map(site -> table.pathsTo(scenario.id(to), site))
        .orElse(List.of());
  }

  /**
   * Requests a circuit, on which each hop decides. A request fails after a timeout if it is lost.
   */
  void request(CircuitPath path, Consumer<Boolean> isOpen) {
    List<Hop> hops = path.hops();
    request(path, path.source().peer(), hops.get(1).peer(), isOpen);
  }

  private void request(CircuitPath path, PeerId from, PeerId to, Consumer<Boolean> isOpen) {
    Runnable onLoss = () -> network.after(LINK_TIMEOUT_MS, () -> isOpen.accept(false));
    Consumer<Boolean> respond = result -> cross(to, from, () -> isOpen.accept(result), onLoss);
    Runnable decide =
        () -> {
          int self = numberOf(to);
          switch (view(self).table().decide(from, path, network.peer(self)::connectedTo)) {
            case RouteTable.Forward(PeerId next) -> request(path, to, next, respond);
            case RouteTable.Respond(CircuitStatus status) ->
                respond.accept(status == CircuitStatus.OK);
          }
        };
    cross(from, to, decide, onLoss);
  }

  /** Passes data from hop to hop. */
  void forward(List<Hop> hops, Runnable onArrival, Runnable onLoss) {
    if (hops.size() == 1) {
      onArrival.run();
    } else {
      cross(
          hops.get(0).peer(),
          hops.get(1).peer(),
          () -> forward(hops.subList(1, hops.size()), onArrival, onLoss),
          onLoss);
    }
  }

  /** Returns whether a hop has noticed that its link to the next border node has closed. */
  boolean isReset(CircuitPath path) {
    List<Hop> hops = path.hops();
    return IntStream.range(1, hops.size() - 1)
        .anyMatch(
            i ->
                !view(numberOf(hops.get(i - 1).peer()))
                    .table()
                    .borders()
                    .contains(hops.get(i).peer()));
  }

  private void cross(PeerId from, PeerId to, Runnable onArrival, Runnable onLoss) {
    int one = numberOf(from);
    int other = numberOf(to);
    network.after(
        latencyMs(one, other),
        () ->
            (network.peer(one).connectedTo(to) && passesFirewall(one, other) ? onArrival : onLoss)
                .run());
  }

  private void onEvent(SimPeer<Command, RouteAdvert, Timer, Event> peer, Event event) {
    switch (event) {
      case View view -> views.set(peer.index(), view);
      case BorderRouter.DialBorder(PeerId id, List<Multiaddr> addresses) ->
          network.after(
              2 * latencyMs(peer.index(), numberOf(id)), () -> dial(peer, numberOf(id), addresses));
      default -> throw new AssertionError(event);
    }
  }

  private void dial(
      SimPeer<Command, RouteAdvert, Timer, Event> peer, int to, List<Multiaddr> addresses) {
    if (isSameSite(peer.index(), to)) {
      assertThat(addresses).contains(localAddress(to));
    } else {
      assertThat(addresses).isEqualTo(externalAddresses(to));
    }
    if (passesFirewall(peer.index(), to)) {
      network.connect(peer, network.peer(to));
    }
    network.command(peer, new BorderRouter.DialEnded(network.peer(to).id()));
  }

  private boolean passesFirewall(int one, int other) {
    return isSameSite(one, other)
        || (isBorder(one)
            && isBorder(other)
            && !cutSites.containsAll(
                List.of(scenario.dataCentre(one), scenario.dataCentre(other))));
  }

  boolean isSameSite(int one, int other) {
    return (one - other) % scenario.dataCentres == 0;
  }

  private boolean isBorder(int peer) {
    return peer >= scenario.honest;
  }

  /** Returns an address that a peer of every other site has too. */
  private Multiaddr localAddress(int peer) {
    int host = peer / scenario.dataCentres + 1;
    return Multiaddr.of("/ip4/10.0." + host / 256 + "." + host % 256 + "/tcp/4001");
  }

  private List<Multiaddr> externalAddresses(int peer) {
    return isBorder(peer) ? List.of(scenario.address(peer)) : List.of();
  }

  private long latencyMs(int from, int to) {
    return scenario.latencyMicros(from, to) / 1_000;
  }

  private static int numberOf(PeerId peer) {
    return Scenario.numberOf(peer.bytes());
  }
}
