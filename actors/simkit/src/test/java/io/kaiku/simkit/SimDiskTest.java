package io.kaiku.simkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.disk.Disk;
import java.io.IOException;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class SimDiskTest {
  private static final String FILE = "file";

  /** Returns a disk with a durable file of two sectors, which are filled with "a". */
  private static SimDisk disk(long seed) throws IOException {
    var disk = new SimDisk(new SplittableRandom(seed));
    disk.create(FILE);
    disk.write(FILE, 0, sectors("aa"));
    disk.sync(FILE);
    disk.syncDirectory("");
    return disk;
  }

  private static Bytes sectors(String letters) {
    var text = new StringBuilder();
    letters.chars().forEach(letter -> text.repeat(letter, 512));
    return Bytes.utf8(text.toString());
  }

  private static Bytes content(Disk disk) throws IOException {
    return disk.read(FILE, 0, 10_000);
  }

  @Test
  void aCrashKeepsAnySubsetOfTheUnsyncedSectors() throws IOException {
    Set<Bytes> outcomes = new LinkedHashSet<>();
    for (int seed = 0; seed < 500; seed++) {
      SimDisk disk = disk(seed);
      disk.write(FILE, 512, sectors("bb"));
      assertThat(content(disk.durable())).isEqualTo(sectors("aa"));
      disk.crash();
      outcomes.add(content(disk));
    }
    assertThat(outcomes)
        .containsExactlyInAnyOrderElementsOf(
            List.of("aa", "ab", "aab", "abb", "aa\0", "ab\0").stream()
                .map(SimDiskTest::sectors)
                .toList());
  }

  @Test
  void aCrashKeepsAnySubsetOfTheUnsyncedDirectoryOperations() throws IOException {
    Set<String> outcomes = new LinkedHashSet<>();
    for (int seed = 0; seed < 200; seed++) {
      SimDisk disk = disk(seed);
      disk.rename(FILE, "moved");
      disk.create("new");
      disk.sync("new");
      disk.crash();
      outcomes.add(String.join(" ", disk.list("")));
    }
    assertThat(outcomes).containsExactlyInAnyOrder("file", "moved", "file new", "moved new");
  }

  @Test
  void dataOfAFailedSyncStaysReadableButMayNeverBeWritten() throws IOException {
    Set<Bytes> outcomes = new LinkedHashSet<>();
    for (int seed = 0; seed < 50; seed++) {
      SimDisk disk = disk(seed);
      disk.write(FILE, 0, sectors("b"));
      disk.failSyncAfter(0);
      assertThatThrownBy(() -> disk.sync(FILE)).isInstanceOf(IOException.class);
      disk.sync(FILE);
      assertThat(content(disk)).isEqualTo(sectors("ba")).isEqualTo(content(disk.copy()));
      outcomes.add(content(disk.durable()));
    }
    assertThat(outcomes).containsExactlyInAnyOrder(sectors("aa"), sectors("ba"));
  }

  @Test
  void aFullDiskWritesAPartAndStillOverwrites() throws IOException {
    SimDisk disk = disk(1);
    disk.capacity(3 * 512);
    assertThatThrownBy(() -> disk.write(FILE, 1_024, sectors("bb"))).isInstanceOf(Disk.Full.class);
    assertThatThrownBy(() -> disk.create("other")).isInstanceOf(Disk.Full.class);
    disk.write(FILE, 0, sectors("c"));
    assertThat(content(disk)).isEqualTo(sectors("cab"));
    disk.delete(FILE);
    assertThat(disk.used()).isZero();
  }

  @Test
  void stopsAtTheScheduledOperationUntilTheCrash() throws IOException {
    SimDisk disk = disk(1);
    disk.crashAfter(2);
    disk.truncate(FILE, 512);
    disk.sync(FILE);
    assertThatThrownBy(() -> disk.delete(FILE)).isInstanceOf(IOException.class);
    assertThatThrownBy(() -> content(disk)).isInstanceOf(IOException.class);
    disk.crash();
    assertThat(content(disk)).isEqualTo(sectors("a"));
  }

  @Test
  void damageIsDurableAndSparesABackup() throws IOException {
    SimDisk disk = disk(1);
    SimDisk backup = disk.copy();
    disk.write(FILE, 0, sectors("aa"));
    assertThat(disk.flipBit()).isEqualTo(FILE);
    disk.sync(FILE);
    assertThat(content(disk.durable())).isEqualTo(content(disk)).isNotEqualTo(sectors("aa"));
    assertThat(disk.truncateRandomFile()).isEqualTo(FILE);
    assertThat(disk.durable().size(FILE)).isEqualTo(disk.used()).isLessThan(1_024);
    assertThat(content(backup)).isEqualTo(sectors("aa"));
  }
}
