package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.streams.Keys;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.trust.NetworkDirectory;
import io.kaiku.trust.PeerTrust;
import io.kaiku.trust.PolicyText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** A network whose policy admits anyone, while its peers get their tickets. */
class ClosingNetworkTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path home;
  private NetworkDirectory network;

  @BeforeEach
  void found() throws IOException {
    network = NetworkDirectory.findOrCreate(home, "");
    network.openUntil(Instant.now().plus(Duration.ofDays(30)));
  }

  private EventBusBuilder holder(String service) throws IOException {
    return EventBus.builder().listen("127.0.0.1:0").ticket(network.issue(service, List.of()));
  }

  private static EventBusBuilder old() {
    return EventBus.builder().listen("127.0.0.1:0").open();
  }

  private static CompletionStage<?> dial(EventBus from, EventBus to) {
    return from.peer().connect(to.peer().addresses().getLast());
  }

  private static PeerTrust trustOf(EventBus bus) {
    return bus.peer().runtime().trust().orElseThrow().trust();
  }

  private static void close(EventBus admin) throws MalformedException {
    PeerTrust trust = trustOf(admin);
    trust.apply(PolicyText.admitting(trust.policy().orElseThrow().policy(), false));
  }

  @Test
  void eventsCrossAPeerThatPassesOnNoCredentials() throws IOException {
    String line = "kaiku.peers.enabled = off";
    EventBus middle = BUSES.start(old().config(line));
    EventBus orders = BUSES.start(holder("orders").config(line));
    EventBus billing = BUSES.start(holder("billing").config(line));
    Wait.value(dial(orders, middle));
    Wait.value(dial(middle, billing));
    List<String> seen = new CopyOnWriteArrayList<>();
    middle.topic("orders", Codec.utf8()).consumer().start(message -> {});
    billing.topic("orders", Codec.utf8()).consumer().start(message -> seen.add(message.value()));

    Wait.until(
        "an event arrives",
        () -> {
          Wait.value(orders.topic("orders", Codec.utf8()).publish("tea"));
          return !seen.isEmpty();
        });

    assertThat(seen).containsOnly("tea");
    assertThat(billing.peer().service(orders.peer().id())).isEmpty();
  }

  @Test
  void aPeerWithoutATicketStoresEventsUntilTheNetworkCloses() throws Exception {
    EventBus keeper =
        BUSES.start(
            holder("keeper")
                .dataFolder(home.resolve("data"))
                .keepOrdered("orders")
                .keepOrdered()
                .config("kaiku.durable.topic.delay-leases = off"));
    EventBus old = BUSES.start(old().seeds(TestBuses.hostAndPort(keeper)));
    DurableTopic<String> orders = old.topic("orders", Codec.utf8()).durable();
    Wait.value(orders.publish("tea"));
    assertThat(Orders.valuesOf(orders.replay(Start.beginning()))).containsExactly("tea");

    close(BUSES.start(holder("admin").seeds(TestBuses.hostAndPort(keeper))));

    Wait.until(
        "it is shut out",
        () -> keeper.peer().runtime().handle().swarm().connections(old.peer().id()).isEmpty());
    assertThat(Wait.failure(dial(keeper, old))).hasMessageContaining("no certificate");
  }

  @Test
  void aStrangerOnAnotherHostIsNoManager() throws IOException {
    // A peer on the in-memory transport does not count as one of the same host.
    EventBusBuilder builder = holder("keeper").dataFolder(home.resolve("data")).keepOrdered();
    builder.listen("/memory/0");
    EventBus keeper = BUSES.start(builder);
    EventBus stranger = BUSES.start(old().listen("/memory/0"));
    EventBus admin = BUSES.start(holder("admin").listen("/memory/0"));
    Wait.value(dial(stranger, keeper));
    Wait.value(dial(admin, keeper));
    Wait.value(admin.catalogue().declare(TopicDefinition.of("orders")));

    assertThat(Wait.failure(stranger.catalogue().delete("orders"))).hasMessageContaining("manage");
    assertThat(Wait.value(admin.catalogue().delete("orders"))).isTrue();
  }

  @Test
  void aKeyOrAListStillAppliesToAPeerWithoutATicket() throws IOException {
    String quic = "/ip4/127.0.0.1/udp/0/quic-v1";
    Keys.createNetworkKey(home.resolve("key"));
    EventBus stranger = BUSES.start(old().listen(quic));
    EventBus listed = BUSES.start(old().listen(quic));
    EventBus withKey =
        BUSES.start(holder("member").listen(quic).networkKeyFile(home.resolve("key")));
    EventBus withList =
        BUSES.start(
            holder("member")
                .listen(quic)
                .membersFile(Files.writeString(home.resolve("members"), listed.id())));

    assertThat(Wait.failure(dial(withKey, stranger))).hasMessageContaining("network-key-file");
    assertThat(Wait.failure(dial(withList, stranger))).hasMessageContaining("members-file");
    assertThat(Wait.value(dial(withList, listed))).isEqualTo(listed.peer().id());
  }

  @Test
  void anOldTicketNeitherOpensANetworkNorClosesIt() throws IOException {
    EventBus early = BUSES.start(holder("member"));
    network.openUntil(Instant.now().minusSeconds(1));
    EventBus late = BUSES.start(holder("member"));
    assertThat(trustOf(late).authorizer().admitsAnyone()).isFalse();

    Wait.value(dial(late, early));

    assertThat(List.of(late, early)).allMatch(bus -> trustOf(bus).authorizer().admitsAnyone());
  }

  @Test
  void aClosedNetworkCannotBeOpened(@TempDir Path elsewhere) throws IOException {
    NetworkDirectory closed = NetworkDirectory.findOrCreate(elsewhere, "");
    closed.issue("member", List.of());

    assertThatThrownBy(() -> closed.openUntil(Instant.MAX)).hasMessageContaining("is closed");
  }
}
