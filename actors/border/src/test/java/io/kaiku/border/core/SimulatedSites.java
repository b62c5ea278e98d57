package io.kaiku.border.core;

import io.kaiku.border.core.BorderRouter.Command;
import io.kaiku.border.core.BorderRouter.Event;
import io.kaiku.border.core.BorderRouter.Timer;
import io.kaiku.border.core.BorderRouter.View;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Out;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.simkit.Latency;
import io.kaiku.simkit.SimNetwork;
import io.kaiku.simkit.SimPeer;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.BiPredicate;

/** Closed sites in the simulator. All have the same private range, and only border nodes link. */
final class SimulatedSites {
  private static final long DIAL_TIMEOUT_MS = 5_000;

  final SimNetwork<Command, RouteAdvert, Timer, Event> network;
  final List<Node> nodes = new ArrayList<>();

  /** The dials of a private address of another site. */
  final List<String> strayDials = new ArrayList<>();

  /** Whether the border nodes of one site can dial those of another. */
  BiPredicate<String, String> canDial = (from, to) -> true;

  private final Map<PeerId, Node> byId = new LinkedHashMap<>();

  /** A service or a border node. */
  final class Node {
    final PeerId id = SimPeer.numbered(nodes.size());
    final List<Node> seeds = new ArrayList<>();
    final String site;
    final List<Event> warnings = new ArrayList<>();
    final String label;
    final boolean isBorder;
    final boolean isAnnounced;
    View view = View.empty(id);
    private final int index = nodes.size();

    Node(String site, boolean isBorder, boolean isAnnounced) {
      this(site, site, isBorder, isAnnounced);
    }

    Node(String site, String label, boolean isBorder, boolean isAnnounced) {
      this.label = label;
      this.site = site;
      this.isBorder = isBorder;
      this.isAnnounced = isAnnounced;
    }

    SimPeer<Command, RouteAdvert, Timer, Event> peer() {
      return network.peer(index);
    }

    private void start() {
      view = View.empty(id);
      network.command(
          peer(),
          new BorderRouter.SetAddresses(
              List.of(Multiaddr.of("/ip4/10.0.0.1/tcp/" + (index + 1))),
              isAnnounced ? List.of(Multiaddr.of("/ip4/45.0.0.1/tcp/" + (index + 1))) : List.of()));
    }

    private void redialSeeds() {
      seeds.forEach(seed -> connect(this, seed));
      network.after(2_000, this::redialSeeds);
    }

    @Override
    public String toString() {
      return site + "-" + index;
    }
  }

  SimulatedSites(long seed) {
    network = SimNetwork.seeded(seed, (self, random) -> spawn(self));
    network.latency(Latency.constant(20)).answerWithinMs(5_000).detectAfterMs(3_000);
    network.told((peer, event) -> onEvent(nodeOf(peer.id()), event));
  }

