package io.kaiku.lab;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.Kaiku;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.jar.Attributes;
import java.util.jar.JarOutputStream;
import java.util.jar.Manifest;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that the command line finds the commands of this module. */
class LabCommandsTest {
  @ParameterizedTest
  @ValueSource(strings = {"bench", "sim", "bench-worker", "bench-floor"})
  void aCommandHasTheSameUsageWhenRegisteredAlone(String name) {
    var amongAll = Kaiku.commandLine(new String[] {"completion"}).getSubcommands().get(name);
    var alone = Kaiku.commandLine(new String[] {name}).getSubcommands();

    assertThat(amongAll.getCommandName()).isEqualTo(name);
    assertThat(alone).containsOnlyKeys(name);
    assertThat(alone.get(name).getUsageMessage()).isEqualTo(amongAll.getUsageMessage());
  }

  @Test
  @Tag("long")
  void aBenchmarkMeasuresItsBaselineInTheSameRun(@TempDir Path directory) throws IOException {
    writeJarThatReferencesThisBuild(directory.resolve("baseline.jar"));

    try (var bench =
        new LabProcess(
            directory,
            "bench",
            "noise",
            "--mib=1",
            "--rounds=3",
            "--json",
            "--baseline=" + directory)) {
      var result = new JsonMapper().readTree(bench.output());
      assertThat(result.path("bench").asText()).isEqualTo("noise");
      assertThat(result.at("/contenders/kaiku/gbps/rounds")).hasSize(3);
      assertThat(result.at("/contenders/baseline/gbps/rounds")).hasSize(3);
      assertThat(result.path("gbps")).isEqualTo(result.at("/contenders/kaiku/gbps/median"));
      assertThat(result.at("/ratiosToBaseline/gbps").isNumber()).isTrue();
    }
  }

  private static void writeJarThatReferencesThisBuild(Path jar) throws IOException {
    var manifest = new Manifest();
    manifest.getMainAttributes().put(Attributes.Name.MANIFEST_VERSION, "1.0");
    manifest
        .getMainAttributes()
        .put(
            Attributes.Name.CLASS_PATH,
            Stream.of(System.getProperty("java.class.path").split(File.pathSeparator))
                .map(entry -> Path.of(entry).toUri().toString())
                .collect(Collectors.joining(" ")));
    new JarOutputStream(Files.newOutputStream(jar), manifest).close();
  }

  @Test
  @Tag("system")
  void aDhtSimulationIsReproducible(@TempDir Path directory) throws IOException {
    var arguments = "sim dht --scenario healthy --peers 300 --lookups 50 --json".split(" ");

    try (var first = new LabProcess(directory, arguments);
        var second = new LabProcess(directory, arguments)) {
      var report = new JsonMapper().readTree(first.output().lines().findFirst().orElseThrow());
      assertThat(report.path("event").asText()).isEqualTo("sim");
      assertThat(report.path("foundPercent").asDouble()).isEqualTo(100);
      assertThat(second.output()).isEqualTo(first.output());
    }
  }
}
