package io.kaiku.nat.address.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.nat.address.core.NatDetector;
import io.kaiku.nat.address.core.NatDetector.Command;
import io.kaiku.nat.address.core.NatDetector.Event;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineActor;
import io.kaiku.node.protocol.MachineShell;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.reach.Port;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.StunMessage;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.Behavior;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs {@link NatDetector}: makes its probes, and asks STUN servers. One instance serves one peer.
 */
public final class AddressModule implements ProtocolModule<Command> {
  private static final Logger LOG = LoggerFactory.getLogger(AddressModule.class);

  /** Longer than the machine takes to answer: for an actor that is being restarted. */
  private static final long LOOK_MS = 3_000;

  private final NatSettings settings;
  private final BiFunction<Connection, Alarms, CompletionStage<Multiaddr>> identify;
  private volatile List<Port> ports = List.of();
  private volatile @Nullable Shell running;

  /**
   * A module with these settings.
   *
   * @param identify asks the other end of a connection as what it sees us
   */
  public AddressModule(
      NatSettings settings, BiFunction<Connection, Alarms, CompletionStage<Multiaddr>> identify) {
    this.settings = settings;
    this.identify = identify;
  }

  /** Our ports as the outside sees them. */
  public List<Port> ports() {
    return ports;
  }

  /** The same when probes under way have ended, and with fresh predictions; never fails. */
  public CompletionStage<List<Port>> look() {
    CompletableFuture<List<Port>> looked = new CompletableFuture<>();
    inActor(shell -> shell.look(looked));
    return looked.completeOnTimeout(ports, LOOK_MS, TimeUnit.MILLISECONDS);
  }

  /** The other end of a connection says as what it sees us. */
  public void observed(Connection way, Multiaddr claimed) {
    inActor(shell -> shell.seen(way, claimed));
  }

  private void inActor(Consumer<Shell> step) {
    Shell shell = running;
    if (shell != null) {
      shell.host.step(() -> step.accept(shell));
    }
  }

  @Override
  public String name() {
    return "address";
  }

  @Override
  public List<String> protocols() {
    return List.of();
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    return MachineActor.<Command, Command, Void, NatDetector.Timer, Event>create(
        Command.class, context, (actor, driver) -> new Shell(context, driver));
  }

  private record StunQuestion(Multiaddr listener, Multiaddr server) {}

