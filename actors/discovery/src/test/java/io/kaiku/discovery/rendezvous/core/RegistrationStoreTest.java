package io.kaiku.discovery.rendezvous.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Discover;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.DiscoverResponse;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.RegisterResponse;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Status;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RegistrationStoreTest {
  private static final int PER_PEER = 3;
  private static final int TOTAL = 20;
  private static final List<RendezvousTestPeer> CLIENTS =
      IntStream.range(0, 2 * TOTAL).mapToObj(RendezvousTestPeer::number).toList();

  private final Set<PeerId> connected = new HashSet<>();
  private long nowMs = 1_000_000;
  private RegistrationStore point = point(0);

  private static RegistrationStore point(long lastSeq) {
    return new RegistrationStore(new Rendezvous.Bounds(PER_PEER, TOTAL, 1 << 20, 7_200), lastSeq);
  }

  private RegisterResponse register(int client, String namespace, long ttlSeconds) {
    var peer = CLIENTS.get(client);
    return point.register(
        peer.id(), peer.register(namespace, ttlSeconds), connected::contains, nowMs);
  }

  private Status register(int client) {
    return register(client, "acme", 0).status();
  }

  private DiscoverResponse discover(String namespace, int limit, Bytes cookie) {
    return (DiscoverResponse)
        RendezvousTestPeer.roundTrip(point.discover(new Discover(namespace, limit, cookie), nowMs));
  }

  private static List<PeerId> peers(DiscoverResponse response) {
    return response.registrations().stream()
        .map(registration -> registration.verified().orElseThrow().peer())
        .toList();
  }

  private static List<PeerId> ids(int... clients) {
    return IntStream.of(clients).mapToObj(client -> CLIENTS.get(client).id()).toList();
  }

  @Test
  void grantsTheRequestedTtlWithinItsLimits() {
    assertThat(register(1, "acme", 0)).isEqualTo(new RegisterResponse(Status.OK, 7_200));
    assertThat(register(1, "acme", 600)).isEqualTo(new RegisterResponse(Status.OK, 600));
    assertThat(register(1, "acme", 72 * 3_600)).isEqualTo(new RegisterResponse(Status.OK, 7_200));
    assertThat(register(1, "acme", 72 * 3_600 + 1).status()).isEqualTo(Status.INVALID_TTL);
    assertThat(register(1, "acme", -1).status()).isEqualTo(Status.INVALID_TTL);
    assertThat(register(1, "", 0).status()).isEqualTo(Status.INVALID_NAMESPACE);
    assertThat(point.size()).isOne();
  }

  @Test
  void acceptsOnlyTheSendersOwnValidRecord() {
    var other = CLIENTS.get(2).register("acme", 0);
    var forged = new RendezvousRpc.Register("acme", Bytes.utf8("nothing"), Optional.empty(), 0);

    assertThat(point.register(CLIENTS.get(1).id(), other, connected::contains, nowMs).status())
        .isEqualTo(Status.NOT_AUTHORIZED);
    assertThat(point.register(CLIENTS.get(1).id(), forged, connected::contains, nowMs).status())
        .isEqualTo(Status.INVALID_SIGNED_PEER_RECORD);
    assertThat(point.size()).isZero();
  }

  @Test
  void cookieReturnsOnlyNewerRegistrations() {
    register(1);
    register(2);
    register(3, "umbrella", 0);
    var first = discover("acme", 0, Bytes.EMPTY);
    assertThat(peers(first)).isEqualTo(ids(1, 2));
    assertThat(peers(discover("acme", 0, first.cookie()))).isEmpty();

    register(4);
    register(1);
    var second = discover("acme", 0, first.cookie());
    assertThat(peers(second)).as("renewed, too").isEqualTo(ids(4, 1));
    assertThat(peers(discover("acme", 0, second.cookie()))).isEmpty();
    assertThat(peers(discover("", 0, Bytes.EMPTY))).isEqualTo(ids(2, 3, 4, 1));
    assertThat(discover("umbrella", 0, first.cookie()).status()).isEqualTo(Status.INVALID_COOKIE);
    assertThat(discover("acme", 0, Bytes.utf8("x")).status()).isEqualTo(Status.INVALID_COOKIE);
  }

  @Test
  void cookiePagesThroughRegistrations() {
    IntStream.range(0, 7).forEach(this::register);
    var first = discover("acme", 3, Bytes.EMPTY);
    var second = discover("acme", 3, first.cookie());
    var third = discover("acme", 3, second.cookie());

    assertThat(peers(first)).isEqualTo(ids(0, 1, 2));
    assertThat(peers(second)).isEqualTo(ids(3, 4, 5));
    assertThat(peers(third)).isEqualTo(ids(6));
  }

  @Test
  void cookieOfAnEarlierRunHidesNoRegistration() {
    register(1);
    var cookie = discover("acme", 0, Bytes.EMPTY).cookie();

    point = point(1_000);
    register(2);
    assertThat(peers(discover("acme", 0, cookie))).isEqualTo(ids(2));

    var later = discover("acme", 0, Bytes.EMPTY).cookie();
    point = point(5); // the clock was set back
    register(3);
    assertThat(peers(discover("acme", 0, later))).isEqualTo(ids(3));
  }

  @Test
  void registrationEndsOnExpiryOrUnregister() {
    register(1, "acme", 60);
    register(2);
    nowMs += 60_000;
    assertThat(peers(discover("acme", 0, Bytes.EMPTY))).isEqualTo(ids(2));
    point.expire(nowMs);
    assertThat(point.size()).isOne();

    point.unregister(CLIENTS.get(1).id(), "acme");
    point.unregister(CLIENTS.get(2).id(), "umbrella");
    assertThat(point.size()).isOne();
    point.unregister(CLIENTS.get(2).id(), "acme");
    assertThat(point.size()).isZero();
  }

  /** CVE-2026-35405: neither one peer's namespaces nor disconnected peers may fill the point. */
  @Test
  void limitsRegistrationsAndEvictsDisconnectedPeers() {
    for (int i = 0; i < PER_PEER; i++) {
      assertThat(register(0, "name-" + i, 0).status()).isEqualTo(Status.OK);
    }
    assertThat(register(0, "one-more", 0).status()).isEqualTo(Status.UNAVAILABLE);
    assertThat(register(0, "name-0", 0).status()).as("renewed").isEqualTo(Status.OK);

    for (int client = 1; client < 2 * TOTAL; client++) {
      assertThat(register(client)).isEqualTo(Status.OK);
      assertThat(point.size()).isLessThanOrEqualTo(TOTAL);
    }
    CLIENTS.forEach(client -> connected.add(client.id()));
    assertThat(register(1)).isEqualTo(Status.UNAVAILABLE);
    assertThat(register(2 * TOTAL - 1)).as("renewed").isEqualTo(Status.OK);
  }

  @Test
  void allRegistrationsTogetherAreBoundedInBytes() {
    point = new RegistrationStore(new Rendezvous.Bounds(PER_PEER, TOTAL, 5_000, 7_200), 0);
    IntStream.range(0, TOTAL).forEach(this::register);

    assertThat(point.size()).isBetween(3, 9);
  }
}
