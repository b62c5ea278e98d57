package io.kaiku.discovery.pex.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.kaiku.discovery.pex.proto.Card;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class PeerMetadataTest {
  private final PexTestPeer peer = PexTestPeer.number(1);
  private final PeerMetadata metadata = peer.metadata(7, "acme", "eu");

  @Test
  void emptyNetworkNameMatchesEveryNetwork() {
    PeerMetadata nameless = peer.metadata(1, "", "eu");
    PeerMetadata other = peer.metadata(1, "umbrella", "eu");
    assertThat(metadata.sharesNetwork(metadata)).isTrue();
    assertThat(metadata.sharesNetwork(nameless)).isTrue();
    assertThat(nameless.sharesNetwork(metadata)).isTrue();
    assertThat(metadata.sharesNetwork(other)).isFalse();
  }

  @Test
  void roundTrips() throws MalformedException {
    assertThat(PeerMetadata.open(metadata.seal(peer.identity()))).isEqualTo(metadata);
  }

  @Test
  void rejectsMetadataSignedByAnotherPeer() {
    var forged = metadata.seal(PexTestPeer.number(2).identity());

    assertThatThrownBy(() -> PeerMetadata.open(forged))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("signed by another key");
  }

  @Test
  void rejectsAnEnvelopeOfAnotherDomain() {
    var record = peer.record(1).seal(peer.identity()).encoded();

    assertThatThrownBy(() -> PeerMetadata.open(record)).isInstanceOf(MalformedException.class);
  }

  @Test
  void rejectsAnOversizedLabel() {
    var longest = "x".repeat(PeerMetadata.MAX_LABEL_BYTES);

    assertThat(peer.metadata(1, longest, longest).network()).isEqualTo(longest);
    assertThatThrownBy(() -> peer.metadata(1, "acme", longest + "x"))
        .isInstanceOf(IllegalArgumentException.class)
        .hasMessageContaining("data centre")
        .hasMessageContaining("64 bytes");
  }

  @ParameterizedTest
  @ValueSource(strings = {"a\nb", "\u001b[31m", "right\u202eto-left", "zero\u200bwidth"})
  void rejectsALabelWithControlCharacters(String label) {
    var payload =
        Card.newBuilder()
            .setPeerId(ProtoBytes.toByteString(peer.id().bytes()))
            .setSeq(1)
            .setNetwork(ByteString.copyFromUtf8("acme"))
            .setDataCentre(ByteString.copyFromUtf8(label))
            .build();
    var sealed =
        SignedEnvelope.seal(
                peer.identity(),
                "kaiku-peer-card",
                Bytes.utf8("kaiku/card"),
                ProtoBytes.encode(payload))
            .encoded();

    assertThatThrownBy(() -> PeerMetadata.open(sealed))
        .isInstanceOf(MalformedException.class)
        .hasMessageContaining("data centre");
    assertThatThrownBy(() -> peer.metadata(1, "acme", label))
        .isInstanceOf(IllegalArgumentException.class);
  }

  @Test
  void rejectsEverySingleBitFlip() {
    var sealed = metadata.seal(peer.identity()).toArray();
    for (int bit = 0; bit < sealed.length * 8; bit++) {
      var flipped = sealed.clone();
      flipped[bit / 8] ^= (byte) (1 << bit % 8);

      assertThatThrownBy(() -> PeerMetadata.open(Bytes.wrap(flipped)))
          .isInstanceOf(MalformedException.class);
    }
  }

  @Test
  void rejectsRandomBytesAsMalformed() {
    var random = new SplittableRandom(42);
    for (int i = 0; i < 10_000; i++) {
      var bytes = new byte[random.nextInt(200)];
      random.nextBytes(bytes);

      assertThatThrownBy(() -> PeerMetadata.open(Bytes.wrap(bytes)))
          .isInstanceOf(MalformedException.class);
    }
  }
}
