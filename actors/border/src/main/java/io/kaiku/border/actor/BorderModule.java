package io.kaiku.border.actor;

import io.kaiku.border.core.BorderRouter;
import io.kaiku.border.core.BorderRouter.Command;
import io.kaiku.border.core.BorderRouter.Event;
import io.kaiku.border.core.BorderRouter.View;
import io.kaiku.border.core.BorderStatus;
import io.kaiku.border.core.CircuitPath;
import io.kaiku.border.core.HomeSite;
import io.kaiku.border.core.RouteAdvert;
import io.kaiku.border.core.RouteTable;
import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Transport;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.node.swarm.Sites;
import io.kaiku.shaping.TrafficControl;
import io.kaiku.swarm.peers.KnownAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a {@link BorderRouter}, and provides the transport and the forwarding that use its routes.
 * One instance serves one peer.
 */
public final class BorderModule implements ProtocolModule<Command> {
  private static final Logger LOG = LoggerFactory.getLogger(BorderModule.class);
  private static final Requests.Bounds BOUNDS =
      new Requests.Bounds(30_000, new PeerQuota.Bounds(4, 1_024));

  /** The key of the peer's site in the datastore. The value is a flag and the label. */
  private static final Bytes HOME_KEY = Bytes.utf8("home");

  private static final Bytes ATTACHED = Bytes.fromHex("01");
  private static final Bytes DETACHED = Bytes.fromHex("00");

  private static final long REPEATED_GREETING_MS = 2_000;

  /** The interval at which a circuit retries a better path that has refused it. */
  private static final long RECONSIDER_MS = 5_000;

  /** The parts that outlive the actor. */
  private record Parts(
      ProtocolContext context,
      SiteTransport transport,
      CircuitForwarder forwarder,
      DedicatedHops hops) {}

  private final BorderSettings settings;
  private final TrafficControl traffic;
  private volatile @Nullable Parts parts;
  private volatile @Nullable View view;
  private volatile HomeSite.Memory memory = HomeSite.Memory.NONE;
  private volatile boolean isStopping;
  private final CompletableFuture<Boolean> started = new CompletableFuture<>();

  /** Creates the module. */
  public BorderModule(BorderSettings settings, TrafficControl traffic) {
    this.settings = settings;
    this.traffic = traffic;
  }

  /** Returns whether the settings require the peer to run this module. */
  public boolean isUsed() {
    return settings.isUsed();
  }

  /** Returns what this peer knows about border nodes. */
  public BorderStatus status() {
    Parts running = parts;
    View current = view;
    return running == null || current == null
        ? BorderStatus.NONE
        : BorderStatus.of(current, running.forwarder.circuits(), running.hops.paths());
  }

  /** Returns whether this is a border node to which a peer is connected directly. */
  public boolean leadsTo(PeerId peer) {
    Parts running = parts;
    return running != null
        && view().table().role() != RouteTable.Role.SERVICE
        && new PathOpener(running.context, running.hops).isConnected(peer);
  }

  private View view() {
    return Objects.requireNonNull(view);
  }

  @Override
  public String name() {
    // The name of an application's module cannot contain an underscore.
    return "border_nodes";
  }

  @Override
  public List<String> protocols() {
    return List.of(RouteAdvert.PROTOCOL, CircuitPath.PROTOCOL, CircuitPath.DEDICATED_PROTOCOL);
  }

  @Override
  public Optional<Transport> transport(ProtocolContext context) {
    view = View.empty(context.localPeer());
    memory =
        settings.isBorder()
            ? new HomeSite.Memory(settings.label(), HomeSite.State.ATTACHED)
            : load(context.tools().notes());
    // Other modules may dial the peers of an earlier run before this actor has started.
    if (memory.state().isConfirmed()) {
      Multiaddr home = SiteAddress.of(memory.site());
      Sites.setHome(context.swarm(), home);
      Sites.advertise(context.swarm(), memory.state().advertisesSite() ? List.of(home) : List.of());
    }
    Sites.greetBy(context.swarm(), connection -> greet(connection, context));
    return context
        .swarm()
        .circuits()
        .map(
            upgrader -> {
              var hops = new DedicatedHops(context, settings.maxDedicatedPaths());
              var transport =
                  new SiteTransport(
                      context, upgrader, hops, () -> view().table(), () -> isStopping, settings);
              var forwarder =
                  new CircuitForwarder(
                      context,
                      hops,
                      () -> view().table(),
                      traffic,
                      settings.circuits(),
                      transport::accept);
              var unused =
                  context
                      .swarm()
                      .handle(
                          List.of(CircuitPath.PROTOCOL, CircuitPath.DEDICATED_PROTOCOL),
                          forwarder::accept);
              parts = new Parts(context, transport, forwarder, hops);
              return transport;
            });
  }

