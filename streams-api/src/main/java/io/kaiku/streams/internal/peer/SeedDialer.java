package io.kaiku.streams.internal.peer;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.swarm.dial.DialFailure;
import io.kaiku.swarm.peers.DialableAddresses;
import io.kaiku.swarm.peers.KnownAddress;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Provenance;
import java.io.IOException;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a peer connected to its seeds (bootstrap peers). It dials each seed with exponential
 * back-off, and redials it when the connection closes. If an address has no peer ID, the seed is
 * the peer that authenticates there.
 *
 * <p>Such an address may lead to several peers, through DNS or a load balancer, and those may have
 * formed separate clusters. It is therefore probed again while the seed is connected.
 */
public final class SeedDialer implements PubSub.Isolation {

  private static final Logger LOG = LoggerFactory.getLogger(SeedDialer.class);

  /** The maximum number of unknown addresses behind one DNS name that are dialed in one check. */
  private static final int MAX_UNKNOWN_ADDRESSES = 8;

  /** The longest interval between two probes of a connected seed, in checks. */
  private static final int MAX_PROBE_INTERVAL = 32;

  /** How long a redundant probe connection stays open, so that identify can finish on it. */
  private static final long PROBE_LINGER_MS = 2_000;

  private final PeerHandle peer;
  private final StreamsConfig config;
  private final Listener listener;
  private final List<Seed> seeds = new CopyOnWriteArrayList<>();
  private final CompletableFuture<PeerId> first = new CompletableFuture<>();
  private volatile @Nullable Throwable lastFailure;
  private boolean stopped;

  /** Receives the seeds whenever they may have changed. It must not block. */
  interface Listener {
    /**
     * @param hasSeeds whether any other peer is configured as a seed
     * @param identified the peers that were last found at the seeds' addresses
     */
    void seedsChanged(boolean hasSeeds, Set<PeerId> identified);
  }

  private SeedDialer(PeerHandle peer, StreamsConfig config, Listener listener) {
    this.listener = listener;
    this.peer = peer;
    this.config = config;
  }

  /** Starts dialing the seeds, each given as its alternative addresses. */
  static SeedDialer start(
      PeerHandle peer,
      StreamsConfig config,
      List<List<Multiaddr>> seedAddresses,
      Listener listener) {
    SeedDialer dialer = new SeedDialer(peer, config, listener);
    seedAddresses.forEach(dialAddresses -> dialer.seeds.add(dialer.new Seed(dialAddresses)));
    dialer.notifyListener();
    dialer.seeds.forEach(Seed::dial);
    if (dialer.seeds.stream().allMatch(Seed::isSelf)) {
      dialer.first.completeExceptionally(
          new IllegalStateException("no other peer is configured as a seed"));
    }
    return dialer;
  }

  /**
   * Returns a stage that completes when the first seed is connected. It fails when every seed has
   * failed once, or there is none.
   */
  public CompletionStage<PeerId> first() {
    return first.copy();
  }

  /**
   * Returns whether another peer is a seed, and no peer has accepted this one. A peer that refuses
   * this one closes the connection after the handshake, but before it announces any protocol.
   */
  @Override
  public boolean isIsolated() {
    return !seeds.isEmpty()
        && peer.swarm().peers().stream().noneMatch(PeerState::identified)
        && seeds.stream().anyMatch(seed -> !seed.hasReachedSelf && !seed.isSelf());
  }

  @Override
  public Throwable cause() {
    Throwable failure = lastFailure;
    return failure != null ? failure : new IOException("none of them has responded yet");
  }

  /** Replaces the seeds: dials the new ones, and stops maintaining the removed ones. */
  public synchronized void replace(List<List<Multiaddr>> seedAddresses) {
    if (stopped) {
      return;
    }
    for (Seed seed : List.copyOf(seeds)) {
      if (!seedAddresses.contains(seed.dialAddresses)) {
        seeds.remove(seed);
        seed.stop();
      }
    }
    for (List<Multiaddr> dialAddresses : seedAddresses) {
      if (seeds.stream().noneMatch(seed -> seed.dialAddresses.equals(dialAddresses))) {
        Seed added = new Seed(dialAddresses);
        seeds.add(added);
        added.dial();
      }
    }
    notifyListener();
  }

  private synchronized void notifyListener() {
    listener.seedsChanged(
        seeds.stream().anyMatch(seed -> !seed.isSelf()),
        seeds.stream().flatMap(seed -> Stream.ofNullable(seed.seedId)).collect(Collectors.toSet()));
  }

