package io.kaiku.nat.dcutr.actor;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.Observer;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.PendingDial;
import io.kaiku.kernel.net.Substream;
import io.kaiku.nat.address.actor.NatSettings;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.carrier.InboundRequests;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Children;
import io.kaiku.node.protocol.MachineActor;
import io.kaiku.node.protocol.MachineShell;
import io.kaiku.node.protocol.PeerFeed;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.ProtocolModule;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.node.swarm.Swarm;
import io.kaiku.reach.Port;
import io.kaiku.reach.dcutr.DcutrMessage;
import io.kaiku.reach.dcutr.DcutrMessage.Connect;
import io.kaiku.reach.dcutr.Punch;
import io.kaiku.reach.dcutr.Upgrades;
import io.kaiku.reach.dcutr.Upgrades.Attempt;
import io.kaiku.reach.dcutr.Upgrades.Command;
import io.kaiku.reach.dcutr.Upgrades.Event;
import io.kaiku.reach.nat.StunMessage;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Hole punching: runs {@link Upgrades}, with a child for each {@link Punch}, and closes relayed
 * connections that a direct one has replaced. One instance serves one peer.
 */
public final class DcutrModule implements ProtocolModule<Command> {
  private static final Logger LOG = LoggerFactory.getLogger(DcutrModule.class);
  private static final Requests.Bounds BOUNDS =
      new Requests.Bounds(10_000, new PeerQuota.Bounds(2, 256));
  private static final int MAX_PUNCHES = 1_024;
  private static final int REMEMBERED = 64;
  private static final int RTT_SAMPLES = 3;

  /** Packets that one punch listens to. */
  private static final int MAX_HEARD = 32;

  /** The longest that anybody waits for a punch. */
  private static final long AWAIT_MS = 20_000;

  /** How often a relayed connection that was replaced is looked at. */
  private static final long RETIRE_MS = 5_000;

  private final NatSettings settings;
  private final Supplier<CompletionStage<List<Port>>> ports;
  private volatile List<Attempt> attempts = List.of();

  /**
   * A module with these settings.
   *
   * @param ports finds out what our ports look like from outside
   */
  public DcutrModule(NatSettings settings, Supplier<CompletionStage<List<Port>>> ports) {
    this.settings = settings;
    this.ports = ports;
  }

  /** The last attempts, the newest first. */
  public List<Attempt> attempts() {
    return attempts;
  }

  @Override
  public String name() {
    return "dcutr";
  }

  @Override
  public List<String> protocols() {
    return List.of(DcutrMessage.ID);
  }

  @Override
  public Behavior<Command> behavior(ProtocolContext context) {
    return MachineActor.<Command, Command, DcutrMessage, Upgrades.Timer, Event>create(
        Command.class,
        context,
        (actor, driver) -> new Shell(new Children(actor, MAX_PUNCHES), context, driver));
  }

  /** A punch under way; {@code heard} counts its packets. */
  private record Child(PeerId peer, ActorRef<Punch.Command> actor, AtomicInteger heard) {}

