package io.kaiku.nat;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.nat.autonat.core.AutonatV1;
import io.kaiku.nat.portmap.core.Pcp;
import io.kaiku.nat.portmap.core.Upnp;
import io.kaiku.reach.dcutr.DcutrMessage;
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

/** What routers, STUN servers and peers send is read or refused, whatever is wrong with it. */
class PacketsFuzzTest {
  /** RFC 5769, 2.2. */
  private static final Bytes STUN =
      Bytes.fromHex(
          "0101003c2112a442b7e7a701bc34d686fa87dfae8022000b7465737420766563746f7220"
              + "002000080001a147e112a643000800142b91f599fd9e90c38c7489f92af9ba53f06be7d7"
              + "80280004c07d4c96");

  private static final Multiaddr ROUTER = Multiaddr.of("/ip4/192.168.1.1/tcp/5000");

  private interface Reader {
    Object read(Bytes packet) throws MalformedException;
  }

  @Test
  void theVectorOfStunIsRead() {
    var response = (StunMessage.Response) StunMessage.read(STUN).orElseThrow();
    assertThat(response.mapped()).isEqualTo(Multiaddr.of("/ip4/192.0.2.1/udp/32853"));
    var ip6 =
        new StunMessage.Response(
            response.id(), Multiaddr.of("/ip6/2600::1/udp/1"), Optional.of(response.mapped()));
    assertThat(StunMessage.read(ip6.encoded())).contains(ip6);
  }

  @Test
  void spoiledPacketsThrowNothingElse() throws MalformedException {
    var port = new PortMappings.Inside(Protocol.TCP, 4001);
    Bytes map = Pcp.encodeMap(ROUTER.ip().orElseThrow(), STUN.slice(8, 20), port, 4001, 60);
    PeerId peer = MachineDriver.newPeer();
    var offer = new DcutrMessage.Offer(ROUTER, new Nat(Nat.Mapping.NONE, Nat.Filtering.UNKNOWN));

    spoil(STUN, packet -> StunMessage.read(packet).orElseThrow(() -> new MalformedException("no")));
    spoil(Bytes.fromHex("0281").concat(map.slice(2)), packet -> Pcp.decodeMap(map, packet, port));
    spoil(
        Bytes.fromHex("00820000000000010fa10fa10000003c"),
        packet ->
            Pcp.decodePmpMap(
                Pcp.encodePmpMap(port, 1, 60),
                packet,
                Bytes.fromHex("008000000000000105050505"),
                port));
    spoil(AutonatV1.question(peer, ROUTER), packet -> AutonatV1.readQuestion(packet, peer, ROUTER));
    spoil(
        new DcutrMessage.Connect(List.of(offer), Bytes.EMPTY, true).encoded(),
        DcutrMessage::decode);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "http://169.254.169.254/",
        "//10.0.0.9/x",
        "file:///etc/passwd",
        "http://192.168.1.1@6.6.6.6/",
        "http://192.168.1.1:99999/",
        "%"
      })
  void upnpLeadsToNoOtherHost(String url) {
    InetAddress router = ROUTER.ip().orElseThrow();
    URI own =
        Upnp.location(
                router, Bytes.utf8("HTTP/1.1 200 OK\r\nLocation: http://192.168.1.1:5000/root\r\n"))
            .orElseThrow();
    String service =
        "<service><serviceType>urn:schemas-upnp-org:service:WANIPConnection:1</serviceType><controlURL>URL</controlURL></service>";

    assertThat(Upnp.location(router, Bytes.utf8("LOCATION: " + url))).isEmpty();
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

  private static void spoil(Bytes sound, Reader reader) throws MalformedException {
    assertThat(reader.read(sound)).isNotNull();
    SplittableRandom random = new SplittableRandom(1);
    int refused = 0;
    for (int i = 0; i < 20_000; i++) {
      byte[] bytes = sound.toArray();
      random.ints(2, 0, bytes.length).forEach(at -> bytes[at] = (byte) random.nextInt());
      try {
        var unused =
            reader.read(
                Bytes.wrap(bytes, 0, i % 4 == 0 ? random.nextInt(bytes.length) : bytes.length));
      } catch (MalformedException expected) {
        refused++;
      }
    }
    assertThat(refused).isPositive();
  }
}
