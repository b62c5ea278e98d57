package io.kaiku.nat.stun.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nat.stun.core.StunResponder.Drop;
import io.kaiku.nat.stun.core.StunResponder.Limits;
import io.kaiku.nat.stun.core.StunResponder.Respond;
import io.kaiku.nat.stun.core.StunResponder.Result;
import io.kaiku.reach.nat.StunMessage;
import java.util.Locale;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class StunResponderTest {
  /** The transaction id of the test vectors in RFC 5769. */
  private static final String ID = "b7e7a701bc34d686fa87dfae";

  private static final Bytes REQUEST = request("");
  private static final Multiaddr CLIENT = Multiaddr.of("/ip4/192.0.2.1/udp/32853");

  private final StunResponder responder = responder(100, 10);

  /** The attributes are those of RFC 5769, sections 2.2 and 2.3. */
  @ParameterizedTest
  @CsvSource({
    "/ip4/192.0.2.1, 000c, 002000080001a147e112a643",
    "/ip6/2001:db8:1234:5678:11:2233:4455:6677, 0018,"
        + " 002000140002a1470113a9faa5d3f179bc25f4b5bed2b9d9"
  })
  void theResponseHasOnlyTheMappedAddress(String host, String length, String attribute) {
    assertThat(responder.handle(Multiaddr.of(host + "/udp/32853"), REQUEST, 0))
        .isEqualTo(new Respond(Bytes.fromHex("0101" + length + "2112a442" + ID + attribute)));
  }

  @Test
  void optionalAttributesAreIgnored() {
    Bytes withSoftwareAndFingerprint = request("802200036b616900" + "80280004c07d4c96");

    assertThat(responder.handle(CLIENT, withSoftwareAndFingerprint, 0))
        .isInstanceOf(Respond.class)
        .isEqualTo(responder.handle(CLIENT, REQUEST, 0));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "0003000400000006", // CHANGE-REQUEST
        "0027000400350000", // RESPONSE-PORT
        "0026000400000000", // PADDING
        "80220000" + "0006000461623a63", // USERNAME, after an optional attribute
        "8022ffff00000000", // longer than the packet
        "802200036b6169", // not padded
        "8022"
      })
  void requiredOrMalformedAttributesGetNoResponse(String attributes) {
    assertThat(responder.handle(CLIENT, request(attributes), 0)).isEqualTo(Drop.UNSUPPORTED);
  }

  @Test
  void twoServersCannotBeMadeToAnswerEachOther() {
    var response = (Respond) responder.handle(CLIENT, REQUEST, 0);

    assertThat(responder.handle(CLIENT, response.packet(), 0)).isEqualTo(Drop.UNSUPPORTED);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "/ip4/192.0.2.1/udp/0",
        "/ip4/192.0.2.1/udp/1023",
        "/ip4/0.0.0.0/udp/5000",
        "/ip4/224.0.0.251/udp/5353",
        "/ip6/ff02::1/udp/5000"
      })
  void servicesAndGroupsGetNoResponse(String source) {
    assertThat(responder.handle(Multiaddr.of(source), REQUEST, 0)).isEqualTo(Drop.SOURCE);
  }

  @ParameterizedTest
  @CsvSource({"/ip4/192.0.2.#, /ip4/192.0.3.1", "/ip6/2001:db8:1:#::1, /ip6/2001:db8:2::1"})
  void aFloodFromOneNetworkLeavesTheTotalToOthers(String hosts, String otherNetwork) {
    IntFunction<String> host = i -> hosts.replace("#", "" + i);

    assertThat(responses(responder, 250, host, 0)).isEqualTo(10);
    assertThat(handle(responder, host.apply(1), 0)).isEqualTo(Drop.NETWORK_RATE);
    assertThat(handle(responder, otherNetwork, 0)).isInstanceOf(Respond.class);
    assertThat(responses(responder, 250, host, 500)).isEqualTo(5);
  }

  @Test
  void allNetworksShareTheTotal() {
    assertThat(responses(responder, 1_000, StunResponderTest::network, 0)).isEqualTo(100);
    assertThat(responder.handle(CLIENT, REQUEST, 0)).isEqualTo(Drop.TOTAL_RATE);
    assertThat(responses(responder, 1_000, StunResponderTest::network, 60_000)).isEqualTo(100);
  }

  @Test
  void forgedSourcesDoNotResetTheLimitOfAVictim() {
    StunResponder generous = responder(1_000_000, 10);
    assertThat(responses(generous, 20, i -> "/ip4/192.0.2.1", 0)).isEqualTo(10);

    assertThat(responses(generous, 10_000, StunResponderTest::network, 0)).isGreaterThan(9_000);

    assertThat(generous.handle(CLIENT, REQUEST, 0)).isEqualTo(Drop.NETWORK_RATE);
  }

  @Test
  void aCorruptRequestGetsTheSmallestResponseOrNone() {
    StunResponder unlimited = responder(Integer.MAX_VALUE, Integer.MAX_VALUE);
    SplittableRandom random = new SplittableRandom(1);
    Bytes valid = request("802200036b616900" + "80280004c07d4c96");
    int responses = 0;
    for (int i = 0; i < 20_000; i++) {
      byte[] bytes = valid.toArray();
      random.ints(2, 0, bytes.length).forEach(at -> bytes[at] = (byte) random.nextInt());
      int size = i % 2 == 0 ? random.nextInt(bytes.length) : bytes.length;
      if (i % 4 == 0) {
        bytes[3] = (byte) (size - 20); // so that truncated attributes pass the check of the header
      }
      Bytes packet = Bytes.wrap(bytes, 0, size);

      if (unlimited.handle(CLIENT, packet, 0) instanceof Respond(Bytes response)) {
        responses++;
        assertThat(packet.beU16(0)).isEqualTo(1);
        assertThat(response.size()).isEqualTo(32);
        assertThat(StunMessage.read(response))
            .contains(new StunMessage.Response(packet.slice(8, 20), CLIENT, Optional.empty()));
      }
    }
    assertThat(responses).isBetween(1_000, 19_000);
  }

  private static StunResponder responder(int total, int perNetwork) {
    return new StunResponder(new Limits(total, perNetwork), new SplittableRandom(1), 0);
  }

  private static Bytes request(String attributes) {
    return Bytes.fromHex(
        String.format(
            Locale.ROOT, "0001%04x2112a442%s%s", attributes.length() / 2, ID, attributes));
  }

  private static String network(int number) {
    return "/ip4/10." + number / 256 + "." + number % 256 + ".1";
  }

  private static Result handle(StunResponder responder, String host, long nowMs) {
    return responder.handle(Multiaddr.of(host + "/udp/5000"), REQUEST, nowMs);
  }

  private static long responses(
      StunResponder responder, int requests, IntFunction<String> host, long nowMs) {
    return IntStream.range(0, requests)
        .filter(i -> handle(responder, host.apply(i), nowMs) instanceof Respond)
        .count();
  }
}
