package io.kaiku.streams;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.Registration;
import io.kaiku.node.protocol.SwarmException;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.swarm.dial.DialFailure;
import io.kaiku.swarm.peers.DialableAddresses;
import io.kaiku.swarm.peers.KnownAddress;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Provenance;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sees to it that every seed is connected: dials it until it answers, and again as soon as it is
 * gone. The PeerId of a seed that was given without one is what the seed has proved.
 *
 * <p>Such an address may lead to several peers, through DNS or a load balancer, and those may have
 * formed separate clusters. It is therefore probed again while the seed is connected.
 */
final class SeedDialer {

  private static final Logger LOG = LoggerFactory.getLogger(SeedDialer.class);

  /** Those that are dialed at a time, of one name. */
  private static final int MAX_STRANGERS = 8;

  /** The longest interval between two probes of a connected seed, in checks. */
  private static final int MAX_PROBE_INTERVAL = 32;

  /** How long a redundant probe connection stays open, so that identify can finish on it. */
  private static final long PROBE_LINGER_MS = 2_000;

  private final PeerHandle peer;
  private final StreamsConfig config;
  private final List<Seed> seeds = new CopyOnWriteArrayList<>();
  private final CompletableFuture<PeerId> first = new CompletableFuture<>();
  private boolean stopped;

  private SeedDialer(PeerHandle peer, StreamsConfig config) {
    this.peer = peer;
    this.config = config;
  }

  /** Begins to dial. */
  static SeedDialer start(PeerHandle peer, StreamsConfig config, List<List<Multiaddr>> given) {
    SeedDialer all = new SeedDialer(peer, config);
    given.forEach(ways -> all.seeds.add(all.new Seed(ways)));
    all.seeds.forEach(Seed::dial);
    if (all.seeds.stream().allMatch(Seed::isSelf)) {
      all.first.completeExceptionally(
          new IllegalStateException("no other peer is given as a seed"));
    }
    return all;
  }

  /**
   * Completes when a first seed is connected; fails when all have failed once, or none is given.
   */
  CompletionStage<PeerId> first() {
    return first.copy();
  }

  /** Begins to dial those that are new, and forgets those that are not among them. */
  synchronized void replace(List<List<Multiaddr>> given) {
    if (stopped) {
      return;
    }
    for (Seed seed : List.copyOf(seeds)) {
      if (!given.contains(seed.ways)) {
        seeds.remove(seed);
        seed.stop();
      }
    }
    for (List<Multiaddr> ways : given) {
      if (seeds.stream().noneMatch(seed -> seed.ways.equals(ways))) {
        Seed added = new Seed(ways);
        seeds.add(added);
        added.dial();
      }
    }
  }

  synchronized void stop() {
    stopped = true;
    seeds.forEach(Seed::stop);
    first.completeExceptionally(new KaikuException.Stopped("joining a seed"));
  }

