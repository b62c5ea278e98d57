package io.kaiku.nat;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.nat.stun.core.StunResponder;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;

/**
 * The settings of address detection, the STUN service, port mapping and hole punching. {@code
 * reference.conf} explains them under {@code kaiku.reach}.
 *
 * @param stunServers each a host and a UDP port
 * @param stunService the limits of the STUN service, or empty if it is disabled
 * @param allowPrivate the value of {@code kaiku.autonat.private-addresses}
 */
record NatSettings(
    int minObservers,
    List<Multiaddr> stunServers,
    Optional<StunResponder.Limits> stunService,
    boolean holePunching,
    int openerTtl,
    boolean portMapping,
    boolean allowPrivate) {
  private static final int DEFAULT_STUN_PORT = 3478;

  NatSettings {
    if (minObservers < 1) {
      throw new IllegalArgumentException(
          "kaiku.reach.observed.min-observers must be positive, not " + minObservers);
    }
    if (openerTtl < 0 || openerTtl > 64) {
      throw new IllegalArgumentException(
          "kaiku.reach.hole-punching.opener-ttl must be 0 to 64, not " + openerTtl);
    }
  }

  /**
   * Parses the settings below {@code kaiku}.
   *
   * @throws IllegalArgumentException if a value is invalid
   */
  static NatSettings parse(Config kaiku) {
    Config reach = kaiku.getConfig("reach");
    return new NatSettings(
        reach.getInt("observed.min-observers"),
        reach.getStringList("stun-servers").stream().map(NatSettings::parseServer).toList(),
        parseStunService(reach.getConfig("stun-service")),
        reach.getBoolean("hole-punching.enabled"),
        reach.getInt("hole-punching.opener-ttl"),
        reach.getBoolean("port-mapping"),
        kaiku.getBoolean("autonat.private-addresses"));
  }

  private static Optional<StunResponder.Limits> parseStunService(Config service) {
    var limits =
        new StunResponder.Limits(
            parseRate(service, "responses-per-second"),
            parseRate(service, "responses-per-second-per-network"));
    return service.getBoolean("enabled") ? Optional.of(limits) : Optional.empty();
  }

  private static int parseRate(Config service, String key) {
    int rate = service.getInt(key);
    if (rate < 1) {
      throw new IllegalArgumentException(
          "kaiku.reach.stun-service." + key + " must be positive, not " + rate);
    }
    return rate;
  }

  private static Multiaddr parseServer(String text) {
    try {
      URI uri = new URI("//" + text.replaceFirst("^stun:(?!\\d+$)", "")).parseServerAuthority();
      String host = Objects.requireNonNullElse(uri.getHost(), "");
      String protocol = host.startsWith("[") ? "ip6" : host.matches("[0-9.]*") ? "ip4" : "dns";
      int port = uri.getPort() < 0 ? DEFAULT_STUN_PORT : uri.getPort();
      return Multiaddr.parse(
          "/" + protocol + "/" + host.replaceAll("[\\[\\]]", "") + "/udp/" + port);
    } catch (URISyntaxException | MalformedException e) {
      throw new IllegalArgumentException(
          "kaiku.reach.stun-servers: expected HOST or HOST:PORT, not " + text, e);
    }
  }
}
