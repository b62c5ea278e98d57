package io.kaiku.streams;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Standby.State;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.testing.FixedPorts;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.Sink;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Tests self-healing with real peers on loopback. The NAT lab repeats the relay case behind NATs.
 */
class StandbyTest {
  private static final Bytes VALUE = Bytes.utf8("good morning");
  private static final Bytes EARLY = Dht.valueKey("/text/early");
  private static final Bytes LATE = Dht.valueKey("/text/late");
  private static final Bytes CONTENT = Dht.contentKey("thumbnails");

  private final List<Peer> peers = new ArrayList<>();
  private final String seedAddress = "127.0.0.1:" + FixedPorts.reserved();

  @AfterEach
  void stop() {
    peers.forEach(Peer::close);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          standby.roles = [relay, keeper]       | must list relay, dht or seed, not "keeper"
          standby.roles = []                    | kaiku.standby.roles is empty
          standby.replacements = 9              | kaiku.standby.replacements must be 1 to 8, not 9
          standby.takeover-after = 10           | must be 1s to 10m, not 10 ms
          peers.enabled = off                   | it needs peer exchange
          node.listen = []                      | it does not listen
          uplink.relays = ["127.0.0.1:1"]       | it is a device
          proxy.url = "socks5://127.0.0.1:1"    | kaiku.standby.enabled cannot be used with a proxy
          """)
  void aStandbyThatCannotWorkDoesNotStart(String setting, String message) {
    assertThatThrownBy(() -> start(Peer.builder().standby(true).config(setting)))
        .isInstanceOf(KaikuException.Misconfigured.class)
        .hasMessageContaining(message);
  }

  @Test
  @Tag("long")
  @ResourceLock(CapturedLog.LOCK)
  void recordsSurviveTheLossAndTheReturnOfAllDhtServers() {
    Peer server = start(member().listen(seedAddress).dhtServer());
    Peer standby = start(member().dhtClient().standby(true));
    Peer writer = start(member().dhtClient());
    Peer reader = start(member().listen().dhtClient());
    var counters = new KamonCounters(standby.id());
    eventually("the value is stored", () -> Wait.value(writer.dht().put(EARLY, VALUE)) == 1);
    assertThat(Wait.value(writer.dht().provide(CONTENT))).isPositive();
    for (Peer peer : List.of(standby, writer, reader)) {
      await(peer, standby.id(), "dht", State.READY);
    }
    await(standby, standby.id(), "relay", State.UNAVAILABLE);

    try (var log = new CapturedLog()) {
      server.close();
      log.awaitLine(standby.id().toString(), "takes over as a DHT server");
    }
    counters.awaitIncrement("standby.takeover.dht");
    await(reader, standby.id(), "dht", State.SERVING);
    awaitRecords(reader, writer.id(), EARLY);
    try (Peer passerBy = start(member().listen().dhtClient().seeds(addressOf(standby)))) {
      eventually("the standby stores", () -> Wait.value(passerBy.dht().put(LATE, VALUE)) == 1);
    }

    Peer successor = start(member().listen(seedAddress).dhtServer());
    await(standby, standby.id(), "dht", State.DRAINING);
    await(standby, standby.id(), "dht", State.READY);
    Wait.until(
        "the standby no longer announces the DHT",
        () -> !Wait.value(reader.identify(standby.id())).protocols().contains("/kaiku/kad/1.0.0"));
    assertThat(Wait.value(reader.dht().nearest(EARLY))).containsExactly(successor.id());
    awaitRecords(reader, writer.id(), EARLY);
    awaitRecords(reader, writer.id(), LATE);
  }

  @Test
  @Tag("long")
  void membersJoinAPrivateNetworkWhoseSeedsAreDead(@TempDir Path directory) throws IOException {
    Path key = directory.resolve("network.key");
    Keys.createNetworkKey(key);
    List<Identity> keys = Stream.generate(StandbyTest::newIdentity).limit(4).toList();
    Path members = directory.resolve("members");
    Files.write(members, keys.stream().map(identity -> identity.peerId().toString()).toList());
    List<PeerBuilder> builders =
        keys.stream()
            .map(identity -> member().identity(identity).networkKeyFile(key).membersFile(members))
            .toList();
    Peer seed = start(builders.get(0).listen(seedAddress));
    Peer standby = start(builders.get(1).standby(true));
    standby.topic("news").join();
    // Peer exchange has room only for the seed, as it might miss the standby in a large network.
    PeerBuilder returning =
        builders
            .get(2)
            .listen()
            .dataFolder(directory.resolve("data"))
            .config("peers { max-known = 1, target-degree = 1 }");
    try (Peer firstRun = start(returning)) {
      await(firstRun, standby.id(), "seed", State.READY);
    }

    seed.close();
    Peer restarted = start(returning);
    await(restarted, standby.id(), "seed", State.SERVING);
    Wait.value(restarted.topic("news").ready(1, Wait.TIMEOUT));

    Peer newcomer = start(builders.get(3).seeds(addressOf(standby)));
    assertThat(Wait.value(newcomer.seeded())).isEqualTo(standby.id());

    Peer unlisted = start(member().networkKeyFile(key));
    Peer withoutKey = start(member().identity(keys.get(0)));
    for (Peer outsider : List.of(unlisted, withoutKey)) {
      assertThatThrownBy(
              () ->
                  Wait.value(outsider.connect(addressOf(standby)).thenCompose(outsider::identify)))
          .hasCauseInstanceOf(KaikuException.class);
      assertThat(outsider.standbys()).isEmpty();
    }
  }

  @Test
  @Tag("long")
  void aCircuitThroughAStandbyOutlivesItsStepDown() {
    String local = "autonat.private-addresses = on";
    Peer relay = start(member().config(local).listen(seedAddress).relay(true));
    Peer standby =
        start(member().config(local).config("relay.serve.max-duration = 0").standby(true));
    // Without a result of AutoNAT, a peer on loopback looks for relays.
    Peer callee = start(member().config(local).config("autonat.client.enabled = off"));
    await(callee, standby.id(), "relay", State.READY);
    awaitOnlyRelay(callee, relay);

    relay.close();
    awaitOnlyRelay(callee, standby);
    Peer caller = start(Peer.builder().listen().config("peers.enabled = off"));
    Wait.value(caller.connect(addressOf(standby) + "/p2p-circuit/p2p/" + callee.id()));

    Peer successor = start(member().config(local).listen(seedAddress).relay(true));
    await(standby, standby.id(), "relay", State.DRAINING);
    await(standby, standby.id(), "relay", State.READY);
    awaitOnlyRelay(callee, successor);
    assertThat(standby.reach().load().circuits()).isOne();
    assertThat(Wait.value(caller.identify(callee.id())).protocols()).isNotEmpty();
  }

  private static void awaitOnlyRelay(Peer client, Peer relay) {
    Wait.until("the reservation", () -> client.reach().relays().equals(List.of(relay.id())));
  }

  private PeerBuilder member() {
    return Peer.builder()
        .listen("127.0.0.1:0")
        .seeds("/ip4/" + seedAddress.replace(":", "/tcp/"))
        .openNamespaces(List.of("text"))
        .config("standby { takeover-after = 2s, step-down-after = 1s, drain-time = 10s }")
        .config("streams.seed.max-backoff = 500ms");
  }

  private Peer start(PeerBuilder builder) {
    Peer peer = builder.startBlocking();
    peers.add(peer);
    return peer;
  }

  private static Identity newIdentity() {
    return Identity.generate(KeyType.ED25519, new SecureRandom());
  }

  private static String addressOf(Peer peer) {
    return peer.addresses().getFirst().toString();
  }

  private static void await(Peer observer, PeerId standby, String role, State state) {
    Wait.until(
        role + " is " + state,
        () ->
            observer.standbys().stream()
                .anyMatch(
                    one ->
                        one.peer().equals(standby)
                            && one.role().equals(role)
                            && one.state() == state));
  }

  private static void awaitRecords(Peer reader, PeerId provider, Bytes key) {
    eventually("the value", () -> Wait.value(reader.dht().get(key)).equals(Optional.of(VALUE)));
    eventually(
        "the provider",
        () ->
            Wait.value(reader.dht().findProviders(CONTENT, 1).runWith(Sink.seq(), reader.system()))
                .stream()
                .anyMatch(found -> found.peer().equals(provider)));
  }

  /** Polls a lookup, which fails while no server responds. */
  private static void eventually(String description, BooleanSupplier lookup) {
    Wait.until(
        description,
        () -> {
          try {
            return lookup.getAsBoolean();
          } catch (CompletionException unanswered) {
            return false;
          }
        });
  }
}
