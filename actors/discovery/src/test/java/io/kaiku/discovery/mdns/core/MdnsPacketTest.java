package io.kaiku.discovery.mdns.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MdnsPacketTest {
  static final String SERVICE = "_p2p._udp.local";
  private static final String NAME = "x".repeat(32);
  private static final String GO = "12D3KooWAoPJscGdYAbEkpAFqp192BAyMUAu6MzjxP9McR5tGhuv";
  private static final String JS = "12D3KooWPSKK5bCJHVkUrED4CNyyMVGSeFEVuR4PXtCvHHTgJKYf";

  static PeerId peer(String text) {
    try {
      return PeerId.parse(text);
    } catch (MalformedException e) {
      throw new IllegalArgumentException(e);
    }
  }

  private static MdnsPacket read(Bytes message) throws MalformedException {
    return MdnsPacket.read(message, SERVICE);
  }

  private static List<Multiaddr> addresses(String... texts) {
    return Stream.of(texts).map(Multiaddr::of).toList();
  }

  private static Bytes response(int ttlSeconds, List<Multiaddr> addresses) {
    return MdnsPacket.response(SERVICE, NAME, peer(GO), addresses, ttlSeconds).orElseThrow();
  }

  @Test
  void decodesGoLibp2pPackets() throws MalformedException {
    var announced = new MdnsAnnouncement(peer(GO), addresses("/ip4/192.168.77.2/tcp/45411"), 3_200);

    assertThat(read(CapturedPackets.GO_QUERY)).isEqualTo(new MdnsPacket(0xf3cd, true, List.of()));
    assertThat(read(CapturedPackets.GO_RESPONSE).announcements()).containsExactly(announced);
    assertThat(read(CapturedPackets.GO_ANNOUNCEMENT).announcements()).containsExactly(announced);
    assertThat(read(CapturedPackets.GO_GOODBYE).announcements())
        .containsExactly(new MdnsAnnouncement(announced.peer(), announced.addresses(), 0));
  }

  @Test
  void decodesJsLibp2pPackets() throws MalformedException {
    assertThat(read(CapturedPackets.JS_QUERY)).isEqualTo(new MdnsPacket(0, true, List.of()));
    assertThat(read(CapturedPackets.JS_RESPONSE).announcements())
        .containsExactly(
            new MdnsAnnouncement(peer(JS), addresses("/ip4/192.168.77.3/tcp/38139"), 120));
  }

  @Test
  void ignoresOtherServices() throws MalformedException {
    for (var message : CapturedPackets.ALL) {
      var packet = MdnsPacket.read(message, "_other._udp.local");
      assertThat(packet.isQuery()).isFalse();
      assertThat(packet.announcements()).isEmpty();
    }
  }

  @Test
  void encodesAQueryLikeGoLibp2p() {
    assertThat(MdnsPacket.query(0xf3cd, SERVICE)).isEqualTo(CapturedPackets.GO_QUERY);
  }

  @Test
  void announcesOnlyAddressesThatAreUsefulOnALan() throws MalformedException {
    var listenAddresses =
        addresses(
            "/ip4/192.168.1.2/tcp/4001",
            "/ip4/127.0.0.1/tcp/4001",
            "/ip4/8.8.8.8/tcp/4001",
            "/ip4/169.254.1.2/tcp/4001",
            "/ip4/192.168.1.2/tcp/4002/ws",
            "/ip4/192.168.1.2/udp/4001/quic-v1",
            "/ip4/192.168.1.2/udp/4001/quic-v1/webtransport",
            "/ip4/192.168.1.2/udp/4001/webrtc-direct",
            "/ip4/192.168.1.3/tcp/4001/p2p/" + JS + "/p2p-circuit",
            "/ip6/fd00::2/tcp/4001",
            "/ip6/fe80::2/tcp/4001",
            "/dns4/printer.local/tcp/4001");

    assertThat(read(response(120, listenAddresses)).announcements())
        .containsExactly(
            new MdnsAnnouncement(
                peer(GO),
                addresses(
                    "/ip4/192.168.1.2/tcp/4001",
                    "/ip4/169.254.1.2/tcp/4001",
                    "/ip4/192.168.1.2/udp/4001/quic-v1",
                    "/ip6/fd00::2/tcp/4001"),
                120));
    assertThat(MdnsPacket.response(SERVICE, NAME, peer(GO), addresses("/ip4/8.8.8.8/tcp/1"), 120))
        .isEmpty();
  }

  @Test
  void responseFitsIntoOnePacket() throws MalformedException {
    var many =
        IntStream.range(1, 200).mapToObj(i -> Multiaddr.of("/ip4/10.0.0." + i + "/tcp/1")).toList();

    var encoded = response(120, many);

    assertThat(encoded.size()).isLessThan(1_232);
    assertThat(read(encoded).announcements().getFirst().addresses())
        .hasSizeGreaterThan(7)
        .isSubsetOf(many);
  }

  @Test
  void dropsAnnouncedPublicAddresses() throws MalformedException {
    var text = "dnsaddr=/ip4/192.168.77.2/tcp/45411";
    var elsewhere = "dnsaddr=/ip4/193.168.77.2/tcp/45411";
    var mutated =
        Bytes.fromHex(
            CapturedPackets.GO_RESPONSE
                .hex()
                .replace(Bytes.utf8(text).hex(), Bytes.utf8(elsewhere).hex()));

    assertThat(read(mutated).announcements())
        .containsExactly(new MdnsAnnouncement(peer(GO), List.of(), 3_200));
  }

  /** Pointers that loop or point forward, and truncated or oversized labels. */
  @ParameterizedTest
  @ValueSource(strings = {"c00c", "c00ec00c", "0161c00c", "c0ff", "3f", "41"})
  void rejectsUnterminatedNames(String name) {
    var message = Bytes.fromHex("000000000001000000000000" + name);

    assertThatThrownBy(() -> read(message)).isInstanceOf(MalformedException.class);
  }

  @Test
  void limitsRecordCountAndMessageSize() throws MalformedException {
    var record = "0000010001000000000000";
    var flood = "000084000000ffff00000000" + record.repeat(MdnsPacket.MAX_RECORDS) + "ff";

    assertThat(read(Bytes.fromHex(flood)).announcements()).isEmpty();
    assertThatThrownBy(() -> read(Bytes.wrap(new byte[MdnsPacket.MAX_SIZE + 1])))
        .isInstanceOf(MalformedException.class);
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4})
  void mutatedMessagesAreRejectedOrDecoded(long seed) {
    var random = new SplittableRandom(seed);
    for (int i = 0; i < 20_000; i++) {
      byte[] bytes = CapturedPackets.ALL.get(i % CapturedPackets.ALL.size()).toArray();
      for (int changes = 1 + random.nextInt(4); changes > 0; changes--) {
        bytes[random.nextInt(bytes.length)] = (byte) random.nextInt();
      }
      int cut = i % 3 == 0 ? random.nextInt(bytes.length) : 0;
      var message = Bytes.copyOf(bytes, 0, bytes.length - cut);
      try {
        for (var announcement : read(message).announcements()) {
          assertThat(announcement.addresses())
              .as("seed %d", seed)
              .allMatch(MdnsAnnouncement::isOnLan);
        }
      } catch (MalformedException e) {
        assertThat(e.getMessage()).isNotEmpty();
      }
    }
  }
}
