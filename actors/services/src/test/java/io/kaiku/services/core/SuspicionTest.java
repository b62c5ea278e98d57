package io.kaiku.services.core;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SuspicionTest {
  private final Suspicion replica = new Suspicion();

  @Test
  void aHungReplicaGetsOneCallAtATimeUntilItResponds() {
    replica.onFailure(0);
    replica.onResponse(100);
    assertThat(replica.isSuspect(4_999)).isTrue();
    assertThat(replica.isSuspect(5_000)).isFalse();

    replica.onCall(10_000, 5_000);
    assertThat(replica.isSuspect(14_999)).isTrue();
    replica.onFailure(15_000);
    replica.onCall(10_000, 20_000);
    replica.onResponse(20_001);

    replica.onCall(10_000, 20_002);
    assertThat(replica.isSuspect(20_003)).isFalse();
    assertThat(replica.isClear(20_003)).isTrue();
  }

  @Test
  void aTrialWithoutAResultEndsAndIsForgotten() {
    replica.onFailure(0);
    replica.onCall(Long.MAX_VALUE, 5_000);

    assertThat(replica.isSuspect(65_000)).isFalse();
    assertThat(replica.isClear(65_000)).isFalse();
    assertThat(replica.isClear(125_000)).isTrue();
  }
}
