package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class MeshTaggerTest {
  private static final PeerId ALICE = Identity.ed25519(Bytes.wrap(new byte[32])).peerId();
  private static final PeerId BOB = Identity.ed25519(Bytes.utf8("b".repeat(32))).peerId();

  private final Map<PeerId, Integer> values = new HashMap<>();
  private final MeshTagger tagger = new MeshTagger(values::put);

  @Test
  void valuesAPeerByItsNumberOfMeshes() {
    tagger.update("a", List.of(ALICE, BOB));
    tagger.update("b", List.of(ALICE));
    assertThat(values).containsOnly(Map.entry(ALICE, 2), Map.entry(BOB, 1));

    tagger.update("a", List.of(ALICE));
    assertThat(values).containsOnly(Map.entry(ALICE, 2), Map.entry(BOB, 0));

    tagger.update("a", List.of());
    tagger.update("b", List.of());
    assertThat(values.values()).containsOnly(0);
  }

  @Test
  void theSameMeshChangesNothing() {
    tagger.update("a", List.of(ALICE));
    values.clear();

    tagger.update("a", List.of(ALICE));

    assertThat(values).isEmpty();
  }

  @Test
  void closeResetsAllValues() {
    tagger.update("a", List.of(ALICE));
    tagger.update("b", List.of(ALICE, BOB));

    tagger.close();

    assertThat(values).containsOnly(Map.entry(ALICE, 0), Map.entry(BOB, 0));
  }
}
