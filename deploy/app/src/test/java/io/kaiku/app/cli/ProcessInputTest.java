package io.kaiku.app.cli;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.kernel.bytes.Bytes;
import java.util.List;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Test;

class ProcessInputTest {
  @Test
  void randomBytesSurviveTheCLocale() {
    for (int seed = 0; seed < 2_000; seed++) {
      var random = new SplittableRandom(seed);
      byte[] typed = new byte[random.nextInt(12)];
      random.nextBytes(typed);

      assertThat(ProcessInput.bytes(restored(Bytes.wrap(typed))))
          .as("seed %d", seed)
          .isEqualTo(Bytes.wrap(typed));
    }
  }

  @Test
  void textMustBeUtf8() {
    assertThat(ProcessInput.text(restored(Bytes.utf8("Zürich 💀")))).isEqualTo("Zürich 💀");
    assertThatThrownBy(() -> ProcessInput.text(restored(Bytes.fromHex("5afc72"))))
        .hasMessageContaining("is not UTF-8");
  }

  @Test
  void anUnrelatedCommandLineIsIgnored() {
    String[] decoded = {"Z\uFFFDrich"};

    assertThat(ProcessInput.restore(decoded, List.of(Bytes.utf8("@java-args")))).isEqualTo(decoded);
    assertThat(ProcessInput.restore(decoded, List.of())).isEqualTo(decoded);
  }

  private static String restored(Bytes typed) {
    String[] decoded = {new String(typed.toArray(), US_ASCII)};
    return ProcessInput.restore(decoded, List.of(Bytes.utf8("java"), typed))[0];
  }
}
