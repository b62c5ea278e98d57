package io.kaiku.discovery.rendezvous.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.discovery.rendezvous.core.RendezvousRpc.Status;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import java.util.Collections;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RendezvousRpcTest {
  private static final RendezvousTestPeer PEER = RendezvousTestPeer.number(1);
  private static final List<RendezvousRpc> MESSAGES =
      List.of(
          PEER.register("acme", 7_200),
          PEER.register("", 0),
          new RendezvousRpc.RegisterResponse(Status.OK, 7_200),
          new RendezvousRpc.RegisterResponse(Status.UNAVAILABLE, 0),
          new RendezvousRpc.Unregister("acme"),
          new RendezvousRpc.Discover("", 0, Bytes.EMPTY),
          new RendezvousRpc.Discover("acme", 100, Bytes.utf8("12345678acme")),
          new RendezvousRpc.DiscoverResponse(Status.INVALID_COOKIE, List.of(), Bytes.EMPTY),
          new RendezvousRpc.DiscoverResponse(
              Status.OK, List.of(PEER.register("acme", 1)), Bytes.utf8("12345678acme")));

  @Test
  void roundTrips() {
    assertThat(MESSAGES)
        .allSatisfy(sent -> assertThat(RendezvousTestPeer.roundTrip(sent)).isEqualTo(sent));
  }

  /** The expected bytes are derived from the spec's protobuf schema. */
  @Test
  void encodesAsTheSpecDefines() {
    assertThat(new RendezvousRpc.Discover("ab", 5, Bytes.utf8("c")).encoded().hex())
        .isEqualTo("08032a09" + "0a026162" + "1005" + "1a0163");
    assertThat(new RendezvousRpc.Unregister("ab").encoded().hex())
        .isEqualTo("08022204" + "0a026162");
    assertThat(new RendezvousRpc.RegisterResponse(Status.OK, 7).encoded().hex())
        .isEqualTo("08011a04" + "0800" + "1807");
  }

  @Test
  void keepsOnlyTheRequestedNumberOfRegistrations() throws MalformedException {
    var many = Collections.nCopies(50, PEER.register("acme", 1));
    var response = new RendezvousRpc.DiscoverResponse(Status.OK, many, Bytes.EMPTY).encoded();

    assertThat(((RendezvousRpc.DiscoverResponse) RendezvousRpc.decode(response, 7)).registrations())
        .hasSize(7);
  }

  @Test
  void rejectsUnknownTypesAndOversizedFields() {
    var longName =
        new RendezvousRpc.Unregister("x".repeat(RendezvousRpc.MAX_NAMESPACE + 1)).encoded();
    var longCookie = Bytes.wrap(new byte[RendezvousRpc.MAX_COOKIE + 1]);
    var cookie = new RendezvousRpc.Discover("", 0, longCookie).encoded();
    for (var message : List.of(Bytes.EMPTY, Bytes.fromHex("0809"), longName, cookie)) {
      assertThatThrownBy(() -> RendezvousRpc.decode(message, 1))
          .isInstanceOf(MalformedException.class);
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3})
  void mutatedMessagesAreRejectedOrDecoded(long seed) {
    var random = new SplittableRandom(seed);
    for (int i = 0; i < 3_000; i++) {
      byte[] bytes = MESSAGES.get(i % MESSAGES.size()).encoded().toArray();
      for (int changes = 1 + random.nextInt(3); changes > 0; changes--) {
        bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      }
      try {
        var read = RendezvousRpc.decode(Bytes.wrap(bytes), 10);
        assertThat(read.encoded().size()).isPositive();
      } catch (MalformedException e) {
        assertThat(e.getMessage()).as("seed %d", seed).isNotEmpty();
      }
    }
  }
}
