package io.kaiku.wire.quic;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class LineFramesFuzzTest {

  private static Bytes packet(Random random) {
    byte[] bytes =
        new byte[1 + random.nextInt(random.nextBoolean() ? 300 : LineFrames.MAX_PACKET_BYTES)];
    int zeros = random.nextInt(4);
    for (int at = 0; at < bytes.length; at++) {
      bytes[at] =
          zeros == 1 || (zeros > 1 && random.nextInt(zeros * 4) == 0)
              ? 0
              : (byte) (1 + random.nextInt(255));
    }
    return Bytes.wrap(bytes);
  }

  private static List<Bytes> decode(LineFrames decoder, Bytes line, Random random) {
    List<Bytes> packets = new ArrayList<>();
    for (int at = 0; at < line.size(); ) {
      int end = Math.min(line.size(), at + 1 + random.nextInt(400));
      decoder.decode(line.slice(at, end), packets::add);
      at = end;
    }
    return packets;
  }

  @Test
  void theFormatIsPinned() {
    assertThat(LineFrames.encode(Bytes.fromHex("c000010000")).hex())
        .isEqualTo("00010305c006015d3c99e700");
  }

  @Test
  void damageCostsOnlyTheFrameThatItTouches() {
    var random = new Random(1);
    var decoder = new LineFrames();
    for (int round = 0; round < 5_000; round++) {
      Bytes victim = packet(random);
      Bytes next = packet(random);
      Bytes frame = LineFrames.encode(victim);
      int at = 1 + random.nextInt(frame.size() - 2);
      byte[] noise = new byte[1 + random.nextInt(random.nextBoolean() ? 3 : 4_000)];
      random.nextBytes(noise);
      Bytes inserted =
          switch (round % 3) {
            case 0 -> Bytes.EMPTY;
            case 1 ->
                Bytes.wrap(new byte[] {(byte) (frame.unsignedAt(at) ^ (1 << random.nextInt(8)))});
            default -> Bytes.wrap(noise);
          };
      Bytes line =
          Bytes.join(frame.slice(0, at), inserted, frame.slice(at + 1), LineFrames.encode(next));
      assertThat(decode(decoder, line, random))
          .as("round %d", round)
          .isIn(List.of(next), List.of(victim, next));
    }
    assertThat(decoder.damaged()).isGreaterThan(4_900);
  }

  @Test
  void everySizeArrivesAfterNoise() {
    var random = new Random(2);
    var decoder = new LineFrames();
    for (int size = 1; size <= LineFrames.MAX_PACKET_BYTES; size++) {
      byte[] noise = new byte[random.nextInt(3_000)];
      random.nextBytes(noise);
      byte[] packet = new byte[size];
      Arrays.fill(packet, (byte) 7);
      Bytes frame = LineFrames.encode(Bytes.wrap(packet));
      assertThat(frame.size()).isLessThanOrEqualTo(size + 15);
      assertThat(decode(decoder, Bytes.wrap(noise).concat(frame), random))
          .containsExactly(Bytes.wrap(packet));
    }
  }
}
