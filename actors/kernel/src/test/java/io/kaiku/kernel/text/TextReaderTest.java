package io.kaiku.kernel.text;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16BE;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Mutator;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.SequenceInputStream;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TextReaderTest {
  @TempDir private Path directory;

  @Test
  void randomLinesRoundTripInEveryEncodingAndLineEnding() throws Exception {
    var words = List.of("a", " ", "#", "ü", "€", "😀", "\t");
    for (int seed = 0; seed < 300; seed++) {
      var random = new SplittableRandom(seed);
      var lines = new ArrayList<String>();
      var text = new StringBuilder();
      var ending = List.of("\n", "\r\n", "\r").get(random.nextInt(3));
      for (int count = random.nextInt(6); count > 0; count--) {
        var line = new StringBuilder();
        random.ints(random.nextInt(5), 0, words.size()).forEach(i -> line.append(words.get(i)));
        lines.add(line.toString());
        text.append(line).append(count > 1 || line.isEmpty() || random.nextBoolean() ? ending : "");
      }

      assertThat(lines(reader(text.toString(), UTF_8))).as("seed %d", seed).isEqualTo(lines);
      for (var charset : List.of(UTF_8, UTF_16LE, UTF_16BE)) {
        assertThat(lines(reader("\uFEFF" + text, charset)))
            .as("seed %d in %s", seed, charset)
            .isEqualTo(lines);
      }
    }
  }

  @Test
  void mutatedInputIsReadOrRejected() {
    var mutator = new Mutator(1);
    int rejected = 0;
    for (int i = 0; i < 3_000; i++) {
      var charset = List.of(UTF_8, UTF_16LE, UTF_16BE).get(i % 3);
      var input = mutator.mutate(Bytes.wrap("\uFEFF# ü\r\n😀 a\nb".getBytes(charset)));
      try (var reader = TextReader.of(input)) {
        for (var line = reader.nextEntry(); line != null; line = reader.nextEntry()) {
          assertThat(line.textBeforeComment()).isNotEmpty().doesNotContain("\n", "\r", "\0", "#");
        }
      } catch (IOException | MalformedException e) {
        assertThat(e).hasMessageContaining("UTF-");
        rejected++;
      }
    }
    assertThat(rejected).isBetween(1, 2_999);
  }

  @Test
  void invalidBytesAreRejectedOnlyOutsideComments() throws Exception {
    var reader = reader("# Zürich\n\n a # Zürich\nZürich\n", ISO_8859_1);

    assertThat(reader.nextEntry().textBeforeComment()).isEqualTo("a");
    assertThatThrownBy(reader.nextEntry()::text)
        .hasMessage("line 4 is not UTF-8; save the file as UTF-8");
  }

  @Test
  void utf16WithoutByteOrderMarkIsRejected() throws IOException {
    assertThatThrownBy(reader("token", UTF_16LE).nextEntry()::text).hasMessageContaining("UTF-8");
  }

  @Test
  void invisiblePaddingIsTrimmed() throws Exception {
    assertThat(reader("\n\uFEFF\u00A0a b\u200B\t", UTF_8).nextEntry().text()).isEqualTo("a b");
  }

  @Test
  void payloadsKeepEverythingButTheMarkAndTheLineEnding() throws Exception {
    var input = "\uFEFF{\"id\":1}\r\n{\"id\":2} \r\n\r\n# c\r\na\rb\n\uFEFFz".getBytes(UTF_8);

    assertThat(lines(TextReader.ofPayloads(new ByteArrayInputStream(input), 100)))
        .containsExactly("{\"id\":1}", "{\"id\":2} ", "", "# c", "a\rb", "\uFEFFz");
  }

  @Test
  void aPartialMarkIsPayload() throws IOException {
    var input = Bytes.fromHex("efbb41");
    var reader = TextReader.ofPayloads(new ByteArrayInputStream(input.toArray()), 100);

    assertThat(reader.nextLine().bytes()).isEqualTo(input);
  }

  @Test
  void aLineIsReturnedWithoutReadingAhead() throws Exception {
    var idle =
        new InputStream() {
          @Override
          public int read() {
            throw new AssertionError("a pipe would block here");
          }

          @Override
          public int read(byte[] target, int offset, int length) {
            return read();
          }
        };
    var pipe = new SequenceInputStream(new ByteArrayInputStream("a\n".getBytes(UTF_8)), idle);

    assertThat(TextReader.ofPayloads(pipe, 100).nextLine().text()).isEqualTo("a");
  }

  @Test
  void filesAndLinesAreBounded() throws IOException {
    var file = Files.writeString(directory.resolve("file"), "a\n".repeat(6));
    var stream = new ByteArrayInputStream("abc\nabcd".getBytes(UTF_8));

    assertThat(TextReader.readBytes(Files.newInputStream(file), 12).size()).isEqualTo(12);
    assertThatThrownBy(() -> TextReader.readBytes(Files.newInputStream(file), 11))
        .hasMessageContaining("than 11 bytes");
    try (var reader = TextReader.of(Files.newInputStream(file), 11)) {
      assertThatThrownBy(reader::remainingText).hasMessageContaining("than 11 bytes");
    }
    assertThatThrownBy(TextReader.ofPayloads(stream, 3)::remainingText)
        .hasMessage("line 2 has more than 3 bytes");
  }

  /** On JDK 21, these methods of a file stream query its position, which fails on a pipe. */
  @Test
  void aPipeIsReadWithoutSeeking() throws IOException {
    var pipe =
        new ByteArrayInputStream(new byte[20_000]) {
          @Override
          public byte[] readNBytes(int count) throws IOException {
            throw new IOException("Illegal seek");
          }

          @Override
          public synchronized int available() {
            throw new AssertionError("Illegal seek");
          }
        };

    assertThat(TextReader.readBytes(pipe, 20_000).size()).isEqualTo(20_000);
  }

  private static TextReader reader(String text, Charset charset) throws IOException {
    return TextReader.of(Bytes.wrap(text.getBytes(charset)));
  }

  private static List<String> lines(TextReader reader) throws IOException, MalformedException {
    var lines = new ArrayList<String>();
    for (var line = reader.nextLine(); line != null; line = reader.nextLine()) {
      lines.add(line.verbatimText());
    }
    return lines;
  }
}
