package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.hostile.harness.HostilePeer;
import io.kaiku.streams.hostile.harness.RawSocket;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.trust.NetworkDirectory;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** What the holders of tickets can do under the founding policy. */
class TicketNetworkTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path home;
  private NetworkDirectory network;
  private EventBus keeper;

  @BeforeEach
  void startKeeper() throws IOException {
    network = NetworkDirectory.findOrCreate(home, "shop");
    var builder =
        EventBus.builder().ticket(network.issue("keeper", List.of())).listen("127.0.0.1:0");
    builder.peer().dataFolder(home.resolve("data")).keepOrdered();
    keeper = BUSES.start(builder.config("kaiku.durable.topic.delay-leases = off"));
  }

  private EventBus join(NetworkDirectory issuer, String service) throws IOException {
    String ticket = issuer.issue(service, List.of(TestBuses.hostAndPort(keeper)));
    return BUSES.start(EventBus.builder().ticket(ticket).listen("127.0.0.1:0"));
  }

  private static DurableTopic<String> orders(EventBus bus) {
    return bus.topic("orders", Codec.utf8()).durable();
  }

  @Test
  void aMemberCreatesAndUsesWhatOnlyAnAdministratorDestroys() throws IOException {
    EventBus member = join(network, "member");
    Wait.value(member.catalogue().declare(TopicDefinition.of("orders")));
    Wait.value(orders(member).createSubscription("billing", Start.beginning()));
    Wait.value(orders(member).publish("tea"));
    var sender = new CompletableFuture<String>();
    DurableConsumer consumer =
        orders(member).consumer("billing").start(message -> sender.complete(message.service()));
    assertThat(Wait.value(sender)).isEqualTo("member");
    consumer.close();

    assertThat(
            List.of(
                Wait.failure(orders(member).resetSubscription("billing", Start.now())),
                Wait.failure(orders(member).deleteSubscription("billing")),
                Wait.failure(member.catalogue().change("orders", old -> old.withMaxBytes(1 << 26))),
                Wait.failure(member.catalogue().delete("orders"))))
        .allSatisfy(failure -> assertThat(failure).hasMessageContaining("manage"));

    EventBus admin = join(network, "admin");
    Wait.value(orders(admin).resetSubscription("billing", Start.now()));
    Wait.value(orders(admin).deleteSubscription("billing"));
    assertThat(Wait.value(admin.catalogue().delete("orders"))).isTrue();
  }

  @Test
  void neitherAStrangerNorAnotherNetworkOfTheSameNameConnects(@TempDir Path elsewhere)
      throws IOException {
    EventBus stranger = BUSES.start(EventBus.builder().open().listen("127.0.0.1:0"));
    String foreign = NetworkDirectory.findOrCreate(elsewhere, "shop").issue("admin", List.of());
    EventBus other = BUSES.start(EventBus.builder().ticket(foreign).listen("127.0.0.1:0"));

    assertThat(Wait.failure(keeper.peer().connect(stranger.peer().addresses().getFirst())))
        .hasMessageContaining("has no certificate");
    assertThat(Wait.failure(other.peer().connect(keeper.peer().addresses().getFirst())))
        .hasMessageContaining("it is from another network");
  }

  @Test
  void aNarrowerPolicyEndsUnsignedTopicsAndWatching() throws Exception {
    EventBus member = join(network, "member");
    EventTopic<String> unsigned = member.topic("news", Codec.utf8(), TopicRules.unsigned());
    Wait.value(unsigned.publish("before"));
    member.peer().overlay().watch(overlay -> {}).close();

    join(network, "admin")
        .peer()
        .runtime()
        .trust()
        .orElseThrow()
        .trust()
        .apply(Policy.parse(Bytes.utf8("member may publish news")));
    Wait.until(
        "it has the policy",
        () ->
            !Authorizers.of(member.peer().runtime().handle().swarm())
                .allowsEveryone(new Permission(Right.PUBLISH, "news")));

    assertThatThrownBy(() -> Wait.value(unsigned.publish("after")))
        .hasMessageContaining("strict-sign");
    assertThatThrownBy(() -> member.peer().overlay().watch(overlay -> {}))
        .hasMessageContaining("subscribe kaiku.overlay");
  }

  @Test
  void aStrangerCannotTellWhichServicesExist() throws IOException {
    keeper.peer().accept(substream -> {}, "/payroll/1");

    for (String protocol : List.of("/payroll/1", "/absent/1")) {
      var socket = RawSocket.dial(keeper.peer().addresses().getFirst());
      try (HostilePeer stranger = HostilePeer.dial(socket, HostilePeer.identity(), Map.of())) {
        assertThatThrownBy(() -> stranger.open(protocol))
            .hasMessage("expected " + protocol + ", not na");
      }
    }
  }

  @Test
  void onlyItsOwnerCanReadTheStoredPolicy() throws IOException {
    assertThat(Files.getPosixFilePermissions(home.resolve("data/policy.pem")))
        .isEqualTo(PosixFilePermissions.fromString("rw-------"));
  }

  @Test
  void theSettingsHaveTheNetworkOfTheTicketButNotItsText() {
    assertThat(keeper.peer().settings())
        .containsEntry("kaiku.node.network", "\"shop\"")
        .containsEntry("kaiku.trust.ticket", "\"***\"");
    assertThat(keeper.peer().reload()).isEmpty();
  }
}
