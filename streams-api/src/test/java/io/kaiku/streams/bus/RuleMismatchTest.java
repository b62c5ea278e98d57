package io.kaiku.streams.bus;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.TopicRules;
import java.time.Duration;
import java.util.Set;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;

/** Checks that a peer reports the events and subscriptions that its rules make it ignore. */
@ResourceLock(CapturedLog.LOCK)
class RuleMismatchTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final EventBus STRICT = BUSES.start("eu", "");
  private static final EventBus LAX = BUSES.start("eu", "", STRICT);

  @AutoClose private final CapturedLog log = new CapturedLog();

  private static EventTopic<String> subscribedWith(String topic, TopicRules rules) {
    EventTopic<String> strict = STRICT.topic(topic, Codec.utf8(), rules);
    var unused = strict.subscribe(event -> {});
    Wait.value(strict.ready(0, Duration.ofMinutes(1)));
    return LAX.topic(topic, Codec.utf8());
  }

  @Test
  void anUnlistedPublisher() {
    Wait.value(
        subscribedWith("rates", TopicRules.signed().withPublishers(Set.of(STRICT.peer().id())))
            .publish("1"));
    log.awaitLine("topic rates", "not among its publishers");
  }

  @Test
  void anUnlistedSubscriber() {
    var unused =
        subscribedWith("wages", TopicRules.signed().withSubscribers(Set.of(STRICT.peer().id())))
            .subscribe(event -> {});
    log.awaitLine("topic wages", "not among its subscribers");
  }

  @Test
  void aSubscriberThatItsOwnListOmits() {
    var unused =
        subscribedWith("bonuses", TopicRules.signed().withSubscribers(Set.of(LAX.peer().id())));
    log.awaitLine("topic bonuses", STRICT.id(), "not among its subscribers");
  }

  @Test
  void oversizedEvents() {
    TopicRules small = TopicRules.signed().withMaxBytes(4);
    Wait.value(subscribedWith("ordered", small).publish("too large"));
    Wait.value(subscribedWith("plain", small).raw().publish(Bytes.utf8("too large")));
    log.awaitLine("topic ordered", "max-data-bytes");
    log.awaitLine("topic plain", "max-data-bytes");
  }
}
