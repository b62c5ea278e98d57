package io.kaiku.kademlia.actor;

import com.typesafe.config.Config;
import io.kaiku.kademlia.core.Contact;
import io.kaiku.kademlia.core.Lookup;
import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.carrier.Requests;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The settings of one DHT under {@code kaiku.dht}, which {@code reference.conf} documents.
 *
 * @param mode whether the peer is a client or a server
 * @param protocol the protocol ID
 * @param scopes the scopes of the addresses that are advertised and accepted; empty for all
 * @param lookup the lookup parameters
 * @param openNamespaces the namespaces in which any value is valid
 * @param maxKeys the maximum number of keys with values, and separately with provider records
 * @param requests the timeout and concurrency limits of requests
 */
public record KademliaSettings(
    Mode mode,
    String protocol,
    Set<AddressScope> scopes,
    Lookup.Config lookup,
    List<String> openNamespaces,
    int maxKeys,
    Requests.Bounds requests) {

  /** The role of the local peer in a DHT. */
  public enum Mode {
    /** The DHT is disabled. */
    OFF,
    /** The local peer is a DHT client: it runs lookups but serves no requests. */
    CLIENT,
    /**
     * The local peer is a DHT server while AutoNAT confirms that it is reachable, and a client
     * otherwise.
     */
    AUTO,
    /** The local peer is a DHT server: it runs lookups and serves the requests of other peers. */
    SERVER
  }

  public KademliaSettings {
    openNamespaces = List.copyOf(openNamespaces);
    if (!protocol.startsWith("/") || maxKeys < 1) {
      throw new IllegalArgumentException(
          "kaiku.dht.protocol must begin with a slash, and kaiku.dht.max-keys must be positive");
    }
  }

  /**
   * Parses the {@code kaiku.dht} section.
   *
   * @return the settings of each enabled DHT by name; the primary DHT has the empty name
   * @throws IllegalArgumentException if a value is invalid
   * @throws com.typesafe.config.ConfigException if a value is missing
   */
  public static SortedMap<String, KademliaSettings> parse(Config dht) {
    Config primary = dht.withoutPath("instances");
    SortedMap<String, KademliaSettings> all = new TreeMap<>(Map.of("", parseOne(primary)));
    for (String name : dht.getObject("instances").keySet()) {
      all.put(name, parseOne(dht.getConfig("instances").getConfig(name).withFallback(primary)));
    }
    all.values().removeIf(settings -> settings.mode == Mode.OFF);
    if (all.values().stream().map(KademliaSettings::protocol).distinct().count() < all.size()) {
      throw new IllegalArgumentException(
          "each DHT of kaiku.dht.instances needs a kaiku.dht.protocol of its own");
    }
    return all;
  }

  /** Returns a contact with those of the addresses that this DHT advertises and accepts. */
  Contact contact(PeerId peer, List<Multiaddr> addresses) {
    return new Contact(
        peer,
        addresses.stream()
            .filter(address -> scopes.isEmpty() || scopes.contains(address.scope()))
            .toList());
  }

  private static KademliaSettings parseOne(Config dht) {
    return new KademliaSettings(
        mode(dht.getString("mode")),
        dht.getString("protocol"),
        scopes(dht.getString("addresses"), dht.getString("protocol")),
        new Lookup.Config(dht.getInt("k"), dht.getInt("alpha"), dht.getInt("disjoint-paths")),
        dht.getStringList("open-namespaces"),
        dht.getInt("max-keys"),
        Requests.Bounds.parse(dht, "kaiku.dht"));
  }

  private static Mode mode(String name) {
    return switch (name.toLowerCase(Locale.ROOT)) {
      case "off", "false" -> Mode.OFF; // HOCON may parse "off" as a boolean
      case "client" -> Mode.CLIENT;
      case "auto" -> Mode.AUTO;
      case "server" -> Mode.SERVER;
      default ->
          throw new IllegalArgumentException(
              "kaiku.dht.mode must be off, client, auto or server, not " + name);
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
              "kaiku.dht.addresses must be auto, all, public or private, not " + addresses);
    };
  }
}
