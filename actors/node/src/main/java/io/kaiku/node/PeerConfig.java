package io.kaiku.node;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.swarm.peers.PeerLabels;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * How a peer behaves; every value is explained in {@code reference.conf} under {@code kaiku}. A
 * combination that cannot work cannot be constructed: the message names the setting.
 *
 * @param network that the peer belongs to; empty: none, and then it is of every network
 * @param listen what it binds
 * @param announce what it tells others to dial instead, if there is any
 * @param dataFolder where it keeps what it knows for its next life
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

  /** Checks the name of the network and the deadline. */
  public PeerConfig {
    require(
        network.equals(PeerLabels.clean(network))
            && network.getBytes(StandardCharsets.UTF_8).length <= MAX_NETWORK_BYTES,
        "network",
        "must have at most " + MAX_NETWORK_BYTES + " bytes of UTF-8 and no control characters",
        PeerLabels.clean(network));
    require(
        identifyDeadline.isPositive(), "identify-deadline", "must be positive", identifyDeadline);
  }

  /** How fast an actor that threw is started again. */
  public record Restart(Duration minBackoff, Duration maxBackoff) {
    /** Checks the values. */
    public Restart {
      require(minBackoff.isPositive(), "restart.min-backoff", "must be positive", minBackoff);
      require(
          minBackoff.compareTo(maxBackoff) <= 0,
          "restart.max-backoff",
          "must be at least restart.min-backoff",
          maxBackoff);
    }
  }

  /** How long a peer takes to stop. */
  public record Shutdown(Duration flush, Duration receipt, Duration deadline) {
    /** Checks the values. */
    public Shutdown {
      require(!flush.isNegative(), "shutdown.flush", "must not be negative", flush);
      require(!receipt.isNegative(), "shutdown.receipt", "must not be negative", receipt);
      require(
          deadline.isPositive() && flush.plus(receipt).compareTo(deadline) <= 0,
          "shutdown.deadline",
          "must be positive and at least shutdown.flush and shutdown.receipt together",
          deadline);
    }
  }

  /**
   * The defaults of {@code reference.conf}, under what the system properties and {@code
   * application.conf} say.
   */
  public static PeerConfig load() {
    return parse(ConfigFactory.load());
  }

  /**
   * Reads the settings below {@code kaiku}; what is missing is taken from {@code reference.conf}.
   *
   * @throws IllegalArgumentException if a value cannot work, or there is a setting that nobody
   *     reads; {@link com.typesafe.config.ConfigException} if one is of the wrong type
   */
  public static PeerConfig parse(Config settings) {
    Config all =
        settings
            .withFallback(ConfigFactory.defaultReference(PeerConfig.class.getClassLoader()))
            .resolve();
    UnknownSettings.refuse(all);
    Config node = all.getConfig("kaiku.node");
    return new PeerConfig(
        node.getString("network"),
        list(node, KEY, "listen", Multiaddr::parse),
        list(node, KEY, "announce", Multiaddr::parse),
        dataFolder(node),
        node.getDuration("identify-deadline"),
        SwarmConfig.parse(all),
        new Restart(
            node.getDuration("restart.min-backoff"), node.getDuration("restart.max-backoff")),
        new Shutdown(
            node.getDuration("shutdown.flush"),
            node.getDuration("shutdown.receipt"),
            node.getDuration("shutdown.deadline")));
  }

  /**
   * Returns the configured data directory. Its format version is checked here, before a key can be
   * created in it.
   */
  private static Optional<Path> dataFolder(Config node) {
    return Optional.of(node.getString("data-folder"))
        .filter(name -> !name.isEmpty())
        .map(Path::of)
        .map(DataFormat::check);
  }

  /** The same, listening elsewhere. */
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

  /** Reads text that may be malformed. */
  interface Reader<V> {
    V read(String text) throws MalformedException;
  }

  /**
   * A list of what a reader understands.
   *
   * @param name of the section, for the message
   */
  static <V> List<V> list(Config section, String name, String key, Reader<V> reader) {
    List<V> values = new ArrayList<>();
    for (String text : section.getStringList(key)) {
      try {
        values.add(reader.read(text));
      } catch (MalformedException malformed) {
        throw new IllegalArgumentException(name + key + ": " + malformed.getMessage(), malformed);
      }
    }
    return List.copyOf(values);
  }

  private static void require(boolean holds, String key, String rule, Object value) {
    if (!holds) {
      throw new IllegalArgumentException(KEY + key + " " + rule + ", but is " + value);
    }
  }
}
