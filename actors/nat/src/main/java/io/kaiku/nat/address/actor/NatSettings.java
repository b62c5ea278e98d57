package io.kaiku.nat.address.actor;

import com.typesafe.config.Config;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.List;
import java.util.Objects;

/**
 * How a peer learns its address and punches holes; every value is explained in {@code
 * reference.conf} under {@code kaiku.reach}.
 *
 * @param minObservers networks that must agree before an address is advertised untested
 * @param stunServers each a host and a UDP port
 * @param punches whether relayed connections are upgraded
 * @param openerHops the time to live of the packets that open our NAT; 0: there are none
 * @param mapsPorts whether the router is asked to forward our ports
 * @param withPrivate whether the network between NATs is a private one
 */
public record NatSettings(
    int minObservers,
    List<Multiaddr> stunServers,
    boolean punches,
    int openerHops,
    boolean mapsPorts,
    boolean withPrivate) {
  private static final int STUN_PORT = 3478;

  /** Checks the values. */
  public NatSettings {
    if (minObservers < 1) {
      throw new IllegalArgumentException(
          "kaiku.reach.observed.min-observers must be positive, not " + minObservers);
    }
    if (openerHops < 0 || openerHops > 64) {
      throw new IllegalArgumentException(
          "kaiku.reach.punch.opener-hops must be 0 to 64, not " + openerHops);
    }
  }

  /**
   * Reads them from the settings below {@code kaiku}.
   *
   * @throws IllegalArgumentException if a value cannot work
   */
  public static NatSettings parse(Config kaiku) {
    Config reach = kaiku.getConfig("reach");
    return new NatSettings(
        reach.getInt("observed.min-observers"),
        reach.getStringList("stun-servers").stream().map(NatSettings::server).toList(),
        reach.getBoolean("punch.mode"),
        reach.getInt("punch.opener-hops"),
        reach.getBoolean("port-mapping"),
        kaiku.getBoolean("autonat.private-addresses"));
  }

  private static Multiaddr server(String text) {
    try {
      URI uri = new URI("//" + text.replaceFirst("^stun:(?!\\d+$)", "")).parseServerAuthority();
      String host = Objects.requireNonNullElse(uri.getHost(), "");
      String kind = host.startsWith("[") ? "ip6" : host.matches("[0-9.]*") ? "ip4" : "dns";
      int port = uri.getPort() < 0 ? STUN_PORT : uri.getPort();
      return Multiaddr.parse("/" + kind + "/" + host.replaceAll("[\\[\\]]", "") + "/udp/" + port);
    } catch (URISyntaxException | MalformedException e) {
      throw new IllegalArgumentException(
          "kaiku.reach.stun-servers: write HOST or HOST:PORT, not " + text, e);
    }
  }
}
