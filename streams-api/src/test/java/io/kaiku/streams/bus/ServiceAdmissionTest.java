package io.kaiku.streams.bus;

import static io.kaiku.streams.testing.TestServices.apply;
import static io.kaiku.streams.testing.TestServices.trustOf;
import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.TestServices;
import io.kaiku.trust.CertificateAuthority;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks which peers a network of services admits, and for how long. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ServiceAdmissionTest {
  private static final String OPEN = "*, @members may publish, subscribe *\n";

  @AutoClose private final TestBuses buses = new TestBuses();
  private final List<Peer> peers = new ArrayList<>();
  private TestServices network;
  private Path directory;

  @BeforeEach
  void createAuthority(@TempDir Path temporary) {
    directory = temporary;
    network = new TestServices(buses, directory);
  }

  @AfterEach
  void stop() {
    peers.forEach(Peer::close);
    peers.clear();
    buses.stopAll();
  }

  private Peer peer(String settings, String... listen) {
    peers.add(
        Peer.builder()
            .system(buses.system())
            .config("kaiku {\n" + settings + "\n}")
            .listen(listen)
            .startBlocking());
    return peers.getLast();
  }

  private static boolean isConnected(Peer peer, Peer other) {
    return Wait.value(peer.peers()).stream()
        .anyMatch(known -> known.id().equals(other.id()) && known.connected());
  }

  private void assertOnlyServicesAreAdmitted(Peer server, String settings) throws Exception {
    String address = server.addresses().getFirst().toString();
    Peer billing = peer(network.settingsOf("billing") + settings);
    Wait.value(billing.identify(Wait.value(billing.connect(address))));
    assertThat(billing.service(server.id())).isEqualTo("orders");
    assertThat(server.service(billing.id())).isEqualTo("billing");

    CertificateAuthority foreign = TestServices.newAuthority();
    network.issue("stranger", foreign, 600_000);
    network.trust("stranger", foreign, network.ca);
    Peer stranger = peer(network.settingsOf("stranger") + settings);
    assertThat(Orders.failureOf(stranger.connect(address)))
        .hasMessageContaining("not signed by a trusted CA");

    Peer plain = peer("");
    assertThat(Orders.failureOf(plain.connect(address).thenCompose(plain::identify))).isNotNull();
    assertThat(isConnected(server, stranger) || isConnected(server, plain)).isFalse();
  }

  @ParameterizedTest
  @ValueSource(strings = {"tcp/0", "udp/0/quic-v1", "tcp/0/ws"})
  void eachTransportAdmitsOnlyServices(String transport) throws Exception {
    Peer server = peer(network.settingsOf("orders"), "/ip4/127.0.0.1/" + transport);

    assertOnlyServicesAreAdmitted(server, "");
  }

  @Test
  @Tag("system")
  void aRelayThatAdmitsEveryoneBringsNoStrangerIn() throws Exception {
    peers.add(
        Peer.builder()
            .system(buses.system())
            .listen("/ip4/127.0.0.1/tcp/0")
            .open()
            .relay(true)
            .startBlocking());
    Peer relay = peers.getLast();
    peers.add(
        Peer.builder()
            .system(buses.system())
            .config("kaiku {\n" + network.settingsOf("orders") + membersFile(relay) + "}")
            .listen()
            .relays(relay.addresses().getFirst().toString())
            .startBlocking());
    Peer server = peers.getLast();
    Wait.until("the relay has a reservation", () -> !server.addresses().isEmpty());

    assertOnlyServicesAreAdmitted(server, membersFile(relay));
  }

  private String membersFile(Peer member) throws Exception {
    Path file = Files.writeString(directory.resolve("members"), member.id().toString());
    return "node.members-file = " + ConfigUtil.quoteString(file.toString()) + "\n";
  }

  @Test
  void aListedPeerNeedsNoCertificate() throws Exception {
    EventBus old = buses.start("eu", TestBuses.OPEN + TestBuses.ACKNOWLEDGEMENTS);
    EventBus admin = network.start("admin", membersFile(old.peer()));
    apply(admin, OPEN);
    List<String> seen = listen(admin);

    Wait.value(old.peer().connect(admin.peer().addresses().getFirst()));
    publish(old, "migrating");

    Wait.until("the event has arrived", () -> seen.contains("migrating by "));
  }

  private static List<String> listen(EventBus bus) {
    List<String> seen = new CopyOnWriteArrayList<>();
    var unused =
        bus.topic("news", Codec.utf8())
            .consumer()
            .start(message -> seen.add(message.value() + " by " + message.service()));
    return seen;
  }

  private static void publish(EventBus bus, String text) {
    Wait.value(bus.topic("news", Codec.utf8()).ready());
    Wait.value(bus.topic("news", Codec.utf8()).publish(text));
  }

  @Test
  void aRevocationEndsTheConnectionAndOutlastsARestart() throws Exception {
    String data = "node.data-folder = " + ConfigUtil.quoteString(directory + "/data");
    EventBus orders = network.start("orders", data);
    EventBus admin = network.start("admin", "", orders);
    EventBus billing = network.start("billing", "", orders);

    apply(admin, OPEN + "revoke service billing", orders);

    Wait.until("billing is disconnected", () -> !isConnected(orders.peer(), billing.peer()));
    Wait.value(admin.stop());
    Wait.value(orders.stop());
    Multiaddr restarted = network.start("orders", data).peer().addresses().getFirst();
    assertThat(Orders.failureOf(billing.peer().connect(restarted)))
        .hasMessageContaining("has revoked the service billing");
  }

  @Test
  void certificatesAndTheCaRotateWithoutALostEventOrConnection() throws Exception {
    EventBus admin = network.start("admin", "peers.enabled = off");
    apply(admin, OPEN);
    EventBus orders = network.start("orders", "peers.enabled = off", admin);
    var services = List.of("admin", "orders");
    var both = List.of(admin, orders);
    List<String> seen = listen(admin);
    CertificateAuthority next = TestServices.newAuthority();
    var connection =
        orders
            .peer()
            .runtime()
            .handle()
            .swarm()
            .peer(admin.peer().id())
            .orElseThrow()
            .connections()
            .getFirst();

    for (int step = 0; step < 3; step++) {
      for (int i = 0; i < 2; i++) {
        switch (step) {
          case 0 -> network.trust(services.get(i), network.ca, next);
          case 1 -> network.issue(services.get(i), next, 600_000);
          default -> network.trust(services.get(i), next);
        }
        both.get(i).peer().reloadMembers();
        awaitCredential(both.get(i), both.get(1 - i));
        publish(orders, step + "." + i);
      }
      apply(admin, OPEN, orders);
    }

    Wait.until("all events have arrived", () -> seen.size() == 6);
    assertThat(trustOf(orders).certificate().authority()).isEqualTo(next.root().chain().getFirst());
    assertThat(
            orders
                .peer()
                .runtime()
                .handle()
                .swarm()
                .peer(admin.peer().id())
                .orElseThrow()
                .connections())
        .contains(connection);
  }

  private static void awaitCredential(EventBus owner, EventBus other) {
    var serial = trustOf(owner).certificate().leaf().getSerialNumber();
    Wait.until(
        "the credential has spread",
        () -> trustOf(other).credentialOf(owner.peer().id()).orElseThrow().serial().equals(serial));
  }

  @Test
  @Tag("system")
  void anExpiredPeerIsDisconnectedAndItsStoredEventsKeepTheirName() throws Exception {
    EventBus keeper = network.start("admin", Orders.keptIn(directory.resolve("data")));
    apply(keeper, "admin may keep *\norders may publish orders");
    EventBus orders = network.start("orders", "", keeper);
    Orders.publish(orders, 1, 1);

    network.issue("orders", network.ca, 15_000);
    orders.peer().reloadMembers();

    Wait.until("orders has expired", () -> keeper.peer().service(orders.peer().id()).isEmpty());

    Wait.until("orders is disconnected", () -> !isConnected(keeper.peer(), orders.peer()));
    assertThat(Orders.messagesOf(Orders.of(keeper)))
        .extracting(Message::service)
        .containsExactly("orders");
  }
}
