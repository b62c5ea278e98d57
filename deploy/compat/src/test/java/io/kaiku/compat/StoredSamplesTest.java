package io.kaiku.compat;

import static io.kaiku.compat.WorkingTree.RELEASE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.compat.probe.Samples;
import io.kaiku.durable.postgres.PostgresServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

class StoredSamplesTest {
  @TempDir Path cluster;
  @TempDir Path work;

  private interface Damage {
    void apply() throws IOException;
  }

  static Stream<Release> releases() {
    return WorkingTree.releases().stream().filter(release -> release.samples().exist());
  }

  @Test
  void everyRecordedSampleHasAReaderAndAResult() throws IOException {
    for (Release release : releases().toList()) {
      for (String name : release.samples().names()) {
        assertThat(name).isIn(Samples.NAMES);
        assertThat(release.samples().found(name)).as(name).isNotEmpty();
      }
    }
    assertThat(RELEASE.samples().names()).containsExactlyInAnyOrderElementsOf(Samples.NAMES);
  }

  /** Reads each sample in the oldest release that has it, except the one that needs a broker. */
  @Tag("system")
  @ParameterizedTest
  @MethodSource("releases")
  void theWorkingTreeReadsTheFormatsThatAReleaseHasIntroduced(Release release) throws Exception {
    List<String> names = new ArrayList<>(release.samples().names());
    names.remove("kafka");
    for (Release older : releases().dropWhile(other -> !other.equals(release)).skip(1).toList()) {
      names.removeAll(older.samples().names());
    }

    check(release, names, WorkingTree.BUILD, () -> {});
  }

  @Tag("long")
  @ParameterizedTest
  @MethodSource("releases")
  void theWorkingTreeFindsAllThatAReleaseHasStored(Release release) throws Exception {
    check(release, release.samples().names(), WorkingTree.BUILD, () -> {});
  }

  /** Release 1.2.0 itself finds no event of this topic after eight days. */
  @Tag("long")
  @Test
  void aTopicThatWasStoredWithTheDefaultOfSevenDaysKeepsItsUnhandledEvents() throws Exception {
    StoredSamples samples =
        releases()
            .filter(release -> release.version().equals("1.2.0"))
            .findFirst()
            .orElseThrow()
            .samples();
    samples.restoreFiles(work);

    var found =
        samples.readAfter(
            Duration.ofDays(8), WorkingTree.BUILD, List.of("retention"), /* database= */ "", work);

    assertThat(found.get("retention")).contains("declared-default events [first, second]");
  }

  /** The other members would repair this one, and the events alone would not show the fault. */
  @Tag("long")
  @ParameterizedTest
  @ValueSource(strings = {"snapshots/", "log_inprogress"})
  void aRaftFileThatOneMemberCannotReadFails(String name) {
    Damage damage =
        () -> {
          for (Path file : SourceTree.files(work.resolve("group/ap/group-log"))) {
            if (file.toString().contains(name)) {
              Files.writeString(file, "another format");
            }
          }
        };

    assertThatThrownBy(() -> check(RELEASE, List.of("group"), WorkingTree.BUILD, damage))
        .hasMessageContaining("the keeper ap has set its Raft log aside");
  }

  /** Each of these builds agrees with itself, so only the data of a release shows the change. */
  @Tag("long")
  @ParameterizedTest
  @CsvSource({
    "lone-keeper, kaiku-event-id, kaiku-event-iX, log published 5 duplicate",
    "policy, kaiku-policy, kaiku-policX, signature",
    "kafka, kaiku1:, kaikuX:, kafka blocked",
    "kafka, topicId, topicIX, kafka unhandled by late"
  })
  void aChangedFormatFails(
      String sample, String constant, String replacement, String symptom, @TempDir Path overlay)
      throws IOException {
    Build changed = WorkingTree.renamed(overlay, constant, replacement);
    // This class calls a method of Kafka's client that has the name of a stored field.
    Files.deleteIfExists(overlay.resolve("io/kaiku/kafka/TopicInfo.class"));

    assertThatThrownBy(() -> check(RELEASE, List.of(sample), changed, () -> {}))
        .hasMessageContaining(symptom);
  }

  /** An application can have a version of Kafka's client that lacks a method. */
  @Tag("long")
  @Test
  void aReplayFailsWithAnErrorOfItsThreadInsteadOfWaiting(@TempDir Path overlay)
      throws IOException {
    Build changed = WorkingTree.renamed(overlay, "topicId", "topicIX");

    assertThatThrownBy(() -> check(RELEASE, List.of("kafka"), changed, () -> {}))
        .hasMessageFindingMatch("has failed: \\S*NoSuchMethodError");
  }

  private void check(Release release, List<String> names, Build build, Damage damage)
      throws Exception {
    StoredSamples samples = release.samples();
    var server = new PostgresServer(cluster);
    try {
      int port = server.dataSource("public").getPortNumbers()[0];
      String database = "jdbc:postgresql://127.0.0.1:" + port + "/postgres?user=kaiku";

      samples.restore(database, work);
      damage.apply();

      List<String> faults = new ArrayList<>();
      for (var found : samples.read(build, names, database, work).entrySet()) {
        MixedBus.differences(release.expectedIn(found.getKey()), found.getValue())
            .forEach(fault -> faults.add(found.getKey() + ": " + fault));
      }
      assertThat(faults).withFailMessage(() -> String.join("\n", faults)).isEmpty();
    } finally {
      server.stop();
    }
  }
}
