package io.kaiku.persona;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.Slot;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.persona.actor.SignallingModule;
import io.kaiku.persona.core.ChannelRoute;
import io.kaiku.persona.core.PersonaKeys;
import io.kaiku.persona.core.SignalCommand;
import io.kaiku.persona.core.SignalEvent;
import io.kaiku.persona.core.Signalling;
import io.kaiku.persona.core.SignedCard;
import io.kaiku.persona.core.SignedOffer;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Connects the {@link Signalling} actor of a persona to its channels, to the threads that set up
 * its calls, and to the application's callbacks. Thread-safe.
 *
 * <p>The actor runs in the peer of the card's door, which is the only one that lives as long as the
 * persona. If the card has no door, that peer has no connection.
 */
final class Switchboard implements SignallingModule.Listener {
  private static final Logger LOG = LoggerFactory.getLogger(Switchboard.class);

  /**
   * How long a call waits for the first policy, which the application can set only after the start.
   */
  private static final long FIRST_POLICY_MS = 2_000;

  /**
   * The pause before the second hole punch. The last dial of the first has ended 11 s earlier, and
   * a NAT remembers an unexpected UDP packet for 30 s.
   */
  private static final long RETRY_DELAY_MS = 20_000;

  /** The time in which the seeds report the external address of a persona that has just started. */
  private static final long WARM_UP_MS = 3_000;

  private static final long IDLE_SWEEP_MS = 60_000;

  private record Requester(PeerId persona, String service) implements Caller {}

  private final PeerFactory factory;
  private final ContactBook book;
  private final Map<String, ChannelDriver> channels = new LinkedHashMap<>();
  private final SignallingModule module;
  private final Map<Bytes, CallSetup> setups = new ConcurrentHashMap<>();

  private final Map<PeerId, CallSetup> awaitingDoor = new ConcurrentHashMap<>();

  /** The senders of the calls that this persona makes through doors. */
  private final Map<Bytes, Consumer<Bytes>> visits = new ConcurrentHashMap<>();

  private final OfferRegistry offers = new OfferRegistry(this::tell);
  private final LogThrottle failureLog = new LogThrottle();
  private final CountDownLatch hasPolicy = new CountDownLatch(1);
  private final CountDownLatch closing = new CountDownLatch(1);
  private final CompletableFuture<Boolean> warm = new CompletableFuture<>();
  private final Endpoint door;
  private final Slot<SignalCommand> actor;
  private final CallTable table;
  private final Endpoints endpoints;
  private volatile Function<Caller, Disclose> policy = caller -> Disclose.NOTHING;
  private volatile @Nullable Consumer<SignalCommand> machine;
  private volatile boolean closed;

  /** Starts the door and the actor, which stay idle until {@link #open}. Blocks. */
  Switchboard(
      PersonaKeys keys,
      ContactBook book,
      List<ChannelDriver> drivers,
      PeerFactory factory,
      Consumer<PeerBuilder> system) {
    this.factory = factory;
    this.book = book;
    drivers.forEach(driver -> channels.put(driver.route().channel(), driver));
    module = new SignallingModule(keys, persona -> book.card(persona).isPresent(), this);
    PeerBuilder builder = factory.door().identity(keys.door()).protocol(module);
    system.accept(builder);
    door = new Endpoint(builder.startBlocking());
    actor = door.peer().protocol(module);
    table = new CallTable(door, () -> endpoints().checkNetwork());
    endpoints = new Endpoints(factory, door, table::serve, this::joinTopics);
  }

  /** Starts the first transport identity, and begins to receive. Blocks. */
  void open() {
    channels.values().forEach(ChannelDriver::claim);
    channels.values().forEach(channel -> channel.publishThrough(endpoints));
    endpoints.rotate();
    var unusedTimer = warm.completeOnTimeout(true, WARM_UP_MS, TimeUnit.MILLISECONDS);
    channels.values().forEach(channel -> channel.subscribe(this::deliver, door.tools().alarms()));
    DoorMessages.receive(door, this::deliver);
    sweepIdleLinks();
    if (!factory.doorRelays().isEmpty() && !Endpoints.awaitReservation(door)) {
      LOG.warn("the door has no reservation yet with {}; it keeps trying", factory.doorRelays());
    }
    var unused = door.peer().stopped().whenComplete((done, failure) -> interruptCalls(true));
  }

  private void sweepIdleLinks() {
    if (!closed) {
      table.closeIdleLinks();
      var unused = door.tools().alarms().in(IDLE_SWEEP_MS, this::sweepIdleLinks);
    }
  }

  private List<Registration> joinTopics(Peer transport) {
    return channels.values().stream()
        .map(channel -> channel.attach(transport, this::deliver, this::tell))
        .toList();
  }

  Endpoints endpoints() {
    return endpoints;
  }

  CallTable calls() {
    return table;
  }

  OfferRegistry offers() {
    return offers;
  }

