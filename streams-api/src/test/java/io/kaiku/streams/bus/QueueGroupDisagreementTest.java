package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.CapturedLog;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.HandlerRole;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.topic.TopicRules;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.ResourceLock;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Members of one queue group that were started with different options. */
@ResourceLock(CapturedLog.LOCK)
class QueueGroupDisagreementTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final EventBus OLD = BUSES.start("eu", "");
  private static final EventBus NEW = BUSES.start("eu", "", OLD);
  private static final Codec<Integer> NUMBERS = Codec.json(Integer.class);

  private final Queue<Integer> handled = new ConcurrentLinkedQueue<>();

  private record Typed(String role, Queue<Integer> taken)
      implements MessageHandler<Integer>, HandlerRole {
    @Override
    public void on(Message<Integer> message) {
      taken.add(message.value());
    }
  }

  private void join(ConsumerBuilder<Integer> consumer) {
    consumer.group("billing").start(message -> handled.add(message.value()));
  }

  private void assertEachIsHandledOnce(EventTopic<Integer> topic, int count, String subject) {
    handled.clear();
    for (int i = 0; i < count; i++) {
      var unused = topic.publish(i, Meta.key("k" + i).subject(subject));
    }
    Wait.until("all events are handled", () -> handled.size() >= count);
    assertThat(handled)
        .containsExactlyInAnyOrderElementsOf(IntStream.range(0, count).boxed().toList());
  }

  @Test
  void aSubjectThatOnlyTheNewMemberWantsIsHandledFromItsStart() {
    try (var log = new CapturedLog()) {
      join(OLD.topic("orders", NUMBERS).consumer().subject("*.placed"));
      assertEachIsHandledOnce(OLD.topic("orders", NUMBERS), 1, "eu.placed");

      EventTopic<Integer> orders = NEW.topic("orders", NUMBERS);
      join(orders.consumer().subject("*.placed").subject("*.refunded"));

      assertEachIsHandledOnce(orders, 200, "eu.refunded");
      assertEachIsHandledOnce(orders, 200, "us.refunded");
      log.awaitLine("group billing of topic orders", "[*.placed]", "[*.placed *.refunded]");
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "Paid"})
  void aMemberThatWouldSkipTheTypesOfAnotherWaitsForItsEnd(String type) {
    EventTopic<Integer> changes = OLD.topic("changes" + type, NUMBERS);
    Queue<Integer> later = new ConcurrentLinkedQueue<>();
    var first = changes.consumer().group("billing").start(new Typed(type, handled));
    assertEachIsHandledOnce(changes, 1, "a");
    var group = NEW.topic(changes.name(), NUMBERS).consumer().group("billing");
    Wait.value(group.start(new Typed("Shipped", later)).ready());

    for (int round = 0; round < 20; round++) {
      assertEachIsHandledOnce(changes, 100, "a");
    }
    assertThat(later).isEmpty();

    first.close();
    Wait.value(first.ended());
    Wait.value(changes.publish(7));
    Wait.until("the later member has taken over", () -> later.contains(7));
  }

  @Test
  void aPeerThatMayNotSubscribeIsRefusedAsAMember() {
    Set<PeerId> listed = Set.of(OLD.peer().id());
    TopicRules rules = TopicRules.signed().withSubscribers(listed);
    try (var log = new CapturedLog()) {
      EventTopic<Integer> wages = OLD.topic("wages", NUMBERS, rules);
      join(wages.consumer());
      join(NEW.topic("wages", NUMBERS).consumer());

      log.awaitLine("group billing of topic wages", "does not accept the local peer");
      assertEachIsHandledOnce(wages, 128, "paid");
    }
    assertThatThrownBy(() -> join(NEW.topic("bonuses", NUMBERS, rules).consumer()))
        .hasMessageContaining("subscribers");
  }
}