  synchronized void stop() {
    stopped = true;
    seeds.forEach(Seed::stop);
    first.completeExceptionally(new KaikuException.Stopped("connecting to a seed"));
  }

  private synchronized void onSeedFailed(Throwable cause) {
    if (seeds.stream().allMatch(seed -> seed.failures > 0 || seed.isSelf())) {
      first.completeExceptionally(cause);
    }
  }

  private static Set<Multiaddr> addresses(List<PeerInfo> peers) {
    return peers.stream()
        .flatMap(peer -> peer.addresses().stream())
        .map(KnownAddress::address)
        .collect(Collectors.toSet());
  }

  private final class Seed {
    private final List<Multiaddr> dialAddresses;
    private final Multiaddr address;
    private volatile @Nullable PeerId seedId;
    private volatile int failures;

    /**
     * Consecutive connections that closed before the next check. They count towards the back-off,
     * because a seed rejects a peer only after the handshake.
     */
    private volatile int shortLivedConnections;

    private volatile long watchedConnectionId;
    private volatile boolean hasReachedSelf;
    private volatile boolean removed;
    private @Nullable Multiaddr reachedAt;
    private int probeInterval = 1;
    private int checksUntilProbe = 1;
    private Registration timer = () -> {};
    private Registration protection = () -> {};

    /** Creates a seed from its alternative addresses. */
    Seed(List<Multiaddr> dialAddresses) {
      this.dialAddresses = dialAddresses;
      this.address = dialAddresses.getFirst();
    }

    void dial() {
      if (removed || isSelf()) {
        return;
      }
      PeerId id = seedId;
      Optional<PeerState> connected = id == null ? Optional.empty() : peer.swarm().peer(id);
      if (connected.isPresent()) {
        shortLivedConnections = 0;
        scheduleDial(config.seedCheckMs());
        connected.get().connections().stream().findFirst().ifPresent(this::watch);
        dialUnknownAddresses();
        dueProbe().ifPresent(this::probe);
        return;
      }
      var unused = peer.swarm().dial(dialAddresses).whenComplete(this::onDialResult);
    }

    /**
     * Returns the address to probe at this check, if any. Intervals grow, to spare the seeds of a
     * large network, and are random, so that peers do not follow a round-robin balancer in step.
     */
    private synchronized Optional<Multiaddr> dueProbe() {
      if (address.peerId().isPresent() || address.has(Protocol.LINK) || --checksUntilProbe > 0) {
        return Optional.empty();
      }
      probeInterval = Math.min(MAX_PROBE_INTERVAL, 2 * probeInterval);
      checksUntilProbe = 1 + peer.tools().random().nextInt(probeInterval);
      return Optional.ofNullable(reachedAt);
    }

    /** Dials again. A connection to a new peer stays open, and peer exchange does the rest. */
    private void probe(Multiaddr target) {
      Set<PeerId> before =
          peer.swarm().peers().stream().map(PeerState::peer).collect(Collectors.toSet());
      var unused =
          peer.swarm()
              .dial(target)
              .thenAccept(
                  connection -> {
                    if (before.contains(connection.remotePeer())) {
                      long lingerMs = Math.min(config.seedCheckMs(), PROBE_LINGER_MS);
                      var unusedTimer =
                          peer.tools().alarms().in(lingerMs, () -> closeIfSpare(connection));
                    }
                  });
    }

    private void closeIfSpare(Connection connection) {
      peer.swarm()
          .peer(connection.remotePeer())
          .filter(state -> state.connections().getFirst().id() != connection.id())
          .ifPresent(
              state -> connection.close(ErrorCode.SUPPLANTED, "the seed is already connected"));
    }

    /**
     * Dials the unknown addresses behind a DNS name, such as that of a Kubernetes headless service.
     * They may belong to another partition of the network.
     */
    private void dialUnknownAddresses() {
      if (DialableAddresses.hasDnsName(address)) {
        var unused =
            peer.behind(address)
                .thenCombine(
                    peer.peerstore().ask((store, nowMs) -> addresses(store.snapshot(nowMs))),
                    this::unknownAddresses)
                .thenAccept(unknownAddresses -> unknownAddresses.forEach(peer.swarm()::dial));
      }
    }

