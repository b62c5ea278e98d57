package io.kaiku.swarm.limits;

import static io.kaiku.swarm.FakePeerIds.peer;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.swarm.limits.ScopeLimit.Counts;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

class LimitsTest {
  private static final PeerId BOB = peer(1);
  private static final String ECHO = "/echo/1.0.0";

  @Test
  void aConnectionIsHalfOpenUntilItsPeerIsKnown() throws RefusedException {
    Limits limits = new Limits(unlimited());
    Limits.ConnectionScope connection = inbound(limits);
    assertThat(limits.transientScope()).containsExactly(1, 0, 0, 0);
    assertThat(limits.systemScope()).containsOnly(0);

    connection.setPeer(BOB, 0);
    assertThat(limits.transientScope()).containsOnly(0);
    assertThat(limits.systemScope()).containsExactly(1, 0, 0, 0);
    assertThat(limits.countsOf(BOB)).containsExactly(1, 0, 0, 0);

    connection.close();
    assertNothingHeld(limits);
  }

  @Test
  void substreamCountsInAllItsScopes() throws RefusedException {
    Limits limits = new Limits(unlimited());
    Limits.ConnectionScope connection = attached(limits, BOB);
    Runnable release = connection.openStream(Direction.OUTBOUND, ECHO);
    assertThat(limits.countsOf(ECHO)).containsExactly(0, 0, 0, 1);
    assertThat(limits.countsOf(BOB)).containsExactly(1, 0, 0, 1);
    assertThat(limits.systemScope()).containsExactly(1, 0, 0, 1);

    release.run();
    release.run();
    assertThat(limits.systemScope()).containsExactly(1, 0, 0, 0);
    connection.close();
    assertNothingHeld(limits);
  }

  @Test
  void reportsTheHighestUsageOfEachScopeKind() throws RefusedException {
    Limits limits =
        new Limits(
            unlimited().with(ScopeKind.PEER, new ScopeLimit(new Counts(8), new Counts(100))));
    attached(limits, peer(2));
    attached(limits, BOB);
    attached(limits, BOB).openStream(Direction.OUTBOUND, ECHO);

    assertThat(limits.highestUsage())
        .containsEntry("peer.connections", new Limits.Use("connections", 2, 8))
        .containsEntry("peer.streams", new Limits.Use("substreams", 1, 100))
        .doesNotContainKey("protocol.streams");
  }

  @Test
  void closeIsIdempotentAndFinal() throws RefusedException {
    Limits limits = new Limits(unlimited());
    Limits.ConnectionScope connection = attached(limits, BOB);
    Runnable release = connection.openStream(Direction.INBOUND, ECHO);
    connection.close();
    release.run();
    connection.close();
    connection.openStream(Direction.INBOUND, "/another/1.0.0").run();
    connection.setPeer(peer(9), 0);
    assertNothingHeld(limits);
  }

