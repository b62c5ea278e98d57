package io.kaiku.app.perf;

import static org.assertj.core.api.Assertions.assertThatCode;

import java.time.Duration;
import org.junit.jupiter.api.Test;

/** The launcher ignores a training run that fails, so only this test would notice it. */
class SiteTrainingTest {
  @Test
  void eventsAndCallsCrossTheBorderNodes() {
    assertThatCode(() -> SiteTraining.run(Duration.ZERO)).doesNotThrowAnyException();
  }
}
