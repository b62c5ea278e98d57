package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proxy.ProxyUrl;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.config.ConfigValues;
import io.kaiku.streams.KaikuException;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What a proxy means for the other settings of a peer: it changes some defaults, and rules out
 * everything that would bypass it or reveal the host.
 */
public final class ProxySettings {
  private static final Logger LOG = LoggerFactory.getLogger(ProxySettings.class);

  private static final String DIAL_TIMEOUT = "kaiku.swarm.dial.timeout";

  /** A setting that must be off or empty, and why. */
  private record Excluded(String key, boolean isList, String reason) {}

  private static final List<Excluded> EXCLUDED =
      List.of(
          off("mdns.enabled", "mDNS announces this host on its local network"),
          off("reach.port-mapping", "port mapping contacts the router directly"),
          off("reach.hole-punching.enabled", "hole punching needs direct connections"),
          off("autonat.client.enabled", "AutoNAT needs direct connections"),
          off("autonat.serve.enabled", "AutoNAT needs direct connections"),
          off("border.enabled", "a border node must be reachable directly"),
          off("border.use", "border nodes are dialed at the addresses of their site"),
          off("standby.enabled", "a standby must be reachable directly"),
          empty("reach.stun-servers", "STUN servers are contacted directly"),
          empty("netty.dns.servers", "the proxy resolves all names"),
          empty("swarm.gater.allow-networks", "the proxy hides the IP addresses of remote peers"),
          empty("swarm.gater.deny-networks", "the proxy hides the IP addresses of remote peers"));

  private ProxySettings() {}

  /** Parses the URL of a proxy. The exception does not quote it, because it may hold a password. */
  public static ProxyUrl parse(String url) {
    try {
      return ProxyUrl.parse(url);
    } catch (MalformedException e) {
      throw new KaikuException.Misconfigured(
          ProxyUrl.SETTING,
          "the proxy URL is invalid: " + e.getMessage(),
          "write it like socks5://127.0.0.1:9050");
    }
  }

  /** Returns the configured proxy, if there is one. */
  public static Optional<ProxyUrl> proxy(Config all) {
    return Optional.of(all.getString(ProxyUrl.SETTING))
        .filter(url -> !url.isEmpty())
        .map(ProxySettings::parse);
  }

  /**
   * Returns the settings with the defaults of a peer that has a proxy, or unchanged if it has none.
   *
   * @throws KaikuException.Misconfigured if the user has chosen a value that the proxy rules out
   */
  static Config apply(Config all) {
    if (proxy(all).isEmpty()) {
      return all;
    }
    Config result = withDefault(all, "kaiku.node.listen", List.of());
    result = withDefault(result, "kaiku.relay.auto-relays", 0);
    result = withDefault(result, "kaiku.swarm.dial.dns.allow-private", false);
    result = withDefault(result, DIAL_TIMEOUT, "60s");
    result =
        withDefault(result, "kaiku.swarm.dial.attempt-timeout", result.getAnyRef(DIAL_TIMEOUT));
    for (Excluded setting : EXCLUDED) {
      String key = setting.key;
      result = withDefault(result, key, setting.isList ? List.of() : false);
      if (setting.isList ? !result.getStringList(key).isEmpty() : result.getBoolean(key)) {
        throw new KaikuException.Misconfigured(
            key, key + " cannot be used with a proxy: " + setting.reason, "remove one of the two");
      }
    }
    return result;
  }

  /** Checks the addresses of a peer that has a proxy, and its seeds, each with its alternatives. */
  public static void checkAddresses(Config settings, PeerConfig node, List<List<Multiaddr>> seeds) {
    for (Multiaddr address : node.listen()) {
      if (address.scope() != AddressScope.LOOPBACK
          || address.ip().isEmpty()
          || !address.has(Protocol.TCP)) {
        throw new KaikuException.Misconfigured(
            "kaiku.node.listen",
            "a peer with a proxy cannot listen on " + address,
            "do not listen, or listen on a TCP port of 127.0.0.1 behind an onion service");
      }
    }
    for (Multiaddr address : node.announce()) {
      if (address.scope() != AddressScope.OVERLAY) {
        throw new KaikuException.Misconfigured(
            "kaiku.node.announce",
            "a peer with a proxy cannot announce " + address + ", which would reveal its location",
            "announce only /onion3 or /garlic32 addresses");
      }
    }
    if (!node.listen().isEmpty() && node.announce().isEmpty()) {
      throw new KaikuException.Misconfigured(
          "kaiku.node.announce",
          "a peer with a proxy can be dialed only through an onion service or an I2P tunnel",
          "announce its address, such as /onion3/NAME:4001, or do not listen");
    }
    seeds.forEach(seed -> requireTcp("seeds", seed));
    seeds.forEach(seed -> warnIfUnauthenticated("seeds", seed));
    for (String key : List.of("kaiku.uplink.relays", "kaiku.relay.static-relays")) {
      List<Multiaddr> relays =
          settings.getStringList(key).stream()
              .flatMap(relay -> AddressParser.dialAddresses(key, relay).stream())
              .toList();
      if (!relays.isEmpty()) {
        requireTcp(key, relays);
        warnIfUnauthenticated(key, relays);
      }
    }
  }

  /** An onion or I2P name is derived from a key, so it authenticates its host without a PeerId. */
  private static void warnIfUnauthenticated(String setting, List<Multiaddr> addresses) {
    for (Multiaddr address : addresses) {
      if (!needsUdp(address)
          && address.peerId().isEmpty()
          && address.scope() != AddressScope.OVERLAY) {
        LOG.warn(
            "{} in {} names no PeerId, so the proxy or a Tor exit can answer in place of that peer;"
                + " end the address in /p2p/…",
            address,
            setting);
      }
    }
  }

  private static void requireTcp(String setting, List<Multiaddr> alternatives) {
    if (alternatives.stream().allMatch(ProxySettings::needsUdp)) {
      throw new KaikuException.Misconfigured(
          setting,
          alternatives.getFirst()
              + " needs UDP or a DNS query, which a peer with a proxy does not send",
          "use its TCP, WebSocket, /onion3 or /garlic32 address");
    }
  }

  /** Returns whether an address is one of QUIC, or names dnsaddr or SRV records. */
  private static boolean needsUdp(Multiaddr address) {
    return address.has(Protocol.UDP)
        || address.has(Protocol.DNSADDR)
        || (address.has(Protocol.DNS) && !address.has(Protocol.TCP));
  }

  private static Config withDefault(Config settings, String key, Object value) {
    return ConfigValues.isDefault(settings, key)
        ? settings.withValue(key, ConfigValueFactory.fromAnyRef(value))
        : settings;
  }

  private static Excluded off(String key, String reason) {
    return new Excluded("kaiku." + key, false, reason);
  }

  private static Excluded empty(String key, String reason) {
    return new Excluded("kaiku." + key, true, reason);
  }
}
