package io.kaiku.streams.internal;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigObject;
import io.kaiku.kernel.access.ServiceNames;
import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.node.PeerConfig;
import io.kaiku.streams.KaikuException;
import io.kaiku.trust.HomeNetwork;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Decides whether a peer belongs to the {@link HomeNetwork}, and rules out the settings that cannot
 * work there. A peer that expects other hosts must not run on its own without notice.
 */
public final class HomeSettings {
  private static final String ACCESS = HomeNetwork.ACCESS_SETTING;
  private static final String DURABLE = "kaiku.durable.";

  private static final List<String> SWITCHES_FOR_OTHER_HOSTS =
      List.of("kaiku.mdns.enabled", "kaiku.reach.port-mapping");

  private static final List<String> DIALED_ADDRESSES =
      List.of(
          "kaiku.rendezvous.points",
          "kaiku.relay.static-relays",
          "kaiku.uplink.relays",
          "kaiku.gossipsub.direct");

  private HomeSettings() {}

  /** Joins or previews the home network, unless the peer has credentials or is open. Blocks. */
  static Optional<HomeNetwork> join(Config all, boolean isPreview) {
    if (!HomeNetwork.isSelectedBy(all)) {
      return Optional.empty();
    }
    Config trust = all.getConfig("kaiku.trust");
    String network = all.getString("kaiku.node.network");
    return Optional.of(
        isPreview
            ? HomeNetwork.preview(trust, network, serviceOf(all))
            : HomeNetwork.join(trust, network, serviceOf(all)));
  }

  private static String serviceOf(Config all) {
    String stated = all.getString(HomeNetwork.SERVICE_SETTING);
    if (!ServiceNames.isValid(stated)) {
      throw new KaikuException.Misconfigured(
          HomeNetwork.SERVICE_SETTING, "it is no service name", ServiceNames.SYNTAX);
    } else if (!stated.equals("auto")) {
      return stated;
    } else if (isKeeper(all) || mayBeListedKeeper(all)) {
      return "keeper";
    }
    return all.getBoolean("kaiku.border.enabled") ? "border" : ServiceNames.DEFAULT;
  }

  private static boolean isKeeper(Config all) {
    return !all.getList(DURABLE + "keep").isEmpty()
        || all.getBoolean(DURABLE + "catalogue.enabled");
  }

  private static boolean mayBeListedKeeper(Config all) {
    return Stream.of("kaiku.node.data-folder", DURABLE + "directory", DURABLE + "jdbc.url")
            .anyMatch(store -> !all.getString(store).isEmpty())
        && (!isEmpty(all.getAnyRef(DURABLE + "topic.keepers"))
            || all.getObject(DURABLE + "topics").values().stream()
                .anyMatch(
                    topic -> topic instanceof ConfigObject own && own.containsKey("keepers")));
  }

  /** Keepers are a list, or lists by data centre. */
  private static boolean isEmpty(Object keepers) {
    return keepers.equals(List.of()) || keepers.equals(Map.of());
  }

  /**
   * Checks the settings of a peer of the home network. It may resolve the names of seeds.
   *
   * @throws KaikuException.Misconfigured if they need peers that cannot be members
   */
  public static void check(
      HomeNetwork home, Config all, PeerConfig node, List<List<Multiaddr>> seeds) {
    checkPublicUses(all, node);
    if (home.hasOtherHosts()) {
      return;
    }
    for (String key : SWITCHES_FOR_OTHER_HOSTS) {
      require(!all.getBoolean(key), key + " is for peers on other machines");
    }
    boolean hasProxy = ProxySettings.proxy(all).isPresent();
    Stream.concat(
            seeds.stream().map(List::getFirst),
            DIALED_ADDRESSES.stream()
                .flatMap(
                    key ->
                        all.getStringList(key).stream()
                            .map(text -> AddressParser.parse(key, text))))
        .forEach(
            address ->
                require(
                    isLocal(home, address, hasProxy),
                    address.withoutPeerId() + " is not an address of this machine"));
    node.dataFolder()
        .ifPresent(
            directory ->
                require(
                    Files.notExists(directory.resolve("known.db"))
                        || Files.exists(directory.resolve("policy.pem")),
                    "the data directory " + directory + " is from a network without tickets"));
  }

  private static void checkPublicUses(Config all, PeerConfig node) {
    for (Multiaddr address : node.listen()) {
      if (Stream.of(Protocol.WS, Protocol.WSS, Protocol.WEBTRANSPORT, Protocol.WEBRTC_DIRECT)
          .anyMatch(address::has)) {
        throw notOpen("browsers have no ticket for " + address);
      }
    }
    checkDht(all);
  }

  /** Fails if a peer with a ticket would refuse all peers of the IPFS DHT. */
  public static void checkDht(Config all) {
    Config dht = all.getConfig("kaiku.dht");
    Stream<Config> instances =
        dht.getObject("instances").values().stream()
            .filter(ConfigObject.class::isInstance)
            .map(own -> ((ConfigObject) own).toConfig().withFallback(dht));
    if (all.getString("kaiku.node.members-file").isEmpty()
        && Stream.concat(Stream.of(dht), instances)
            .anyMatch(one -> one.getString("protocol").startsWith("/ipfs/"))) {
      throw notOpen("the peers of the IPFS DHT have no ticket");
    }
  }

  private static KaikuException notOpen(String problem) {
    return new KaikuException.Misconfigured(
        ACCESS,
        "the network is closed, and " + problem,
        "let every host join with --open (open() of the builder, "
            + ACCESS
            + " = open) and no ticket, or list the peers in kaiku.node.members-file");
  }

  /** With a proxy, no name may be resolved here. */
  private static boolean isLocal(HomeNetwork home, Multiaddr address, boolean hasProxy) {
    if (address.scope() == AddressScope.LOOPBACK || address.scope() == AddressScope.NONE) {
      return true;
    } else if (address.ip().isPresent()) {
      return home.includes(address.ip().get());
    } else if (hasProxy || address.scope() == AddressScope.OVERLAY) {
      return false;
    }
    try {
      String host = address.toString().split("/", -1)[2];
      return Stream.of(InetAddress.getAllByName(host)).anyMatch(home::includes);
    } catch (UnknownHostException e) {
      return false;
    }
  }

  private static void require(boolean condition, String problem) {
    if (!condition) {
      throw new KaikuException.Misconfigured(
          ACCESS,
          problem + ", but a peer without a ticket connects only with this machine",
          HomeNetwork.REMEDY);
    }
  }
}
