package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.FixedPorts;
import io.kaiku.streams.testing.TestBuses;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Event buses that connect over WebSocket, selected only by the address. */
class WebSocketBusTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();

  /** The port also serves {@code host:port}, and both addresses are advertised. */
  @Test
  void webSocketAndTcpShareAPort() throws Exception {
    int port = FixedPorts.reserved();
    String tcp = "/ip4/127.0.0.1/tcp/" + port;
    BlockingQueue<Event<String>> received = new LinkedBlockingQueue<>();
    try (EventBus server = BUSES.start(bus(tcp, tcp + "/ws"));
        EventBus byWebSocket = BUSES.start(bus().seeds(tcp + "/ws"));
        EventBus byTcp = BUSES.start(bus().seeds("localhost:" + port));
        var subscription = server.topic("orders", Codec.utf8()).subscribe(received::add)) {
      assertThat(server.peer().addresses())
          .extracting(Multiaddr::withoutPeerId)
          .containsExactly(Multiaddr.of(tcp), Multiaddr.of(tcp + "/ws"));
      assertThat(Wait.value(byTcp.peer().seeded())).isEqualTo(server.peer().id());
      EventTopic<String> topic = byWebSocket.topic("orders", Codec.utf8());
      Wait.value(topic.ready());
      assertThat(Wait.value(topic.publish("42")).received()).contains(server.id());
      assertThat(received.poll(30, TimeUnit.SECONDS).value()).isEqualTo("42");
      assertThat(subscription.counts().delivered()).isEqualTo(1);

      assertThat(Wait.value(byWebSocket.peer().peers()).getFirst().connections())
          .allMatch(link -> link.address().equals(Multiaddr.of(tcp + "/ws")));
      assertThat(Wait.value(byTcp.peer().identify(server.peer().id())).addresses())
          .contains(Multiaddr.of(tcp), Multiaddr.of(tcp + "/ws"));
    }
  }

  @Test
  void tlsListenerRequiresACertificate() {
    assertThatThrownBy(() -> BUSES.start(bus("/ip4/127.0.0.1/tcp/0/wss")))
        .isInstanceOfSatisfying(
            KaikuException.Misconfigured.class,
            e -> assertThat(e.setting()).isEqualTo("kaiku.netty.websocket.certificate-file"))
        .hasMessageContaining("set the path of its PEM file");
  }

  private static EventBusBuilder bus(String... listen) {
    return EventBus.builder()
        .open()
        .network("test")
        .dataCentre("eu")
        .listen(listen)
        .config(TestBuses.ACKNOWLEDGEMENTS);
  }
}
