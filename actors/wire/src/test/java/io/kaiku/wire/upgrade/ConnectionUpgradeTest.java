package io.kaiku.wire.upgrade;

import static io.kaiku.wire.upgrade.UpgradeDriver.YAMUX;
import static io.kaiku.wire.upgrade.UpgradeDriver.config;
import static io.kaiku.wire.upgrade.UpgradeDriver.identity;
import static io.kaiku.wire.upgrade.UpgradeDriver.noise;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Role;
import io.kaiku.wire.WireException;
import io.kaiku.wire.WireException.Fault;
import io.kaiku.wire.WireException.UnexpectedPeer;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.Arguments;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class ConnectionUpgradeTest {
  private static final Bytes HEADER =
      Bytes.fromHex("13").concat(Bytes.utf8("/multistream/1.0.0\n"));
  private static final Bytes NOISE = Bytes.fromHex("07").concat(Bytes.utf8("/noise\n"));
  private static final Bytes NA = Bytes.fromHex("036e610a");
  private static final Identity DIALER = identity(1);
  private static final Identity LISTENER = identity(2);

  @ParameterizedTest
  @ValueSource(ints = {1, 2, 3, 17, 100, 100_000})
  void bothSidesEndWithTheSameMuxerAndTheOthersIdentity(int chunkSize) throws WireException {
    UpgradeDriver dialer = UpgradeDriver.of(Role.INITIATOR, 1);
    UpgradeDriver listener = UpgradeDriver.of(Role.RESPONDER, 2);

    UpgradeDriver.exchange(dialer, listener, chunkSize);

    assertThat(dialer.upgraded.secured().remotePeer()).isEqualTo(LISTENER.peerId());
    assertThat(dialer.upgraded.secured().remoteKey()).isEqualTo(LISTENER.publicKey());
    assertThat(listener.upgraded.secured().remotePeer()).isEqualTo(DIALER.peerId());
    assertThat(dialer.upgraded.muxer()).isEqualTo(YAMUX);
    assertThat(listener.upgraded.muxer()).isEqualTo(YAMUX);
    assertThat(dialer.upgraded.security()).isEqualTo("/noise");
    assertThat(listener.upgrade.phase()).isEqualTo(ConnectionUpgrade.Phase.DONE);
    assertChannelsMatch(dialer, listener);
  }

  @Test
  void aSingleSecurityProtocolTakesThreeFlights() throws WireException {
    UpgradeDriver dialer = UpgradeDriver.of(Role.INITIATOR, 1);
    UpgradeDriver listener = UpgradeDriver.of(Role.RESPONDER, 2);
    Bytes proposal = dialer.takeUnsent();
    assertThat(proposal.size()).isEqualTo(HEADER.size() + NOISE.size() + 34);

    listener.receive(proposal);
    dialer.receive(listener.takeUnsent());
    assertThat(dialer.upgraded).isNotNull();
    listener.receive(dialer.takeUnsent());
    assertThat(listener.upgraded).isNotNull();
    assertThat(listener.unsent).isEmpty();
  }

  @Test
  void muxerDataInTheFlightOfTheLastHandshakeMessageIsNotLost() throws WireException {
    UpgradeDriver dialer = UpgradeDriver.of(Role.INITIATOR, 1);
    UpgradeDriver listener = UpgradeDriver.of(Role.RESPONDER, 2);
    listener.receive(dialer.takeUnsent());
    dialer.receive(listener.takeUnsent());
    ByteBuf frames = Unpooled.buffer();
    dialer.upgraded.secured().channel().seal(List.of(Bytes.utf8("frames")), frames);

    listener.receive(dialer.takeUnsent().concat(Bytes.copyOf(frames.nioBuffer())));

    assertThat(listener.upgraded.received()).isEqualTo(Bytes.EMPTY);
    assertThat(listener.upgraded.secured().channel().open(listener.unconsumed, new ArrayList<>()))
        .isEqualTo(Bytes.utf8("frames"));
  }

  /** Returns the initiator's muxers, the responder's muxers and the expected selection. */
  static Stream<Arguments> muxers() {
    return Stream.of(
        Arguments.of(List.of("/a", "/b"), List.of("/b", "/a"), "/a"),
        Arguments.of(List.of("/x", "/b"), List.of("/b", "/a"), "/b"));
  }

  @ParameterizedTest
  @MethodSource("muxers")
  void theInitiatorsMuxerPreferenceWins(
      List<String> initiators, List<String> responders, String agreed) throws WireException {
    UpgradeDriver dialer = side(Role.INITIATOR, config(DIALER, initiators));
    UpgradeDriver listener = side(Role.RESPONDER, config(LISTENER, responders));
    UpgradeDriver.exchange(dialer, listener, 1_000);
    assertThat(dialer.upgraded.muxer()).isEqualTo(agreed);
    assertThat(listener.upgraded.muxer()).isEqualTo(agreed);
  }

  @ParameterizedTest
  @MethodSource("muxers")
  void withoutMuxersInTheHandshakeTheyAreNegotiatedAfterIt(
      List<String> initiators, List<String> responders, String agreed) throws WireException {
    for (int chunkSize : new int[] {1, 1_000}) {
      UpgradeDriver dialer = side(Role.INITIATOR, withoutEarlyMuxers(DIALER, initiators));
      UpgradeDriver listener = side(Role.RESPONDER, config(LISTENER, responders));
      UpgradeDriver.exchange(dialer, listener, chunkSize);
      assertThat(dialer.upgraded.muxer()).isEqualTo(agreed);
      assertThat(listener.upgraded.muxer()).isEqualTo(agreed);
      assertChannelsMatch(dialer, listener);

      UpgradeDriver other = side(Role.INITIATOR, config(DIALER, initiators));
      UpgradeDriver plainResponder = side(Role.RESPONDER, withoutEarlyMuxers(LISTENER, responders));
      UpgradeDriver.exchange(other, plainResponder, chunkSize);
      assertThat(other.upgraded.muxer()).isEqualTo(agreed);
      assertThat(plainResponder.upgraded.muxer()).isEqualTo(agreed);
      assertChannelsMatch(plainResponder, other);
    }
  }

  @Test
  void muxerProposalIsSentWithTheThirdMessage() throws WireException {
    UpgradeDriver dialer = side(Role.INITIATOR, config(DIALER, List.of(YAMUX)));
    UpgradeDriver listener = side(Role.RESPONDER, withoutEarlyMuxers(LISTENER, List.of(YAMUX)));
    listener.receive(dialer.takeUnsent());
    dialer.receive(listener.takeUnsent());
    assertThat(dialer.upgrade.phase()).isEqualTo(ConnectionUpgrade.Phase.MUXER);
    listener.receive(dialer.takeUnsent());
    assertThat(listener.upgraded.muxer()).isEqualTo(YAMUX);
    dialer.receive(listener.takeUnsent());
    assertThat(dialer.upgraded.muxer()).isEqualTo(YAMUX);
  }

  /**
   * An optimistic initiator sends frames after its proposal, both in the same record and in the
   * next.
   */
  @Test
  void framesAfterTheMuxerProposalArePassedToTheMuxer() throws WireException {
    UpgradeDriver listener = side(Role.RESPONDER, withoutEarlyMuxers(LISTENER, List.of(YAMUX)));
    OptimisticDialer dialer = new OptimisticDialer(DIALER, LISTENER.peerId());
    listener.receive(dialer.first());
    listener.receive(
        dialer.last(
            List.of(
                Bytes.join(
                    HEADER, Bytes.fromHex("0d"), Bytes.utf8(YAMUX + "\n"), Bytes.utf8("one")),
                Bytes.utf8("two")),
            listener.takeUnsent()));
    assertThat(listener.upgraded.received()).isEqualTo(Bytes.utf8("one"));
    assertThat(listener.upgraded.secured().channel().open(listener.unconsumed, new ArrayList<>()))
        .isEqualTo(Bytes.utf8("two"));
  }

  @Test
  void noMuxerInCommonFails() {
    UpgradeDriver dialer = side(Role.INITIATOR, config(DIALER, List.of("/a", "/b")));
    UpgradeDriver listener = side(Role.RESPONDER, config(LISTENER, List.of("/c")));
    WireException failure =
        catchThrowableOfType(
            WireException.class, () -> UpgradeDriver.exchange(dialer, listener, 1_000));
    assertThat(failure.fault()).isEqualTo(Fault.NO_COMMON_PROTOCOL);
    assertThat(failure).hasMessageContaining("/a").hasMessageContaining("/b");
  }

  @Test
  void rejectedSecurityProtocolFailsWithoutFallback() {
    UpgradeDriver dialer = UpgradeDriver.of(Role.INITIATOR, 1);
    dialer.takeUnsent();
    WireException failure =
        catchThrowableOfType(WireException.class, () -> dialer.receive(HEADER.concat(NA)));
    assertThat(failure.fault()).isEqualTo(Fault.NO_COMMON_PROTOCOL);
    assertThat(failure).hasMessageContaining("/noise");
    assertThat(dialer.unsent).isEmpty();
    assertThat(dialer.upgrade.phase()).isEqualTo(ConnectionUpgrade.Phase.SECURITY);
    assertThatIllegalStateException().isThrownBy(() -> dialer.receive(HEADER.concat(NOISE)));
  }

  @Test
  void theNextSecurityProtocolIsTriedWhenTheFirstIsRefused() throws WireException {
    ConnectionUpgrade.Offer both =
        new ConnectionUpgrade.Offer(
            List.of(new RenamedProtocol(noise(DIALER), "/better"), noise(DIALER)), List.of(YAMUX));
    UpgradeDriver dialer = side(Role.INITIATOR, both);
    assertThat(dialer.takeUnsent())
        .as("no handshake before a protocol is selected")
        .isEqualTo(Bytes.join(HEADER, Bytes.fromHex("08"), Bytes.utf8("/better\n")));
    UpgradeDriver listener = UpgradeDriver.of(Role.RESPONDER, 2);
    dialer.receive(HEADER.concat(NA));
    assertThat(dialer.takeUnsent()).isEqualTo(NOISE);
    listener.receive(HEADER.concat(NOISE));
    dialer.receive(listener.takeUnsent().slice(HEADER.size()));
    UpgradeDriver.exchange(dialer, listener, 1_000);
    assertThat(dialer.upgraded.security()).isEqualTo("/noise");
    assertThat(listener.upgraded).isNotNull();
  }

  @Test
  void reportsTheNegotiatedSecurityProtocol() throws WireException {
    ConnectionUpgrade.Offer dials =
        new ConnectionUpgrade.Offer(
            List.of(new RenamedProtocol(noise(DIALER), "/b")), List.of(YAMUX));
    ConnectionUpgrade.Offer listens =
        new ConnectionUpgrade.Offer(
            List.of(noise(LISTENER), new RenamedProtocol(noise(LISTENER), "/b")), List.of(YAMUX));
    UpgradeDriver dialer = side(Role.INITIATOR, dials);
    UpgradeDriver listener = side(Role.RESPONDER, listens);
    UpgradeDriver.exchange(dialer, listener, 1_000);
    assertThat(listener.upgraded.security()).isEqualTo("/b");
  }

  /**
   * Selecting the muxer takes no extra round trip, regardless of the number of security protocols.
   */
  @Test
  void withTwoSecurityProtocolsTheMuxerIsChosenInsideTheHandshake() throws WireException {
    UpgradeDriver dialer =
        side(
            Role.INITIATOR,
            new ConnectionUpgrade.Offer(
                List.of(noise(DIALER), new RenamedProtocol(noise(DIALER), "/b")), List.of(YAMUX)));
    UpgradeDriver listener =
        side(
            Role.RESPONDER,
            new ConnectionUpgrade.Offer(
                List.of(new RenamedProtocol(noise(LISTENER), "/b"), noise(LISTENER)),
                List.of(YAMUX)));
    listener.receive(dialer.takeUnsent()); // the proposal
    dialer.receive(listener.takeUnsent());
    listener.receive(dialer.takeUnsent()); // the first message of the handshake
    dialer.receive(listener.takeUnsent());
    listener.receive(dialer.takeUnsent()); // the third

    assertThat(dialer.upgraded.muxer()).isEqualTo(YAMUX);
    assertThat(listener.upgraded.muxer()).isEqualTo(YAMUX);
    assertThat(listener.unsent).isEmpty();
  }

  @Test
  void anotherPeerThanExpectedFails() {
    Optional<PeerId> expected = Optional.of(identity(3).peerId());
    UpgradeDriver dialer =
        new UpgradeDriver(DIALER, Role.INITIATOR, expected, config(DIALER, List.of(YAMUX)));
    UpgradeDriver listener = UpgradeDriver.of(Role.RESPONDER, 2);
    UnexpectedPeer failure =
        catchThrowableOfType(
            UnexpectedPeer.class, () -> UpgradeDriver.exchange(dialer, listener, 1_000));
    assertThat(failure.actual()).isEqualTo(LISTENER.peerId());
  }

  @Test
  void earlyCloseReportsThePhase() throws WireException {
    UpgradeDriver dialer = UpgradeDriver.of(Role.INITIATOR, 1);
    UpgradeDriver listener = UpgradeDriver.of(Role.RESPONDER, 2);
    assertThat(listener.upgrade.endedEarly())
        .hasMessage("the connection ended during the negotiation of a security protocol");
    listener.receive(dialer.takeUnsent());
    assertThat(listener.upgrade.phase()).isEqualTo(ConnectionUpgrade.Phase.HANDSHAKE);
    assertThat(listener.upgrade.endedEarly())
        .hasMessage("the connection ended during the security handshake");
    assertThat(listener.upgrade.endedEarly().fault()).isEqualTo(Fault.ENDED_EARLY);
  }

  @Test
  void rejectsCallsOutOfOrderAndEmptyOffers() throws WireException {
    ConnectionUpgrade unstarted =
        new ConnectionUpgrade(config(DIALER, List.of(YAMUX)), Role.RESPONDER, Optional.empty());
    assertThatIllegalStateException()
        .isThrownBy(() -> unstarted.receive(Unpooled.EMPTY_BUFFER, new ArrayList<>()));
    UpgradeDriver dialer = UpgradeDriver.of(Role.INITIATOR, 1);
    UpgradeDriver.exchange(dialer, UpgradeDriver.of(Role.RESPONDER, 2), 1_000);
    assertThatIllegalStateException()
        .isThrownBy(() -> dialer.upgrade.receive(Unpooled.EMPTY_BUFFER, new ArrayList<>()));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> new ConnectionUpgrade.Offer(List.of(), List.of(YAMUX)));
    assertThatIllegalArgumentException().isThrownBy(() -> config(DIALER, List.of()));
  }

  private static UpgradeDriver side(Role role, ConnectionUpgrade.Offer config) {
    Identity own = role == Role.INITIATOR ? DIALER : LISTENER;
    return new UpgradeDriver(own, role, Optional.empty(), config);
  }

  /** Returns an offer without early muxer negotiation. */
  private static ConnectionUpgrade.Offer withoutEarlyMuxers(
      Identity identity, List<String> muxers) {
    return new ConnectionUpgrade.Offer(List.of(new NoEarlyMuxerProtocol(noise(identity))), muxers);
  }

  private static void assertChannelsMatch(UpgradeDriver a, UpgradeDriver b) throws WireException {
    assertArrives(a.upgraded, b.upgraded);
    assertArrives(b.upgraded, a.upgraded);
  }

  private static void assertArrives(ConnectionUpgrade.Upgraded from, ConnectionUpgrade.Upgraded to)
      throws WireException {
    ByteBuf sealed = Unpooled.buffer();
    from.secured().channel().seal(List.of(Bytes.utf8("hello "), Bytes.utf8("muxer")), sealed);
    assertThat(to.secured().channel().open(sealed, new ArrayList<>()))
        .isEqualTo(Bytes.utf8("hello muxer"));
    assertThat(to.secured().channel().open(sealed, new ArrayList<>())).isNull();
  }
}
