package io.kaiku.gossipsub.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.PeerLink;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BrowserGossipTest {
  @ParameterizedTest
  @ValueSource(
      strings = {"tcp/1/ws", "tcp/1/wss", "udp/1/quic-v1/webtransport", "udp/1/webrtc-direct"})
  void everyPageIsSentAForwardedMessageOrItsAnnouncement(String transport)
      throws MalformedException {
    var router = new TestRouter(SpecDefaults.CONFIG).join("t").up(100);
    var link =
        new PeerLink(
            Direction.INBOUND,
            "/meshsub/1.1.0",
            false,
            Multiaddr.parse("/ip4/127.0.0.1/" + transport));
    List<Integer> pages = IntStream.rangeClosed(1, 40).boxed().toList();
    for (int page : pages) {
      router
          .handle(new In.PeerUp<>(TestRouter.peer(page), link))
          .receive(page, TestRouter.sub("t"));
    }
    router.heartbeats();

    router.receiveAndValidate(
        100,
        TestRouter.rpcOf(TestRouter.signedBy(100, "t", "news")),
        GossipsubCommand.ValidationResult.ACCEPT);
    List<Integer> reached = new ArrayList<>(router.messageRecipients());
    reached.addAll(router.heartbeats().controlRecipients(control -> control.ihave()));

    assertThat(reached).containsAll(pages);
  }
}
