package io.kaiku.compat;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.postgres.PostgresServer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

@Tag("system")
class StoredSamplesTest {
  static Stream<Release> releases() throws IOException {
    return WorkingTree.releases().stream().filter(release -> release.samples().exist());
  }

  @ParameterizedTest
  @MethodSource("releases")
  void theWorkingTreeFindsWhatTheReleaseHasStored(
      Release release, @TempDir Path cluster, @TempDir Path work) throws Exception {
    var server = new PostgresServer(cluster);
    try {
      int port = server.dataSource("public").getPortNumbers()[0];
      String database = "jdbc:postgresql://127.0.0.1:" + port + "/postgres?user=kaiku";

      assertThat(release.samples().foundBy(WorkingTree.BUILD, database, work))
          .isNotEmpty()
          .containsExactlyElementsOf(release.samples().expected());
    } finally {
      server.stop();
    }
  }
}
