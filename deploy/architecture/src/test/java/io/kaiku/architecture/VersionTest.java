package io.kaiku.architecture;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Keeps the version in the manual and the deployment files equal to that of the build. */
class VersionTest {
  private static final Manual MANUAL = Manual.read(Path.of("../..").toAbsolutePath().normalize());
  private static final Path BOM = Path.of("actors/bom/pom.xml");
  private static final Path COMMAND = Path.of("deploy/dist/version");
  private static final Pattern CHECKED =
      Pattern.compile(".*\\.(md|xml|ya?ml|conf|properties|gradle|env)");

  /** The pages that describe earlier releases. */
  private static final List<Path> HISTORY =
      List.of(Path.of("CHANGELOG.md"), Path.of("deploy/docs/reference/upgrading.md"));

  /** Matches Maven coordinates, image tags, file names, properties and identify's agent version. */
  private static final Pattern MENTION =
      Pattern.compile(
          "(?i)(?:<revision>|kaiku[._]?version[=>]|kaiku[a-z0-9-]*?[:-]"
              + "|<artifactId>kaiku[^<]*</artifactId>\\s*<version>|(?<agent>\"kaiku/))"
              + "(?<version>\\d+\\.\\d+\\.\\d+(?:-(?:SNAPSHOT|[a-z]+\\.\\d+))?)");

  @Test
  void everyMentionHasTheVersionOfTheBuild() {
    String version = MANUAL.text(BOM).replaceFirst("(?s).*<revision>(.*)</revision>.*", "$1");

    assertThat(otherVersions(MANUAL, version)).isEmpty();
  }

  @Test
  void otherVersionsAreFound() {
    assertThat(otherVersions(MANUAL, "0.0.0"))
        .anyMatch(mention -> mention.startsWith("deploy/compose/.env"))
        .anyMatch(mention -> mention.startsWith("deploy/kubernetes/kaiku.yaml"))
        .anyMatch(mention -> mention.startsWith("deploy/docs/guide/getting-started.md"))
        .anyMatch(mention -> mention.startsWith("identify/src/main/resources/reference.conf"));
  }

  @Test
  @Tag("system")
  void theCommandChangesEveryMention(@TempDir Path copy) throws Exception {
    for (Path file : MANUAL.files()) {
      if (isChecked(file) || file.equals(COMMAND)) {
        Files.createDirectories(copy.resolve(file).getParent());
        Files.copy(
            MANUAL.root().resolve(file), copy.resolve(file), StandardCopyOption.COPY_ATTRIBUTES);
      }
    }

    assertThat(setVersion(copy, "7.8")).isEqualTo(2);
    for (String version : List.of("7.8.9-rc.1", "7.8.9", "7.9.0-SNAPSHOT")) {
      assertThat(setVersion(copy, version)).isZero();
      assertThat(otherVersions(Manual.read(copy), version))
          .as("files that are missing from the list in " + COMMAND)
          .isEmpty();
    }
  }

  private static int setVersion(Path root, String version)
      throws IOException, InterruptedException {
    return new ProcessBuilder(root.resolve(COMMAND).toString(), version)
        .redirectErrorStream(true)
        .redirectOutput(ProcessBuilder.Redirect.DISCARD)
        .start()
        .waitFor();
  }

  private static List<String> otherVersions(Manual manual, String version) {
    List<String> others = new ArrayList<>();
    for (Path file : manual.files().stream().filter(VersionTest::isChecked).toList()) {
      for (var mention = MENTION.matcher(manual.text(file)); mention.find(); ) {
        String expected = mention.group("agent") == null ? version : version.split("-")[0];
        if (!mention.group("version").equals(expected)) {
          others.add(file + ": " + mention.group());
        }
      }
    }
    return others;
  }

  private static boolean isChecked(Path file) {
    return CHECKED.matcher(file.toString()).matches()
        && !HISTORY.contains(file)
        && !file.startsWith("deploy/compat/releases")
        && !file.toString().contains("/src/test/");
  }
}
