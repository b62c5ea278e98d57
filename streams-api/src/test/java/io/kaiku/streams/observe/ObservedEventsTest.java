package io.kaiku.streams.observe;

import static io.kaiku.streams.testing.CallbackSubscriber.each;
import static io.opentelemetry.api.common.AttributeKey.stringKey;
import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.AcknowledgeableMessage;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.testing.TestBuses;
import io.kaiku.streams.testing.Traces;
import io.kaiku.streams.topic.TopicRules;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.sdk.trace.data.SpanData;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** The traces of events between two data centres. Each test has topics of its own. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ObservedEventsTest {
  @AutoClose private final TestBuses buses = new TestBuses();
  private final Traces traces = new Traces();
  private EventBus eu;
  private EventBus us;

  @BeforeAll
  void start(@TempDir Path directory) {
    eu =
        buses.start(
            "eu",
            "durable.keep = [orders, failing, placed, invoices, notes.postbox], node.data-folder = "
                + ConfigUtil.quoteString(directory.toString()),
            traces.observer);
    us = buses.start("us", "", traces.observer, eu);
  }

  private static DurableTopic<String> durable(EventBus bus, String name) {
    return bus.topic(name, Codec.utf8()).durable();
  }

  @Test
  void everyKindOfConsumerContinuesTheTraceOfThePublisher() {
    Map<String, String> spans = new ConcurrentHashMap<>();
    Consumer<String> see = kind -> spans.put(kind, Traces.currentSpanId());
    DurableTopic<String> stored = durable(us, "orders");
    EventTopic<String> live = stored.live();
    live.subscribe(event -> see.accept("events"));
    live.consumer().start(message -> see.accept("messages"));
    live.consumer().concurrency(2).start(message -> see.accept("queue"));
    live.consumer().group("shipping").start(message -> see.accept("group"));
    live.consumer().startBatch(8, batch -> spans.put("batch", spanOf(batch.getFirst())));
    live.consumer().publisher().subscribe(each(message -> see.accept("stream")));
    stored.consumer("plain").start(message -> see.accept("durable"));
    stored
        .consumer("batches")
        .startBatch(8, batch -> spans.put("batches", spanOf(batch.getFirst())));
    stored.consumer("manual").startAcknowledging(message -> see.accept("acknowledging"));
    stored
        .consumer("source")
        .source()
        .runForeach(message -> spans.put("source", spanOf(message)), buses.system());
    Wait.value(durable(eu, "orders").live().ready());

    Wait.value(traces.inRoot(() -> durable(eu, "orders").publish("tea")));
    Wait.value(stored.replay(Start.beginning()).forEach(message -> see.accept("replay")));
    stored.replay(Start.beginning()).subscribe(each(message -> see.accept("replayed stream")));

    Wait.until("all consumers have the event", () -> spans.size() == 12);
    assertThat(new TreeMap<>(spans))
        .allSatisfy(
            (kind, span) ->
                assertThat(traces.pathTo(span))
                    .containsExactly("root", "publish orders", "process orders"));
    assertThat(traces.await(spans.get("group")).getAttributes().asMap())
        .containsEntry(stringKey("messaging.system.name"), "kaiku")
        .containsEntry(stringKey("messaging.destination.subscription.name"), "shipping")
        .containsEntry(stringKey("kaiku.data_centre"), "us");
    assertThat(traces.await("batch orders", 2))
        .map(batch -> batch.getLinks().getFirst().getSpanContext().getSpanId())
        .containsExactlyInAnyOrder(spans.get("batch"), spans.get("batches"));
  }

  @Test
  void retriesAndDeadLettersStayInTheTrace() {
    DurableTopic<String> topic = durable(us, "failing");
    var letter = new CompletableFuture<String>();
    topic
        .consumer("billing")
        .retry(2, Duration.ZERO)
        .start(
            message -> {
              throw new IOException("the bank is closed");
            });
    topic.deadLetters("billing").start(message -> letter.complete(Traces.currentSpanId()));

    Wait.value(traces.inRoot(() -> durable(eu, "failing").publish("tea")));

    assertThat(traces.pathTo(Wait.value(letter)))
        .containsExactly("root", "publish failing", "process failing.dead");
    assertThat(traces.await("process failing", 2))
        .allSatisfy(
            attempt -> {
              assertThat(traces.pathTo(attempt.getSpanId())).startsWith("root");
              assertThat(attempt.getStatus().getStatusCode()).isEqualTo(StatusCode.ERROR);
            });
  }

  @Test
  void aFlowPublishesInTheTraceOfItsElement() {
    var invoice = new CompletableFuture<String>();
    durable(eu, "invoices")
        .consumer("ledger")
        .start(any -> invoice.complete(Traces.currentSpanId()));
    durable(us, "placed")
        .consumer("billing")
        .source()
        .async()
        .via(
            durable(us, "invoices")
                .<AcknowledgeableMessage<String>>flow(Message::value, message -> Meta.none()))
        .runForeach(stored -> stored.first().acknowledge(), buses.system());

    Wait.value(traces.inRoot(() -> durable(eu, "placed").publish("tea")));

    assertThat(traces.pathTo(Wait.value(invoice)))
        .containsExactly(
            "root", "publish placed", "process placed", "publish invoices", "process invoices");
    assertThat(traces.pathTo(traces.await("settle placed", 1).getFirst().getSpanId()))
        .endsWith("process placed", "settle placed");
  }

  @Test
  void aContextInTheHeadersIsTheParentOnlyOutsideATrace() {
    String given = "4bf92f3577b34da6a3ce929d0e0e4736";
    Meta meta = Meta.none().header("traceparent", "00-" + given + "-00f067aa0ba902b7-01");
    EventTopic<String> topic = us.topic("forwarded", Codec.utf8());
    topic.subscribe(event -> {});

    Wait.value(topic.publish("outside", meta));
    traces.await("process forwarded", 1);
    Wait.value(traces.inRoot(() -> topic.publish("inside", meta)));

    List<SpanData> handled = traces.await("process forwarded", 2);
    assertThat(handled.getFirst().getTraceId()).isEqualTo(given);
    assertThat(traces.pathTo(handled.getLast().getSpanId())).startsWith("root");
  }

  @Test
  void anEventWithoutRoomForTheContextIsPublishedWithoutIt() {
    Meta full = Meta.none();
    for (int i = 0; i < Meta.MAX_HEADERS; i++) {
      full = full.header("h" + i, "");
    }
    Meta large = Meta.none().header("large", "x".repeat(16_340));
    var received = new CopyOnWriteArrayList<Map<String, String>>();
    EventTopic<String> ordered = us.topic("full", Codec.utf8());
    EventTopic<String> plain = us.topic("plain", Codec.utf8(), TopicRules.unsigned());
    ordered.consumer().start(message -> received.add(message.headers()));
    plain.consumer().start(message -> received.add(message.headers()));

    Wait.value(ordered.publish("tea", full));
    Wait.value(ordered.publish("tea", large));
    Wait.value(plain.publish("tea"));

    Wait.until("all events have arrived", () -> received.size() == 3);
    assertThat(received).containsExactlyInAnyOrder(full.headers(), large.headers(), Map.of());
  }

  @Test
  void aPostboxEncryptsTheContext() {
    var note = new CompletableFuture<String>();
    Wait.value(
        eu.postbox("notes", Codec.utf8())
            .receive(message -> note.complete(Traces.currentSpanId()))
            .ready());

    Wait.value(traces.inRoot(() -> us.postbox("notes", Codec.utf8()).send(eu.id(), "tea")));

    assertThat(traces.pathTo(Wait.value(note)))
        .containsExactly("root", "publish notes.postbox", "process notes.postbox");
    List<Message<Bytes>> stored = new ArrayList<>();
    Wait.value(
        eu.topic("notes.postbox", Codec.bytes())
            .durable()
            .replay(Start.beginning())
            .forEach(stored::add));
    assertThat(stored)
        .singleElement()
        .satisfies(visible -> assertThat(visible.headers()).isEmpty());
  }

  private static String spanOf(Message<?> message) {
    return message.inContext(Traces::currentSpanId);
  }
}
