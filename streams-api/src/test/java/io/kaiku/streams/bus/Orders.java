package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.stream.IntStream;

/** The durable topic of the tests, whose events are numbers. */
final class Orders {
  private Orders() {}

  static DurableTopic<Integer> of(EventBus bus) {
    return bus.topic("orders", Codec.json(Integer.class)).durable();
  }

  /** Returns the settings of a peer that keeps the topic in a directory. */
  static String keptIn(Path directory) {
    return "durable.keep = [orders], node.data-folder = "
        + ConfigUtil.quoteString(directory.toString())
        + "\n";
  }

  /** Publishes consecutive numbers with ten keys, and waits until they are stored. */
  static void publish(EventBus bus, int first, int last) {
    DurableTopic<Integer> orders = of(bus);
    numbers(first, last).stream()
        .map(number -> orders.publish(number, Meta.key("k" + number % 10)))
        .toList()
        .forEach(Wait::value);
  }

  static List<Integer> numbers(int first, int last) {
    return IntStream.rangeClosed(first, last).boxed().toList();
  }

  static <T> List<T> valuesOf(EventReplay<T> replay) {
    List<T> values = new ArrayList<>();
    Wait.value(replay.forEach(message -> values.add(message.value())));
    return values;
  }

  static <T> List<Message<T>> messagesOf(EventLog<T> log) {
    List<Message<T>> messages = new ArrayList<>();
    Wait.value(log.replay(Start.beginning()).forEach(messages::add));
    return messages;
  }

  static List<Integer> replay(EventBus bus) {
    return valuesOf(of(bus).replay(Start.beginning()));
  }

  static Throwable failureOf(CompletionStage<?> stage) {
    Throwable failure = Wait.value(stage.handle((value, cause) -> cause));
    assertThat(failure).as("the failure").isNotNull();
    return ApiFutures.cause(failure);
  }
}
