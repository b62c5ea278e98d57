package io.kaiku.streams.topic;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.actor.PublishException;
import io.kaiku.streams.KaikuException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests how the API reports an event that the send queue of every peer has dropped. */
class PublishFailureTest {
  @ParameterizedTest
  @CsvSource({"true, it expired in a send queue", "false, a send queue overflowed"})
  void aLostEventFailsWithBacklogFullAndItsCause(boolean expired, String cause) {
    assertThat(Topic.publishFailure("orders", new PublishException.Lost(expired)))
        .isInstanceOf(KaikuException.BacklogFull.class)
        .hasMessageContainingAll("an event of topic orders was lost", cause);
  }

  @Test
  void anUnexpectedFailureStaysTheCause() {
    var cause = new IllegalStateException("on purpose");

    assertThat(Topic.publishFailure("orders", cause)).cause().isSameAs(cause);
  }
}
