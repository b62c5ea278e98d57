package io.kaiku.border.core;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Finds border nodes, stays connected to them, and learns the routes between sites. Services and
 * border nodes run the same machine, on their direct connections.
 *
 * <p>It is a path-vector protocol, like BGP (RFC 4271). A border node advertises its best route to
 * each other one, and ignores a route that contains itself. Routes count only if they come from a
 * neighbour with {@link #RIGHT}, so they need no signature. A service takes the routes of its own
 * site's border nodes, and passes on only hints. While nothing changes, nothing is sent and no
 * timer runs.
 */
public final class BorderRouter
    implements Machine<BorderRouter.Command, RouteAdvert, BorderRouter.Timer, BorderRouter.Event> {

  /** What a policy must grant a border node, by this name. */
  public static final Permission RIGHT = new Permission(Right.SERVE, "kaiku.border");

  /** The delay before an advert that has failed is sent again. */
  private static final long RETRY_MS = 500;

  /** How long after its start a border node expects further peers of its site to connect. */
  static final long STARTING_MS = 10_000;

  /** The maximum number of ordinary circuit addresses that a service advertises. */
  private static final int MAX_CIRCUIT_ADDRESSES = 4;

  private static final Multiaddr CIRCUIT = Multiaddr.of("/p2p-circuit");

  /** The only timer, after which the machine repeats dials and adverts and ends timeouts. */
  public record Timer(long atMs) {}

  /** An input from the actor. */
  public sealed interface Command {}

  /** Sets the addresses of the local peer; see {@link Route}. The first one starts the machine. */
  public record SetAddresses(List<Multiaddr> local, List<Multiaddr> external) implements Command {}

  /** Sets the current policy and service names. Until then, every peer may be a border node. */
  public record SetAuthorizer(Authorizer authorizer) implements Command {}

  /** The end of a {@link DialBorder}, whatever its result. */
  public record DialEnded(PeerId peer) implements Command {}

  /** An output to the actor. */
  public sealed interface Event {}

  /** Requests a direct connection to a border node, at these addresses and those of its seed. */
  public record DialBorder(PeerId peer, List<Multiaddr> addresses) implements Event {}

  /** A neighbour, or the local peer, wants to be a border node but lacks the right. */
  public record Denied(PeerId peer) implements Event {}

  /** Reports once that a service has dialed a border node, and that none has its own label. */
  public record ForeignBorder(String site) implements Event {}

  /** Reports once that a service cannot connect to a running border node with its own label. */
  public record UnreachableBorder(PeerId peer) implements Event {}

  /**
   * The result of the machine, which is emitted whenever it changes.
   *
   * @param state how far the peer relies on the border nodes of the site in {@code table.self()}
   * @param addresses what the peer advertises in order to be reached through border nodes
   * @param greeting the routes that a new neighbour needs before any other protocol starts
   * @param links see {@link BorderStatus#links}
   */
  public record View(
      RouteTable table,
      HomeSite.State state,
      List<Multiaddr> addresses,
      List<Route> greeting,
      List<BorderStatus.Link> links)
      implements Event {

    /** Returns the view of a peer that knows no border node. */
    public static View empty(PeerId self) {
      return new View(
          RouteTable.empty(self), HomeSite.State.DIRECT, List.of(), List.of(), List.of());
    }
  }

  private static final class Neighbour {
    final PeerId peer;
    final boolean wasDialed;

    /** Null until its first advert. */
    @Nullable List<Route> received;

    /** What it is known to have of this peer, or null if that must be sent again. */
    @Nullable List<Route> sent = List.of();

    /** What it should have. */
    List<Route> wanted = List.of();

    boolean needsFirst = true;
    boolean isDenied;
    long pendingRequest;

    Neighbour(PeerId peer, boolean wasDialed) {
      this.peer = peer;
      this.wasDialed = wasDialed;
    }

    List<Route> routes() {
      return received == null ? List.of() : received;
    }

    boolean claimsToBeBorder() {
      return !routes().isEmpty() && routes().getFirst().target().peer().equals(peer);
    }

    /** Returns the site of its first route, which is its own. */
    String site() {
      return routes().getFirst().target().site();
    }
  }

  private final PeerId self;
  private final boolean wantsToBeBorder;
  private final long startMs;
  private final HomeSite home;
  private final KnownBorders known;
  private final Map<PeerId, Neighbour> neighbours = new LinkedHashMap<>();
  private Authorizer authorizer = Authorizer.LISTS_ONLY;
  private @Nullable SetAddresses addresses;
  private View view;
  private boolean isDenied;
  private boolean hasReportedLabel;
  private @Nullable Timer timer;
  private long lastRequest;

  /**
   * Creates the machine of a peer without neighbours.
   *
   * @param label the peer's data centre, or empty if it uses the site of its seed
   */
  public BorderRouter(
      PeerId self, String label, boolean isBorder, HomeSite.Memory memory, long nowMs) {
    this.self = self;
    this.wantsToBeBorder = isBorder;
    this.startMs = nowMs;
    this.home = new HomeSite(label, memory, nowMs);
    this.known = new KnownBorders(nowMs);
    this.view = View.empty(self);
  }

  @Override
  public void handle(
      In<Command, RouteAdvert, Timer> in, long nowMs, Outbox<RouteAdvert, Timer, Event> out) {
    switch (in) {
      case In.Do<Command, RouteAdvert, Timer>(SetAddresses changed) -> addresses = changed;
      case In.Do<Command, RouteAdvert, Timer>(SetAuthorizer changed) ->
          authorizer = changed.authorizer;
      case In.Do<Command, RouteAdvert, Timer>(DialEnded(PeerId peer)) ->
          known.onDialEnded(peer, nowMs);
      case In.PeerUp<Command, RouteAdvert, Timer>(PeerId peer, var link) -> {
        var neighbour = new Neighbour(peer, link.direction() == Direction.OUTBOUND);
        if (home.state() != HomeSite.State.DIRECT) {
          neighbour.sent = null; // it may still hold the routes of an earlier actor
        }
        neighbours.put(peer, neighbour);
        home.onNeighbour(nowMs);
      }
      case In.PeerDown<Command, RouteAdvert, Timer>(PeerId peer) -> neighbours.remove(peer);
      case In.Asked<Command, RouteAdvert, Timer>(PeerId from, long id, RouteAdvert advert) -> {
        onAdvert(neighbours.get(from), advert, nowMs);
        // The sender of a greeting relies on the view being in effect when it has the response.
        update(nowMs, out);
        out.reply(id, RouteAdvert.ACK);
        return;
      }
      case In.Answered<Command, RouteAdvert, Timer>(long id, var ack) -> {
        receiverOf(id).ifPresent(neighbour -> onDelivered(neighbour, out));
        return;
      }
      case In.Failed<Command, RouteAdvert, Timer>(long id, var reason) -> {
        receiverOf(id).ifPresent(BorderRouter::onNotDelivered);
        wakeAfter(RETRY_MS, nowMs, out);
        return;
      }
      case In.Fired<Command, RouteAdvert, Timer>(Timer fired) ->
          timer = fired.equals(timer) ? null : timer;
      default -> throw in.unexpected();
    }
    update(nowMs, out);
  }

  private void onAdvert(@Nullable Neighbour neighbour, RouteAdvert advert, long nowMs) {
    if (neighbour == null
        || (advert.kind() == RouteAdvert.Kind.GREETING && neighbour.received != null)) {
      return;
    }
    neighbour.received = advert.routes();
    if (!neighbour.claimsToBeBorder()) {
      neighbour.received = advert.routes().stream().limit(KnownBorders.MAX_HINTS).toList();
    }
    if (advert.kind() == RouteAdvert.Kind.FIRST && !List.of().equals(neighbour.sent)) {
      neighbour.sent = null;
    }
    if (neighbour.wasDialed && !advert.routes().isEmpty()) {
      home.adopt(neighbour.site(), nowMs);
    }
  }

  private Optional<Neighbour> receiverOf(long request) {
    return neighbours.values().stream().filter(one -> one.pendingRequest == request).findFirst();
  }

  private void onDelivered(Neighbour neighbour, Outbox<RouteAdvert, Timer, Event> out) {
    neighbour.pendingRequest = 0;
    neighbour.needsFirst = false;
    advertise(neighbour, out);
  }

  private static void onNotDelivered(Neighbour neighbour) {
    neighbour.pendingRequest = 0;
    neighbour.sent = null;
  }

  /** Derives everything from the adverts of the neighbours. */
  private void update(long nowMs, Outbox<RouteAdvert, Timer, Event> out) {
    if (addresses == null) {
      return;
    }
    reportDenials(out);
    boolean isBorder = wantsToBeBorder && !isDenied;
    List<Neighbour> borders = neighbours.values().stream().filter(this::isBorder).toList();
    List<Neighbour> usable =
        borders.stream().filter(one -> isBorder || one.site().equals(home.name())).toList();
    boolean hasHint = learn(isBorder, nowMs);
    home.update(isBorder || !usable.isEmpty(), hasHint, lacksPolicy(), nowMs);
    for (Route due :
        known.takeDue(neighbours::containsKey, route -> !addressesOf(route).isEmpty(), nowMs)) {
      out.emit(new DialBorder(due.target().peer(), addressesOf(due)));
    }
    if (!wantsToBeBorder) {
      reportLabels(borders, hasHint, out);
    }
    List<Route> routes = usable.stream().flatMap(this::routesOf).toList();
    List<Route> advertised = isBorder ? bestRoutes(routes) : homeBorders();
    View latest = viewOf(isBorder, borders, routes, advertised, nowMs);
    if (!latest.equals(view)) {
      view = latest;
      out.emit(latest);
    }
    List<Route> forOwnBorders = isBorder ? view.greeting : withForeignHints(view.greeting);
    for (Neighbour neighbour : neighbours.values()) {
      neighbour.wanted = usable.contains(neighbour) ? forOwnBorders : view.greeting;
      advertise(neighbour, out);
    }
    LongStream started = isBorder ? LongStream.of(startMs + STARTING_MS) : LongStream.empty();
    LongStream.concat(started, LongStream.concat(known.deadlinesMs(), home.deadlinesMs()))
        .map(deadlineMs -> deadlineMs - nowMs)
        .filter(delayMs -> delayMs > 0)
        .min()
        .ifPresent(delayMs -> wakeAfter(delayMs, nowMs, out));
  }

  /** Sets a timer, unless an earlier one is pending. */
  private void wakeAfter(long delayMs, long nowMs, Outbox<RouteAdvert, Timer, Event> out) {
    if (timer == null || timer.atMs - nowMs > delayMs) {
      timer = new Timer(nowMs + delayMs);
      out.after(delayMs, timer);
    }
  }

  // Rights

  private boolean lacksPolicy() {
    return authorizer.needsPolicy() && authorizer.policy() == null;
  }

  /** Returns whether a peer is known to lack the right, and not merely unknown so far. */
  private boolean isRuledOut(PeerId peer) {
    return !lacksPolicy() && authorizer.admits(peer) && !hasRight(peer);
  }

  private boolean hasRight(PeerId peer) {
    return authorizer.grantsByName(peer, RIGHT) || authorizer.admitsAnyone();
  }

  private boolean isBorder(Neighbour neighbour) {
    return neighbour.claimsToBeBorder() && hasRight(neighbour.peer);
  }

  private void reportDenials(Outbox<RouteAdvert, Timer, Event> out) {
    boolean wasDenied = isDenied;
    isDenied = wantsToBeBorder && isRuledOut(self);
    if (isDenied && !wasDenied) {
      out.emit(new Denied(self));
    }
    for (Neighbour neighbour : neighbours.values()) {
      wasDenied = neighbour.isDenied;
      neighbour.isDenied = neighbour.claimsToBeBorder() && isRuledOut(neighbour.peer);
      if (neighbour.isDenied && !wasDenied) {
        out.emit(new Denied(neighbour.peer));
      }
    }
  }

  /** Reports the signs of a misspelt label, and of two sites that have the same. */
  private void reportLabels(
      List<Neighbour> borders, boolean hasHint, Outbox<RouteAdvert, Timer, Event> out) {
    known.takeUnreachable().forEach(peer -> out.emit(new UnreachableBorder(peer)));
    if (hasHint || home.name().isEmpty() || home.state() != HomeSite.State.DIRECT) {
      return;
    }
    for (Neighbour border : borders) {
      if (border.wasDialed && !hasReportedLabel) {
        hasReportedLabel = true;
        out.emit(new ForeignBorder(border.site()));
      }
    }
  }

  // Finding border nodes

  /** Updates the known border nodes, and returns whether any advert lists one of this site. */
  private boolean learn(boolean isBorder, long nowMs) {
    List<Route> confirmed = new ArrayList<>();
    List<Route> hints = new ArrayList<>();
    for (Neighbour neighbour : neighbours.values()) {
      if (!neighbour.isDenied) {
        (isBorder(neighbour) ? confirmed : hints).addAll(neighbour.routes());
      }
    }
    known.update(confirmed, hints, border -> isWanted(border, isBorder), nowMs);
    return Stream.concat(confirmed.stream(), hints.stream())
        .anyMatch(route -> isWanted(route.target(), false));
  }

  private boolean isWanted(Hop border, boolean isBorder) {
    return (isBorder || border.site().equals(home.name()))
        && !border.peer().equals(self)
        && !isRuledOut(border.peer());
  }

  /**
   * Returns where to dial a border node. The local addresses of another site are dialed only if no
   * border node has an external one, which shows that the sites share a private network.
   */
  private List<Multiaddr> addressesOf(Route route) {
    if (route.target().site().equals(home.name())) {
      return Stream.concat(route.local().stream(), route.external().stream()).distinct().toList();
    }
    boolean sharesNetwork =
        route.external().isEmpty()
            && Objects.requireNonNull(addresses).external.isEmpty()
            && !known.anyHasExternalAddress();
    return sharesNetwork ? route.local() : route.external();
  }

  // Routes

  /** Returns the routes that a border node offers, except those that lead through this peer. */
  private Stream<Route> routesOf(Neighbour border) {
    return border.routes().stream()
        .filter(route -> route.hops().getFirst().peer().equals(border.peer))
        .filter(route -> Hop.indexOf(route.hops(), self) < 0);
  }

  /** Returns what a border node advertises: itself, and its best route to each other one. */
  private List<Route> bestRoutes(List<Route> routes) {
    Hop own = new Hop(self, home.name());
    Map<PeerId, Route> best = new TreeMap<>();
    routes.stream()
        .filter(route -> route.hops().size() < Route.MAX_HOPS)
        .map(route -> route.from(own))
        .sorted(
            Comparator.comparing(route -> new CircuitPath(route.hops()), CircuitPath.PREFERENCE))
        .forEach(route -> best.putIfAbsent(route.target().peer(), route));
    SetAddresses at = Objects.requireNonNull(addresses);
    return Stream.concat(
            Stream.of(new Route(List.of(own), at.local, at.external)), best.values().stream())
        .limit(RouteAdvert.MAX_ROUTES)
        .toList();
  }

  /**
   * Returns what a service advertises: the border nodes of its site, the connected ones first. The
   * others show a service that starts during an outage that its site has border nodes.
   */
  private List<Route> homeBorders() {
    return known.confirmed().stream()
        .sorted(Comparator.comparing(route -> !neighbours.containsKey(route.target().peer())))
        .map(route -> new Route(List.of(route.target()), route.local(), route.external()))
        .limit(KnownBorders.MAX_HINTS)
        .toList();
  }

  /**
   * Adds the border nodes of the other sites in which this service has a direct neighbour. Border
   * nodes that are added to a flat network thus find each other, whatever their seeds are.
   */
  private List<Route> withForeignHints(List<Route> own) {
    if (own.isEmpty()) {
      return own;
    }
    Map<PeerId, Route> foreign = new TreeMap<>();
    for (Neighbour neighbour : neighbours.values()) {
      if (!neighbour.routes().isEmpty() && !neighbour.site().equals(home.name())) {
        Route first = neighbour.routes().getFirst();
        foreign.putIfAbsent(first.target().peer(), first);
      }
    }
    foreign.remove(self);
    return Stream.concat(own.stream(), foreign.values().stream())
        .limit(KnownBorders.MAX_HINTS)
        .toList();
  }

  /** Sends a neighbour the routes that it lacks. At most one advert is in flight to it. */
  private void advertise(Neighbour to, Outbox<RouteAdvert, Timer, Event> out) {
    if (to.pendingRequest == 0 && !to.wanted.equals(to.sent)) {
      to.sent = to.wanted;
      to.pendingRequest = ++lastRequest;
      var advert =
          new RouteAdvert(
              to.needsFirst ? RouteAdvert.Kind.FIRST : RouteAdvert.Kind.UPDATE, to.wanted);
      out.ask(to.peer, lastRequest, advert);
    }
  }

  // The view

  private View viewOf(
      boolean isBorder,
      List<Neighbour> borders,
      List<Route> routes,
      List<Route> advertised,
      long nowMs) {
    HomeSite.State state = home.state();
    if (state == HomeSite.State.DIRECT) {
      return View.empty(self);
    }
    Map<String, List<List<Hop>>> bySite = new TreeMap<>();
    routes.forEach(
        route ->
            bySite
                .computeIfAbsent(route.target().site(), site -> new ArrayList<>())
                .add(route.hops()));
    Map<Multiaddr, List<List<Hop>>> byAddress = new LinkedHashMap<>();
    bySite.forEach((site, paths) -> byAddress.put(SiteAddress.of(site), List.copyOf(paths)));
    Set<PeerId> linked = new TreeSet<>();
    borders.forEach(border -> linked.add(border.peer));
    RouteTable.Role role =
        !isBorder
            ? RouteTable.Role.SERVICE
            : nowMs - startMs < STARTING_MS
                ? RouteTable.Role.STARTING_BORDER
                : RouteTable.Role.BORDER;
    return new View(
        new RouteTable(
            new Hop(self, home.name()),
            role,
            Collections.unmodifiableSet(linked),
            Collections.unmodifiableMap(byAddress)),
        state,
        state.advertisesSite() ? ownAddresses(isBorder) : List.of(),
        advertised.equals(view.greeting) ? view.greeting : advertised,
        known.everLinked().stream()
            .map(Route::target)
            .map(to -> new BorderStatus.Link(to.peer(), to.site(), linked.contains(to.peer())))
            .toList());
  }

  /**
   * Returns the address of the site, and ordinary circuit addresses for the peers that do not know
   * border nodes. They outlast the restart of a border node, so that no record is signed again.
   */
  private List<Multiaddr> ownAddresses(boolean isBorder) {
    Stream<Multiaddr> circuits =
        known.confirmed().stream()
            .filter(route -> !isBorder && !route.external().isEmpty())
            .map(
                route ->
                    route
                        .external()
                        .getFirst()
                        .withPeerId(route.target().peer())
                        .encapsulate(CIRCUIT))
            .limit(MAX_CIRCUIT_ADDRESSES);
    return Stream.concat(Stream.of(SiteAddress.of(home.name())), circuits).toList();
  }
}
