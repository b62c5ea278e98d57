package io.kaiku.app.admin;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.streams.Peer;
import io.kaiku.streams.RemotePeer;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.stream.Collectors;

/**
 * Decides whether a node has joined its network. A node that is configured to find other peers is
 * ready while it is connected to one. Any other node is the first of its network, and is ready
 * alone.
 */
final class ReadinessCheck {
  /**
   * How long a node that only has peers from its data directory waits for one of them. The wait is
   * limited because this node may be their seed, and they may be unable to start or to reach it
   * until it is ready.
   */
  static final Duration REJOIN_TIMEOUT = Duration.ofSeconds(30);

  private static final long RESPONSE_TIMEOUT_S = 5;

  private final Peer peer;
  private final BooleanSupplier hasSeeds;
  private final Optional<String> discoveryFailure;
  private final LongSupplier nanoClock;
  private final long startedNanos;
  private volatile boolean rejoining = true;

  /**
   * Starts the rejoin timeout.
   *
   * @param hasSeeds whether seeds are configured now; a reload can change that
   */
  ReadinessCheck(Peer peer, BooleanSupplier hasSeeds, LongSupplier nanoClock) {
    this.peer = peer;
    this.hasSeeds = hasSeeds;
    this.discoveryFailure = discoveryFailure(settings(peer));
    this.nanoClock = nanoClock;
    this.startedNanos = nanoClock.getAsLong();
  }

  /** Completes with the reason why the node is not ready, or empty if it is ready. */
  CompletionStage<Optional<String>> check() {
    var ifAlone =
        hasSeeds.getAsBoolean()
            ? Optional.of("no seed or other peer is connected; check that the seeds are running")
            : discoveryFailure;
    if (ifAlone.isEmpty()
        && (!rejoining || nanoClock.getAsLong() - startedNanos >= REJOIN_TIMEOUT.toNanos())) {
      return CompletableFuture.completedFuture(Optional.empty());
    }
    return peer.peers()
        .thenApply(known -> reason(known, ifAlone))
        .toCompletableFuture()
        .orTimeout(RESPONSE_TIMEOUT_S, TimeUnit.SECONDS)
        .exceptionally(failure -> Optional.of("the peer is not responding; see its log"));
  }

  private Optional<String> reason(List<RemotePeer> known, Optional<String> ifAlone) {
    boolean connected = known.stream().anyMatch(RemotePeer::connected);
    if (connected || known.stream().allMatch(remote -> remote.addresses().isEmpty())) {
      rejoining = false;
    }
    if (connected) {
      return Optional.empty();
    }
    return ifAlone.isEmpty() && rejoining
        ? Optional.of("none of the peers stored in the data directory is connected yet")
        : ifAlone;
  }

  /**
   * Returns the failure to report while no peer is connected, or empty if the settings require no
   * connection.
   */
  static Optional<String> discoveryFailure(Config settings) {
    if (!settings.getList("kaiku.rendezvous.points").isEmpty()) {
      return Optional.of("no rendezvous point or other peer is connected");
    }
    if (!settings.getList("kaiku.relay.static-relays").isEmpty()) {
      return Optional.of("no relay or other peer is connected");
    }
    if (!settings.getList("kaiku.uplink.relays").isEmpty()) {
      return Optional.of("no uplink server or other peer is connected");
    }
    if (!settings.getList("kaiku.gossipsub.direct").isEmpty()) {
      return Optional.of("no direct peer or other peer is connected");
    }
    return settings.getBoolean("kaiku.mdns.enabled")
        ? Optional.of("no peer has been found on the local network")
        : Optional.empty();
  }

  private static Config settings(Peer peer) {
    return ConfigFactory.parseString(
        peer.settings().entrySet().stream()
            .map(setting -> setting.getKey() + " = " + setting.getValue())
            .collect(Collectors.joining("\n")));
  }
}
