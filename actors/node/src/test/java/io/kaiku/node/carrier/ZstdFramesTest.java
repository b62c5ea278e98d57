package io.kaiku.node.carrier;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.node.carrier.core.CompressionLevel;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Test;

class ZstdFramesTest {
  private static final int LIMIT = 1 << 20;

  private static Bytes text(SplittableRandom random, int numbers) {
    return Bytes.utf8(
        random.ints(numbers).mapToObj(n -> "{\"amount\":" + n + "}").collect(Collectors.joining()));
  }

  private static Bytes compress(Bytes... sections) throws MalformedException {
    Bytes framed = ZstdFrames.compress(List.of(sections), CompressionLevel.STRONG);
    Bytes message = framed.slice(Varint.size(Varint.get(framed, 0)));
    assertThat(Varint.delimited(message)).isEqualTo(framed);
    return message;
  }

  private static Bytes restore(Bytes message) throws MalformedException {
    return ZstdFrames.decompress(message, ZstdFrames.originalSize(message, LIMIT));
  }

  @Test
  void anySectionsAreRestoredAndAnyDamageStaysWithinTheDeclaredSize() throws MalformedException {
    var random = new SplittableRandom(1);
    int refused = 0;
    for (int round = 0; round < 500; round++) {
      Bytes[] sections = {
        text(random, random.nextInt(40, 1_000)).slice(3), text(random, random.nextInt(3))
      };
      Bytes message = compress(sections);
      assertThat(restore(message)).isEqualTo(Bytes.join(sections));

      byte[] damaged =
          message
              .slice(0, random.nextBoolean() ? message.size() : random.nextInt(1, message.size()))
              .toArray();
      damaged[random.nextInt(Math.min(damaged.length, 1 << random.nextInt(12)))] ^=
          (byte) random.nextInt();
      try {
        assertThat(restore(Bytes.wrap(damaged)).size()).isLessThanOrEqualTo(LIMIT);
      } catch (MalformedException e) {
        refused++;
      }
    }
    assertThat(refused).isGreaterThan(250);
  }

  @Test
  void aSectionGainsNothingFromAnother() throws MalformedException {
    Bytes secret = text(new SplittableRandom(1), 100);

    assertThat(compress(secret, secret).size()).isEqualTo(2 * compress(secret).size() - 3);
  }

  @Test
  void aMessageCannotExceedItsLimitOrItsDeclaredSize() throws MalformedException {
    Bytes large = compress(Bytes.wrap(new byte[LIMIT + 1]));

    assertThatThrownBy(() -> ZstdFrames.originalSize(large, LIMIT))
        .hasMessageContaining("the limit is");
    assertThatThrownBy(() -> ZstdFrames.decompress(large, LIMIT))
        .isInstanceOf(MalformedException.class);
    assertThatThrownBy(() -> ZstdFrames.decompress(large, LIMIT + 2))
        .hasMessageContaining("shorter");
  }

  @Test
  void aMessageCannotExpandMoreThan64Times() throws MalformedException {
    Bytes zeros = Bytes.wrap(new byte[LIMIT]);
    Bytes padded = compress(zeros);

    assertThat(restore(padded)).isEqualTo(zeros);
    assertThatThrownBy(() -> restore(padded.slice(0, 100)))
        .hasMessageContaining("the limit is 6400");
  }

  @Test
  void smallAndRandomMessagesStayAsTheyAre() {
    byte[] random = new byte[10_000];
    new SplittableRandom(1).nextBytes(random);

    assertThat(ZstdFrames.compress(List.of(Bytes.wrap(random)), CompressionLevel.STRONG)).isNull();
    assertThat(ZstdFrames.compress(List.of(Bytes.wrap(new byte[500])), CompressionLevel.STRONG))
        .isNull();
    assertThat(ZstdFrames.compress(List.of(), CompressionLevel.STRONG)).isNull();
  }
}
