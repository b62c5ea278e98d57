package io.kaiku.kademlia.actor;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.kaiku.kernel.addr.AddressScope;
import org.junit.jupiter.api.Test;

class KademliaSettingsTest {
  @Test
  void privateAddressesStayOutOfThePublicDht() {
    String config =
        """
        kaiku.dht { mode = client, instances {
          world { protocol = "/ipfs/kad/1.0.0" }
          lan { protocol = "/ipfs/lan/kad/1.0.0" }
        } }
        """;
    var all =
        KademliaSettings.parse(
            ConfigFactory.parseString(config)
                .withFallback(ConfigFactory.defaultReference())
                .getConfig("kaiku.dht"));

    assertThat(all.get("world").scopes())
        .contains(AddressScope.PUBLIC)
        .doesNotContain(AddressScope.PRIVATE, AddressScope.LOOPBACK);
    assertThat(all.get("lan").scopes()).contains(AddressScope.PRIVATE);
    assertThat(all.get("").scopes()).as("every address").isEmpty();
  }
}