  /**
   * Each scope grants substreams up to its limit, and names its settings key when it refuses one.
   */
  @ParameterizedTest
  @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "TRANSIENT")
  void everyLimitNamesItsKey(ScopeKind kind) throws RefusedException {
    Limits limits =
        new Limits(unlimited().with(kind, new ScopeLimit(Counts.UNLIMITED, new Counts(1))));
    Limits.ConnectionScope connection = attached(limits, BOB);
    connection.openStream(Direction.INBOUND, ECHO);
    RefusedException refusal = refused(() -> connection.openStream(Direction.INBOUND, ECHO));

    String key = "kaiku.swarm.limits." + kind.key() + ".streams.inbound";
    assertThat(refusal.rule()).isEqualTo(key);
    assertThat(refusal).hasMessageContaining(key).hasMessageContaining("1 inbound substreams");
    assertThat(refusal.reason().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    assertThat(limits.systemScope()).containsExactly(1, 0, 1, 0);
    connection.close();
    assertNothingHeld(limits);
  }

  /** Only the oldest half-open connection of the busiest address is evicted. */
  @Test
  void floodingAddressIsEvictedFirst() throws RefusedException {
    Limits limits =
        new Limits(
            unlimited().with(ScopeKind.TRANSIENT, new ScopeLimit(new Counts(4), Counts.UNLIMITED)));
    List<String> evicted = new ArrayList<>();
    halfOpen(limits, "/ip4/8.8.8.8", () -> evicted.add("honest"));
    halfOpen(limits, "/ip4/9.9.9.9", () -> evicted.add("first"));
    Limits.ConnectionScope authenticated =
        halfOpen(limits, "/ip4/9.9.9.9", () -> evicted.add("proved"));
    authenticated.setPeer(BOB, 0);
    halfOpen(limits, "/ip4/9.9.9.9", () -> evicted.add("second"));
    halfOpen(limits, "/ip4/9.9.9.9", () -> evicted.add("third"));
    assertThat(evicted).isEmpty();

    Limits.ConnectionScope newcomer =
        halfOpen(limits, "/ip4/7.7.7.7", () -> evicted.add("newcomer"));
    halfOpen(limits, "/ip4/9.9.9.9", () -> evicted.add("fourth"));

    assertThat(evicted).containsExactly("first", "second");
    newcomer.setPeer(peer(2), 0);
    assertThat(limits.transientScope()).containsExactly(3, 0, 0, 0);
  }

  @Test
  void zeroTransientLimitRefusesAllConnections() {
    Limits limits =
        new Limits(
            unlimited().with(ScopeKind.TRANSIENT, new ScopeLimit(new Counts(0), Counts.UNLIMITED)));
    assertThat(refused(() -> inbound(limits)).rule())
        .isEqualTo("kaiku.swarm.limits.transient.connections.inbound");
  }

  @Test
  void totalLimitCoversBothDirections() throws RefusedException {
    Limits limits =
        new Limits(
            unlimited()
                .with(ScopeKind.SYSTEM, new ScopeLimit(new Counts(3, 3, 4), Counts.UNLIMITED)));
    for (int i = 0; i < 3; i++) {
      attached(limits, peer(i));
    }
    limits.openOutbound().setPeer(peer(3), 0);
    Limits.ConnectionScope fifth = limits.openOutbound();
    assertThat(refused(() -> fifth.setPeer(peer(4), 0)).rule())
        .isEqualTo("kaiku.swarm.limits.system.connections.total");
    assertThat(refused(() -> inbound(limits)).rule())
        .isEqualTo("kaiku.swarm.limits.system.connections.inbound");
  }

  @Test
  void connectionOverThePeerLimitStaysHalfOpenUntilClosed() throws RefusedException {
    Limits limits = new Limits(LimitsConfig.scaled(512L << 20, 16_384));
    List<Limits.ConnectionScope> eight = new ArrayList<>();
    for (int i = 0; i < 8; i++) {
      eight.add(attached(limits, BOB));
    }
    Limits.ConnectionScope ninth = inbound(limits);
    assertThat(refused(() -> ninth.setPeer(BOB, 0)))
        .hasMessageContaining("the peer " + BOB)
        .hasMessageContaining("8 inbound connections");
    assertThat(limits.transientScope()).containsExactly(1, 0, 0, 0);
    ninth.close();
    eight.forEach(Limits.ConnectionScope::close);
    assertNothingHeld(limits);
  }

  @Test
  void aProtocolHasALimitForEachPeer() throws RefusedException {
    ScopeLimit two = new ScopeLimit(Counts.UNLIMITED, new Counts(2, 1, 3));
    Limits limits = new Limits(unlimited().with(ScopeKind.PROTOCOL_PEER, two));
    Limits.ConnectionScope bob = attached(limits, BOB);
    String ping = "/ipfs/ping/1.0.0";
    bob.openStream(Direction.INBOUND, ping);
    bob.openStream(Direction.INBOUND, ping);
    assertThat(refused(() -> bob.openStream(Direction.INBOUND, ping)).rule())
        .isEqualTo("kaiku.swarm.limits.protocol-peer.streams.inbound");
    bob.openStream(Direction.INBOUND, ECHO);
    attached(limits, peer(2)).openStream(Direction.INBOUND, ping);
  }

  @Test
  void aFloodOfSubstreamsIsBounded() throws RefusedException {
    Limits limits = new Limits(LimitsConfig.scaled(512L << 20, 16_384));
    Limits.ConnectionScope connection = attached(limits, BOB);
    int granted = 0;
    for (int i = 0; i < 100_000; i++) {
      try {
        connection.openStream(Direction.INBOUND, ECHO + i % 4);
        granted++;
      } catch (RefusedException full) {
        assertThat(full.reason().code()).isEqualTo(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
      }
    }
    assertThat(granted).isEqualTo(1_000);
    connection.close();
    assertNothingHeld(limits);
  }

  @Test
  void misuseIsAnError() throws RefusedException {
    Limits limits = new Limits(unlimited());
    Limits.ConnectionScope connection = inbound(limits);
    assertThatThrownBy(() -> connection.openStream(Direction.INBOUND, ECHO))
        .isInstanceOf(IllegalStateException.class)
        .hasMessageContaining("half-open");
    connection.setPeer(BOB, 0);
    assertThatThrownBy(() -> connection.setPeer(BOB, 0)).isInstanceOf(IllegalStateException.class);
  }

  @Test
  void defaultsScaleWithTheProcess() {
    assertThat(connections(LimitsConfig.scaled(512L << 20, 16_384))).isEqualTo(5_242);
    assertThat(connections(LimitsConfig.scaled(512L << 20, 256))).isEqualTo(128);
    assertThat(connections(LimitsConfig.scaled(1 << 20, 1_024))).isEqualTo(256);
    assertThat(connections(LimitsConfig.scaled(1L << 50, Long.MAX_VALUE))).isEqualTo(1 << 20);
  }

  @Test
  void aMissingLimitCannotBeConstructed() {
    Map<ScopeKind, ScopeLimit> scopes = new EnumMap<>(unlimited().scopes());
    scopes.remove(ScopeKind.PEER);
    assertThatThrownBy(() -> new LimitsConfig(scopes, PrefixLimitsConfig.of(1)))
        .hasMessageContaining("kaiku.swarm.limits.peer");
    assertThatThrownBy(() -> new Counts(1, -1, 1)).isInstanceOf(IllegalArgumentException.class);
  }

  static LimitsConfig unlimited() {
    Map<ScopeKind, ScopeLimit> scopes = new EnumMap<>(ScopeKind.class);
    for (ScopeKind kind : ScopeKind.values()) {
      scopes.put(kind, new ScopeLimit(Counts.UNLIMITED, Counts.UNLIMITED));
    }
    return new LimitsConfig(scopes, PrefixLimitsConfig.of(100));
  }

  private static int connections(LimitsConfig config) {
    return config.of(ScopeKind.SYSTEM).connections().total();
  }

  private static Limits.ConnectionScope inbound(Limits limits) throws RefusedException {
    return limits.openInbound(Optional.empty(), () -> {}, 0);
  }

  private static Limits.ConnectionScope halfOpen(Limits limits, String from, Runnable onEvicted)
      throws RefusedException {
    return limits.openInbound(Multiaddr.of(from).ip(), onEvicted, 0);
  }

  private static Limits.ConnectionScope attached(Limits limits, PeerId peer)
      throws RefusedException {
    Limits.ConnectionScope connection = inbound(limits);
    connection.setPeer(peer, 0);
    return connection;
  }

  static RefusedException refused(ThrowingCallable reservation) {
    RefusedException refusal = catchThrowableOfType(RefusedException.class, reservation);
    assertThat(refusal).isNotNull();
    return refusal;
  }

  static void assertNothingHeld(Limits limits) {
    assertThat(limits.systemScope()).containsOnly(0);
    assertThat(limits.transientScope()).containsOnly(0);
    assertThat(limits.trackedScopes()).isZero();
  }
}