  private synchronized void failed(Throwable cause) {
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
    private final List<Multiaddr> ways;
    private final Multiaddr address;
    private volatile @Nullable PeerId known;
    private volatile int failures;

    /** Connections in a row that ended before a check: whoever is refused is told so afterwards. */
    private volatile int brief;

    private volatile long watched;
    private volatile boolean over;
    private @Nullable Multiaddr reachedAt;
    private int probeInterval = 1;
    private int checksUntilProbe = 1;
    private Registration alarm = () -> {};
    private Registration kept = () -> {};

    /** A seed that is dialed at one of these addresses. */
    Seed(List<Multiaddr> ways) {
      this.ways = ways;
      this.address = ways.getFirst();
    }

    void dial() {
      if (over || isSelf()) {
        return;
      }
      PeerId id = known;
      Optional<PeerState> connected = id == null ? Optional.empty() : peer.swarm().peer(id);
      if (connected.isPresent()) {
        brief = 0;
        in(config.checkMs());
        connected.get().connections().stream().findFirst().ifPresent(this::watch);
        lookAround();
        dueProbe().ifPresent(this::probe);
        return;
      }
      var unused = peer.swarm().dial(ways).whenComplete(this::answered);
    }

    /**
     * Returns the address to probe at this check, if any. Intervals grow, to spare the seeds of a
     * large network, and are random, so that peers do not follow a round-robin balancer in step.
     */
    private synchronized Optional<Multiaddr> dueProbe() {
      if (address.peerId().isPresent() || --checksUntilProbe > 0) {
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
                      long lingerMs = Math.min(config.checkMs(), PROBE_LINGER_MS);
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
     * A name may have several peers, such as that of a headless service of Kubernetes. Who is not
     * known may be of another part of the network, so it is dialed.
     */
    private void lookAround() {
      if (DialableAddresses.hasDnsName(address)) {
        var unused =
            peer.behind(address)
                .thenCombine(
                    peer.peerstore().ask((store, nowMs) -> addresses(store.snapshot(nowMs))),
                    this::strangers)
                .thenAccept(strangers -> strangers.forEach(peer.swarm()::dial));
      }
    }

    private List<Multiaddr> strangers(List<Multiaddr> found, Set<Multiaddr> known) {
      List<Multiaddr> own = peer.self().listenAddresses();
      return found.stream()
          .filter(one -> !known.contains(one.withoutPeerId()) && !own.contains(one.withoutPeerId()))
          .limit(MAX_STRANGERS)
          .toList();
    }

    /**
     * Looks after the seed as soon as this connection to it is gone, and after those that did not
     * answer, at once: where seeds are restarted one after the other, the last one that we know
     * goes just when the others are back.
     */
    private void watch(Connection connection) {
      if (watched != connection.id()) {
        watched = connection.id();
        var unused =
            connection
                .closed()
                .thenAccept(
                    closed -> {
                      int times = brief;
                      brief = times + 1;
                      if (times == 0) {
                        seeds.stream().filter(seed -> seed.failures > 0).forEach(Seed::dial);
                      }
                      in(pauseAfter(times));
                    });
      }
    }

    private void answered(@Nullable Connection connection, @Nullable Throwable cause) {
      if (connection == null) {
        int times = failures;
        failures = times + 1;
        Throwable why = cause == null ? new IllegalStateException("no connection") : cause;
        if (times == 0 && !over && !isSelf(why)) {
          LOG.warn(
              "seed {} is not connected, dialing it again: {}",
              address,
              ApiFutures.cause(why).getMessage());
        }
        failed(why);
        in(pauseAfter(times));
        return;
      }
      PeerId id = connection.remotePeer();
      boolean quic = connection.remoteAddress().has(Protocol.QUIC_V1);
      Multiaddr bare = (quic ? ways.getLast() : address).withoutPeerId();
      keep(id, bare);
      failures = 0;
      first.complete(id);
      peer.peerstore()
          .update((store, nowMs) -> store.add(id, List.of(bare), Provenance.SEED, nowMs));
      in(config.checkMs());
      watch(connection);
    }

    /** Protects the peer behind the seed address from pruning, and releases its predecessor. */
    private synchronized void keep(PeerId id, Multiaddr at) {
      PeerId former = known;
      if (former != null && !former.equals(id)) {
        peer.peerstore().update((store, nowMs) -> store.removeSeeds(former, ways, nowMs));
      }
      reachedAt = at;
      if (!over && !id.equals(known)) {
        kept.close();
        kept = peer.swarm().protect(id);
      }
      known = id;
    }

    private long pauseAfter(int times) {
      return Math.min(config.longestPauseMs(), config.firstPauseMs() << Math.min(times, 20));
    }

    /** Many lists of seeds name their own reader. */
    private boolean isSelf() {
      return address.peerId().filter(peer.id()::equals).isPresent()
          || ways.stream()
              .anyMatch(way -> peer.self().listenAddresses().contains(way.withoutPeerId()));
    }

    /** A name may lead to somebody else later, so it is dialed again. */
    private static boolean isSelf(Throwable why) {
      return ApiFutures.cause(why) instanceof SwarmException.DialFailed dial
          && dial.failure().kind() == DialFailure.Kind.SELF;
    }

    private synchronized void in(long delayMs) {
      alarm.close();
      if (!over) {
        alarm = peer.tools().alarms().in(delayMs, this::dial);
      }
    }

    synchronized void stop() {
      over = true;
      alarm.close();
      kept.close();
    }
  }
}
