package io.kaiku.persona;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.belief.Odds;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.PeerBuilder;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.spi.ApiStages;
import io.kaiku.swarm.dial.DialPlan;
import io.kaiku.swarm.dial.DialPolicy;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts and stops the short-lived peers of a persona, and rotates its transport identity.
 * Thread-safe. The methods that start a peer block.
 */
final class Endpoints {
  private static final Logger LOG = LoggerFactory.getLogger(Endpoints.class);
  private static final long ROTATION_MS = Duration.ofDays(1).toMillis();
  private static final long ROTATION_RETRY_MS = 10_000;

  /** How long a replaced transport identity keeps serving its calls. */
  private static final long DRAIN_MS = Duration.ofMinutes(10).toMillis();

  private static final int MAX_DRAINING = 4;
  private static final int MAX_FRESH_DOORS = 16;
  private static final int MAX_DOORS_FOR_STRANGERS = 4;
  private static final long RESERVATION_TIMEOUT_MS = 10_000;

  /**
   * One transport identity. As its dial policy, it allows dials only from the network on which it
   * has started, and until it is replaced.
   */
  private final class Transport implements DialPolicy {
    final List<Registration> untilReplaced = new ArrayList<>();
    final AtomicBoolean isDue = new AtomicBoolean();
    final Endpoint endpoint;
    private final List<Multiaddr> home;
    volatile boolean isRetired;
    private volatile boolean isStarted;
    private volatile boolean hasMoved;

    Transport() {
      endpoint = start(factory.transportIdentity().dialPolicy(this));
      home = endpoint.self().listenAddresses();
      isStarted = true;
    }

    boolean isHome() {
      if (!home.containsAll(endpoint.self().listenAddresses())) {
        hasMoved = true;
      }
      return !hasMoved;
    }

    @Override
    public List<DialPlan.Step> rank(Map<Multiaddr, Odds> candidates) {
      return !isStarted || (!isRetired && isHome()) ? DialPolicy.super.rank(candidates) : List.of();
    }
  }

  private final PeerFactory factory;
  private final Endpoint anchor;
  private final Alarms alarms;
  private final Consumer<Endpoint> serve;
  private final Function<Peer, List<Registration>> joinChannels;
  private final Set<Endpoint> running = ConcurrentHashMap.newKeySet();
  private final Semaphore doorsForContacts =
      new Semaphore(MAX_FRESH_DOORS - MAX_DOORS_FOR_STRANGERS);
  private final Semaphore doorsForStrangers = new Semaphore(MAX_DOORS_FOR_STRANGERS);
  private final ReentrantLock rotation = new ReentrantLock();
  private final Deque<Endpoint> draining = new ArrayDeque<>();
  private volatile @Nullable Transport current;
  private volatile boolean closed;

  /**
   * Creates an instance that has no transport identity before the first {@link #rotate}.
   *
   * @param anchor the peer whose actor system and timers are used
   * @param serve prepares each peer that can be disclosed in a call
   * @param joinChannels connects a transport identity to the channels that need one
   */
  Endpoints(
      PeerFactory factory,
      Endpoint anchor,
      Consumer<Endpoint> serve,
      Function<Peer, List<Registration>> joinChannels) {
    this.factory = factory;
    this.anchor = anchor;
    this.alarms = anchor.tools().alarms();
    this.serve = serve;
    this.joinChannels = joinChannels;
  }

  Peer transport() {
    return Objects.requireNonNull(current).endpoint.peer();
  }

  /** Returns the peer for one side of a call, which the caller must release. */
  Endpoint acquire(Disclose disclose, boolean isForStranger) {
    if (!disclose.equals(Disclose.DIRECT)) {
      return freshDoor(isForStranger ? doorsForStrangers : doorsForContacts);
    }
    rotation.lock();
    try {
      if (!closed && !Objects.requireNonNull(current).isHome()) {
        rotate();
      }
      Endpoint endpoint = Objects.requireNonNull(current).endpoint;
      if (closed || !endpoint.retain()) {
        throw new KaikuException.Stopped("the call");
      }
      return endpoint;
    } finally {
      rotation.unlock();
    }
  }

  /** Starts a peer that sends one call's messages to a door. The caller must release it. */
  Endpoint visitor(List<Multiaddr> relays) {
    return start(factory.behind(relays));
  }

  /** Starts a peer that only dials, in order to publish one message. The caller must release it. */
  Endpoint courier(UnaryOperator<PeerBuilder> settings) {
    return start(settings.apply(factory.courier()));
  }

  private Endpoint freshDoor(Semaphore freshDoors) {
    if (factory.doorRelays().isEmpty()) {
      throw new KaikuException.Misconfigured(
          "doors", "Disclose.RELAYED needs a relay", "set one with PersonaBuilder.doors");
    }
    if (!freshDoors.tryAcquire()) {
      throw new KaikuException.Misconfigured(
          "doors", "too many calls with Disclose.RELAYED are open", "close some of them");
    }
    Endpoint door;
    try {
      door = start(factory.door());
    } catch (RuntimeException e) {
      freshDoors.release();
      throw e;
    }
    var unused = door.peer().stopped().whenComplete((done, failure) -> freshDoors.release());
    serve.accept(door);
    if (!awaitReservation(door)) {
      door.release();
      throw new KaikuException.Unreachable(
          "the relay of a door",
          new IOException("no reservation within " + RESERVATION_TIMEOUT_MS + " ms"));
    }
    return door;
  }

