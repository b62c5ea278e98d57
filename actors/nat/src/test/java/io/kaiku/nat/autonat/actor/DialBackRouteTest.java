package io.kaiku.nat.autonat.actor;

import static io.kaiku.nat.NatPeers.address;
import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.Config;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.nat.NatPeers;
import io.kaiku.nat.autonat.core.AutonatMessage;
import io.kaiku.nat.autonat.core.AutonatMessage.Outcome;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.FramedStream;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/** What an AutoNAT server reports after a failed dial depends on its own routes. */
class DialBackRouteTest {
  private static final Config CONFIG = NatPeers.config(AutonatTest.OVERRIDES);
  private static final AutonatSettings SETTINGS =
      AutonatSettings.parse(CONFIG.getConfig("kaiku.autonat"));

  @RegisterExtension final NatPeers peers = new NatPeers();

  @Test
  void aServerWithoutARouteRefuses() {
    assertThat(outcomeOfFailedDial(new AutonatServerModule(SETTINGS, host -> false)))
        .isEqualTo(Outcome.DIAL_REFUSED);
  }

  @Test
  void aServerWithARouteReportsADialError() {
    assertThat(outcomeOfFailedDial(new AutonatServerModule(SETTINGS)))
        .isEqualTo(Outcome.DIAL_ERROR);
  }

  /** Requests a dial of an address at which a peer other than the client listens. */
  private Outcome outcomeOfFailedDial(AutonatServerModule module) {
    PeerHandle server = peers.start(CONFIG, module);
    PeerHandle client = peers.start(CONFIG);
    Multiaddr wrong = address(peers.start(CONFIG)).withoutPeerId();
    Wait.value(client.swarm().dial(address(server)));
    FramedStream stream = AutonatTest.open(client, server, AutonatMessage.DIAL_REQUEST);

    stream.write(new AutonatMessage.Request(List.of(wrong), 1).encode());

    return ((AutonatMessage.Response) Wait.value(stream.read(AutonatMessage::decode))).outcome();
  }
}