  /** Returns what an earlier run has stored, unless the peer now has another label. */
  private HomeSite.Memory load(Notes datastore) {
    List<HomeSite.Memory> stored = new ArrayList<>();
    datastore.forEach(
        (key, value) -> {
          if (key.equals(HOME_KEY) && value.size() > 1) {
            stored.add(
                new HomeSite.Memory(
                    value.slice(1).utf8(),
                    value.startsWith(ATTACHED)
                        ? HomeSite.State.ATTACHED
                        : HomeSite.State.DETACHED));
          }
        });
    return stored.stream()
        .filter(home -> settings.label().isEmpty() || settings.label().equals(home.site()))
        .findFirst()
        .orElse(HomeSite.Memory.NONE);
  }

  /**
   * Sends a new neighbour the border nodes, and waits until it has taken them into account. It thus
   * advertises its site in its very first record, and dials no address of another site. The result
   * never fails.
   */
  private CompletableFuture<?> greet(Connection connection, ProtocolContext context) {
    // A border node may accept a connection before its actor has produced the first view.
    CompletableFuture<Boolean> greeted =
        (settings.isBorder() ? started : CompletableFuture.completedFuture(true))
            .thenCompose(ready -> sendGreeting(connection, context))
            .handle((end, failure) -> true);
    // A further connection of a peer may be an AutoNAT dial-back, which accepts no substream.
    return context.swarm().connections(connection.remotePeer()).isEmpty()
        ? greeted
        : greeted.completeOnTimeout(false, REPEATED_GREETING_MS, TimeUnit.MILLISECONDS);
  }

  private CompletionStage<Boolean> sendGreeting(Connection connection, ProtocolContext context) {
    var greeting = new RouteAdvert(RouteAdvert.Kind.GREETING, view().greeting());
    if (greeting.routes().isEmpty()) {
      return CompletableFuture.completedFuture(false);
    }
    return connection
        .open(List.of(RouteAdvert.PROTOCOL))
        .thenCompose(
            substream -> {
              var stream = new FramedStream(substream, 0);
              var unused = stream.deadline(context.tools().alarms(), BOUNDS.deadlineMs());
              stream.write(greeting.encode());
              stream.closeWrite();
              return stream.closed().thenApply(End::finished);
            });
  }

  /** Flushes nothing, because the circuits of a stopping border node resume on other paths. */
  @Override
  public Optional<Command> farewell(Runnable flushed) {
    isStopping = true;
    reconsiderPaths();
    return Optional.empty();
  }

  private void reconsiderPaths() {
    Optional.ofNullable(parts).ifPresent(running -> running.transport.reconsiderPaths());
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    return Incarnation.behavior(Command.class, context, ActorAdapter::new);
  }

  /** Returns the addresses at which the own site and the other sites dial a border node. */
  private static BorderRouter.SetAddresses addressesOf(LocalPeer self) {
    List<Multiaddr> local = new ArrayList<>(self.listenAddresses());
    local.removeIf(at -> BrowserAddresses.contains(at) || at.scope() == AddressScope.LINK_LOCAL);
    if (local.stream().anyMatch(at -> at.scope() != AddressScope.LOOPBACK)) {
      local.removeIf(at -> at.scope() == AddressScope.LOOPBACK);
    }
    List<Multiaddr> announced =
        self.forwarded().stream().filter(at -> !BrowserAddresses.contains(at)).toList();
    return new BorderRouter.SetAddresses(
        local,
        announced.isEmpty()
            ? local.stream().filter(at -> at.scope() == AddressScope.PUBLIC).toList()
            : announced);
  }