  Peer doorPeer() {
    return door.peer();
  }

  List<ChannelRoute> routes() {
    return channels.values().stream().map(ChannelDriver::route).toList();
  }

  /**
   * Returns the channels for offers, which are repeated, and so go to a durable channel only if
   * there is no other.
   */
  List<ChannelRoute> offerRoutes() {
    List<ChannelRoute> live = routes().stream().filter(route -> !route.isStored()).toList();
    return live.isEmpty() ? routes() : live;
  }

  boolean isSettingUpCalls() {
    return !setups.isEmpty();
  }

  void setPolicy(Function<Caller, Disclose> newPolicy) {
    policy = newPolicy;
    hasPolicy.countDown();
  }

  private void tell(SignalCommand command) {
    Consumer<SignalCommand> latest = machine;
    if (latest == null) {
      actor.tell(command);
    } else {
      latest.accept(command);
    }
  }

  private void deliver(ChannelRoute route, Bytes message) {
    if (!module.deliver(actor, route, message)) {
      door.peer().counters("persona_channels").count("dropped");
    }
  }

  // The output of the actor

  @Override
  public void onStart(Consumer<SignalCommand> started) {
    machine = started;

    interruptCalls(false);
    offers.republish();
  }

  private void interruptCalls(boolean forGood) {
    if (forGood) {
      closed = true;
      closing.countDown();
    }
    setups.forEach(
        (id, setup) -> setup.onEvent(new SignalEvent.Failed(id, SignalEvent.Failure.INTERRUPTED)));
  }

  @Override
  public void onEvent(SignalEvent event) {
    switch (event) {
      case SignalEvent.Publish publish -> publish(publish);
      case SignalEvent.Offered(SignedOffer offer) -> offers.onOffer(offer);
      case SignalEvent.Requested request -> {
        CallSetup setup = newSetup(request.call(), request.route());
        ApiStages.runCallback(() -> answer(request, setup));
      }
      case SignalEvent.Progress progress ->
          Optional.ofNullable(setups.get(progress.call()))
              .ifPresent(setup -> setup.onEvent(progress));
      case SignalEvent.Dropped counted -> {}
    }
  }

  private void publish(SignalEvent.Publish publish) {
    ChannelDriver channel = channels.get(publish.route().channel());
    Optional<PeerId> visitor = publish.route().neighbour();
    if (channel != null) {
      channel.publish(publish.message());
    } else if (visitor.isPresent()) {
      DoorMessages.send(door, visitor.get(), publish.message());
    } else {
      visits.getOrDefault(publish.call(), late -> {}).accept(publish.message());
    }
  }

  private CallSetup newSetup(Bytes id, ChannelRoute route) {
    var setup = new CallSetup(id, route, this::tell, endpoints, table);
    setups.put(id, setup);
    if (closed) {
      interruptCalls(true);
    }
    return setup;
  }

  // Inbound calls

  private void answer(SignalEvent.Requested request, CallSetup setup) {
    var caller = new Requester(request.persona(), request.service());
    try (setup) {
      if (request.route().isStored()) {
        var unused = warm.join();
      }
      boolean isStranger = !book.knows(caller);
      Disclose disclose =
          table.hasRoom(caller.persona, isStranger)
              ? decide(caller, request.route())
              : Disclose.NOTHING;
      // A door is started before the caller has confirmed, so each caller gets one at a time.
      if (disclose.equals(Disclose.DIRECT)
          || (disclose.equals(Disclose.RELAYED)
              && awaitingDoor.putIfAbsent(caller.persona, setup) == null)) {
        setup.answer(table.inbound(caller.persona, caller.service), disclose, isStranger);
      }
    } catch (CallSetup.FailedException e) {
      LOG.debug("a call from {} has failed: {}", caller.persona, e.getMessage());
    } catch (KaikuException e) {
      warn("a call was not answered", e);
    } finally {
      setups.remove(request.call());
      awaitingDoor.remove(caller.persona, setup);
    }
  }