  private final class Shell
      implements MachineShell<Command, Command, DcutrMessage, Upgrades.Timer, Event> {
    private final Children children;
    private final ProtocolContext context;
    private final Swarm swarm;
    private final MachineActor.Driver<Command> driver;
    private final Upgrades machine;
    private final Conversations carrier = new Conversations(this::peersChanged);

    /** By our token. */
    private final Map<Bytes, Child> punches = new ConcurrentHashMap<>();

    /** Peers with a relayed connection, and those of them whose direct one is being proved. */
    private final Set<PeerId> relayed = new HashSet<>();

    private final Set<PeerId> retiring = new HashSet<>();
    private final Map<PeerId, CompletableFuture<Void>> awaited = new HashMap<>();
    private PeerFeed feed = PeerFeed.NONE;
    private Runnable deaf = () -> {};

    @SuppressWarnings("NullAway.Init") // started comes first
    private Carrier.Host<DcutrMessage> host;

    Shell(Children children, ProtocolContext context, MachineActor.Driver<Command> driver) {
      this.children = children;
      this.context = context;
      this.swarm = context.swarm();
      this.driver = driver;
      var rules =
          new Upgrades.Rules(
              swarm.limitsHops() ? settings.openerHops() : 0, settings.withPrivate());
      this.machine =
          new Upgrades(context.localPeer(), rules, swarm.beliefs(), context.tools().random());
    }

    @Override
    public Upgrades machine() {
      return machine;
    }

    @Override
    public Carrier<DcutrMessage> carrier() {
      return carrier;
    }

    @Override
    public List<String> protocols() {
      return List.of(DcutrMessage.ID);
    }

    @Override
    public void started(Carrier.Host<DcutrMessage> actor) {
      host = actor;
      feed = swarm.feed(() -> host.step(this::peersChanged));
      swarm.stunPorts().ifPresent(stun -> deaf = stun.receive(this::heard));
      swarm.upgradesBy(this::await);
    }

    @Override
    public void stopped() {
      swarm.upgradesBy(CompletableFuture::completedFuture);
      awaited.values().forEach(over -> over.complete(null));
      feed.close();
      deaf.run();
    }

    @Override
    public void asked(Command command) {
      driver.command(command);
    }

    @Override
    public void emitted(Event event) {
      switch (event) {
        case Upgrades.Look(PeerId peer) ->
            ports.get().thenAccept(ours -> later(new Upgrades.Looked(peer, ours)));
        case Upgrades.Begin begin -> begin(begin);
        case Upgrades.Tell(PeerId peer, Punch.Command command) -> tell(peer, command);
        case Upgrades.DialKnown(PeerId peer, boolean near) -> dialKnown(peer, near);
        case Attempt attempt -> report(attempt);
      }
    }

    private void later(Command command) {
      host.step(() -> driver.command(command));
    }

    // Connections.

    private void peersChanged() {
      for (PeerState state : feed.drain()) {
        boolean has = state.connections().stream().anyMatch(Connection::relayed);
        boolean had = has ? !relayed.add(state.peer()) : relayed.remove(state.peer());
        if (has || had) {
          changed(state, had);
        }
      }
    }

    private void changed(PeerState state, boolean known) {
      PeerId peer = state.peer();
      if (state.left().isPresent() || !state.connected()) {
        driver.command(new Upgrades.Gone(peer));
      }
      if (!state.connected()) {
        return;
      }
      Connection best = state.connections().getFirst();
      if (best.relayed()) {
        boolean called =
            state.connections().stream().anyMatch(way -> way.direction() == Direction.INBOUND);
        boolean speaks = !state.identified() || state.protocols().contains(DcutrMessage.ID);
        driver.command(new Upgrades.Relayed(peer, called, speaks));
        measure(best, known ? 0 : RTT_SAMPLES);
      } else {
        driver.command(new Upgrades.Direct(peer, best.remoteAddress()));
      }
      if (state.connections().size() > 1 && retiring.add(peer)) {
        host.stepLater(RETIRE_MS, () -> retire(peer));
      }
    }

    private void measure(Connection way, int samples) {
      if (samples > 0) {
        way.ping()
            .thenAccept(
                rtt -> {
                  later(new Upgrades.Measured(way.remotePeer(), rtt.toMillis()));
                  measure(way, samples - 1);
                });
      }
    }

    /**
     * A relayed connection goes when nothing is open on it, and a better one answers a ping. Of two
     * circuits, which each side may rank in its own way, the peer with the lower id chooses.
     */
    private void retire(PeerId peer) {
      List<Connection> ways = swarm.peer(peer).map(PeerState::connections).orElse(List.of());
      if (ways.size() < 2
          || !ways.getLast().relayed()
          || (ways.getFirst().relayed() && context.localPeer().compareTo(peer) > 0)) {
        retiring.remove(peer);
        return;
      }
      boolean punching = machine.isUnderWay(peer);
      ways.getFirst()
          .ping()
          .thenRun(
              () ->
                  ways.stream()
                      .skip(1)
                      .filter(
                          way -> !punching && way.relayed() && way.stats().substreamsOpen() == 0)
                      .forEach(
                          way -> way.close(ErrorCode.SUPPLANTED, "a better connection took over")));
      host.stepLater(RETIRE_MS, () -> retire(peer));
    }

    /** After a round trip, by which time identify has brought the addresses. */
    private void dialKnown(PeerId peer, boolean near) {
      for (PeerState state : swarm.peer(peer).stream().toList()) {
        state
            .connections()
            .getFirst()
            .ping()
            .thenCompose(rtt -> context.peerstore().ask((store, now) -> store.addresses(peer, now)))
            .thenAccept(
                known -> {
                  if (near
                      || known.stream()
                          .anyMatch(
                              at ->
                                  at.scope() == AddressScope.PUBLIC
                                      || at.scope() == AddressScope.NAME)) {
                    var unused = swarm.dialDirect(peer);
                  }
                });
      }
    }

    // Those who wait for a punch.

    private CompletionStage<?> await(PeerId peer) {
      CompletableFuture<PeerId> over = new CompletableFuture<>();
      host.step(
          () -> {
            peersChanged();
            var unused =
                awaited
                    .computeIfAbsent(peer, first -> new CompletableFuture<>())
                    .thenRun(() -> over.complete(peer));
            release();
          });
      return over.completeOnTimeout(peer, AWAIT_MS, TimeUnit.MILLISECONDS);
    }

    @Override
    public Observer<Command, DcutrMessage, Upgrades.Timer, Event> observer() {
      return (in, effects, nowMs) -> {
        if (!awaited.isEmpty()) {
          host.step(this::release);
        }
      };
    }

    private void release() {
      awaited
          .entrySet()
          .removeIf(each -> !machine.isUnderWay(each.getKey()) && each.getValue().complete(null));
    }

    // Punches.

    private void begin(Upgrades.Begin begin) {
      PeerId peer = begin.plan().peer();
      List<PendingDial> dials = new ArrayList<>();
      children
          .task(
              "upgrade-" + peer,
              () ->
                  MachineActor.child(
                      Punch.Command.class,
                      context,
                      () -> new Punch(begin.plan()),
                      event -> perform(event, begin.theirs(), dials)),
              cause -> dials.forEach(PendingDial::cancel))
          .ifPresent(
              child -> {
                punches.put(begin.ours(), new Child(peer, child, new AtomicInteger()));
                child.tell(new Punch.Open());
              });
    }

    private void tell(PeerId peer, Punch.Command command) {
      if (command instanceof Punch.Stop) {
        punches.values().removeIf(child -> child.peer.equals(peer));
        children.retire("upgrade-" + peer, command);
      } else {
        punches.values().stream()
            .filter(child -> child.peer.equals(peer))
            .forEach(child -> child.actor.tell(command));
      }
    }

    /** In the child; returns whether it goes on. */
    private boolean perform(Punch.Event event, Bytes token, List<PendingDial> dials) {
      switch (event) {
        case Punch.Dialing(Dial dial) -> dials.add(swarm.dial(dial));
        case Punch.Packet(
                PeerId peer,
                int fromPort,
                Multiaddr to,
                boolean introduction,
                int hops) -> {
          StunMessage message =
              introduction
                  ? new StunMessage.Request(token)
                  : new StunMessage.Response(token, to, Optional.empty());
          swarm
              .stunPorts()
              .filter(stun -> swarm.mayDial(to, peer))
              .ifPresent(stun -> stun.send(fromPort, to, message.encoded(), hops));
        }
        case Punch.Over() -> dials.forEach(PendingDial::cancel);
      }
      return !(event instanceof Punch.Over);
    }

    /** On the thread of the socket. */
    private void heard(Multiaddr from, Bytes packet) {
      StunMessage.read(packet)
          .ifPresent(
              message -> {
                Child child = punches.get(message.id());
                if (child != null && child.heard.incrementAndGet() <= MAX_HEARD) {
                  child.actor.tell(new Punch.Heard(from, message instanceof StunMessage.Request));
                }
              });
    }

    private void report(Attempt attempt) {
      attempts = Stream.concat(Stream.of(attempt), attempts.stream()).limit(REMEMBERED).toList();
      String name = "punch." + attempt.outcome().name().toLowerCase(Locale.ROOT);
      context.tools().counters().count(name);
      if (attempt.outcome() == Upgrades.Outcome.DIRECT) {
        LOG.info("{}", attempt);
      } else {
        context.tools().log().warn(name, attempt.peer(), attempt::toString);
      }
    }
  }