  private final class ActorAdapter
      extends StateMachineAdapter<Command, RouteAdvert, BorderRouter.Timer, Event> {
    private final LinkMonitor monitor = new LinkMonitor(context, settings.linkTimeoutMs());

    /** Keeps the connection manager from pruning the links to border nodes. */
    private final Map<PeerId, Registration> protections = new HashMap<>();

    private final BorderDialer dialer = new BorderDialer(context);
    private boolean isWatching;

    ActorAdapter(Incarnation<Command, RouteAdvert> incarnation) {
      super(incarnation);
      onStart(
          () -> {
            onStop(Authorizers.onChange(context.swarm(), () -> execute(this::authorizerChanged)));
            authorizerChanged();
          });
      onSelfChanged(
          () -> {
            command(addressesOf(context.self()));
            started.complete(true);
          });
      onStop(() -> protections.values().forEach(Registration::close));
    }

    private void authorizerChanged() {
      command(new BorderRouter.SetAuthorizer(Authorizers.of(context.swarm())));
    }

    @Override
    public BorderRouter machine() {
      return new BorderRouter(
          context.localPeer(),
          settings.label(),
          settings.isBorder(),
          memory,
          context.tools().clock().nowMs());
    }

    @Override
    public Carrier<RouteAdvert> carrier() {
      return UnaryProtocol.of(
              RouteAdvert.PROTOCOL,
              RouteAdvert.MAX_BYTES,
              RouteAdvert::encode,
              (connection, bytes) -> RouteAdvert.decode(bytes))
          .emptyResponse(RouteAdvert.ACK, request -> true)
          .carrier(BOUNDS);
    }

    @Override
    public List<String> protocols() {
      return List.of(RouteAdvert.PROTOCOL);
    }

    @Override
    public boolean isForDirect() {
      return true;
    }

    @Override
    public void emitted(Event event) {
      switch (event) {
        case View latest -> apply(latest);
        case BorderRouter.DialBorder(PeerId peer, var addresses) -> {
          var unused =
              dialer
                  .dial(peer, addresses)
                  .whenComplete((done, failure) -> submit(new BorderRouter.DialEnded(peer)));
        }
        case BorderRouter.ForeignBorder(String site) ->
            LOG.warn(
                "this peer has the data centre label {}, which no border node has, and is connected"
                    + " to a border node of {}. It will not reach the services behind border nodes."
                    + " Correct the label, which is case-sensitive, or run border nodes in its"
                    + " site",
                settings.label(),
                site);
        case BorderRouter.UnreachableBorder(PeerId peer) ->
            LOG.warn(
                "this peer cannot connect to the running border node {} of its own site {}. Either"
                    + " two sites have the same data centre label, which cuts them off from each"
                    + " other, or a firewall within the site blocks that node",
                peer,
                view().table().self().site());
        case BorderRouter.Denied(PeerId peer) -> {
          String text =
              Authorizers.of(context.swarm()).describe(peer)
                  + " is not used as a border node, because the policy does not grant its service"
                  + " `may serve kaiku.border`. No wildcard grants that right";
          context.tools().counters().count("denied");
          context.tools().log().warn("border.denied", peer, () -> text);
        }
      }
    }

    private void apply(View latest) {
      View before = view();
      view = latest;
      String home = latest.table().self().site();
      Sites.setHome(context.swarm(), home.isEmpty() ? null : SiteAddress.of(home));
      Sites.advertise(context.swarm(), latest.addresses());
      if (latest.state().isConfirmed()) {
        remember(new HomeSite.Memory(home, latest.state()));
      }
      if (!isStopping) {
        logChanges(BorderStatus.of(before, 0, 0), BorderStatus.of(latest, 0, 0));
      }
      protect(latest.table().borders());
      clearBackoffs(before.table(), latest.table());
      reconsiderPaths();
      if (!isWatching && !home.isEmpty()) {
        isWatching = true;
        repeat(
            settings.linkTimeoutMs() / LinkMonitor.CHECKS,
            () -> monitor.check(protections.keySet()));
        repeat(RECONSIDER_MS, BorderModule.this::reconsiderPaths);
      }
    }

    private void remember(HomeSite.Memory latest) {
      if (latest.equals(memory)) {
        return;
      }
      memory = latest;
      boolean isAttached = latest.state() == HomeSite.State.ATTACHED;
      context
          .tools()
          .notes()
          .put(HOME_KEY, (isAttached ? ATTACHED : DETACHED).concat(Bytes.utf8(latest.site())));
      if (!isAttached) {
        LOG.warn(
            "peer {} has had no border node in the site {} for two minutes, and cannot reach the"
                + " sites that have them. If the site is to stay without border nodes, set"
                + " kaiku.border.use = off",
            context.localPeer(),
            latest.site());
      }
    }

    private void logChanges(BorderStatus before, BorderStatus latest) {
      for (BorderStatus.SitePath path : latest.paths()) {
        if (!before.paths().contains(path)) {
          LOG.info(
              "peer {} reaches the site {} through border nodes{}",
              context.localPeer(),
              path.site(),
              path.via().isEmpty() ? "" : ", by way of " + String.join(" and ", path.via()));
        }
      }
      for (BorderStatus.SitePath path : before.paths()) {
        if (latest.paths().stream().noneMatch(other -> other.site().equals(path.site()))) {
          LOG.warn(
              "this peer ({}) has lost its last path to the site {}",
              context.localPeer(),
              path.site());
        }
      }
    }

    private void protect(Set<PeerId> borders) {
      for (PeerId peer : List.copyOf(protections.keySet())) {
        if (!borders.contains(peer)) {
          Objects.requireNonNull(protections.remove(peer)).close();
        }
      }
      borders.forEach(peer -> protections.computeIfAbsent(peer, context.swarm()::protect));
    }

    /** Lets the peers of a site that has become reachable be dialed at once. */
    private void clearBackoffs(RouteTable before, RouteTable latest) {
      List<Multiaddr> sites =
          latest.routes().keySet().stream()
              .filter(site -> !before.routes().containsKey(site))
              .toList();
      if (!sites.isEmpty()) {
        context
            .peerstore()
            .update(
                (store, nowMs) ->
                    store.snapshot(nowMs).stream()
                        .filter(
                            info ->
                                info.addresses().stream()
                                    .map(KnownAddress::address)
                                    .anyMatch(sites::contains))
                        .forEach(info -> context.swarm().clearBackoff(info.peer())));
      }
    }

    private void repeat(long intervalMs, Runnable task) {
      schedule(
          intervalMs,
          () -> {
            task.run();
            repeat(intervalMs, task);
          });
    }
  }
}
