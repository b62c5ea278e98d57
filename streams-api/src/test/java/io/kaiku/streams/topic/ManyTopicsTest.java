package io.kaiku.streams.topic;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.hostile.harness.KamonCounters;
import io.kaiku.streams.testing.CallbackSubscriber;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

class ManyTopicsTest {
  private static final int MANY = 10_000;

  private static String name(int topic) {
    return "events.customer." + topic + ".created";
  }

  private static Peer start(String settings) {
    return Peer.builder().listen("127.0.0.1:0").config(settings).startBlocking();
  }

  /** Publishes one event per topic, and checks that the subscriptions are batched into few RPCs. */
  @Test
  @Tag("long")
  void eventsArriveOnTenThousandTopics() {
    Queue<Received> received = new ConcurrentLinkedQueue<>();
    try (Peer publisher = start("");
        Peer subscriber = start("")) {
      Wait.value(subscriber.connect(publisher.addresses().getFirst()));
      KamonCounters counters = new KamonCounters(subscriber.id());
      long startNanos = System.nanoTime();
      for (int i = 0; i < MANY; i++) {
        subscriber.topic(name(i)).subscribe(Buffer.spilling(), CallbackSubscriber.into(received));
      }
      for (int i = 0; i < MANY; i++) {
        Wait.value(publisher.topic(name(i)).publish(Bytes.utf8("event " + i)));
      }
      Wait.until("all events arrive", () -> received.size() == MANY);
      // An RPC holds 100 subscriptions, and a timer sends a partly filled one every 100 ms.
      long timerFlushes = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - startNanos) / 100;
      assertThat(counters.since("out.send.Rpc")).isBetween(100L, 500 + timerFlushes);
    }
  }

  @Test
  void topicAboveTheLimitIsRejectedWithTheRemedy() {
    try (Peer peer = start("kaiku.gossipsub.limits.peer.max-topics = 2")) {
      peer.topic("a").join();
      peer.topic("b").join();
      assertThatThrownBy(() -> peer.topic("c").join())
          .hasMessageContaining("2 topics are in use")
          .isInstanceOfSatisfying(
              KaikuException.TopicRefused.class,
              e ->
                  assertThat(e.remedy())
                      .isEqualTo(
                          "leave some, or raise kaiku.gossipsub.limits.peer.max-topics at every"
                              + " peer"));
    }
  }

  @Test
  void theTextAfterAColonIsNotTakenForARemedy() {
    try (Peer peer = start("")) {
      Topic topic = peer.topic("a");
      var invalid = new IllegalArgumentException("invalid value: 7");
      var defect = new IllegalStateException("a defect: of another kind");

      assertThatThrownBy(
              () ->
                  topic.checked(
                      () -> {
                        throw invalid;
                      }))
          .hasMessageContaining("invalid value: 7")
          .hasCause(invalid)
          .isInstanceOfSatisfying(
              KaikuException.TopicRefused.class,
              e -> assertThat(e.remedy()).isEqualTo("change its rules"));
      assertThatThrownBy(
              () ->
                  topic.checked(
                      () -> {
                        throw defect;
                      }))
          .isSameAs(defect);
    }
  }
}
