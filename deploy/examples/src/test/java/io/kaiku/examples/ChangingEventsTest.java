package io.kaiku.examples;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.examples.ChangingEvents.Added;
import io.kaiku.examples.ChangingEvents.Removed;
import io.kaiku.examples.ChangingEvents.Renamed;
import io.kaiku.examples.ChangingEvents.Renaming;
import io.kaiku.streams.codec.Codec;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Sends events between the versions that run together in each deployment of the guide. */
class ChangingEventsTest {
  private static final Orders.Order FIRST = new Orders.Order("42", 1_999);

  @SuppressWarnings("unchecked") // The codec is that of the value's class.
  private static void assertReadAs(Object sent, Object received) {
    var json = Codec.json((Class<Object>) sent.getClass()).encode(sent);
    assertThat(Codec.json(received.getClass()).decode(json)).isEqualTo(received);
  }

  @Test
  void aFieldIsAddedInAnyOrder() {
    assertReadAs(FIRST, new Added.Order("42", 1_999, Optional.empty()));
    assertReadAs(new Added.Order("42", 1_999, Optional.of(100L)), FIRST);
  }

  @Test
  void aFieldIsRenamedInTwoDeployments() {
    var renaming = new Renaming.Order("42", 1_999);
    var renamed = new Renamed.Order("42", 1_999);

    assertReadAs(FIRST, renaming);
    assertReadAs(renaming, FIRST);
    assertReadAs(renaming, renamed);
    assertReadAs(renamed, renaming);
    assertReadAs(FIRST, renamed);
  }

  @Test
  void aFieldIsRemovedFromTheConsumersFirst() {
    assertReadAs(FIRST, new Removed.Order("42"));
  }
}
