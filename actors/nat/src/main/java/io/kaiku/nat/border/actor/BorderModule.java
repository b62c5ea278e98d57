package io.kaiku.nat.border.actor;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.SiteAddress;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Transport;
import io.kaiku.nat.border.core.Advert;
import io.kaiku.nat.border.core.BorderRouter;
import io.kaiku.nat.border.core.BorderRouter.Command;
import io.kaiku.nat.border.core.BorderRouter.Event;
import io.kaiku.nat.border.core.BorderRouter.View;
import io.kaiku.nat.border.core.BorderStatus;
import io.kaiku.nat.border.core.CircuitPath;
import io.kaiku.nat.border.core.RouteTable;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.StateMachineAdapter;
import io.kaiku.node.shaping.TrafficControl;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.node.swarm.Sites;
import io.kaiku.swarm.peers.KnownAddress;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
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
      new Requests.Bounds(5_000, new PeerQuota.Bounds(4, 1_024));

  /** The key under which the datastore holds the site in which the peer has had a border node. */
  private static final Bytes HOME_KEY = Bytes.utf8("home");

  private static final long GREETING_TIMEOUT_MS = 5_000;

  /** The interval at which a circuit retries a better path that has refused it. */
  private static final long RECONSIDER_MS = 5_000;

  /** The parts that outlive the actor. */
  private record Parts(
      ProtocolContext context, SiteTransport transport, CircuitForwarder forwarder) {}

  private final BorderSettings settings;
  private final TrafficControl traffic;
  private volatile @Nullable Parts parts;
  private volatile @Nullable View view;
  private volatile String rememberedHome = "";
  private volatile boolean isStopping;

  /** Creates the module. */
  public BorderModule(BorderSettings settings, TrafficControl traffic) {
    this.settings = settings;
    this.traffic = traffic;
  }

  /** Returns what this peer knows about border nodes. */
  public BorderStatus status() {
    Parts running = parts;
    View current = view;
    return running == null || current == null
        ? BorderStatus.NONE
        : BorderStatus.of(current, running.forwarder.circuits());
  }

  /** Returns whether this is a border node to which a peer is connected directly. */
  public boolean leadsTo(PeerId peer) {
    Parts running = parts;
    return running != null
        && view().table().role() != RouteTable.Role.SERVICE
        && new PathOpener(running.context).isConnected(peer);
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
    return List.of(Advert.PROTOCOL, CircuitPath.PROTOCOL);
  }

  @Override
  public Optional<Transport> transport(ProtocolContext context) {
    view = View.empty(context.localPeer());
    context
        .tools()
        .notes()
        .forEach(
            (key, site) -> rememberedHome = key.equals(HOME_KEY) ? site.utf8() : rememberedHome);
    // Other modules may dial the peers of an earlier run before this actor has started.
    String home = settings.isBorder() ? settings.label() : rememberedHome;
    if (!home.isEmpty() && (settings.label().isEmpty() || settings.label().equals(home))) {
      Sites.setHome(context.swarm(), SiteAddress.of(home));
      Sites.advertise(context.swarm(), List.of(SiteAddress.of(home)));
    }
    Sites.greetBy(context.swarm(), connection -> greet(connection, context));
    return context
        .swarm()
        .circuits()
        .map(
            upgrader -> {
              var transport =
                  new SiteTransport(context, upgrader, () -> view().table(), settings.resume());
              var forwarder =
                  new CircuitForwarder(
                      context,
                      () -> view().table(),
                      traffic,
                      settings.circuits(),
                      transport::accept);
              var unused = context.swarm().handle(List.of(CircuitPath.PROTOCOL), forwarder::accept);
              parts = new Parts(context, transport, forwarder);
              return transport;
            });
  }

  /**
   * Sends a new neighbour the border nodes, and waits until it has taken them into account. It thus
   * advertises its site in its very first record, and dials no address of another site. The result
   * never fails.
   */
  private CompletableFuture<?> greet(Connection connection, ProtocolContext context) {
    var greeting = new Advert(Advert.Kind.GREETING, view().greeting());
    if (greeting.routes().isEmpty()) {
      return CompletableFuture.completedFuture(true);
    }
    return connection
        .open(List.of(Advert.PROTOCOL))
        .thenCompose(
            substream -> {
              var stream = new FramedStream(substream, 0);
              var unused = stream.deadline(context.tools().alarms(), GREETING_TIMEOUT_MS);
              stream.write(greeting.encode());
              stream.closeWrite();
              return stream.closed();
            })
        .handle((end, failure) -> true)
        .toCompletableFuture()
        .completeOnTimeout(false, GREETING_TIMEOUT_MS, TimeUnit.MILLISECONDS);
  }

  /** Flushes nothing, because the circuits of a stopping border node resume on other paths. */
  @Override
  public Optional<Command> farewell(Runnable flushed) {
    isStopping = true;
    return Optional.empty();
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
      extends StateMachineAdapter<Command, Advert, BorderRouter.Timer, Event> {
    private final LinkMonitor monitor = new LinkMonitor(context, settings.linkTimeoutMs());

    /** Keeps the connection manager from pruning the links to border nodes. */
    private final Map<PeerId, Registration> protections = new HashMap<>();

    private boolean isWatching;

    ActorAdapter(Incarnation<Command, Advert> incarnation) {
      super(incarnation);
      onStart(
          () -> {
            onStop(Authorizers.onChange(context.swarm(), () -> execute(this::authorizerChanged)));
            authorizerChanged();
          });
      onSelfChanged(() -> command(addressesOf(context.self())));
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
          rememberedHome,
          context.tools().clock().nowMs());
    }

    @Override
    public Carrier<Advert> carrier() {
      return UnaryProtocol.of(
              Advert.PROTOCOL,
              Advert.MAX_BYTES,
              Advert::encode,
              (connection, bytes) -> Advert.decode(bytes))
          .emptyResponse(Advert.ACK, request -> true)
          .carrier(BOUNDS);
    }

    @Override
    public List<String> protocols() {
      return List.of(Advert.PROTOCOL);
    }

    @Override
    public boolean isForDirect() {
      return true;
    }

    @Override
    public void emitted(Event event) {
      switch (event) {
        case View latest -> apply(latest);
        case BorderRouter.DialBorder(PeerId peer, var addresses) -> dial(peer, addresses);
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
      if (latest.isConfirmed() && !home.equals(rememberedHome)) {
        rememberedHome = home;
        context.tools().notes().put(HOME_KEY, Bytes.utf8(home));
      }
      if (!isStopping) {
        logChanges(BorderStatus.of(before, 0), BorderStatus.of(latest, 0));
      }
      protect(latest.table().borders());
      clearBackoffs(before.table(), latest.table());
      reconsiderPaths();
      if (!isWatching && !home.isEmpty()) {
        isWatching = true;
        repeat(
            settings.linkTimeoutMs() / LinkMonitor.CHECKS,
            () -> monitor.check(protections.keySet()));
        repeat(RECONSIDER_MS, this::reconsiderPaths);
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
              "peer {} has lost its last path to the site {}", context.localPeer(), path.site());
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

    private void reconsiderPaths() {
      Optional.ofNullable(parts).ifPresent(running -> running.transport.reconsiderPaths());
    }

    private void repeat(long intervalMs, Runnable task) {
      schedule(
          intervalMs,
          () -> {
            task.run();
            repeat(intervalMs, task);
          });
    }

    /** Dials each address by itself, because a circuit to the same peer would end a shared dial. */
    private void dial(PeerId peer, List<Multiaddr> advertised) {
      var unused =
          context
              .peerstore()
              .ask((store, nowMs) -> store.ownAddresses(peer, nowMs))
              .thenCompose(
                  seeds ->
                      CompletableFuture.allOf(
                          Stream.concat(advertised.stream(), seeds.stream())
                              .distinct()
                              .map(
                                  at ->
                                      context
                                          .swarm()
                                          .dial(at.withPeerId(peer))
                                          .toCompletableFuture())
                              .toArray(CompletableFuture<?>[]::new)))
              .whenComplete((done, failure) -> submit(new BorderRouter.DialEnded(peer)));
    }
  }
}
