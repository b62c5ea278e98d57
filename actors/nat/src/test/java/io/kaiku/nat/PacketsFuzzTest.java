package io.kaiku.nat;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.autonat.core.AutonatV1;
import io.kaiku.nat.dcutr.core.HolePunchMessage;
import io.kaiku.nat.portmap.core.Pcp;
import io.kaiku.nat.portmap.core.Upnp;
import io.kaiku.reach.mapping.PortMappings;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.StunMessage;
import java.net.InetAddress;
import java.net.URI;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Fuzzes the decoders of gateway, STUN and peer messages, which must reject corrupt input. */
class PacketsFuzzTest {
  /** The sample response of RFC 5769, section 2.2. */
  private static final Bytes STUN =
      Bytes.fromHex(
          "0101003c2112a442b7e7a701bc34d686fa87dfae8022000b7465737420766563746f7220"
              + "002000080001a147e112a643000800142b91f599fd9e90c38c7489f92af9ba53f06be7d7"
              + "80280004c07d4c96");

  private static final Multiaddr GATEWAY = Multiaddr.of("/ip4/192.168.1.1/tcp/5000");

  private interface Decoder {
    Object decode(Bytes packet) throws MalformedException;
  }

  @Test
  void theStunTestVectorIsDecoded() {
    var response = (StunMessage.Response) StunMessage.read(STUN).orElseThrow();
    assertThat(response.mapped()).isEqualTo(Multiaddr.of("/ip4/192.0.2.1/udp/32853"));
    var ip6 =
        new StunMessage.Response(
            response.id(), Multiaddr.of("/ip6/2600::1/udp/1"), Optional.of(response.mapped()));
    assertThat(StunMessage.read(ip6.encoded())).contains(ip6);
  }

  @Test
  void corruptPacketsThrowOnlyMalformedException() throws MalformedException {
    var port = new PortMappings.Inside(Protocol.TCP, 4001);
    Bytes map = Pcp.encodeMap(GATEWAY.ip().orElseThrow(), STUN.slice(8, 20), port, 4001, 60);
    PeerId peer = StateMachineDriver.newPeer();
    var candidate =
        new HolePunchMessage.Candidate(GATEWAY, new Nat(Nat.Mapping.NONE, Nat.Filtering.UNKNOWN));

    fuzz(
        STUN,
        packet -> StunMessage.read(packet).orElseThrow(() -> new MalformedException("not STUN")));
    fuzz(Bytes.fromHex("0281").concat(map.slice(2)), packet -> Pcp.decodeMap(map, packet, port));
    fuzz(
        Bytes.fromHex("00820000000000010fa10fa10000003c"),
        packet ->
            Pcp.decodePmpMap(
                Pcp.encodePmpMap(port, 1, 60),
                packet,
                Bytes.fromHex("008000000000000105050505"),
                port));
    fuzz(
        AutonatV1.encodeRequest(peer, GATEWAY),
        packet -> AutonatV1.decodeRequest(packet, peer, GATEWAY));
    fuzz(
        new HolePunchMessage.Connect(List.of(candidate), Bytes.EMPTY, true).encode(),
        HolePunchMessage::decode);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "http://169.254.0.1/",
        "//10.0.0.9/x",
        "file:///etc/passwd",
        "http://192.168.1.1@6.6.6.6/",
        "http://192.168.1.1:99999/",
        "%"
      })
  void upnpUrlsOfOtherHostsAreIgnored(String url) {
    InetAddress gateway = GATEWAY.ip().orElseThrow();
    URI own =
        Upnp.location(
                gateway,
                Bytes.utf8("HTTP/1.1 200 OK\r\nLocation: http://192.168.1.1:5000/root\r\n"))
            .orElseThrow();
    String service =
        "<service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType><controlURL>URL</controlURL></service>";

    assertThat(Upnp.location(gateway, Bytes.utf8("LOCATION: " + url))).isEmpty();
    assertThat(
            Upnp.services(
                own,
                "<URLBase>"
                    + url
                    + "</URLBase>"
                    + service.replace(">URL", ">" + url)
                    + service.replace(">URL", ">/ctl")))
        .extracting(Upnp::control)
        .containsExactly(own.resolve("/ctl"));
  }

  private static void fuzz(Bytes valid, Decoder decoder) throws MalformedException {
    assertThat(decoder.decode(valid)).isNotNull();
    SplittableRandom random = new SplittableRandom(1);
    int rejected = 0;
    for (int i = 0; i < 20_000; i++) {
      byte[] bytes = valid.toArray();
      random.ints(2, 0, bytes.length).forEach(at -> bytes[at] = (byte) random.nextInt());
      try {
        var unused =
            decoder.decode(
                Bytes.wrap(bytes, 0, i % 4 == 0 ? random.nextInt(bytes.length) : bytes.length));
      } catch (MalformedException expected) {
        rejected++;
      }
    }
    assertThat(rejected).isPositive();
  }
}