  /** Waits for a limited time, and returns whether a peer has a reservation with a relay. */
  static boolean awaitReservation(Endpoint door) {
    CompletableFuture<Boolean> reserved = new CompletableFuture<>();
    Runnable check =
        () -> {
          if (!door.self().relayed().isEmpty()) {
            reserved.complete(true);
          }
        };
    var listener = door.self().onChange(check);
    check.run();
    boolean result =
        reserved.completeOnTimeout(false, RESERVATION_TIMEOUT_MS, TimeUnit.MILLISECONDS).join();
    listener.close();
    return result;
  }

  private Endpoint start(PeerBuilder builder) {
    var endpoint = new Endpoint(builder.system(anchor.peer().system()).startBlocking());
    running.add(endpoint);
    var unused =
        endpoint.peer().stopped().whenComplete((done, failure) -> running.remove(endpoint));
    if (closed) {
      endpoint.release();
      throw new KaikuException.Stopped("starting a peer of the persona");
    }
    return endpoint;
  }

  /**
   * Starts a new transport identity. The old one stops when its calls have ended, or its time is
   * up.
   */
  void rotate() {
    rotation.lock();
    try {
      Transport old = current;
      if (old != null && !old.isHome()) {
        leaveNetwork(old);
      }
      current = startTransport(old);
      if (old != null) {
        retire(old);
      }
    } finally {
      rotation.unlock();
    }
  }

  /**
   * Stops the identities of the previous network at once, because any packet links them to the new
   * one.
   */
  private void leaveNetwork(Transport old) {
    List<Endpoint> stale = Stream.concat(Stream.of(old.endpoint), draining.stream()).toList();
    for (Endpoint endpoint : stale) {
      // A graceful stop would ping each connection first.
      endpoint
          .swarm()
          .peers()
          .forEach(state -> endpoint.peer().disconnect(state.peer(), ErrorCode.SHUTDOWN));
      var unused = endpoint.peer().stop();
    }
    Stream.concat(Stream.of(anchor), running.stream())
        .filter(door -> !stale.contains(door))
        .forEach(door -> door.peer().networkChanged());
  }

  private Transport startTransport(@Nullable Transport old) {
    Transport transport = listen(old);
    serve.accept(transport.endpoint);
    transport.untilReplaced.addAll(joinChannels.apply(transport.endpoint.peer()));
    transport.untilReplaced.add(alarms.in(ROTATION_MS, () -> rotateOnce(transport))::close);
    transport.untilReplaced.add(transport.endpoint.self().onChange(this::checkNetwork)::close);
    return transport;
  }

  /** A fixed port cannot be shared, so its old user stops without serving its calls. */
  private Transport listen(@Nullable Transport old) {
    try {
      return new Transport();
    } catch (KaikuException.ListenFailed portInUse) {
      if (old == null) {
        throw portInUse;
      }
      ApiStages.join(old.endpoint.peer().stop());
      return new Transport();
    }
  }

  /**
   * Replaces the transport identity if the host has an address that it did not have. Does not
   * block.
   */
  void checkNetwork() {
    Transport transport = current;
    if (transport != null && !transport.isHome()) {
      rotateOnce(transport);
    }
  }

  private void rotateOnce(Transport old) {
    if (old.isDue.compareAndSet(false, true)) {
      rotateInBackground(old);
    }
  }

  private void rotateInBackground(Transport old) {
    ApiStages.runCallback(
        () -> {
          rotation.lock();
          try {
            if (!closed && old.equals(current)) {
              rotate();
            }
          } catch (KaikuException e) {
            LOG.warn("the transport identity was not replaced; retrying: {}", e.getMessage());
            var unused = alarms.in(ROTATION_RETRY_MS, () -> rotateInBackground(old));
          } finally {
            rotation.unlock();
          }
        });
  }

  private void retire(Transport old) {
    Peer peer = old.endpoint.peer();
    old.isRetired = true;
    old.untilReplaced.forEach(Registration::close);
    peer.seeds();
    draining.removeIf(endpoint -> !running.contains(endpoint));
    if (draining.size() == MAX_DRAINING) {
      var unused = draining.remove().peer().stop();
    }
    draining.add(old.endpoint);
    var deadline = alarms.in(DRAIN_MS, () -> ApiStages.runCallback(peer::close));
    var unused = peer.stopped().whenComplete((done, failure) -> deadline.close());
    old.endpoint.release();
  }

  /** Stops all peers, and blocks until they have stopped. */
  void close() {
    closed = true;
    rotation.lock();
    try {
      Optional.ofNullable(current)
          .ifPresent(last -> last.untilReplaced.forEach(Registration::close));
    } finally {
      rotation.unlock();
    }
    running.stream().map(endpoint -> endpoint.peer().stop()).toList().forEach(ApiStages::join);
  }
}
