package io.kaiku.streams.topic;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import org.junit.jupiter.api.Test;

/** The payload limit of a topic implies the RPC and queue limits that it needs. */
class LargeEventsTest {
  private static final int SIZE = 3 << 20;

  private static Peer start(String settings) {
    return Peer.builder().listen("127.0.0.1:0").config(settings).startBlocking();
  }

  private static void assertCarriesALargeEvent(Topic from, Topic to) {
    ManualSubscriber collector = ManualSubscriber.eager();
    to.subscribe(Buffer.spilling(), collector);
    Wait.value(from.ready(1, Wait.TIMEOUT));

    Wait.value(from.publish(Bytes.wrap(new byte[SIZE])));

    Wait.until("the event is delivered", () -> !collector.events().isEmpty());
    assertThat(((TopicMessage) collector.events().getFirst()).data().size()).isEqualTo(SIZE);
  }

  @Test
  void applicationsCanReadTheDefaultRpcLimitAsASize() {
    assertThat(ConfigFactory.defaultReference().getBytes("kaiku.gossipsub.limits.max-rpc-bytes"))
        .isEqualTo(1 << 20);
  }

  @Test
  void withMaxBytesWidensLinksThatAreAlreadyOpen() {
    try (Peer publisher = start("");
        Peer subscriber = start("")) {
      Wait.value(subscriber.connect(publisher.addresses().getFirst()));
      subscriber.topic("small").join();
      Wait.value(publisher.topic("small").ready(1, Wait.TIMEOUT));
      Wait.value(publisher.topic("small").publish(Bytes.utf8("opens the link")));
      TopicRules large = TopicRules.signed().withMaxBytes(SIZE);

      assertCarriesALargeEvent(publisher.topic("t", large), subscriber.topic("t", large));
    }
  }

  @Test
  void maxDataBytesInTheConfigurationIsSufficient() {
    try (Peer publisher = start("kaiku.gossipsub.topic.max-data-bytes = 3MiB");
        Peer subscriber = start("kaiku.streams.topics.t.max-data-bytes = 3MiB")) {
      Wait.value(subscriber.connect(publisher.addresses().getFirst()));

      assertCarriesALargeEvent(publisher.topic("t"), subscriber.topic("t"));
    }
  }
}
