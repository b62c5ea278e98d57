package io.kaiku.durable.core.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.rpc.Refusal;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Members of different releases recognise these texts in each other's pulses. */
class MemberProblemVectors {
  @Test
  void theTextsDoNotChange() {
    assertThat(List.of(Refusal.DISK_FULL.text(), MemberHealth.LOW_ON_SPACE, MemberHealth.NO_VOTE))
        .containsExactly(
            "its disk is full",
            "its disk is full, except for the space that its log needs",
            "it has lost its log, and has no vote until a leader sends it a new one");
  }
}
