package io.kaiku.node;

import com.sun.management.UnixOperatingSystemMXBean;
import com.typesafe.config.Config;
import io.kaiku.kernel.addr.IpPrefix;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.swarm.dial.DialConfig;
import io.kaiku.swarm.limits.Gater;
import io.kaiku.swarm.limits.LimitsConfig;
import io.kaiku.swarm.limits.PrefixLimitsConfig;
import io.kaiku.swarm.limits.PrunerConfig;
import io.kaiku.swarm.limits.ScopeKind;
import io.kaiku.swarm.limits.ScopeLimit;
import io.kaiku.swarm.limits.ScopeLimit.Counts;
import io.kaiku.swarm.peers.PeerstoreConfig;
import java.lang.management.ManagementFactory;
import java.util.List;

/**
 * The settings below {@code kaiku.swarm}.
 *
 * @param dial the timeouts, concurrency limits and back-off of dials
 * @param resumesSessions whether dials resume QUIC sessions
 * @param connections the watermarks for pruning connections
 * @param access the resource limits, and the rules on which peers may connect
 * @param peerstore the size limits and expiry times of the peerstore
 */
public record SwarmConfig(
    DialConfig dial,
    boolean resumesSessions,
    PrunerConfig connections,
    Access access,
    PeerstoreConfig peerstore) {

  private static final String KEY = "kaiku.swarm.";

  /** For event loops, stores, and connections that are being accepted or closed. */
  private static final long RESERVED_FILES = 96;

  private static final long DEFAULT_MAX_FILES = 8_192;

  /**
   * The resource limits, and the rules on which peers may connect or be dialed.
   *
   * @param limits the hard limits on connections and substreams
   * @param membership the pre-shared keys, the member list and the certificates
   * @param denyPeers the peers that are rejected
   * @param allowPeers if not empty, all other peers are rejected
   * @param denyNetworks the IP prefixes that are rejected
   * @param allowNetworks if not empty, all other IP addresses are rejected
   */
  public record Access(
      LimitsConfig limits,
      Membership membership,
      List<PeerId> denyPeers,
      List<PeerId> allowPeers,
      List<IpPrefix> denyNetworks,
      List<IpPrefix> allowNetworks) {
    /** Returns whether peers need neither a key nor an entry in a list of PeerIds to connect. */
    public boolean isOpen() {
      return membership.isOpen() && allowPeers.isEmpty();
    }

    /** Returns whether peers are restricted by something other than certificates. */
    public boolean hasKeyOrList() {
      return !membership.keys().isEmpty()
          || !membership.listed().isEmpty()
          || !allowPeers.isEmpty();
    }

    /** Adds the entries of the allow and deny lists to a gater. */
    public void teach(Gater gater) {
      denyPeers.forEach(gater::deny);
      allowPeers.forEach(gater::allow);
      denyNetworks.forEach(gater::deny);
      allowNetworks.forEach(gater::allow);
    }

    /** Removes the entries of the allow and deny lists from a gater. */
    public void unteach(Gater gater) {
      denyPeers.forEach(gater::undeny);
      allowPeers.forEach(gater::unallow);
      denyNetworks.forEach(gater::forget);
      allowNetworks.forEach(gater::forget);
    }
  }

  /** Parses {@code kaiku.swarm}, and reads the membership files. */
  static SwarmConfig parse(Config all) {
    Config swarm = all.getConfig("kaiku.swarm");
    LimitsConfig limits = limits(swarm.getConfig("limits"));
    return new SwarmConfig(
        dial(swarm.getConfig("dial")),
        swarm.getBoolean("dial.resume-sessions"),
        pruner(swarm.getConfig("connections"), limits),
        new Access(
            limits,
            Membership.read(all),
            ConfigValues.list(swarm, KEY, "gater.deny-peers", PeerId::parse),
            ConfigValues.list(swarm, KEY, "gater.allow-peers", PeerId::parse),
            ConfigValues.list(swarm, KEY, "gater.deny-networks", IpPrefix::parse),
            ConfigValues.list(swarm, KEY, "gater.allow-networks", IpPrefix::parse)),
        peerstore(swarm));
  }

  private static DialConfig dial(Config dial) {
    return new DialConfig(
        dial.getDuration("timeout"),
        dial.getDuration("attempt-timeout"),
        new DialConfig.Concurrency(
            dial.getInt("max-attempts"),
            dial.getInt("max-attempts-per-dial"),
            dial.getInt("max-dials"),
            dial.getInt("max-waiters")),
        new DialConfig.BackOff(
            dial.getDuration("min-backoff"),
            dial.getDuration("backoff-step"),
            dial.getDuration("max-backoff"),
            dial.getInt("max-backoff-entries")),
        new DialConfig.Names(
            dial.getInt("max-addresses"),
            dial.getInt("dns.max-depth"),
            dial.getBoolean("dns.allow-private")));
  }

  private static PrunerConfig pruner(Config connections, LimitsConfig limits) {
    int maxConnections = limits.of(ScopeKind.SYSTEM).connections().total();
    int high = autoOr(connections, "high", PrunerConfig.highFor(maxConnections));
    return new PrunerConfig(
        autoOr(connections, "low", PrunerConfig.lowFor(high)),
        high,
        connections.getDuration("grace"),
        connections.getDuration("prune-interval"));
  }

  private static int autoOr(Config config, String key, int auto) {
    return config.getString(key).equals("auto") ? auto : config.getInt(key);
  }

  private static long usableFiles(UnixOperatingSystemMXBean unix) {
    return usableFiles(unix.getMaxFileDescriptorCount(), unix.getOpenFileDescriptorCount());
  }

  /**
   * Returns the number of file descriptors that the limits are scaled to. Connections and inbound
   * handshakes take three quarters of it, which must leave room for the files that are already
   * open, such as jars, and for those that stores will open.
   */
  static long usableFiles(long max, long open) {
    return Math.min(max, (Math.min(max, Integer.MAX_VALUE) - open - RESERVED_FILES) * 4 / 3);
  }

  /**
   * Returns limits that are scaled to the heap and the file descriptors, with configured overrides.
   */
  private static LimitsConfig limits(Config limits) {
    long files =
        ManagementFactory.getOperatingSystemMXBean() instanceof UnixOperatingSystemMXBean unix
            ? usableFiles(unix)
            : DEFAULT_MAX_FILES;
    LimitsConfig config = LimitsConfig.scaled(Runtime.getRuntime().maxMemory(), files);
    for (ScopeKind kind : ScopeKind.values()) {
      ScopeLimit base = config.of(kind);
      Counts connections = counts(limits, kind.key() + ".connections.", base.connections());
      Counts streams = counts(limits, kind.key() + ".streams.", base.streams());
      config = config.with(kind, new ScopeLimit(connections, streams));
    }
    // By default one IP address may use at most half of the inbound connections, so that it cannot
    // lock out all other hosts.
    int half = Math.max(1, config.of(ScopeKind.SYSTEM).connections().inbound() / 2);
    return config.with(
        new PrefixLimitsConfig(
            autoOr(limits, "prefix.connections", half),
            limits.getDouble("prefix.per-second"),
            ConfigValues.list(limits, LimitsConfig.KEY, "prefix.exempt", IpPrefix::parse)));
  }

  private static Counts counts(Config limits, String scope, Counts base) {
    return new Counts(
        number(limits, scope + "inbound", base.inbound()),
        number(limits, scope + "outbound", base.outbound()),
        number(limits, scope + "total", base.total()));
  }

  private static int number(Config limits, String key, int base) {
    return limits.hasPath(key) ? limits.getInt(key) : base;
  }

  private static PeerstoreConfig peerstore(Config swarm) {
    Config peerstore = swarm.getConfig("peerstore");
    return new PeerstoreConfig(
        peerstore.getInt("max-peers"),
        peerstore.getBytes("max-bytes"),
        new PeerstoreConfig.PerPeer(
            peerstore.getInt("per-peer.max-addresses"),
            peerstore.getInt("per-peer.max-address-bytes"),
            peerstore.getInt("per-peer.max-protocols"),
            peerstore.getInt("per-peer.max-text-length"),
            ConfigValues.bytes(swarm, KEY, "peerstore.per-peer.max-bytes")),
        new PeerstoreConfig.Ttls(
            peerstore.getDuration("ttl.unsigned"),
            peerstore.getDuration("ttl.self-reported"),
            peerstore.getDuration("ttl.recently-connected")));
  }
}
