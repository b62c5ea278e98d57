package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.trust.NetworkDirectory;
import io.kaiku.trust.PolicyText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The network of peers that are given neither credentials nor the option to be open. */
class DefaultNetworkTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path home;

  private static EventBusBuilder at(Path userHome) {
    return EventBus.builder()
        .listen("127.0.0.1:0")
        .config("kaiku.trust.home = " + ConfigUtil.quoteString(userHome.toString()));
  }

  private static CompletionStage<PeerId> dial(EventBus from, EventBus to) {
    return from.peer().connect(to.peer().addresses().getFirst());
  }

  private static Message<String> exchange(EventBus from, EventBus to, TopicRules rules) {
    var received = new CompletableFuture<Message<String>>();
    to.topic("orders", Codec.utf8(), rules).consumer().start(received::complete);
    Wait.value(dial(from, to));
    EventTopic<String> topic = from.topic("orders", Codec.utf8(), rules);
    Wait.value(topic.ready());
    Wait.value(topic.publish("tea"));
    return Wait.value(received);
  }

  @Test
  void theProcessesOfOneUserMeetWithoutAStep() {
    assertThat(exchange(BUSES.start(at(home)), BUSES.start(at(home)), TopicRules.signed()))
        .returns("tea", Message::value)
        .returns("member", Message::service);
  }

  @Test
  void anUnsignedEventPassesButNamesNoService() {
    assertThat(exchange(BUSES.start(at(home)), BUSES.start(at(home)), TopicRules.hopByHop()))
        .returns("tea", Message::value)
        .returns("", Message::service);
  }

  @Test
  void neitherAnotherUserNorAnOpenPeerConnects(@TempDir Path otherHome) {
    EventBus bus = BUSES.start(at(home));
    EventBus otherUser = BUSES.start(at(otherHome));
    EventBus open = BUSES.start(at(home).open());

    assertThat(Wait.failure(dial(otherUser, bus))).hasMessageContaining("another user");
    assertThat(Wait.failure(dial(bus, open))).hasMessageContainingAll("ticket", "--open");
    assertThat(Wait.failure(dial(open, bus).thenCompose(open.peer()::identify)))
        .isInstanceOf(KaikuException.class);
    assertThat(Wait.value(bus.peer().peers())).isEmpty();
  }

  @Test
  void aMissingNetworkNameIsReportedAsSuch() {
    EventBus shop = BUSES.start(at(home).network("shop"));

    assertThat(Wait.failure(dial(BUSES.start(at(home)), shop)))
        .hasMessageContainingAll("network shop", "--network");
  }

  @Test
  void aTicketOfTheSameUserJoinsARunningPeer() throws IOException {
    EventBus first = BUSES.start(at(home));
    String ticket = NetworkDirectory.findOrCreate(home, "").issue("billing", List.of());
    EventBus billing = BUSES.start(EventBus.builder().listen("127.0.0.1:0").ticket(ticket));

    assertThat(exchange(billing, first, TopicRules.signed()).service()).isEqualTo("billing");
  }

  @Test
  void aPeerWithoutNeighboursLearnsOfARevocation() throws Exception {
    EventBus alone = BUSES.start(at(home));
    NetworkDirectory network = NetworkDirectory.findOrCreate(home, "");
    EventBus billing = BUSES.start(at(home).ticket(network.issue("billing", List.of())));
    EventBus admin = BUSES.start(at(home).config(TestBuses.ADMIN));
    network.remember(
        admin
            .peer()
            .runtime()
            .trust()
            .orElseThrow()
            .trust()
            .apply(PolicyText.revoking(network.policy().policy(), List.of("service billing"))));

    alone.peer().reloadMembers();

    assertThat(Wait.failure(dial(billing, alone))).hasMessageContaining("revoked");
  }

  @Test
  void theUpgradeOfAnOpenNetworkDoesNotOpenTheOtherProgramsOfItsFounder() throws IOException {
    NetworkDirectory.findOrCreate(home, "").openUntil(Instant.now().plusSeconds(86_400));
    EventBus unrelated = BUSES.start(at(home));
    unrelated.peer().reloadMembers();

    assertThat(Wait.failure(dial(unrelated, BUSES.start(at(home).open()))))
        .hasMessageContaining("no certificate");
  }

  @Test
  void withoutAWritableHomeThePeersOfOneProcessMeet() throws IOException {
    Path file = Files.createFile(home.resolve("file"));

    assertThat(exchange(BUSES.start(at(file)), BUSES.start(at(file)), TopicRules.signed()).value())
        .isEqualTo("tea");
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "mdns.enabled = on",
        "reach.port-mapping = on",
        "uplink.relays = [\"192.0.2.1:4001\"]",
        "dht { mode = client, protocol = \"/ipfs/kad/1.0.0\" }",
        "dht.instances.public { mode = client, protocol = \"/ipfs/kad/1.0.0\" }"
      })
  void aSettingForOtherHostsFailsTheStart(String setting) {
    assertThatThrownBy(() -> BUSES.start(at(home).config("kaiku." + setting)))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining("--open");
  }

  @Test
  void aRemoteSeedOrAListenerForBrowsersFailsTheStart() {
    assertThatThrownBy(() -> BUSES.start(at(home).seeds("localhost:1", "192.0.2.1:4001")))
        .hasMessageContainingAll("192.0.2.1", "KAIKU_TICKET", "--open");
    assertThatThrownBy(() -> BUSES.start(at(home).listen("/ip4/127.0.0.1/tcp/0/ws")))
        .hasMessageContainingAll("browsers", "--open");
  }

  @Test
  void theDataDirectoryOfAnOpenNetworkDoesNotEndUpAlone() {
    Path data = home.resolve("data");
    BUSES.start(at(home).open().dataFolder(data)).close();

    assertThatThrownBy(() -> BUSES.start(at(home).dataFolder(data)))
        .hasMessageContainingAll("data directory", "KAIKU_TICKET", "--open");
  }

  @Test
  void aTicketThatLacksTheRightOfARoleFailsTheStart() throws IOException {
    String ticket = NetworkDirectory.findOrCreate(home, "").issue("billing", List.of());

    assertThatThrownBy(
            () -> BUSES.start(at(home).ticket(ticket).dataFolder(home.resolve("data")).keep("t")))
        .hasMessageContaining("kaiku ticket keeper");
    assertThatThrownBy(
            () ->
                BUSES.start(
                    at(home).ticket(ticket).dataCentre("eu").config("kaiku.border.enabled = on")))
        .hasMessageContaining("serve kaiku.border");
  }

  @Test
  void onlyTheOwnerCanReadTheSecretsAndTheData() throws IOException {
    BUSES.start(at(home).dataFolder(home.resolve("data")).keep("orders"));

    try (Stream<Path> stored = Files.walk(home)) {
      assertThat(stored.filter(path -> !path.endsWith(NetworkDirectory.NAME)))
          .filteredOn(path -> !path.getParent().startsWith(home.resolve("data")))
          .hasSizeGreaterThan(6)
          .allSatisfy(
              path ->
                  assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(path)))
                      .as("%s", path)
                      .endsWith("------"));
    }
  }
}
