package io.kaiku.compat;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.Set;
import org.junit.jupiter.api.Test;

class ApiDocGeneratorTest {
  @Test
  void packagesAndTheJavadocShowTheComputedApi() throws IOException {
    assertThat(ApiDocGenerator.outdated(WorkingTree.BUILD).keySet())
        .as("files to update with deploy/compat/run --mark")
        .isEmpty();
  }

  @Test
  void theListHasExactlyTheTypesThatTheApiExposes() throws IOException {
    Set<String> exposed = ApiTypes.of(WorkingTree.BUILD).keySet();

    assertThat(exposed)
        .filteredOn(
            type ->
                !type.contains("$") || !exposed.contains(type.substring(0, type.lastIndexOf('$'))))
        .as("the types that " + Build.API_LIST + " must list")
        .containsExactlyInAnyOrderElementsOf(ApiTypes.listed(WorkingTree.BUILD));
  }

  @Test
  void noInternalPackageIsReachableFromTheApi() throws IOException {
    assertThat(ApiTypes.of(WorkingTree.BUILD).keySet())
        .contains("io/kaiku/streams/topic/Buffer", "io/kaiku/node/carrier/Requests")
        .noneMatch(type -> type.contains("/internal/"));
  }
}
