package io.kaiku.resume.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.simkit.SeedRunner;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ResumeDecoderTest {
  private static final List<ResumeFrame> FRAMES =
      List.of(
          new ResumeFrame.Open(-1, "/a"),
          new ResumeFrame.Resume(1, 2, new ResumeFrame.Ack(3, 4)),
          new ResumeFrame.Data(Bytes.utf8("x")),
          new ResumeFrame.Ack(5, 6),
          new ResumeFrame.Blocked(7),
          new ResumeFrame.Fin(),
          new ResumeFrame.Reset(ErrorCode.GATED));

  private static final Bytes ENCODED =
      Bytes.fromHex(
          "0100000affffffffffffffff2f61"
              + "020000200000000000000001000000000000000200000000000000030000000000000004"
              + "0300000178"
              + "0400001000000000000000050000000000000006"
              + "050000080000000000000007"
              + "06000000"
              + "070000080000000000001007");

  private static List<ResumeFrame> decode(Bytes input, int chunkSize) throws MalformedException {
    var decoder = new ResumeDecoder();
    List<ResumeFrame> frames = new ArrayList<>();
    for (int at = 0; at < input.size(); at += chunkSize) {
      decoder.feed(input.slice(at, Math.min(input.size(), at + chunkSize)));
      for (var frame = decoder.poll(); frame != null; frame = decoder.poll()) {
        frames.add(frame);
      }
    }
    return frames;
  }

  @Test
  void theEncodingIsStable() {
    assertThat(Bytes.join(FRAMES.stream().map(ResumeFrame::encode).toArray(Bytes[]::new)))
        .isEqualTo(ENCODED);
  }

  @Test
  void decodesChunksOfAnySize() throws MalformedException {
    for (int size = 1; size <= ENCODED.size(); size++) {
      assertThat(decode(ENCODED, size)).isEqualTo(FRAMES);
    }
  }

  @Test
  void skipsUnknownFramesUnknownFieldsAndEmptyData() throws MalformedException {
    assertThat(decode(Bytes.fromHex("630000020102" + "03000000" + "06000001ff"), 3))
        .containsExactly(new ResumeFrame.Fin());
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "04ffffff",
        "0400000100",
        "050000088000000000000000",
        "010000090000000000000000ff"
      })
  void rejectsMalformedFrames(String hex) {
    assertThatThrownBy(() -> decode(Bytes.fromHex(hex), 100))
        .isInstanceOf(MalformedException.class);
  }

  @Test
  void mutatedInputIsRejectedOrDecodesToFramesThatRoundTrip() {
    SeedRunner.each(
        3_000,
        seed -> {
          var random = new SplittableRandom(seed);
          byte[] mutated = ENCODED.toArray();
          for (int i = random.nextInt(3); i >= 0; i--) {
            mutated[random.nextInt(mutated.length)] = (byte) random.nextInt(1 << random.nextInt(9));
          }
          List<ResumeFrame> frames;
          try {
            frames = decode(Bytes.wrap(mutated), 1 + random.nextInt(50));
          } catch (MalformedException rejected) {
            assertThat(rejected).message().isNotBlank();
            return;
          }
          for (ResumeFrame frame : frames) {
            assertThat(decode(frame.encode(), 1_000)).containsExactly(frame);
          }
        });
  }
}
