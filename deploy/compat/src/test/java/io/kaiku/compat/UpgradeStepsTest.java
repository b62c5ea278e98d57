package io.kaiku.compat;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import org.junit.jupiter.api.Test;

class UpgradeStepsTest {
  private static final String CHANGELOG =
      """
      # Changelog

      ## Unreleased

      - `Outside.section` is removed. **Upgrade:** Remove it.

      ### Upgrade steps

      #### Consumers

      - `Consumer.retry(int, Duration)`, `@Listener.attempts` and
        `GET /api/durable/{topic}` are removed.
        **Upgrade:** Set `kaiku.a.b = on`.
      - `Without.step` is removed.
      - `Empty.step` is removed. **Upgrade:**

      `In.paragraph` is removed. **Upgrade:** Remove it.

      ### Fixed

      - `Other.section` is removed. **Upgrade:** Remove it.

      ## 1.3.0 - 2027-02-01

      ### Upgrade steps

      - `kaiku node
        --echo` is removed. **Upgrade:** Remove it.

      ## 1.2.0 - 2027-01-05

      ### Upgrade steps

      - `Earlier.release` is removed. **Upgrade:** Remove it.
      """;

  @Test
  void onlyEntriesWithAStepInALaterVersionCount() {
    assertThat(UpgradeSteps.after("1.2.0", CHANGELOG).names())
        .containsExactlyInAnyOrder(
            "Consumer.retry",
            "Listener.attempts",
            "GET /api/durable/{}",
            "kaiku.a.b",
            "kaiku node --echo");
  }

  @Test
  void aChangelogWithoutTheReleaseIsRefused() {
    assertThatThrownBy(() -> UpgradeSteps.after("1.1.0", CHANGELOG))
        .hasMessage("the changelog has no section for version 1.1.0");
  }
}
