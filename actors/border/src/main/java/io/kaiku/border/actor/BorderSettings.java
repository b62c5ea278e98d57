package io.kaiku.border.actor;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.node.carrier.PeerQuota;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.resume.ResumeSettings;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The settings under {@code kaiku.border}; {@code reference.conf} describes them.
 *
 * @param label the peer's data centre, or empty
 * @param isUsed whether the peer is a border node or uses them
 * @param circuits the limits on the circuits that a border node forwards
 * @param resume the settings of the circuits that end at this peer
 */
public record BorderSettings(
    String label,
    boolean isBorder,
    boolean isUsed,
    long linkTimeoutMs,
    PeerQuota.Bounds circuits,
    int maxDedicatedPaths,
    ResumeSettings resume) {

  /** How long a circuit lasts without a path, beyond the time in which a dead link is noticed. */
  private static final long RESUME_MARGIN_MS = 7_000;

  private static final int MAX_CIRCUITS = 1 << 20;

  /**
   * The buffers of a stalled path are outside of the heap, but direct memory has the same limit.
   */
  private static final long HEAP_BYTES_PER_DEDICATED_PATH = 8 << 20;

  /**
   * Parses and checks the settings.
   *
   * @param kaiku the section {@code kaiku} of the configuration
   * @param isOpen whether any host may join the network
   * @throws IllegalArgumentException if a value is invalid
   */
  public static BorderSettings parse(Config kaiku, String label, boolean isOpen) {
    Config border = kaiku.getConfig("border");
    boolean isBorder = border.getBoolean("enabled");
    boolean isUsed = border.getBoolean("use") && kaiku.getList("uplink.relays").isEmpty();
    require(
        !isBorder || !label.isEmpty(),
        "a border node needs the label of its site; set kaiku.peers.data-centre (--data-centre)");
    require(
        !isBorder || isUsed,
        "kaiku.border.enabled needs kaiku.border.use = on, and no kaiku.uplink.relays");
    require(
        !isBorder || !isOpen || border.getBoolean("allow-open-network"),
        "in an open network, any host that reaches a border node can use it to reach every service"
            + " of all sites; give the peers tickets, or set"
            + " kaiku.border.allow-open-network = on");
    long timeoutMs = border.getDuration("link-timeout").toMillis();
    require(
        timeoutMs >= 1_000 && timeoutMs <= 60_000,
        "kaiku.border.link-timeout must be 1 to 60 seconds, but is " + timeoutMs + " ms");
    int total = border.getInt("max-circuits");
    int perPeer = border.getInt("max-circuits-per-peer");
    require(
        Math.min(total, perPeer) >= 1 && Math.max(total, perPeer) <= MAX_CIRCUITS,
        "kaiku.border.max-circuits and max-circuits-per-peer must be 1 to "
            + MAX_CIRCUITS
            + ", not "
            + total
            + " and "
            + perPeer);
    int dedicated = border.getInt("max-dedicated-paths");
    require(
        dedicated >= 0 && dedicated <= MAX_CIRCUITS,
        "kaiku.border.max-dedicated-paths must be 0 to " + MAX_CIRCUITS + ", not " + dedicated);
    return new BorderSettings(
        label,
        isBorder,
        isUsed,
        timeoutMs,
        new PeerQuota.Bounds(perPeer, total),
        (int) Math.min(dedicated, Runtime.getRuntime().maxMemory() / HEAP_BYTES_PER_DEDICATED_PATH),
        new ResumeSettings(
            timeoutMs + RESUME_MARGIN_MS,
            ResumeSettings.parse(kaiku.getConfig("resume")).maxBufferedBytes()));
  }

  private static void require(boolean condition, String message) {
    if (!condition) {
      throw new IllegalArgumentException(message);
    }
  }

  /**
   * Returns the whole configuration with the defaults of a border node, or unchanged for any other
   * peer. All circuits may share one link, so the limits on substreams must allow for them.
   */
  public static Config withDefaults(Config all) {
    if (!all.getBoolean("kaiku.border.enabled")) {
      return all;
    }
    int circuits = Math.clamp(all.getInt("kaiku.border.max-circuits"), 1, MAX_CIRCUITS);
    int perLink = circuits + 2_048;
    Map<String, Object> defaults = new LinkedHashMap<>();
    defaults.put("netty.yamux.max-inbound-streams", perLink);
    defaults.put("netty.yamux.max-outbound-streams", perLink);
    long heapBytes = Runtime.getRuntime().maxMemory();
    defaults.put("netty.substreams.max-buffered-bytes", heapBytes / 2);
    // Stalled circuits keep what their windows have grown by, in addition to the initial windows.
    defaults.put(
        "netty.yamux.connection-budget",
        Math.min(all.getBytes("kaiku.netty.yamux.connection-budget"), heapBytes / 16));
    for (String count : List.of("inbound", "outbound", "total")) {
      for (String scope : List.of("connection", "peer", "protocol-peer")) {
        defaults.put("swarm.limits." + scope + ".streams." + count, perLink);
      }
      defaults.put("swarm.limits.protocol.streams." + count, 2 * perLink);
      defaults.put("swarm.limits.system.streams." + count, 4 * perLink + 32_768);
    }
    defaults.put("relay.serve.enabled", true);
    defaults.put("relay.serve.max-duration", "0s");
    defaults.put("relay.serve.max-bytes", 0);
    defaults.put("relay.serve.max-reservations", 4_096);
    defaults.put("relay.serve.max-reservations-per-ip", 4_096);
    defaults.put("relay.serve.max-circuits-per-peer", 512);
    Config result = all;
    for (var entry : defaults.entrySet()) {
      String key = "kaiku." + entry.getKey();
      if (ConfigValues.isDefault(all, key)) {
        result = result.withValue(key, ConfigValueFactory.fromAnyRef(entry.getValue()));
      }
    }
    return result;
  }
}
