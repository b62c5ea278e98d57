package io.kaiku.node;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.addr.BrowserAddresses;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.node.config.UnknownSettings;
import io.kaiku.node.storage.DataDirectoryFormat;
import io.kaiku.swarm.peers.PeerLabels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;

/**
 * The validated configuration of a peer. {@code reference.conf} documents each setting below {@code
 * kaiku.node} and {@code kaiku.swarm}. Create an instance with {@link #load} or {@link #parse}.
 *
 * @param network the network name, or empty to accept peers of any network
 * @param listen the addresses to listen on
 * @param announce the addresses to advertise instead of the listen addresses, if not empty
 * @param dataFolder the directory for state that survives a restart, or empty to keep none
 * @param identifyDeadline how long a remote peer has to complete identify before its protocols are
 *     probed
 * @param swarm the settings for dialing, connections and the peerstore
 * @param restart the back-off for restarting failed actors
 * @param shutdown the timeouts of a graceful shutdown
 */
public record PeerConfig(
    String network,
    List<Multiaddr> listen,
    List<Multiaddr> announce,
    Optional<Path> dataFolder,
    Duration identifyDeadline,
    SwarmConfig swarm,
    Restart restart,
    Shutdown shutdown) {

  private static final String KEY = "kaiku.node.";
  private static final int MAX_NETWORK_BYTES = 64;

  /**
   * Creates a configuration.
   *
   * @throws IllegalArgumentException if a value is invalid; the message names the setting
   */
  public PeerConfig {
    require(
        network.equals(PeerLabels.clean(network))
            && network.getBytes(StandardCharsets.UTF_8).length <= MAX_NETWORK_BYTES,
        "network",
        "must have at most " + MAX_NETWORK_BYTES + " bytes of UTF-8 and no control characters",
        PeerLabels.clean(network));
    require(
        identifyDeadline.isPositive(), "identify-timeout", "must be positive", identifyDeadline);
    for (Multiaddr address : listen) {
      require(
          listen.stream().noneMatch(other -> sharesBrowserPort(address, other)),
          "listen",
          "must give WebTransport and WebRTC-direct a UDP port of their own",
          address);
    }
  }

  /** Returns whether an address for browsers has the host and the UDP port of another transport. */
  private static boolean sharesBrowserPort(Multiaddr address, Multiaddr other) {
    OptionalInt port = address.port(Protocol.UDP);
    return BrowserAddresses.contains(address)
        && !BrowserAddresses.transportOf(address).equals(BrowserAddresses.transportOf(other))
        && port.orElse(0) != 0
        && port.equals(other.port(Protocol.UDP))
        && address.components().getFirst().equals(other.components().getFirst());
  }

  /**
   * The exponential back-off with which a failed actor is restarted.
   *
   * @param minBackoff the delay after the first failure
   * @param maxBackoff the maximum delay; an actor that runs this long resets the back-off
   */
  public record Restart(Duration minBackoff, Duration maxBackoff) {
    /** Checks that {@code minBackoff} is positive and does not exceed {@code maxBackoff}. */
    public Restart {
      require(minBackoff.isPositive(), "restart.min-backoff", "must be positive", minBackoff);
      require(
          minBackoff.compareTo(maxBackoff) <= 0,
          "restart.max-backoff",
          "must be at least restart.min-backoff",
          maxBackoff);
    }
  }

  /**
   * The timeouts of a graceful shutdown.
   *
   * @param flush how long protocols may flush, and inbound substreams of the application may take
   *     to finish
   * @param receipt how long remote peers may then take to receive the remaining data
   * @param deadline the limit for the whole shutdown, including the closing of connections
   */
  public record Shutdown(Duration flush, Duration receipt, Duration deadline) {
    /**
     * Checks that no timeout is negative, and that the total shutdown timeout ({@code deadline}) is
     * positive and at least {@code flush} plus {@code receipt}.
     */
    public Shutdown {
      require(!flush.isNegative(), "shutdown.flush-timeout", "must not be negative", flush);
      require(!receipt.isNegative(), "shutdown.drain-timeout", "must not be negative", receipt);
      require(
          deadline.isPositive() && flush.plus(receipt).compareTo(deadline) <= 0,
          "shutdown.timeout",
          "must be positive and at least the sum of shutdown.flush-timeout and"
              + " shutdown.drain-timeout",
          deadline);
    }
  }

  /**
   * Loads the configuration from system properties, {@code application.conf} and {@code
   * reference.conf}, in that order of precedence.
   */
  public static PeerConfig load() {
    return parse(ConfigFactory.load());
  }

  /**
   * Parses the settings below {@code kaiku}, using {@code reference.conf} for defaults. It also
   * reads the membership files and checks the data directory, if they are configured.
   *
   * @throws IllegalArgumentException if a value is invalid or a setting is unknown
   * @throws com.typesafe.config.ConfigException if a value has the wrong type
   */
  public static PeerConfig parse(Config settings) {
    Config all = ConfigValues.withDefaults(settings);
    UnknownSettings.reject(all);
    Config node = all.getConfig("kaiku.node");
    return new PeerConfig(
        node.getString("network"),
        ConfigValues.list(node, KEY, "listen", Multiaddr::parse),
        ConfigValues.list(node, KEY, "announce", Multiaddr::parse),
        dataFolder(node),
        node.getDuration("identify-timeout"),
        SwarmConfig.parse(all),
        new Restart(
            node.getDuration("restart.min-backoff"), node.getDuration("restart.max-backoff")),
        new Shutdown(
            node.getDuration("shutdown.flush-timeout"),
            node.getDuration("shutdown.drain-timeout"),
            node.getDuration("shutdown.timeout")));
  }

  /**
   * Returns the configured data directory. Its format version is checked here, before a key can be
   * created in it.
   */
  private static Optional<Path> dataFolder(Config node) {
    return Optional.of(node.getString("data-folder"))
        .filter(name -> !name.isEmpty())
        .map(Path::of)
        .map(DataDirectoryFormat::check);
  }

  /** Returns a copy with other listen addresses. */
  public PeerConfig withListen(List<Multiaddr> addresses) {
    return new PeerConfig(
        network,
        List.copyOf(addresses),
        announce,
        dataFolder,
        identifyDeadline,
        swarm,
        restart,
        shutdown);
  }

  private static void require(boolean holds, String key, String rule, Object value) {
    if (!holds) {
      throw new IllegalArgumentException(KEY + key + " " + rule + ", but is " + value);
    }
  }
}
