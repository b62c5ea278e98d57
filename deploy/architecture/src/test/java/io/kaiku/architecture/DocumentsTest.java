package io.kaiku.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the links and code blocks of every Markdown file in the repository. */
class DocumentsTest {
  private static final Manual MANUAL = Manual.read(Path.of("../..").toAbsolutePath().normalize());

  private final ManualLinks links = new ManualLinks(MANUAL);

  @Test
  void linksAndImagesResolve() {
    assertNone(links.brokenLinks());
  }

  @Test
  void everyPageIsReachableFromTheIndex() {
    assertNone(links.unreachablePages());
  }

  @Test
  void namedTestsExist() {
    assertNone(links.unknownTests());
  }

  @Test
  void namedSettingsExist() {
    assertNone(ManualSettingKeys.unknownKeys(MANUAL));
  }

  @Test
  void noPageIsEmpty() {
    assertThat(MANUAL.pages()).isNotEmpty();
    assertNone(links.emptyPages());
  }

  @Test
  void codeBlocksAreValid(@TempDir Path scratch) {
    assertNone(new Snippets(MANUAL, scratch).faults());
  }

  @Test
  void javaBlocksShowTheirImports(@TempDir Path scratch) throws IOException {
    var snippets = new Snippets(MANUAL, scratch);
    List<String> stale = new ArrayList<>();
    for (MarkdownPage page : MANUAL.pages()) {
      String expected = SnippetImports.updated(MANUAL, snippets, page);
      if (Boolean.getBoolean("imports.update")) {
        Files.writeString(MANUAL.root().resolve(page.path()), expected);
      } else if (!expected.equals(MANUAL.text(page.path()))) {
        stale.add(
            page.path() + ": its imports are stale; run this test with -Dimports.update=true");
      }
    }
    assertNone(stale);
  }

  /** Fails with one fault per line. */
  private static void assertNone(List<String> faults) {
    assertThat(faults).withFailMessage(() -> "\n" + String.join("\n", faults)).isEmpty();
  }
}
