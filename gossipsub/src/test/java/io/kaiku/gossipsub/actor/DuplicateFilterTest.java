package io.kaiku.gossipsub.actor;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageIdFunction;
import io.kaiku.kernel.bytes.Bytes;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class DuplicateFilterTest {
  private final List<String> dropped = new ArrayList<>();
  private final DuplicateFilter sieve = new DuplicateFilter(dropped::add);

  @Test
  void dropsOnlyWhatWasDeliveredInTheSameTopic() {
    var message = GossipMessage.unsigned("t", Bytes.utf8("same"));
    List.of("t", "u").forEach(topic -> sieve.sift(topic, TopicConfig.unsigned(), false));
    assertThat(sieve.holdsBack(message)).isFalse();

    sieve.delivered("t", message.id(MessageIdFunction.CONTENT));
    assertThat(sieve.holdsBack(message)).isTrue();
    assertThat(sieve.holdsBack(GossipMessage.unsigned("u", message.data()))).isFalse();

    sieve.sift("t", TopicConfig.unsigned(), true);
    assertThat(sieve.holdsBack(message)).as("it counts for a score").isFalse();
    assertThat(dropped).containsExactly("t");
  }
}