  /** Carries CONNECT, CONNECT and SYNC on one substream of a relayed connection. */
  private static final class Conversations implements Carrier<DcutrMessage> {
    private final Runnable catchUp;

    /** Ours that were answered, and may end in SYNC. */
    private final Map<PeerId, FramedStream> answered = new ConcurrentHashMap<>();

    @SuppressWarnings("NullAway.Init") // start comes first
    private Host<DcutrMessage> host;

    @SuppressWarnings("NullAway.Init") // start comes first
    private InboundRequests<DcutrMessage> questions;

    private Registration served = () -> {};

    /** {@code catchUp} tells the machine of connections, before it hears what came over them. */
    Conversations(Runnable catchUp) {
      this.catchUp = catchUp;
    }

    @Override
    public void start(Host<DcutrMessage> actor) {
      host = actor;
      questions = new InboundRequests<>(host, BOUNDS, DcutrMessage.MAX_BYTES, this::question);
      served = host.context().swarm().handle(List.of(DcutrMessage.ID), questions::serve);
    }

    @Override
    public void stop() {
      served.close();
      questions.stop();
    }

    private DcutrMessage question(Substream substream, Bytes bytes) throws MalformedException {
      if (!substream.connection().relayed()) {
        throw new MalformedException("a punch is agreed on over a relay");
      }
      Connect connect = read(Connect.class, bytes);
      host.step(catchUp);
      return connect;
    }

