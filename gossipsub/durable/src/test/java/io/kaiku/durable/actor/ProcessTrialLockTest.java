package io.kaiku.durable.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.consume.TrialLock;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class ProcessTrialLockTest {
  private final TrialLock billing = new ProcessTrialLock();
  private final TrialLock shipping = new ProcessTrialLock();

  @AfterEach
  void release() {
    for (TrialLock lock : List.of(billing, shipping)) {
      lock.endCalls();
      lock.release();
    }
  }

  @Test
  void aSecondTrialWaitsForTheCallsOfOthersAndAdmitsNoMore() {
    assertThat(billing.tryBeginCall()).isTrue();

    assertThat(shipping.tryAcquire()).isFalse();
    assertThat(billing.tryBeginCall()).isFalse();
    billing.endCalls();
    assertThat(billing.tryAcquire()).isFalse();
    assertThat(shipping.tryAcquire()).isTrue();
    assertThat(shipping.tryBeginCall()).isTrue();

    shipping.release();
    assertThat(billing.tryBeginCall()).isTrue();
  }
}
