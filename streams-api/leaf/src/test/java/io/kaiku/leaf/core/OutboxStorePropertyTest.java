package io.kaiku.leaf.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.simkit.SimDisk;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class OutboxStorePropertyTest {
  private static final long LIMIT = 64 << 10;

  @Test
  void noAcknowledgedEventIsLostInAPowerCutAFailedSyncOrAFullDisk() throws IOException {
    int faults = 0;
    for (int seed = 0; seed < 200; seed++) {
      var random = new SplittableRandom(seed);
      var disk = new SimDisk(random);
      Set<Bytes> owed = new HashSet<>();
      for (int start = 0; start < 8; start++) {
        disk.capacity(Long.MAX_VALUE);
        var outbox = new OutboxStore(disk, LIMIT, new SplittableRandom(1));
        assertThat(payloads(outbox)).as("seed %d", seed).containsAll(owed);
        switch (random.nextInt(3)) {
          case 0 -> disk.crashAfter(random.nextInt(40));
          case 1 -> disk.failSyncAfter(random.nextInt(10));
          default -> disk.capacity(disk.used() + random.nextInt(100));
        }
        for (int step = 0; step < 12; step++) {
          try {
            if (outbox.size() > 0 && random.nextInt(5) < 2) {
              owed.remove(outbox.read(outbox.next(0)).payload());
              outbox.remove(outbox.next(0));
            } else {
              Bytes payload = Bytes.utf8(start + "/" + step);
              outbox.add("readings", "", payload);
              owed.add(payload);
            }
          } catch (IOException fault) {
            faults++;
          }
        }
        disk.crash();
      }
    }
    assertThat(faults).isGreaterThan(1_000);
  }

  @Test
  void everyFlippedBitIsNoticed() throws IOException {
    var disk = new SimDisk(new SplittableRandom(1));
    var outbox = new OutboxStore(disk, LIMIT, new SplittableRandom(1));
    outbox.add("readings", "boiler", Bytes.utf8("21.5"));
    OutboxStore.Entry written = outbox.read(1);
    for (int bit = 0; bit < 8 * disk.used(); bit++) {
      disk.flipBit("outbox/1", bit);
      assertThat(outbox.read(1)).isNull();
      disk.flipBit("outbox/1", bit);
    }
    assertThat(new OutboxStore(disk, LIMIT, new SplittableRandom(2)).read(1))
        .isEqualTo(new OutboxStore.Entry("readings", "boiler", written.id(), Bytes.utf8("21.5")));
  }

  @Test
  void readsTheFilesOfBothVersions() throws IOException {
    var disk = new SimDisk(new SplittableRandom(1));
    disk.createDirectory("outbox");
    List<String> files =
        List.of("0881f7a9010001743231", "b1a793240200010001303132333435363738396162746b3231");
    for (int number = 1; number <= files.size(); number++) {
      disk.create("outbox/" + number);
      disk.write("outbox/" + number, 0, Bytes.fromHex(files.get(number - 1)));
    }
    var outbox = new OutboxStore(disk, LIMIT, new SplittableRandom(1));

    assertThat(outbox.read(1))
        .extracting("topic", "key", "payload")
        .containsExactly("t", "", Bytes.utf8("21"));
    assertThat(outbox.read(2))
        .isEqualTo(new OutboxStore.Entry("t", "k", Bytes.utf8("0123456789ab"), Bytes.utf8("21")));
  }

  @Test
  void aFullOutboxRefusesNewEventsAndKeepsTheOldOnesInOrder() throws IOException {
    var disk = new SimDisk(new SplittableRandom(1));
    var outbox = new OutboxStore(disk, LIMIT, new SplittableRandom(1));
    List<Bytes> events = new ArrayList<>();
    for (int number = 0; number < 16; number++) {
      events.add(Bytes.utf8("event " + number));
      outbox.add("readings", "", events.getLast());
    }
    var reopened = new OutboxStore(disk, LIMIT, new SplittableRandom(1));
    assertThatIOException()
        .isThrownBy(() -> reopened.add("readings", "", Bytes.EMPTY))
        .withMessageContaining("full with 16 events");
    assertThat(payloads(reopened)).isEqualTo(events);
    assertThatIllegalArgumentException().isThrownBy(() -> reopened.add("", "", Bytes.EMPTY));
    assertThatIllegalArgumentException()
        .isThrownBy(() -> reopened.add("readings", "", Bytes.wrap(new byte[(63 << 10) + 1])));
  }

  @Test
  void sequenceNumbersDifferAfterARestoreAndRiseIfTheRandomHalfRepeats() throws IOException {
    var disk = new SimDisk(new SplittableRandom(1));
    long first = SequenceNumbers.first(disk, new SplittableRandom(1));
    SimDisk image = disk.copy();
    long second = SequenceNumbers.first(disk, new SplittableRandom(1));
    long restored = SequenceNumbers.first(image, new SplittableRandom(2));

    assertThat(second).isEqualTo(first + 1_024);
    assertThat(restored >>> 32).isPositive().isNotEqualTo(second >>> 32);
  }

  private static List<Bytes> payloads(OutboxStore outbox) throws IOException {
    List<Bytes> payloads = new ArrayList<>();
    for (long at = outbox.next(0); at != Long.MAX_VALUE; at = outbox.next(at)) {
      OutboxStore.Entry entry = outbox.read(at);
      assertThat(entry).as("a torn file").isNotNull();
      payloads.add(entry.payload());
    }
    return payloads;
  }
}