    private List<Multiaddr> unknownAddresses(List<Multiaddr> found, Set<Multiaddr> known) {
      List<Multiaddr> listenAddresses = peer.self().listenAddresses();
      return found.stream()
          .filter(
              candidate ->
                  !known.contains(candidate.withoutPeerId())
                      && !listenAddresses.contains(candidate.withoutPeerId()))
          .limit(MAX_UNKNOWN_ADDRESSES)
          .toList();
    }

    /**
     * Redials the seed when this connection closes, and at once retries the seeds that have failed.
     * During a rolling restart, the last connected seed stops just when the others are back.
     */
    private void watch(Connection connection) {
      if (watchedConnectionId != connection.id()) {
        watchedConnectionId = connection.id();
        var unused =
            connection
                .closed()
                .thenAccept(
                    closed -> {
                      lastFailure =
                          new IOException(
                              "the connection to " + address + " was " + closed.sentence());
                      int attempts = shortLivedConnections;
                      shortLivedConnections = attempts + 1;
                      if (attempts == 0) {
                        seeds.stream().filter(seed -> seed.failures > 0).forEach(Seed::dial);
                      }
                      scheduleDial(backoffMs(attempts));
                    });
      }
    }

    private void onDialResult(@Nullable Connection connection, @Nullable Throwable cause) {
      if (connection == null) {
        int attempts = failures;
        failures = attempts + 1;
        Throwable failure = cause == null ? new IllegalStateException("no connection") : cause;
        hasReachedSelf = isSelf(failure);
        if (address.has(Protocol.LINK)) {
          failure =
              new KaikuException.Misconfigured(
                  "kaiku.link.neighbour",
                  "no neighbour has accepted this device on its line: " + Causes.describe(failure),
                  "check the cable, that both ends have the same rate, and that the other end lists"
                      + " the line as that of a device");
        }
        if (!hasReachedSelf) {
          lastFailure = ApiFutures.cause(failure);
        }
        if (attempts == 0 && !removed && !hasReachedSelf) {
          LOG.warn("cannot connect to seed {}, retrying: {}", address, Causes.describe(failure));
        }
        onSeedFailed(failure);
        scheduleDial(backoffMs(attempts));
        return;
      }
      PeerId id = connection.remotePeer();
      boolean quic = connection.remoteAddress().has(Protocol.QUIC_V1);
      Multiaddr addressWithoutId = (quic ? dialAddresses.getLast() : address).withoutPeerId();
      protect(id, addressWithoutId);
      notifyListener();
      failures = 0;
      hasReachedSelf = false;
      first.complete(id);
      peer.peerstore()
          .update(
              (store, nowMs) -> store.add(id, List.of(addressWithoutId), Provenance.SEED, nowMs));
      scheduleDial(config.seedCheckMs());
      watch(connection);
    }

    /** Protects the peer behind the seed address from pruning, and releases its predecessor. */
    private synchronized void protect(PeerId id, Multiaddr at) {
      PeerId previous = seedId;
      if (previous != null && !previous.equals(id)) {
        peer.peerstore()
            .update((store, nowMs) -> store.removeSeeds(previous, dialAddresses, nowMs));
      }
      reachedAt = at;
      if (!removed && !id.equals(seedId)) {
        protection.close();
        protection = peer.swarm().protect(id);
      }
      seedId = id;
    }

    private long backoffMs(int attempts) {
      return new Backoff(config.seedMinBackoffMs(), config.seedMaxBackoffMs()).delayMs(attempts);
    }

    /**
     * Returns whether the seed is this peer, which is common when all peers share one list of
     * seeds.
     */
    private boolean isSelf() {
      return address.peerId().filter(peer.id()::equals).isPresent()
          || dialAddresses.stream()
              .anyMatch(
                  dialAddress ->
                      peer.self().listenAddresses().contains(dialAddress.withoutPeerId()));
    }

    /**
     * Returns whether a dial reached this peer itself. The seed is still retried, because its name
     * may later resolve to another peer.
     */
    private static boolean isSelf(Throwable failure) {
      return ApiFutures.cause(failure) instanceof SwarmException.DialFailed dial
          && dial.failure().kind() == DialFailure.Kind.SELF;
    }

    private synchronized void scheduleDial(long delayMs) {
      timer.close();
      if (!removed) {
        timer = peer.tools().alarms().in(delayMs, this::dial);
      }
    }

    synchronized void stop() {
      removed = true;
      timer.close();
      protection.close();
    }
  }
}
