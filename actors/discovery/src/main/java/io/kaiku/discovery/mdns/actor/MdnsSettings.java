package io.kaiku.discovery.mdns.actor;

import com.typesafe.config.Config;
import java.util.regex.Pattern;

/**
 * The settings under {@code kaiku.mdns}, which {@code reference.conf} documents.
 *
 * @param enabled whether mDNS discovery runs
 * @param service the DNS-SD service name that the peers share
 */
public record MdnsSettings(boolean enabled, String service) {
  private static final Pattern SERVICE =
      Pattern.compile("[A-Za-z0-9_-]{1,63}(\\.[A-Za-z0-9_-]{1,63})?\\.local");

  public MdnsSettings {
    if (!SERVICE.matcher(service).matches()) {
      throw new IllegalArgumentException(
          "kaiku.mdns.service must be a name such as _p2p._udp.local, not " + service);
    }
  }

  /**
   * Parses the {@code kaiku.mdns} section.
   *
   * @throws IllegalArgumentException if a value is invalid
   * @throws com.typesafe.config.ConfigException if a value is missing
   */
  public static MdnsSettings parse(Config mdns) {
    return new MdnsSettings(mdns.getBoolean("enabled"), mdns.getString("service"));
  }
}