  private final class Shell
      implements MachineShell<Command, Command, Void, NatDetector.Timer, Event> {
    private final ProtocolContext context;
    private final MachineActor.Driver<Command> driver;
    private final List<Registration> registrations = new ArrayList<>();
    private final Map<Long, Connection> voters = new HashMap<>();
    private final Set<PeerId> observers = new HashSet<>();
    private final List<CompletableFuture<List<Port>>> looks = new ArrayList<>();
    private final Map<Bytes, StunQuestion> stunQuestions = new ConcurrentHashMap<>();
    private PeerFeed feed = PeerFeed.NONE;

    @SuppressWarnings("NullAway.Init") // started comes first
    private Carrier.Host<Void> host;

    Shell(ProtocolContext context, MachineActor.Driver<Command> driver) {
      this.context = context;
      this.driver = driver;
    }

    @Override
    public NatDetector machine() {
      return new NatDetector(
          settings.minObservers(), settings.withPrivate(), context.tools().clock().nowMs());
    }

    @Override
    public Carrier<Void> carrier() {
      return new Carrier<>() {};
    }

    @Override
    public List<String> protocols() {
      return List.of();
    }

    /** What a former life was told is asked for again. */
    @Override
    public void started(Carrier.Host<Void> actor) {
      host = actor;
      LocalPeer self = context.self();
      Runnable tell =
          () ->
              driver.command(
                  new NatDetector.Own(self.listenAddresses(), self.forwarded(), self.verdicts()));
      registrations.add(self.onChange(() -> host.step(tell)));
      host.step(tell);
      running = this;
      feed = context.swarm().feed(() -> host.step(() -> feed.drain().forEach(this::changed)));
      registrations.add(feed);
      context
          .swarm()
          .stunPorts()
          .ifPresent(stun -> registrations.add(stun.receive(this::answered)::run));
      context.swarm().peers().stream().flatMap(this::outside).limit(16).forEach(this::askAgain);
    }

    @Override
    public void stopped() {
      registrations.forEach(Registration::close);
    }

    @Override
    public void asked(Command command) {
      driver.command(command);
    }

    @Override
    public void emitted(Event event) {
      switch (event) {
        case NatDetector.Probe probe -> probe(probe);
        case NatDetector.AskAgain(long id) ->
            Optional.ofNullable(voters.get(id)).ifPresent(this::askAgain);
        case NatDetector.AskStun(Multiaddr listener) -> askStun(listener);
        case NatDetector.Counted(var verdict) ->
            context.tools().counters().count("observed." + verdict);
        case NatDetector.Known known -> known(known);
        case NatDetector.Looked() -> {
          looks.forEach(look -> look.complete(ports));
          looks.clear();
        }
      }
    }

    void look(CompletableFuture<List<Port>> looked) {
      looks.add(looked);
      driver.command(new NatDetector.Look());
    }

    void seen(Connection way, Multiaddr claimed) {
      driver.command(
          new NatDetector.Seen(way.id(), way.remoteAddress(), way.facts().localAddress(), claimed));
      if (voters.put(way.id(), way) == null) {
        var unused = way.closed().thenRun(() -> host.step(() -> closed(way.id())));
      }
    }

    private void closed(long connection) {
      voters.remove(connection);
      driver.command(new NatDetector.Closed(connection));
    }

    private void known(NatDetector.Known known) {
      for (Port port : known.ports()) {
        boolean isOld =
            ports.stream()
                .anyMatch(
                    old ->
                        old.kind() == port.kind()
                            && old.nat().equals(port.nat())
                            && old.address().ip().equals(port.address().ip()));
        if (!isOld && port.nat().filtering() != Nat.Filtering.UNKNOWN) {
          LOG.info("peer {}: {}", context.localPeer(), port);
        }
      }
      ports = known.ports();
      context.self().observed(known.agreed(), known.guessed());
    }

    // Peers as observers.

    private Stream<Connection> outside(PeerState state) {
      return state.connections().stream()
          .filter(way -> Port.isOutside(way.remoteAddress(), settings.withPrivate()));
    }

    private void changed(PeerState state) {
      PeerId peer = state.peer();
      if (state.identified() && outside(state).findAny().isPresent()) {
        observers.add(peer);
        var unused =
            context
                .peerstore()
                .ask((store, nowMs) -> store.addresses(peer, nowMs))
                .thenAccept(told -> host.step(() -> observer(state, told)));
      } else if (observers.remove(peer)) {
        driver.command(new NatDetector.Observer(peer, List.of()));
      }
    }

    /** Only the host that a peer is connected from is probed, whatever else it advertises. */
    private void observer(PeerState state, List<Multiaddr> told) {
      if (observers.contains(state.peer())) {
        List<Multiaddr> there =
            told.stream()
                .filter(at -> Port.Kind.of(at).isPresent())
                .filter(
                    at -> outside(state).anyMatch(way -> way.remoteAddress().ip().equals(at.ip())))
                .toList();
        driver.command(new NatDetector.Observer(state.peer(), there));
      }
    }

    private void probe(NatDetector.Probe probe) {
      CompletionStage<Connection> dialed = context.swarm().dial(probe.dial()).connection();
      var unused =
          dialed
              // js-libp2p resets a question while that of identify itself is under way.
              .thenCompose(way -> ask(way).exceptionallyCompose(reset -> ask(way)))
              .whenComplete(
                  (claimed, cause) -> {
                    host.step(
                        () ->
                            driver.command(
                                new NatDetector.Probed(probe, Optional.ofNullable(claimed))));
                    if (probe.isFresh() || cause != null || !hasVote(probe, claimed)) {
                      dialed.thenAccept(way -> way.close(ErrorCode.NO_ERROR, "it was a probe"));
                    }
                  });
    }

    /** Connections without one would gather, for more and more would be made. */
    private boolean hasVote(NatDetector.Probe probe, Multiaddr claimed) {
      return Port.isOutside(claimed, settings.withPrivate())
          && Port.Kind.of(claimed).equals(Port.Kind.of(probe.dial().address()));
    }

    private void askAgain(Connection way) {
      var unused = ask(way);
    }

    private CompletionStage<Multiaddr> ask(Connection way) {
      return identify
          .apply(way, context.tools().alarms())
          .thenApply(
              claimed -> {
                observed(way, claimed);
                return claimed;
              });
    }

    // STUN servers as observers.

    private void askStun(Multiaddr listener) {
      stunQuestions.values().removeIf(question -> question.listener.equals(listener));
      for (Multiaddr server : settings.stunServers()) {
        var unused =
            StunClient.resolve(context.swarm().names(), server, listener.has(Protocol.IP4))
                .thenAccept(
                    found -> found.ifPresent(at -> askStun(new StunQuestion(listener, at))));
      }
    }

    private void askStun(StunQuestion question) {
      Bytes id = StunMessage.newId(context.tools().random());
      stunQuestions.put(id, question);
      Bytes packet = new StunMessage.Request(id).encoded();
      context
          .swarm()
          .stunPorts()
          .ifPresent(
              stun -> stun.send(Port.numberOf(question.listener), question.server, packet, 0));
    }

    /** On the thread of the socket. A server votes like a connection that has just closed. */
    private void answered(Multiaddr from, Bytes packet) {
      if (StunMessage.read(packet).orElse(null) instanceof StunMessage.Response response) {
        StunQuestion question = stunQuestions.remove(response.id());
        if (question != null) {
          long vote = -1 - Integer.toUnsignedLong(question.hashCode());
          host.step(
              () -> {
                driver.command(
                    new NatDetector.Seen(
                        vote, question.server, question.listener, response.mapped()));
                driver.command(new NatDetector.Closed(vote));
              });
        }
      }
    }
  }
}
