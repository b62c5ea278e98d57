package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.TopicRules;
import java.util.List;
import java.util.Map;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;

/** Each feature that needs numbered events names the rule that prevents them. */
class PlainTopicRefusalTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final EventBus BUS = BUSES.start("eu", "");

  @Test
  void theMessageNamesTheRule() {
    Map.of(
            "unsigned",
            TopicRules.unsigned(),
            "ordered = off",
            TopicRules.signed().withSettings("ordered = off"),
            "message IDs",
            TopicRules.signed().withSettings("message-id = content"))
        .forEach(
            (rule, rules) -> {
              EventTopic<String> topic = BUS.topic("t" + rule.length(), Codec.utf8(), rules);
              List<ThrowingCallable> uses =
                  List.of(
                      topic::durable,
                      () -> topic.consumer().group("g").start(message -> {}),
                      () -> Wait.value(topic.publish("x", Meta.key("k"))));
              uses.forEach(
                  use ->
                      assertThatThrownBy(use)
                          .hasMessageContaining(rule)
                          .hasMessageNotContaining("ordered topic"));
            });
  }

  @Test
  void aDurableEventIsLimitedToTheStatedSize() {
    assertThatThrownBy(
            () ->
                Wait.value(
                    BUS.topic("large", Codec.bytes())
                        .durable()
                        .publish(Bytes.wrap(new byte[(1_020 << 10) + 1]))))
        .hasMessageContaining(Integer.toString(1_020 << 10));
  }
}
