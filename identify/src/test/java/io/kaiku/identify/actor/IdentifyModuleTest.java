package io.kaiku.identify.actor;

import static io.kaiku.identify.actor.LoopbackPeers.connect;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.identify.core.Identify;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.swarm.peers.KnownAddress;
import io.kaiku.swarm.peers.PeerInfo;
import io.kaiku.swarm.peers.Provenance;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.apache.pekko.actor.PoisonPill;
import org.apache.pekko.actor.typed.javadsl.Adapter;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class IdentifyModuleTest {
  private static final String AGENT_VERSION = "kaiku/\\d+\\.\\d+\\.\\d+";

  @AutoClose private final LoopbackPeers peers = new LoopbackPeers();
  private final IdentifyModule aliceModule = new IdentifyModule(IdentifySettings.load());
  private final IdentifyModule bobModule = new IdentifyModule(IdentifySettings.load());

  private PeerInfo peerInfo(PeerHandle peer, PeerHandle other) {
    return Wait.value(peer.peerstore().ask((store, nowMs) -> store.info(other.id(), nowMs)))
        .orElseThrow();
  }

  @Test
  void bothSidesIdentifyEachOther() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    connect(alice, bob);

    assertThat(peers.awaitPeer(alice, bob.id(), PeerState::identified).protocols())
        .contains(Identify.ID, Identify.PUSH);
    assertThat(peers.awaitPeer(bob, alice.id(), PeerState::identified).protocols())
        .contains(Identify.ID, Identify.PUSH);
    Wait.untilAsserted(
        () -> {
          assertThat(peerInfo(bob, alice).software().agentVersion()).matches(AGENT_VERSION);
          assertThat(peerInfo(bob, alice).software().protocolVersion()).isEqualTo("ipfs/0.1.0");
          assertThat(peerInfo(bob, alice).addresses().stream().map(KnownAddress::address))
              .as("the dialer's listen addresses")
              .containsAll(alice.self().listenAddresses());
          assertThat(peerInfo(bob, alice).addresses().stream().map(KnownAddress::provenance))
              .as("the signed record is accepted")
              .contains(Provenance.SIGNED_RECORD);
        });
  }

  @Test
  void connectedPeerCanBeIdentifiedOnDemand() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    assertThatThrownBy(() -> Wait.value(aliceModule.identify(alice, bob.id())))
        .hasCauseInstanceOf(IdentifyModule.FailedException.class)
        .hasMessageContaining("no connection");
    var connection = connect(alice, bob);
    var identified = Wait.value(aliceModule.identify(alice, bob.id()));

    assertThat(identified.addresses()).isEqualTo(bob.self().listenAddresses());
    assertThat(identified.message().publicKey())
        .isEqualTo(bob.self().identity().publicKey().encoded());
    assertThat(identified.message().observedAddress()).isEqualTo(connection.facts().localAddress());
    assertThat(identified.message().signedPeerRecord()).isEqualTo(bob.self().signedRecord());
  }

  @Test
  void peerCanBeIdentifiedImmediatelyAfterTheDial() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    var address = bob.self().listenAddresses().getFirst().withPeerId(bob.id());
    for (int i = 0; i < 300; i++) {
      var identified =
          alice
              .swarm()
              .dial(address)
              .thenCompose(connection -> aliceModule.identify(alice, bob.id()));
      assertThat(Wait.value(identified).peer()).isEqualTo(bob.id());
      alice.swarm().disconnect(bob.id(), new Reason(ErrorCode.NO_ERROR, "end of round"));
    }
  }

  @Test
  void failsAtOnceIfThePeerDisconnects() {
    var alice = peers.start(1, aliceModule);
    var mallory = peers.start(3);
    var query = new CompletableFuture<Substream>();
    var unused = mallory.swarm().handle(List.of(Identify.ID), query::complete);
    connect(alice, mallory);
    var response = aliceModule.identify(alice, mallory.id());
    Wait.value(query).connection().close(ErrorCode.NO_ERROR, "enough");

    assertThatThrownBy(() -> Wait.value(response))
        .as("fails without waiting for the timeout")
        .hasCauseInstanceOf(IdentifyModule.FailedException.class)
        .hasMessageNotContaining(" ms");
  }

  /** A frozen process still accepts connections and data. */
  @Test
  void timesOutIfThePeerDoesNotRespond() {
    var shortTimeout =
        new IdentifyModule(
            IdentifySettings.parse(
                ConfigFactory.parseString("timeout = 100ms")
                    .withFallback(ConfigFactory.load().getConfig("kaiku.identify"))));
    var alice = peers.start(1, shortTimeout);
    var mallory = peers.start(3);
    var unused = mallory.swarm().handle(List.of(Identify.ID), substream -> {});
    connect(alice, mallory);

    assertThatThrownBy(() -> Wait.value(shortTimeout.identify(alice, mallory.id())))
        .hasCauseInstanceOf(IdentifyModule.FailedException.class)
        .hasMessageContaining("00 ms");
  }

  @Test
  void pushesProtocolChanges() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    connect(alice, bob);
    peers.awaitPeer(bob, alice.id(), PeerState::identified);
    var registration =
        bob.swarm().handle(List.of("/new/1.0.0"), substream -> substream.reset(ErrorCode.NO_ERROR));

    peers.awaitPeer(alice, bob.id(), state -> state.protocols().contains("/new/1.0.0"));
    registration.close();
    peers.awaitPeer(alice, bob.id(), state -> !state.protocols().contains("/new/1.0.0"));
  }

  @Test
  void respondsAgainAfterItsActorWasKilled() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    connect(alice, bob);
    peers.awaitPeer(alice, bob.id(), PeerState::identified);
    var killed = bob.protocol(bobModule).current();
    Adapter.toClassic(killed)
        .tell(PoisonPill.getInstance(), org.apache.pekko.actor.ActorRef.noSender());
    peers.kit().createTestProbe().expectTerminated(killed);

    assertThat(Wait.value(aliceModule.identify(alice, bob.id())).message().agentVersion())
        .matches(AGENT_VERSION);
    assertThat(alice.swarm().peer(bob.id()).orElseThrow().connections()).hasSize(1);
  }

  /** Returns stream handlers that respond to a query incorrectly. */
  static Stream<Consumer<Substream>> malformedResponders() {
    return Stream.of(
        substream -> substream.reset(ErrorCode.NO_ERROR),
        substream -> new RawStream(substream).closeWrite(),
        substream -> new RawStream(substream).write(Bytes.fromHex("05ffffffffff")).closeWrite(),
        substream -> new RawStream(substream).write(Bytes.fromHex("ffffffff7f")),
        substream -> new RawStream(substream).write(Bytes.fromHex("20")).closeWrite(),
        IdentifyModuleTest::tooManyMessages,
        IdentifyModuleTest::tooManyBytes);
  }

  /** Sends eleven messages that are valid individually. */
  private static void tooManyMessages(Substream substream) {
    var raw = new RawStream(substream);
    for (int i = 0; i < 11; i++) {
      raw.write(Varint.delimited(Bytes.fromHex("3200")));
    }
    raw.closeWrite();
  }

  /** Sends nine messages of 8 KiB that are valid individually. */
  private static void tooManyBytes(Substream substream) {
    var raw = new RawStream(substream);
    for (int i = 0; i < 9; i++) {
      byte[] message = new byte[8 << 10];
      message[0] = 0x32; // the agent version, which fills the rest of the message
      message[1] = (byte) 0xfd;
      message[2] = 0x3f;
      raw.write(Varint.delimited(Bytes.wrap(message)));
    }
    raw.closeWrite();
  }

  @ParameterizedTest
  @MethodSource("malformedResponders")
  void malformedResponseFailsOnlyThatPeer(Consumer<Substream> responder) {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    var mallory = peers.start(3);
    var unused = mallory.swarm().handle(List.of(Identify.ID), responder);
    connect(alice, mallory);

    assertThatThrownBy(() -> Wait.value(aliceModule.identify(alice, mallory.id())))
        .hasCauseInstanceOf(IdentifyModule.FailedException.class);
    assertThat(alice.swarm().peer(mallory.id()).orElseThrow().identified()).isFalse();
    connect(alice, bob);
    peers.awaitPeer(alice, bob.id(), PeerState::identified);
  }

  @Test
  void acceptsAValidPushAndResetsAMalformedOne() {
    var alice = peers.start(1, aliceModule);
    var mallory = peers.start(3);
    var connection = connect(mallory, alice);
    var good = new RawStream(Wait.value(connection.open(List.of(Identify.PUSH))));
    good.write(Varint.delimited(Bytes.fromHex("1a022f61"))).closeWrite();

    peers.awaitPeer(alice, mallory.id(), state -> state.protocols().contains("/a"));
    var bad = new RawStream(Wait.value(connection.open(List.of(Identify.PUSH))));
    bad.write(Varint.delimited(Bytes.fromHex("0a05"))).closeWrite();
    assertThat(Wait.value(bad.substream().closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    assertThat(alice.swarm().peer(mallory.id()).orElseThrow().protocols()).contains("/a");
  }

  @Test
  void resetsAQueryStreamThatCarriesData() {
    var alice = peers.start(1, aliceModule);
    var mallory = peers.start(3);
    var query = new RawStream(Wait.value(connect(mallory, alice).open(List.of(Identify.ID))));
    query.write(Bytes.wrap(new byte[100_000]));

    assertThat(Wait.value(query.substream().closed()).code())
        .isIn(ErrorCode.PROTOCOL_VIOLATION, ErrorCode.NO_ERROR);
  }

  @Test
  void failsAtOnceAfterTheLocalPeerStopped() {
    var alice = peers.start(1, aliceModule);
    var bob = peers.start(2, bobModule);
    Wait.value(alice.stop());

    assertThat(aliceModule.identify(alice, bob.id()).toCompletableFuture())
        .as("fails without waiting for the timeout")
        .isCompletedExceptionally();
  }

  @Test
  void rejectsInvalidSettings() {
    var reference = ConfigFactory.load().getConfig("kaiku.identify");
    assertThat(IdentifySettings.parse(reference).requests().deadlineMs()).isEqualTo(5_000);
    for (var invalid :
        List.of(
            "agent-version = \"" + "x".repeat(129) + "\"",
            "timeout = 0s",
            "serve.max-per-peer = 0")) {
      var config = ConfigFactory.parseString(invalid).withFallback(reference);
      assertThatThrownBy(() -> IdentifySettings.parse(config))
          .as(invalid)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("kaiku.identify.");
    }
  }

  @Test
  void observedAddressesAreNotAdvertised() {
    var alice = peers.start(1, aliceModule);
    var mallory = peers.start(3);
    var observed = Multiaddr.of("/ip4/127.0.0.1/tcp/1");
    // Field 4 of the message is the observed address.
    Bytes response = Bytes.fromHex("22").concat(Varint.delimited(observed.bytes()));
    var unused =
        mallory
            .swarm()
            .handle(
                List.of(Identify.ID),
                substream ->
                    new RawStream(substream).write(Varint.delimited(response)).closeWrite());
    connect(alice, mallory);
    peers.awaitPeer(alice, mallory.id(), PeerState::identified);

    assertThat(Wait.value(aliceModule.identify(alice, mallory.id())).message().observedAddress())
        .isEqualTo(observed);
    assertThat(alice.self().advertisedAddresses())
        .doesNotContain(observed)
        .isEqualTo(alice.self().listenAddresses());
  }
}
