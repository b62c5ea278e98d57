package io.kaiku.kademlia.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Multibase;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.simkit.SimPeer;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DhtKeyParserTest {
  /** The CIDs of the empty block: dag-pb in versions 0 and 1, and raw. */
  @ParameterizedTest
  @ValueSource(
      strings = {
        "QmdfTbBqBPQ7VNxZEYEj14VmRuZBkqFbiwReogJgS1zR1n",
        "bafybeihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku",
        "bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku"
      })
  void allCidsOfOneBlockHaveOneKey(String cid) {
    assertThat(DhtKeyParser.multihashOfCid(cid))
        .contains(Bytes.fromHex("1220").concat(Sha256.of(Bytes.EMPTY)));
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"", "b", "song", "backup", "f01", "make", "Qm", "zürich", "kaiku", "/ipfs/x"})
  void otherTextIsNotACid(String text) {
    assertThat(DhtKeyParser.multihashOfCid(text)).isEmpty();
  }

  @Test
  void aCidIsDecodedInEveryBaseUnlessItsLengthIsWrong() {
    var random = new SplittableRandom(1);
    for (Multibase base : Multibase.values()) {
      for (int i = 0; i < 20; i++) {
        byte[] digest = new byte[random.nextInt(1, 65)];
        random.nextBytes(digest);
        Bytes multihash =
            Varint.encode(random.nextInt(0xffff)).concat(Varint.delimited(Bytes.wrap(digest)));
        Bytes cid = Varint.encode(1).concat(Varint.encode(random.nextInt(0xffff)), multihash);

        assertThat(DhtKeyParser.multihashOfCid(base.encode(cid))).contains(multihash);
        assertThat(
                DhtKeyParser.multihashOfCid(base.encode(cid.slice(0, random.nextInt(cid.size())))))
            .isEmpty();
        assertThat(DhtKeyParser.multihashOfCid(base.encode(cid.concat(multihash)))).isEmpty();
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"/pk/", "/ipns/", "/peer/"})
  void aPeerIdInAKeyIsDecodedFromEveryTextForm(String prefix) {
    PeerId peer = SimPeer.numbered(1);

    for (String id : List.of(peer.toString(), peer.toCid(), peer.toCid(Multibase.BASE36))) {
      assertThat(DhtKeyParser.peerKey(prefix + id))
          .contains(Bytes.utf8(prefix).concat(peer.bytes()));
    }
    assertThat(DhtKeyParser.peerKey(prefix + "name")).isEmpty();
    assertThat(DhtKeyParser.peerKey("/text/" + peer)).isEmpty();
  }
}
