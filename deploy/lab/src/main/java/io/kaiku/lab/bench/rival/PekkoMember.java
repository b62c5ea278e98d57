package io.kaiku.lab.bench.rival;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.util.List;
import java.util.Map;
import org.apache.pekko.actor.ActorSystem;
import org.apache.pekko.actor.AddressFromURIString;
import org.apache.pekko.cluster.Cluster;

/** Starts the members of a Pekko cluster that uses Artery with TLS. */
public final class PekkoMember {
  private static final String SSL = "pekko.remote.artery.ssl.config-ssl-engine.";

  private PekkoMember() {}

  /** Starts a member with further settings. The seed is empty for the first one. */
  public static ActorSystem start(String seed, TlsCredentials credentials, String settings) {
    String keyStore = credentials.keyStore().toString();
    Config keys =
        ConfigFactory.parseMap(
            Map.of(
                SSL + "key-store", keyStore,
                SSL + "trust-store", keyStore,
                SSL + "key-password", TlsCredentials.PASSWORD,
                SSL + "key-store-password", TlsCredentials.PASSWORD,
                SSL + "trust-store-password", TlsCredentials.PASSWORD));
    ActorSystem system =
        ActorSystem.create(
            "bench",
            ConfigFactory.load(
                keys.withFallback(ConfigFactory.parseString(settings))
                    .withFallback(ConfigFactory.parseResources(PekkoMember.class, "pekko.conf"))));
    Cluster.get(system)
        .joinSeedNodes(
            List.of(AddressFromURIString.parse(seed.isEmpty() ? addressOf(system) : seed)));
    return system;
  }

  /** Returns the seed for other members. */
  public static String addressOf(ActorSystem member) {
    return Cluster.get(member).selfAddress().toString();
  }
}
