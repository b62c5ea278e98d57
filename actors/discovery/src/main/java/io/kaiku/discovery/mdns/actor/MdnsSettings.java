package io.kaiku.discovery.mdns.actor;

import com.typesafe.config.Config;
import java.util.regex.Pattern;

/**
 * How peers of the local network are found; every value is explained in {@code reference.conf}
 * under {@code kaiku.mdns}.
 *
 * @param enabled whether they are
 * @param service the name that all of them have
 */
public record MdnsSettings(boolean enabled, String service) {
  private static final Pattern SERVICE =
      Pattern.compile("[A-Za-z0-9_-]{1,63}(\\.[A-Za-z0-9_-]{1,63})?\\.local");

  /** Checks the name. */
  public MdnsSettings {
    if (!SERVICE.matcher(service).matches()) {
      throw new IllegalArgumentException(
          "kaiku.mdns.service is a name such as _p2p._udp.local, not " + service);
    }
  }

  /**
   * Reads the settings below {@code kaiku.mdns}.
   *
   * @throws IllegalArgumentException if a value cannot work; {@link
   *     com.typesafe.config.ConfigException} if one is missing
   */
  public static MdnsSettings parse(Config lan) {
    return new MdnsSettings(lan.getBoolean("mode"), lan.getString("service"));
  }
}