  /** Drops the adverts for a closed link, for which the simulator would connect again. */
  private Machine<Command, RouteAdvert, Timer, Event> spawn(PeerId self) {
    Node node = nodeOf(self);
    var router =
        new BorderRouter(self, node.label, node.isBorder, HomeSite.Memory.NONE, network.nowMs());
    var effects = new Outbox<RouteAdvert, Timer, Event>();
    return (in, nowMs, out) -> {
      router.handle(in, nowMs, effects);
      effects.drain(
          effect -> {
            switch (effect) {
              case Out.Ask(PeerId to, long id, RouteAdvert advert) -> {
                if (node.peer().connectedTo(to)) {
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

  Node nodeOf(PeerId id) {
    return Objects.requireNonNull(byId.get(id));
  }

  Node border(String site, Node... seeds) {
    return add(new Node(site, true, true), seeds);
  }

  Node borderBehindNat(String site, Node... seeds) {
    return add(new Node(site, true, false), seeds);
  }

  Node service(String site, Node... seeds) {
    return add(new Node(site, false, false), seeds);
  }

  Node mislabelled(String site, String label, boolean isBorder, Node... seeds) {
    return add(new Node(site, label, isBorder, isBorder), seeds);
  }

  private Node add(Node node, Node... seeds) {
    nodes.add(node);
    byId.put(node.id, node);
    node.seeds.addAll(List.of(seeds));
    network.add(node.id);
    node.start();
    node.redialSeeds();
    return node;
  }

  /** Restarts a killed node, which keeps only the connections that its layout allows. */
  void restart(Node node) {
    network.restart(node.peer());
    node.start();
    enforceLayout();
  }

  /** Replaces the actor of a node. */
  void relaunch(Node node) {
    network.relaunch(node.peer());
    node.start();
  }

  /** Closes the links between the sites that can no longer reach each other. */
  void enforceLayout() {
    for (Node one : nodes) {
      for (PeerId neighbour : one.peer().neighbours()) {
        Node other = nodeOf(neighbour);
        if (!mayConnect(one, other) && !mayConnect(other, one)) {
          network.disconnect(one.peer(), other.peer());
        }
      }
    }
  }

  private boolean mayConnect(Node from, Node to) {
    return from.site.equals(to.site)
        || from.site.isEmpty()
        || (from.isBorder && to.isAnnounced && canDial.test(from.site, to.site));
  }

  private boolean connect(Node from, Node to) {
    return mayConnect(from, to) && network.connect(from.peer(), to.peer());
  }

  private void onEvent(Node node, Event event) {
    if (event instanceof View view) {
      node.view = view;
    } else if (event instanceof BorderRouter.DialBorder(PeerId peer, var addresses)) {
      Node target = byId.get(peer);
      if (target != null
          && !target.site.equals(node.view.table().self().site())
          && !target.site.equals(node.site)
          && !node.site.isEmpty()
          && addresses.stream().anyMatch(at -> at.toString().startsWith("/ip4/10."))) {
        strayDials.add(node + " dialed " + target);
      }
      network.after(
          100,
          () ->
              network.after(
                  target != null && connect(node, target) ? 0 : DIAL_TIMEOUT_MS,
                  () -> network.command(node.peer(), new BorderRouter.DialEnded(peer))));
    } else {
      node.warnings.add(event);
    }
  }

  /** Returns the first path along which every hop forwards a circuit, if there is one. */
  Optional<CircuitPath> circuit(Node from, Node to) {
    return SiteAddress.foreign(to.view.addresses(), SiteAddress.of(from.view.table().self().site()))
        .flatMap(
            site ->
                from.view.table().pathsTo(to.id, site).stream()
                    .filter(this::isCarried)
                    .findFirst());
  }

  private boolean isCarried(CircuitPath path) {
    Node previous = nodeOf(path.source().peer());
    Node current = nodeOf(path.hops().get(1).peer());
    while (previous.peer().connectedTo(current.id)) {
      RouteTable.Decision decision =
          current.view.table().decide(previous.id, path, current.peer()::connectedTo);
      if (!(decision instanceof RouteTable.Forward(PeerId next))) {
        return decision.equals(new RouteTable.Respond(CircuitStatus.OK));
      }
      previous = current;
      current = nodeOf(next);
    }
    return false;
  }

  /** Returns the sites that a circuit passes, or none if there is no circuit. */
  List<String> sitesBetween(Node from, Node to) {
    return circuit(from, to).stream()
        .flatMap(path -> path.hops().stream())
        .map(Hop::site)
        .distinct()
        .toList();
  }

  /** Returns whether every running node reaches every running node of each other site. */
  boolean isFullyConnected() {
    List<Node> running = nodes.stream().filter(node -> node.peer().alive()).toList();
    return running.stream()
        .allMatch(
            from ->
                running.stream()
                    .allMatch(to -> from.site.equals(to.site) || circuit(from, to).isPresent()));
  }
}
