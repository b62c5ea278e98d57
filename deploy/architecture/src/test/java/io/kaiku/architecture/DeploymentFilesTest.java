package io.kaiku.architecture;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Finds the deployment files that found a group or pin an image, so that none lacks a check. */
class DeploymentFilesTest {
  private static final Manual MANUAL = Manual.read(Path.of("../..").toAbsolutePath().normalize());

  /** Matches scripts, Dockerfiles, manifests and their variables, but not those that are tests. */
  private static final Pattern DEPLOYMENT_FILE =
      Pattern.compile(
          "deploy/(compose|images|kubernetes|shop)/([\\w-]+/)*(?!check)[\\w-]*"
              + "(\\.(\\w+\\.)?(ya?ml|tpl|sh|env))?");

  private static final Pattern PIN =
      Pattern.compile(
          "(?m)(?:(?:^FROM |^(?:ARG )?\\w+=|image: )(?!kaiku)[a-z][\\w./-]*:"
              + "|^(?!KAIKU)\\w+_VERSION=)(v?\\d[\\w.-]*)");

  @TempDir Path tools;

  @Test
  void everyFileThatFoundsAGroupIsKnownToDoSoOnce() {
    var founding = Pattern.compile("(?m)^[^#\"\\n]*(group,? found|kaiku-keepers,? --found)");

    assertThat(files())
        .filteredOn(file -> founding.matcher(MANUAL.text(file)).find())
        .map(Path::toString)
        .containsExactlyInAnyOrder(
            // deploy/kubernetes/check-chart runs this one.
            "deploy/kubernetes/chart/found-group",
            // KeeperScriptsTest runs these.
            "deploy/kubernetes/start-keepers",
            "deploy/images/kaiku-keepers",
            // These call kaiku-keepers.
            "deploy/compose/docker-compose.yml",
            "deploy/compose/docker-compose.groups.yml",
            "deploy/shop/docker-compose.yml");
  }

  @Test
  void everyOutdatedImageIsReported() throws Exception {
    List<String> pins =
        files().stream()
            .flatMap(
                file ->
                    PIN.matcher(MANUAL.text(file)).results().map(pin -> file + " " + pin.group(1)))
            .toList();

    assertThat(checkPins("echo $3", 1).lines())
        .map(line -> line.replaceFirst(".* (\\S+) pins \\S+:(\\S+);.*", "$1 $2"))
        .containsExactlyInAnyOrderElementsOf(pins);
  }

  @Test
  void onlyTheBaseImagesOfKaikuStopARelease() throws Exception {
    assertThat(checkPins("echo same", 0)).isEmpty();
    assertThat(checkPins("case $3 in python*) echo $3; esac", 0)).contains("warning", "python");
    assertThat(checkPins("case $3 in *-jdk) echo $3; esac", 1)).contains("error", "temurin");
  }

  @Test
  void aRegistryThatCannotBeReadFailsTheCheck() throws Exception {
    assertThat(checkPins("exit 1", 3)).contains("cannot be read");
  }

  private static List<Path> files() {
    return MANUAL.files().stream()
        .filter(file -> DEPLOYMENT_FILE.matcher(file.toString()).matches())
        .toList();
  }

  /** Returns the output of the check, with a script in place of {@code docker manifest inspect}. */
  private String checkPins(String docker, int exitCode) throws Exception {
    Path stub = Files.writeString(tools.resolve("docker"), "#!/bin/sh\n" + docker);
    assertThat(stub.toFile().setExecutable(true)).isTrue();
    var program = new ProcessBuilder("../images/check-pins").redirectErrorStream(true);
    program.environment().put("DOCKER", stub.toString());
    Process check = program.start();
    String output = new String(check.getInputStream().readAllBytes(), UTF_8);
    assertThat(check.waitFor()).as(output).isEqualTo(exitCode);
    return output;
  }
}
