package io.kaiku.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * Keeps the configuration reference equal to the {@code reference.conf} files. Run it with {@code
 * -Dconfiguration.update=true} to rewrite its pages.
 */
class ConfigurationPageTest {
  private static final Manual MANUAL = Manual.read(Path.of("../..").toAbsolutePath().normalize());
  private static final String MARKER = "<!-- The rest of this page is generated. -->\n";

  private final ConfigurationPage reference =
      new ConfigurationPage(
          MANUAL.files().stream()
              .filter(file -> file.endsWith("src/main/resources/reference.conf"))
              .map(MANUAL::text)
              .toList());

  @Test
  void everySettingHasADescription() {
    assertThat(reference.undescribed()).as("without a comment in reference.conf").isEmpty();
  }

  @ParameterizedTest
  @CsvSource({"configuration.md, false", "expert-settings.md, true"})
  void thePageIsUpToDate(String name, boolean isForExperts) throws IOException {
    Path file = MANUAL.root().resolve("deploy/docs/reference").resolve(name);
    String page = Files.readString(file);
    assertThat(page).contains(MARKER);
    String expected =
        page.substring(0, page.indexOf(MARKER)) + MARKER + reference.markdown(isForExperts);
    if (Boolean.getBoolean("configuration.update")) {
      Files.writeString(file, expected);
    }

    assertThat(Files.readString(file))
        .withFailMessage("%s is stale; run this test with -Dconfiguration.update=true", file)
        .isEqualTo(expected);
  }

  @Test
  void aCommentDescribesTheSettingsUpToTheNextBlankLine() {
    var page =
        new ConfigurationPage(
            List.of(
                """
                # A section.
                kaiku.demo {
                  # The bounds, as <min|max>.
                  min = 1s
                  max = 2s

                  forgotten = 3
                  nested { forgotten = 4 }
                }
                """));

    assertThat(page.markdown(false))
        .contains("| `min`<br>`max` | `1s`<br>`2s` | The bounds, as \\<min\\|max>. |");
    assertThat(page.undescribed())
        .containsExactly("kaiku.demo.forgotten", "kaiku.demo.nested.forgotten");
  }
}
