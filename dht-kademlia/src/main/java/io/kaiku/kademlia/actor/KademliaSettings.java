package io.kaiku.kademlia.actor;

import com.typesafe.config.Config;
import io.kaiku.kademlia.core.Lookup;
import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.node.carrier.Requests;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * How a peer takes part in a DHT; every value is explained in {@code reference.conf} under {@code
 * kaiku.dht}.
 *
 * @param mode whether it does
 * @param protocol by which its servers are known
 * @param scopes of the addresses that are named in it; empty: all
 * @param lookup how it searches
 * @param openNamespaces in which everybody may store everything
 * @param maxKeys of values and of providers that others may leave here, each
 * @param requests how questions and answers are bounded
 */
public record KademliaSettings(
    Mode mode,
    String protocol,
    Set<AddressScope> scopes,
    Lookup.Config lookup,
    List<String> openNamespaces,
    int maxKeys,
    Requests.Bounds requests) {

  /** How a peer takes part. */
  public enum Mode {
    /** Not at all. */
    OFF,
    /** It asks. */
    CLIENT,
    /** It asks, and answers while others have shown that they can dial it. */
    AUTO,
    /** It asks and answers. */
    SERVER
  }

  /** Checks what is not checked elsewhere. */
  public KademliaSettings {
    openNamespaces = List.copyOf(openNamespaces);
    if (!protocol.startsWith("/") || maxKeys < 1) {
      throw new IllegalArgumentException(
          "kaiku.dht.protocol begins with a slash, and kaiku.dht.max-keys is positive");
    }
  }

  /**
   * Reads the settings below {@code kaiku.dht}.
   *
   * @return of each DHT that the peer takes part in, by its name, which is empty for the first
   * @throws IllegalArgumentException if a value cannot work; {@link
   *     com.typesafe.config.ConfigException} if one is missing
   */
  public static SortedMap<String, KademliaSettings> parse(Config dht) {
    Config first = dht.withoutPath("more");
    SortedMap<String, KademliaSettings> all = new TreeMap<>(Map.of("", parseOne(first)));
    for (String name : dht.getObject("more").keySet()) {
      all.put(name, parseOne(dht.getConfig("more").getConfig(name).withFallback(first)));
    }
    all.values().removeIf(one -> one.mode == Mode.OFF);
    if (all.values().stream().map(KademliaSettings::protocol).distinct().count() < all.size()) {
      throw new IllegalArgumentException(
          "each DHT of kaiku.dht.more needs a kaiku.dht.protocol of its own");
    }
    return all;
  }

  private static KademliaSettings parseOne(Config dht) {
    return new KademliaSettings(
        mode(dht.getString("mode")),
        dht.getString("protocol"),
        scopes(dht.getString("addresses"), dht.getString("protocol")),
        new Lookup.Config(dht.getInt("k"), dht.getInt("alpha"), dht.getInt("paths")),
        dht.getStringList("open-namespaces"),
        dht.getInt("max-keys"),
        Requests.Bounds.parse(dht, "kaiku.dht"));
  }

  private static Mode mode(String name) {
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "off", "false" -> Mode.OFF; // HOCON may take it for a boolean
      case "client" -> Mode.CLIENT;
      case "auto" -> Mode.AUTO;
      case "server" -> Mode.SERVER;
      default ->
          throw new IllegalArgumentException(
              "kaiku.dht.mode is off, client, auto or server, not " + name);
    };
  }

  private static Set<AddressScope> scopes(String addresses, String protocol) {
    return switch (addresses.toLowerCase(Locale.ROOT)) {
      case "auto" ->
          switch (protocol) {
            case "/ipfs/kad/1.0.0" -> scopes("public", protocol);
            case "/ipfs/lan/kad/1.0.0" -> scopes("private", protocol);
            default -> Set.of();
          };
      case "all" -> Set.of();
      case "public" -> Set.of(AddressScope.PUBLIC, AddressScope.RELAYED, AddressScope.NAME);
      case "private" -> Set.of(AddressScope.PRIVATE, AddressScope.LINK_LOCAL);
      default ->
          throw new IllegalArgumentException(
              "kaiku.dht.addresses is auto, all, public or private, not " + addresses);
    };
  }
}
