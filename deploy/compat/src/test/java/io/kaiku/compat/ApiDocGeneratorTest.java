package io.kaiku.compat;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import org.junit.jupiter.api.Test;

class ApiDocGeneratorTest {
  @Test
  void packagesAndTheJavadocShowTheComputedApi() throws IOException {
    assertThat(ApiDocGenerator.outdated(WorkingTree.BUILD).keySet())
        .as("files to update with deploy/compat/run --mark")
        .isEmpty();
  }

  @Test
  void noInternalPackageIsReachableFromTheApi() throws IOException {
    assertThat(ApiTypes.of(WorkingTree.BUILD).keySet())
        .contains("io/kaiku/streams/topic/Buffer", "io/kaiku/node/carrier/Requests")
        .noneMatch(type -> type.contains("/internal/"));
  }
}