    @Override
    public void reply(long question, DcutrMessage answer) {
      questions
          .take(question)
          .ifPresent(
              opening -> {
                var unused = questions.endLater(opening);
                opening.write(answer.encoded());
                PeerId peer = opening.connection().remotePeer();
                opening
                    .read(bytes -> read(DcutrMessage.Sync.class, bytes))
                    .thenAccept(sync -> host.received(peer, sync, () -> finish(opening)));
              });
    }

    @Override
    public CompletionStage<DcutrMessage> ask(PeerId to, DcutrMessage question) {
      return host.context().swarm().peer(to).stream()
          .flatMap(state -> state.connections().stream())
          .filter(way -> way.relayed() && way.direction() == Direction.INBOUND)
          .findFirst()
          .map(way -> way.openKnown(DcutrMessage.ID))
          .orElseGet(() -> CompletableFuture.failedFuture(new SwarmException.NotConnected(to)))
          .thenCompose(
              substream -> {
                FramedStream opening = new FramedStream(substream, DcutrMessage.MAX_BYTES);
                var unused = questions.endLater(opening);
                answered.put(to, opening);
                opening.closed().thenRun(() -> answered.remove(to, opening));
                opening.write(question.encoded());
                return opening.read(bytes -> read(Connect.class, bytes));
              });
    }

    @Override
    public void send(PeerId to, DcutrMessage sync) {
      FramedStream opening = answered.remove(to);
      if (opening != null) {
        opening.write(sync.encoded());
        finish(opening);
      }
    }

    /** Reads on, for the end of the other side. */
    private static void finish(FramedStream opening) {
      opening.outbound().onComplete();
      var unused = opening.read();
    }

    private static <M extends DcutrMessage> M read(Class<M> expected, Bytes bytes)
        throws MalformedException {
      DcutrMessage message = DcutrMessage.decode(bytes);
      if (!expected.isInstance(message)) {
        throw new MalformedException("expected " + expected.getSimpleName() + " of DCUtR");
      }
      return expected.cast(message);
    }
  }
}
