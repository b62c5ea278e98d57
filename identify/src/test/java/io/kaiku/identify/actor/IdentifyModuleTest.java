package io.kaiku.identify.actor;

import static io.kaiku.identify.actor.LoopbackPeers.await;
import static io.kaiku.identify.actor.LoopbackPeers.connect;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.typesafe.config.ConfigFactory;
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
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

class IdentifyModuleTest {
  private final LoopbackPeers world = new LoopbackPeers();
  private final IdentifyModule ours = new IdentifyModule(IdentifySettings.load());
  private final IdentifyModule theirs = new IdentifyModule(IdentifySettings.load());

  @AfterEach
  void stop() {
    world.close();
  }

  private PeerInfo known(PeerHandle peer, PeerHandle other) {
    return await(peer.peerstore().ask((store, nowMs) -> store.info(other.id(), nowMs)))
        .orElseThrow();
  }

  @Test
  void bothSidesLearnWhoTheOtherIs() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    connect(alice, bob);

    assertThat(world.awaitPeer(alice, bob.id(), PeerState::identified).protocols())
        .contains(Identify.ID, Identify.PUSH);
    assertThat(world.awaitPeer(bob, alice.id(), PeerState::identified).protocols())
        .contains(Identify.ID, Identify.PUSH);
    world.awaitTrue(
        () -> {
          assertThat(known(bob, alice).software().agentVersion()).isEqualTo("kaiku/0.1.0");
          assertThat(known(bob, alice).software().protocolVersion()).isEqualTo("ipfs/0.1.0");
          assertThat(known(bob, alice).addresses().stream().map(KnownAddress::address))
              .as("where it listens, although it dialed")
              .containsAll(alice.self().listenAddresses());
          assertThat(known(bob, alice).addresses().stream().map(KnownAddress::provenance))
              .as("its record is believed")
              .contains(Provenance.SIGNED_RECORD);
        });
  }

  @Test
  void aPeerCanBeAskedAgain() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    assertThatThrownBy(() -> await(ours.identify(alice, bob.id())))
        .hasCauseInstanceOf(IdentifyModule.UnansweredException.class)
        .hasMessageContaining("no connection");
    var connection = connect(alice, bob);
    var said = await(ours.identify(alice, bob.id()));

    assertThat(said.addresses()).isEqualTo(bob.self().listenAddresses());
    assertThat(said.message().publicKey()).isEqualTo(bob.self().identity().publicKey().encoded());
    assertThat(said.message().observedAddress()).isEqualTo(connection.facts().localAddress());
    assertThat(said.message().signedPeerRecord()).isEqualTo(bob.self().signedRecord());
  }

  @Test
  void whoeverIsConnectedCanBeAskedAtOnce() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    var address = bob.self().listenAddresses().getFirst().withPeerId(bob.id());
    for (int i = 0; i < 300; i++) {
      var said = alice.swarm().dial(address).thenCompose(way -> ours.identify(alice, bob.id()));
      assertThat(await(said).peer()).isEqualTo(bob.id());
      alice.swarm().disconnect(bob.id(), new Reason(ErrorCode.NO_ERROR, "until the next time"));
    }
  }

  @Test
  void aPeerThatGoesWhileItIsAskedHasNotAnswered() {
    var alice = world.start(1, ours);
    var mallory = world.start(3);
    var asked = new CompletableFuture<Substream>();
    var unused = mallory.swarm().handle(List.of(Identify.ID), asked::complete);
    connect(alice, mallory);
    var answer = ours.identify(alice, mallory.id());
    await(asked).connection().close(ErrorCode.NO_ERROR, "enough");

    assertThatThrownBy(() -> await(answer))
        .as("at once, not after a deadline")
        .hasCauseInstanceOf(IdentifyModule.UnansweredException.class)
        .hasMessageNotContaining(" ms");
  }

  /** A frozen process still takes connections and bytes. */
  @Test
  void aPeerThatSaysNothingHasNotAnsweredAtTheDeadline() {
    var impatient =
        new IdentifyModule(
            IdentifySettings.parse(
                ConfigFactory.parseString("deadline = 100ms")
                    .withFallback(ConfigFactory.load().getConfig("kaiku.identify"))));
    var alice = world.start(1, impatient);
    var mallory = world.start(3);
    var unused = mallory.swarm().handle(List.of(Identify.ID), substream -> {});
    connect(alice, mallory);

    assertThatThrownBy(() -> await(impatient.identify(alice, mallory.id())))
        .hasCauseInstanceOf(IdentifyModule.UnansweredException.class)
        .hasMessageContaining("00 ms");
  }

  @Test
  void whatChangesIsPushed() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    connect(alice, bob);
    world.awaitPeer(bob, alice.id(), PeerState::identified);
    var registration =
        bob.swarm().handle(List.of("/new/1.0.0"), substream -> substream.reset(ErrorCode.NO_ERROR));

    world.awaitPeer(alice, bob.id(), state -> state.protocols().contains("/new/1.0.0"));
    registration.close();
    world.awaitPeer(alice, bob.id(), state -> !state.protocols().contains("/new/1.0.0"));
  }

  @Test
  void aPeerWhoseIdentifyWasKilledSpeaksAgain() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    connect(alice, bob);
    world.awaitPeer(alice, bob.id(), PeerState::identified);
    var killed = bob.protocol(theirs).current();
    Adapter.toClassic(killed)
        .tell(PoisonPill.getInstance(), org.apache.pekko.actor.ActorRef.noSender());
    world.kit().createTestProbe().expectTerminated(killed);

    assertThat(await(ours.identify(alice, bob.id())).message().agentVersion())
        .isEqualTo("kaiku/0.1.0");
    assertThat(alice.swarm().peer(bob.id()).orElseThrow().connections()).hasSize(1);
  }

  /** What a broken peer may do when it is asked who it is. */
  static Stream<Consumer<Substream>> broken() {
    return Stream.of(
        substream -> substream.reset(ErrorCode.NO_ERROR),
        substream -> new RawStream(substream).finish(),
        substream -> new RawStream(substream).write(Bytes.fromHex("05ffffffffff")).finish(),
        substream -> new RawStream(substream).write(Bytes.fromHex("ffffffff7f")),
        substream -> new RawStream(substream).write(Bytes.fromHex("20")).finish(),
        IdentifyModuleTest::flood,
        IdentifyModuleTest::tooMuch);
  }

  /** Eleven messages, each of which would be good. */
  private static void flood(Substream substream) {
    var raw = new RawStream(substream);
    for (int i = 0; i < 11; i++) {
      raw.write(Varint.delimited(Bytes.fromHex("3200")));
    }
    raw.finish();
  }

  /** Nine messages of eight kibibytes, each of which would be good. */
  private static void tooMuch(Substream substream) {
    var raw = new RawStream(substream);
    for (int i = 0; i < 9; i++) {
      byte[] message = new byte[8 << 10];
      message[0] = 0x32; // the agent version, which is as long as the rest
      message[1] = (byte) 0xfd;
      message[2] = 0x3f;
      raw.write(Varint.delimited(Bytes.wrap(message)));
    }
    raw.finish();
  }

  @ParameterizedTest
  @MethodSource("broken")
  void aBrokenPeerIsNotIdentifiedAndDisturbsNobody(Consumer<Substream> broken) {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    var mallory = world.start(3);
    var unused = mallory.swarm().handle(List.of(Identify.ID), broken);
    connect(alice, mallory);

    assertThatThrownBy(() -> await(ours.identify(alice, mallory.id())))
        .hasCauseInstanceOf(IdentifyModule.UnansweredException.class);
    assertThat(alice.swarm().peer(mallory.id()).orElseThrow().identified()).isFalse();
    connect(alice, bob);
    world.awaitPeer(alice, bob.id(), PeerState::identified);
  }

  @Test
  void aPushIsBelievedOrItsSubstreamIsReset() {
    var alice = world.start(1, ours);
    var mallory = world.start(3);
    var connection = connect(mallory, alice);
    var good = new RawStream(await(connection.open(List.of(Identify.PUSH))));
    good.write(Varint.delimited(Bytes.fromHex("1a022f61"))).finish();

    world.awaitPeer(alice, mallory.id(), state -> state.protocols().contains("/a"));
    var bad = new RawStream(await(connection.open(List.of(Identify.PUSH))));
    bad.write(Varint.delimited(Bytes.fromHex("0a05"))).finish();
    assertThat(await(bad.substream().closed()).code()).isEqualTo(ErrorCode.PROTOCOL_VIOLATION);
    assertThat(alice.swarm().peer(mallory.id()).orElseThrow().protocols()).contains("/a");
  }

  @Test
  void whoWritesIntoAQueryIsReset() {
    var alice = world.start(1, ours);
    var mallory = world.start(3);
    var query = new RawStream(await(connect(mallory, alice).open(List.of(Identify.ID))));
    query.write(Bytes.wrap(new byte[100_000]));

    assertThat(await(query.substream().closed()).code())
        .isIn(ErrorCode.PROTOCOL_VIOLATION, ErrorCode.NO_ERROR);
  }

  @Test
  void aStoppedPeerAsksNobody() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    await(alice.stop());

    assertThat(ours.identify(alice, bob.id()).toCompletableFuture())
        .as("at once, not after a deadline")
        .isCompletedExceptionally();
  }

  @Test
  void refusesSettingsThatCannotWork() {
    var reference = ConfigFactory.load().getConfig("kaiku.identify");
    assertThat(IdentifySettings.parse(reference).requests().deadlineMs()).isEqualTo(5_000);
    for (var wrong :
        List.of(
            "agent-version = \"" + "x".repeat(129) + "\"",
            "deadline = 0s",
            "serve.max-per-peer = 0")) {
      var config = ConfigFactory.parseString(wrong).withFallback(reference);
      assertThatThrownBy(() -> IdentifySettings.parse(config))
          .as(wrong)
          .isInstanceOf(IllegalArgumentException.class)
          .hasMessageContaining("kaiku.identify.");
    }
  }

  @Test
  void observedAddressesAreOnlyClaims() {
    var alice = world.start(1, ours);
    var bob = world.start(2, theirs);
    connect(alice, bob);
    world.awaitPeer(alice, bob.id(), PeerState::identified);

    assertThat(alice.self().advertisedAddresses())
        .doesNotContain(Multiaddr.of("/ip4/127.0.0.1/tcp/1"))
        .isEqualTo(alice.self().listenAddresses());
  }
}
