package io.kaiku.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

/**
 * Keeps the configuration reference equal to the {@code reference.conf} files. Run it with {@code
 * -Dconfiguration.update=true} to rewrite the page.
 */
class ConfigurationPageTest {
  private static final Manual MANUAL = Manual.read(Path.of("../..").toAbsolutePath().normalize());
  private static final Path PAGE = MANUAL.root().resolve("deploy/docs/reference/configuration.md");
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

  @Test
  void thePageIsUpToDate() throws IOException {
    String page = Files.readString(PAGE);
    assertThat(page).contains(MARKER);
    String expected = page.substring(0, page.indexOf(MARKER)) + MARKER + reference.markdown();
    if (Boolean.getBoolean("configuration.update")) {
      Files.writeString(PAGE, expected);
    }

    assertThat(Files.readString(PAGE))
        .withFailMessage("%s is stale; run this test with -Dconfiguration.update=true", PAGE)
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

    assertThat(page.markdown())
        .contains("| `min`<br>`max` | `1s`<br>`2s` | The bounds, as \\<min\\|max>. |");
    assertThat(page.undescribed())
        .containsExactly("kaiku.demo.forgotten", "kaiku.demo.nested.forgotten");
  }
}
