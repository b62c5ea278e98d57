package io.kaiku.node.storage;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.node.protocol.Notes;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class DataDirectoryTest {
  private static final String MODULE = "peers";
  private static final Bytes KEY = Bytes.utf8("key");
  private static final Bytes VALUE = Bytes.utf8("value");

  @TempDir private Path directory;

  @Test
  void directoryWithoutVersionKeepsItsEntriesAndGetsVersionOne() throws IOException {
    fill(directory, 100, 10);
    Files.delete(directory.resolve("format-version"));

    try (var data = DataDirectory.open(directory)) {
      assertThat(read(data.of(MODULE))).hasSize(100);
    }

    assertThat(Files.readString(directory.resolve("format-version"))).isEqualTo("1\n");
    assertThat(names(directory)).containsExactly("format-version", "known.db");
  }

  @ParameterizedTest
  @ValueSource(strings = {"2\n", "", "0", "1.1", "99999999999"})
  void anUnknownVersionIsRefusedAndLeftUntouched(String version) throws IOException {
    Files.writeString(directory.resolve("format-version"), version);
    Files.writeString(directory.resolve("known.db"), "another format");

    assertThatThrownBy(() -> DataDirectory.open(directory))
        .isInstanceOf(UnusableFileException.class)
        .hasMessageContaining("format version");

    assertThat(names(directory)).containsExactly("format-version", "known.db");
    assertThat(Files.readString(directory.resolve("format-version"))).isEqualTo(version);
    assertThat(Files.readString(directory.resolve("known.db"))).isEqualTo("another format");
  }

  @ParameterizedTest
  @ValueSource(strings = {"cut-4096.db", "flip-8395.db"})
  void corruptFileIsQuarantinedOnOpen(String name) throws IOException {
    try (var in = DataDirectoryTest.class.getResourceAsStream("corrupt/" + name)) {
      Files.copy(in, directory.resolve("known.db"));
    }

    try (var data = DataDirectory.open(directory)) {
      assertThat(quarantined(directory)).hasSize(1);
      data.of(MODULE).put(KEY, VALUE);
    }

    assertThat(reopen(directory)).containsExactly(Map.entry(KEY, VALUE));
  }

  /** The file is larger than the page cache, so pages are read again after the damage. */
  @Test
  void aFileThatIsDamagedWhileOpenIsReplaced() throws IOException {
    fill(directory, 1_000, 10_000);

    try (var data = DataDirectory.open(directory)) {
      Notes datastore = data.of(MODULE);
      try (var file = FileChannel.open(directory.resolve("known.db"), StandardOpenOption.WRITE)) {
        file.write(ByteBuffer.allocate((int) file.size()));
      }
      System.gc(); // the cache keeps weak references to evicted pages
      assertThat(read(datastore).size()).isLessThan(1_000);
      assertThat(quarantined(directory)).hasSize(1);
      datastore.put(KEY, VALUE);
    }

    assertThat(reopen(directory)).containsExactly(Map.entry(KEY, VALUE));
  }

  /**
   * The data directory is checked before the key file is created in it, because the error from
   * creating the key would not show that the path is not a directory.
   */
  @Test
  void aFileIsRefusedAsTheDirectory() throws IOException {
    Path file = Files.createFile(directory.resolve("file"));

    assertThatThrownBy(() -> DataDirectoryFormat.check(file))
        .hasMessageContaining("not a directory");
  }

  @Test
  void aLockedFileIsNotCorrupt() throws IOException {
    try (var first = DataDirectory.open(directory)) {
      first.of(MODULE).put(KEY, VALUE);

      assertThatThrownBy(() -> DataDirectory.open(directory)).hasMessageContaining("another peer");
    }

    assertThat(quarantined(directory)).isEmpty();
    assertThat(reopen(directory)).containsEntry(KEY, VALUE);
  }

  /** Permissions do not stop root, so a directory simulates a file that cannot be opened. */
  @Test
  void anInaccessibleFileIsNotCorrupt() throws IOException {
    Files.createDirectory(directory.resolve("known.db"));

    assertThatThrownBy(() -> DataDirectory.open(directory))
        .isInstanceOf(UnusableFileException.class)
        .hasRootCauseInstanceOf(FileSystemException.class);

    assertThat(names(directory)).containsExactly("known.db");
  }

  @Test
  void anEntryThatItsModuleCannotDecodeIsSkippedAndNothingIsLost() throws IOException {
    fill(directory, 3, 1);
    var decoded = new ArrayList<String>();

    try (var data = DataDirectory.open(directory)) {
      data.of(MODULE)
          .forEach(
              (key, value) -> {
                if (key.utf8().equals("key 1")) {
                  throw new IndexOutOfBoundsException();
                }
                decoded.add(key.utf8());
              });
    }

    assertThat(decoded).containsExactly("key 0", "key 2");
    assertThat(quarantined(directory)).isEmpty();
    assertThat(reopen(directory)).hasSize(3);
  }

  @Test
  void aWriteAfterCloseIsNotCorruption() throws IOException {
    fill(directory, 1, 1);
    Notes datastore;
    try (var data = DataDirectory.open(directory)) {
      datastore = data.of(MODULE);
    }

    datastore.put(KEY, VALUE);

    assertThat(reopen(directory)).hasSize(1);
  }

  @Test
  void damagedLayoutKeyIsQuarantinedAndLaterWritesSurvive() throws IOException {
    fill(directory, 100, 8);
    Path file = directory.resolve("known.db");
    String intact = Files.readString(file, StandardCharsets.ISO_8859_1);
    assertThat(intact).contains("root.2");
    Files.writeString(file, intact.replace("root.2", "r ot.2"), StandardCharsets.ISO_8859_1);

    fill(directory, 1, 1);

    assertThat(quarantined(directory)).hasSize(1);
    assertThat(reopen(directory)).hasSize(1);
  }

  @Test
  void randomDamageIsHarmlessOrQuarantined() throws IOException {
    damageRandomly(25);
  }

  @Test
  @Tag("long")
  void randomDamageIsHarmlessOrQuarantinedForManySeeds() throws IOException {
    damageRandomly(1_000);
  }

  private void damageRandomly(int cases) throws IOException {
    fill(directory, 100, 8);
    byte[] intact = Files.readAllBytes(directory.resolve("known.db"));
    for (int seed = 0; seed < cases; seed++) {
      var random = new SplittableRandom(seed);
      byte[] damaged =
          Arrays.copyOf(intact, seed % 5 == 0 ? random.nextInt(1, intact.length) : intact.length);
      for (int flips = random.nextInt(1, 8); flips > 0; flips--) {
        damaged[random.nextInt(damaged.length)] = (byte) random.nextInt(256);
      }
      Path copy = Files.createDirectory(directory.resolve("seed-" + seed));
      Files.write(copy.resolve("known.db"), damaged);

      fill(copy, 100, 4);
      try (var data = DataDirectory.open(copy)) {
        data.of(MODULE).put(KEY, VALUE);
      }

      if (!reopen(copy).containsKey(KEY)) { // a write revealed the damage
        assertThat(quarantined(copy)).as("seed %d", seed).hasSize(1);
        fill(copy, 1, 1);
        assertThat(reopen(copy)).as("seed %d", seed).hasSize(1);
      }
    }
  }

  private static void fill(Path path, int entries, int valueBytes) {
    try (var data = DataDirectory.open(path)) {
      Notes datastore = data.of(MODULE);
      for (int i = 0; i < entries; i++) {
        datastore.put(Bytes.utf8("key " + i), Bytes.wrap(new byte[valueBytes]));
      }
    }
  }

  private static Map<Bytes, Bytes> reopen(Path path) {
    try (var data = DataDirectory.open(path)) {
      return read(data.of(MODULE));
    }
  }

  private static Map<Bytes, Bytes> read(Notes datastore) {
    var all = new TreeMap<Bytes, Bytes>();
    datastore.forEach(all::put);
    return all;
  }

  private static List<String> quarantined(Path path) throws IOException {
    return names(path).stream().filter(name -> name.startsWith("known.db.broken-")).toList();
  }

  private static List<String> names(Path path) throws IOException {
    try (var files = Files.list(path)) {
      return files.map(file -> file.getFileName().toString()).sorted().toList();
    }
  }
}
