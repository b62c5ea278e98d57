package io.kaiku.harness;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class HistoryFileTest {
  @Test
  void eachEntryIsReadOnceWhereverTheFileEnds(@TempDir Path directory) throws IOException {
    Path whole = directory.resolve("whole");
    try (var first = new HistoryFile.Writer(whole);
        var second = new HistoryFile.Writer(whole)) {
      first.buffer("flushed last");
      second.append("Zürich 1");
      Files.writeString(whole, "12:00>cut sho", StandardOpenOption.APPEND);
    }
    Path growing = Files.createFile(directory.resolve("growing"));
    var reader = new HistoryFile.Reader(growing);
    List<String> entries = new ArrayList<>();

    for (byte next : Files.readAllBytes(whole)) {
      Files.write(growing, new byte[] {next}, StandardOpenOption.APPEND);
      reader.readNew(entries::add);
    }

    assertThat(entries).containsExactly("Zürich 1", "flushed last");
  }
}
