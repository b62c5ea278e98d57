package io.kaiku.app;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.persona.Card;
import io.kaiku.records.RecordGrant;
import io.kaiku.streams.KaikuException;
import io.kaiku.telemetry.AggregatorDescriptor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Tests the one-line texts that commands print and users pass on: grants, cards, descriptors. */
class PastedTextTest {
  private static final String CARD =
      "kaiku-card:1:CiQIARIgRGu8k2Iq6zY59XWhWn711CzAhrx8CgDqryaEM2P9eXMSDS9rYWlrdS9"
          + "jYXJkLzEaQgoDQm9iGiCiq-Qt3-qxgvCU-MPGe8dJmi5GLaoqbOWLt9iO-etHZiILdG9waWMvY2F"
          + "sbHMwgpOYkaw0OILr3M6hNSpAr5_ACvAa7A9t9OwpHyNc11CEjRfRJVK3gNADMs6uSS52tr7Ir5q"
          + "ElRF8MFK-pN2rawLZ_mHDiK58iCglOr5zCA";

  @TempDir private Path directory;

  record Format(String text, Function<String, String> parse, Function<Path, String> read) {}

  static List<Format> formats() {
    var key = Identity.generate(KeyType.ED25519, new SecureRandom());
    var start = Instant.parse("2031-01-01T00:00:00Z");
    return List.of(
        new Format(CARD, text -> Card.parse(text).text(), file -> Card.read(file).text()),
        new Format(
            RecordGrant.sign(key, "a", 0, key.peerId(), start, start.plusSeconds(60)).text(),
            text -> RecordGrant.parse(text).text(),
            file -> RecordGrant.read(file).text()),
        new Format(
            AggregatorDescriptor.of(key, "127.0.0.1:4001").toString(),
            text -> AggregatorDescriptor.parse(text).toString(),
            file -> AggregatorDescriptor.read(file).toString()));
  }

  @ParameterizedTest
  @MethodSource("formats")
  void textAndFileMayHaveCommentsAndAByteOrderMark(Format format) throws IOException {
    String text = "\uFEFF# from Bob\r\n\r\n" + format.text + "\u00A0 # until May\r\n";

    assertThat(format.parse.apply(text)).isEqualTo(format.text);
    assertThat(format.read.apply(write(text))).isEqualTo(format.text);
  }

  @ParameterizedTest
  @MethodSource("formats")
  void wrappedLinesAreNamedAsTheCause(Format format) throws IOException {
    for (String comment : List.of("", "# " + "long ".repeat(20) + "\n")) {
      String text = (comment + format.text).replaceAll(".{76}", "$0\n");
      Path file = write(text);

      assertThatThrownBy(() -> format.read.apply(file)).hasMessageContaining("join");
      assertThatThrownBy(() -> format.parse.apply(text)).hasMessageContaining("join");
    }
  }

  @ParameterizedTest
  @MethodSource("formats")
  void aSecondEntryIsNotIgnored(Format format) {
    assertThatThrownBy(() -> format.parse.apply(format.text + "\n" + format.text))
        .isInstanceOf(KaikuException.Misconfigured.class);
  }

  private Path write(String text) throws IOException {
    return Files.writeString(directory.resolve("pasted"), text);
  }
}
