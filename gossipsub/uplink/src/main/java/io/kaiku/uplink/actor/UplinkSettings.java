package io.kaiku.uplink.actor;

import com.typesafe.config.Config;
import io.kaiku.uplink.core.UplinkClient;
import java.util.List;
import java.util.Set;

/**
 * The settings below {@code kaiku.uplink}, which {@code reference.conf} explains.
 *
 * @param servers the addresses as the user has written them; empty unless the peer is a device
 */
public record UplinkSettings(
    List<String> servers,
    UplinkClient.Config client,
    boolean serviceEnabled,
    int maxUplinks,
    int maxMessageBytes,
    Set<String> liveTopics) {
  private static final int MAX_SERVERS = 8;

  /**
   * Parses the section {@code kaiku.uplink}.
   *
   * @throws IllegalArgumentException if a value is invalid
   */
  public static UplinkSettings parse(Config uplink) {
    List<String> servers = uplink.getStringList("relays").stream().distinct().toList();
    boolean serviceEnabled = uplink.getBoolean("serve.enabled");
    if (serviceEnabled && !servers.isEmpty()) {
      throw new IllegalArgumentException(
          "kaiku.uplink.relays and kaiku.uplink.serve.enabled exclude each other, because a device"
              + " joins no mesh");
    }
    if (servers.size() > MAX_SERVERS) {
      throw new IllegalArgumentException(
          "kaiku.uplink.relays must have at most "
              + MAX_SERVERS
              + " addresses, not "
              + servers.size());
    }
    var client =
        new UplinkClient.Config(
            inRange("failover", uplink.getDuration("failover").toMillis(), 30_000, " ms"),
            inRange("min-rate", uplink.getBytes("min-rate"), Integer.MAX_VALUE, " bytes"),
            inRange("timeout", uplink.getDuration("timeout").toMillis(), 60_000, " ms"),
            inRange("window", uplink.getBytes("window"), 64 << 20, " bytes"));
    return new UplinkSettings(
        servers,
        client,
        serviceEnabled,
        inRange("serve.max-uplinks", uplink.getLong("serve.max-uplinks"), 1 << 20, ""),
        inRange(
            "serve.max-message-bytes",
            uplink.getBytes("serve.max-message-bytes"),
            64 << 20,
            " bytes"),
        Set.copyOf(uplink.getStringList("serve.live-topics")));
  }

  /** Returns whether the peer publishes through an uplink. */
  public boolean isDevice() {
    return !servers.isEmpty();
  }

  private static int inRange(String key, long value, int max, String unit) {
    if (value < 1 || value > max) {
      throw new IllegalArgumentException(
          "kaiku.uplink." + key + " must be 1 to " + max + unit + ", not " + value);
    }
    return (int) value;
  }
}
