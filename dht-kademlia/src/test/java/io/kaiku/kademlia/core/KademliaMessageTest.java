package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.simkit.SimPeer;
import java.time.Instant;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class KademliaMessageTest {
  private static final Instant NOW = Instant.parse("2026-12-21T10:00:00Z");
  private static final Bytes KEY = Bytes.utf8("/text/a");

  private static Contact contact(int number, int addresses) {
    return new Contact(
        SimPeer.numbered(number),
        IntStream.range(0, addresses)
            .mapToObj(port -> Multiaddr.of("/ip4/192.0.2.1/tcp/" + (port + 1)))
            .toList());
  }

  @Test
  void roundTrips() throws MalformedException {
    var message =
        new KademliaMessage(
            KademliaMessage.Type.GET_VALUE,
            KEY,
            Bytes.utf8("value"),
            List.of(contact(1, 2)),
            List.of(contact(2, 0), contact(3, 1)));

    assertThat(KademliaMessage.decode(message.encoded(NOW))).isEqualTo(message);
  }

  @Test
  void encodesRequestsLikeOtherImplementations() {
    assertThat(
            KademliaMessage.request(KademliaMessage.Type.FIND_NODE, Bytes.utf8("k"))
                .encoded(NOW)
                .hex())
        .isEqualTo("080412016b");
    assertThat(KademliaMessage.put(Bytes.utf8("k"), Bytes.utf8("v")).encoded(NOW).hex())
        .isEqualTo("080012016b1a1c0a016b1201762a14" + Bytes.utf8(NOW.toString()).hex());
  }

  @Test
  void staysWithinTheSizeLimitOfRustLibp2p() throws MalformedException {
    var value = Bytes.wrap(new byte[KademliaMessage.MAX_VALUE_BYTES]);
    var many = IntStream.range(0, 200).mapToObj(number -> contact(number, 60)).toList();
    var encoded =
        new KademliaMessage(KademliaMessage.Type.GET_VALUE, KEY, value, many, many).encoded(NOW);

    assertThat(encoded.size()).isBetween(15 << 10, 16 << 10);
    assertThat(KademliaMessage.decode(encoded).value()).isEqualTo(value);
  }

  @Test
  void skipsInvalidPeersAndAddresses() throws MalformedException {
    var peer = SimPeer.numbered(1).bytes().hex();
    var foreign = SimPeer.numbered(2);
    var good = Multiaddr.of("/ip4/192.0.2.1/tcp/1");
    var ofAnother = good.withPeerId(foreign).bytes();
    String addresses =
        "1208" + good.bytes().hex() + "1202ffff" + "12" + hex(ofAnother.size()) + ofAnother.hex();
    String contact = "0a26" + peer + addresses;
    String wrong = "0a02ffff";

    var message =
        KademliaMessage.decode(
            Bytes.fromHex(
                "080442" + hex(contact.length() / 2) + contact + "4204" + wrong + "12016b"));

    assertThat(message.closerPeers())
        .containsExactly(new Contact(SimPeer.numbered(1), List.of(good)));
  }

  private static String hex(int number) {
    return Bytes.wrap(new byte[] {(byte) number}).hex();
  }

  /** go-libp2p omits the key from responses. */
  @Test
  void onlyRequestsNeedAKey() throws MalformedException {
    assertThat(KademliaMessage.decode(Bytes.fromHex("0804")).type())
        .isEqualTo(KademliaMessage.Type.FIND_NODE);
    assertThatThrownBy(() -> KademliaMessage.decodeRequest(Bytes.fromHex("0804")))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void rejectsUnknownTypesAndRecordsOfOtherKeys() {
    for (var message : new String[] {"0806", "08ffffffffffffffffff01", "080112016b1a030a016c"}) {
      assertThatThrownBy(() -> KademliaMessage.decode(Bytes.fromHex(message)))
          .as(message)
          .isInstanceOf(MalformedException.class);
    }
  }
}
