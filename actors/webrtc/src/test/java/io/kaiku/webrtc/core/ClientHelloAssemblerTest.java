package io.kaiku.webrtc.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class ClientHelloAssemblerTest {
  private static final Bytes HELLO = Mutations.random(1_413, new SplittableRandom(1));

  private final ClientHelloAssembler assembler = new ClientHelloAssembler();

  @Test
  void joinsFragmentsInAnyOrderAndPackaging() {
    assertThat(assembler.add(fragment(HELLO, 0, 1_413, 7), sender(1))).isEqualTo(whole(7));

    assertThat(assembler.add(fragment(HELLO, 1_175, 1_413, 8), sender(1))).isNull();
    assertThat(assembler.add(fragment(HELLO, 0, 1_175, 9), sender(2))).isNull();
    Bytes twoRecords = fragment(HELLO, 500, 1_200, 10).concat(fragment(HELLO, 0, 600, 11));

    assertThat(assembler.add(twoRecords, sender(1))).isEqualTo(whole(11));
  }

  @Test
  void evictsTheOldestIncompleteMessage() {
    for (int port = 1; port <= ClientHelloAssembler.MAX_INCOMPLETE + 1; port++) {
      assembler.add(fragment(HELLO, 0, 1_175, 0), sender(port));
    }

    assertThat(assembler.add(fragment(HELLO, 1_175, 1_413, 1), sender(2))).isEqualTo(whole(1));
    assertThat(assembler.add(fragment(HELLO, 1_175, 1_413, 1), sender(1))).isNull();
  }

  @Test
  void aDatagramStartsAtMostOneMessage() {
    Bytes other = fragment(HELLO.slice(1), 0, 1, 1);

    assembler.add(fragment(HELLO, 0, 1_175, 0).concat(other), sender(1));

    assertThat(assembler.add(fragment(HELLO, 1_175, 1_413, 2), sender(1))).isEqualTo(whole(2));
  }

  @Test
  void ignoresAnOversizedMessage() {
    Bytes large = Bytes.wrap(new byte[ClientHelloAssembler.MAX_HELLO_BYTES + 1]);

    assembler.add(fragment(large, 0, 1_000, 0), sender(1));

    assertThat(assembler.add(fragment(large, 1_000, large.size(), 1), sender(1))).isNull();
  }

  @Test
  void damagedFragmentsYieldOnlyWellFormedRecords() {
    SplittableRandom random = new SplittableRandom(1);
    int completed = 0;
    for (int i = 0; i < 20_000; i++) {
      int from = 100 * random.nextInt(2);
      Bytes valid = fragment(HELLO.slice(0, 200), from, from + 100, i);

      Bytes record = assembler.add(Mutations.of(valid, random), sender(1 + random.nextInt(3)));

      if (record != null) {
        completed++;
        assertThat(record.beU16(11)).isEqualTo(record.size() - 13);
        assertThat(record.slice(22, 25)).isEqualTo(record.slice(14, 17));
      }
    }
    assertThat(completed).isGreaterThan(100);
  }

  private static Bytes whole(int recordNumber) {
    return fragment(HELLO, 0, HELLO.size(), recordNumber);
  }

  private static Bytes fragment(Bytes hello, int from, int to, int recordNumber) {
    ByteBuffer out = ByteBuffer.allocate(25 + to - from);
    out.put((byte) 22).putShort((short) 0xfefd).putLong(recordNumber);
    out.putShort((short) (12 + to - from)).putInt(1 << 24 | hello.size());
    out.putLong((long) from << 24 | (to - from));
    return Bytes.wrap(out.put(hello.slice(from, to).asByteBuffer()).array());
  }

  private static InetSocketAddress sender(int port) {
    return IceLiteTest.address("c0000201", port);
  }
}