  /** Runs the application's policy, and interrupts it when the caller has given up. */
  private Disclose decide(Caller caller, ChannelRoute route) {
    long timeoutMs = route.timeoutMs();
    // A stored request arrives while the persona is still starting.
    long firstPolicyMs = route.isStored() ? timeoutMs - FIRST_POLICY_MS : FIRST_POLICY_MS;
    var decision =
        new FutureTask<>(
            () -> {
              var unused = hasPolicy.await(firstPolicyMs, TimeUnit.MILLISECONDS);
              return Objects.requireNonNull(policy.apply(caller), "the policy has returned null");
            });
    ApiStages.runCallback(decision);
    try {
      return decision.get(timeoutMs, TimeUnit.MILLISECONDS);
    } catch (ExecutionException | TimeoutException e) {
      warn("the policy for calls has failed or timed out, so the call is refused", e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    decision.cancel(true);
    return Disclose.NOTHING;
  }

  /** Logs at a limited rate, because a remote persona can cause these failures at will. */
  private void warn(String problem, Exception cause) {
    if (!closed && failureLog.isDue()) {
      LOG.warn(problem, cause);
    }
  }

  // Outbound calls

  /** Makes a call, and blocks until it is connected. */
  Call call(SignedCard callee, String service, Disclose disclose) {
    CallTable.Handle call =
        table.outbound(callee.id(), service, again -> signal(again, callee, disclose));
    try {
      signal(call, callee, disclose);
      return call;
    } catch (RuntimeException e) {
      call.close();
      throw e;
    }
  }

  /**
   * Calls on each channel of a card that this persona has too, then at its door, and last on
   * durable channels, until one is answered.
   */
  private void signal(CallTable.Handle call, SignedCard callee, Disclose disclose) {
    List<ChannelRoute> routes = new ArrayList<>(routes());
    routes.removeIf(route -> !callee.content().channels().contains(route.channel()));
    List<Multiaddr> doors = usableDoors(callee, disclose);
    if (!doors.isEmpty()) {
      routes.add(DoorMessages.ROUTE);
    }
    routes.sort(Comparator.comparing(ChannelRoute::isStored));
    for (ChannelRoute route : routes) {
      try {
        if (!attempt(call, callee, disclose, route, doors, true)) {
          awaitRetry();
          attempt(call, callee, disclose, route, doors, false);
        }
        return;
      } catch (CallSetup.FailedException e) {
        if (closed) {
          throw new KaikuException.Stopped("the call");
        }
        if (e.failure != SignalEvent.Failure.UNANSWERED || route.equals(routes.getLast())) {
          throw new KaikuException.Unreachable("the persona " + new Card(callee), e);
        }
      }
    }
    throw new KaikuException.Misconfigured(
        "channel",
        "this persona has none of the channels "
            + callee.content().channels()
            + " of "
            + new Card(callee)
            + ", whose card has no usable door",
        "add one of these channels; with Disclose.RELAYED, a door must be at one of your own"
            + " relays");
  }

  /**
   * Sets up a call with new one-time keys.
   *
   * @return false if {@code mayRetry} and a promising hole punch has failed
   */
  private boolean attempt(
      CallTable.Handle call,
      SignedCard callee,
      Disclose disclose,
      ChannelRoute route,
      List<Multiaddr> doors,
      boolean mayRetry)
      throws CallSetup.FailedException {
    Bytes id = Bytes.utf8(UUID.randomUUID().toString());
    Registration visit = route.equals(DoorMessages.ROUTE) ? visit(id, doors) : () -> {};
    CallSetup setup = newSetup(id, route);
    try (visit;
        setup) {
      setup.call(call, callee, disclose);
      return true;
    } catch (CallSetup.FailedException e) {
      if (mayRetry && e.failure == SignalEvent.Failure.NOT_CONNECTED && setup.hasPunched()) {
        return false;
      }
      throw e;
    } finally {
      setups.remove(id);
    }
  }

  private void awaitRetry() {
    try {
      if (!closing.await(RETRY_DELAY_MS, TimeUnit.MILLISECONDS)) {
        return;
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    throw new KaikuException.Stopped("the call");
  }

  /**
   * A caller that hides its address contacts only its own relays, because the callee may own the
   * others.
   */
  private List<Multiaddr> usableDoors(SignedCard callee, Disclose disclose) {
    List<Multiaddr> named = callee.content().doors();
    if (disclose.equals(Disclose.DIRECT)) {
      return named;
    }
    List<Multiaddr> usable = new ArrayList<>();
    for (Multiaddr address : named) {
      factory.doorRelays().stream()
          .filter(relay -> relay.peerId().equals(RelaysOnly.relayOf(address).peerId()))
          .forEach(relay -> usable.add(RelaysOnly.circuit(relay, address.peerId().orElseThrow())));
    }
    return usable;
  }

  /** Carries the messages of a call to a door, with an identity that is used for nothing else. */
  private Registration visit(Bytes call, List<Multiaddr> doors) {
    PeerId remote = doors.getFirst().peerId().orElseThrow();
    Endpoint visitor = endpoints.visitor(doors.stream().map(RelaysOnly::relayOf).toList());
    DoorMessages.receive(
        visitor,
        (route, message) -> {
          if (route.neighbour().equals(Optional.of(remote))) {
            deliver(route, message);
          }
        });
    visits.put(
        call,
        message -> {
          var unused =
              visitor
                  .swarm()
                  .dial(remote)
                  .thenRun(() -> DoorMessages.send(visitor, remote, message));
        });
    return () -> {
      visits.remove(call);
      visitor.release();
    };
  }

  /** Stops everything, and blocks until it has stopped. */
  void close() {
    interruptCalls(true);
    channels.values().forEach(ChannelDriver::close);
    table.close();
    endpoints.close();
    door.peer().close();
  }
}
