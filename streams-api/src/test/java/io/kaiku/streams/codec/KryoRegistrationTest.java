package io.kaiku.streams.codec;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.testing.TestBuses;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An event is read only if the Kryo classes of its sender agree with those of its receiver. */
class KryoRegistrationTest {
  @AutoClose private static final TestBuses BUSES = new TestBuses();
  private static final AtomicInteger TOPICS = new AtomicInteger();
  private static final Debit DEBIT = new Debit(1);
  private static EventBus bus;

  record Debit(long cents) {}

  record Credit(long cents) {}

  interface Before {
    enum State {
      APPROVED,
      REJECTED
    }

    record Totals(List<Long> cents) {}
  }

  interface After {
    enum State {
      ABANDONED,
      APPROVED,
      REJECTED
    }

    record Totals(List<Integer> cents) {}
  }

  @BeforeAll
  static void start(@TempDir Path directory) {
    bus =
        BUSES.start(
            EventBus.builder()
                .listen("127.0.0.1:0")
                .dataFolder(directory)
                .keep("states", "notes.postbox"));
  }

  private static <T> Codec<T> kryo(Class<T> type, Class<?>... others) {
    return Codec.kryo(type).register(type).register(others).build();
  }

  /** Returns the value that a subscriber gets, or the reason why the event is unreadable. */
  private static Object receive(Codec<?> reader, Function<String, CompletionStage<?>> publish) {
    String topic = "ledger" + TOPICS.incrementAndGet();
    var result = new CompletableFuture<Object>();
    bus.topic(topic, reader)
        .consumer()
        .onUnreadable(event -> result.complete(event.why().getMessage()))
        .start(message -> result.complete(message.value()));
    Wait.value(publish.apply(topic));
    return Wait.value(result);
  }

  private static <T> Object send(Codec<T> writer, T value, Codec<?> reader) {
    return receive(reader, topic -> bus.topic(topic, writer).publish(value));
  }

  @Test
  void anEventWithAnotherLayoutIsUnreadable() {
    Codec<Debit> debits = kryo(Debit.class, Credit.class);
    var totals = new After.Totals(new ArrayList<>(List.of(1)));

    assertThat(
            List.of(
                send(kryo(After.State.class), After.State.ABANDONED, kryo(Before.State.class)),
                send(
                    kryo(After.Totals.class, ArrayList.class),
                    totals,
                    kryo(Before.Totals.class, ArrayList.class)),
                send(
                    debits,
                    DEBIT,
                    Codec.kryo(Debit.class).register(Credit.class, Debit.class).build()),
                send(
                    debits,
                    DEBIT,
                    Codec.kryo(Credit.class).register(Debit.class, Credit.class).build())))
        .allSatisfy(result -> assertThat(result).asString().contains("Kryo classes"));
    assertThat(send(Codec.json(Long.class), 2L, debits)).asString().contains("application/json");
  }

  @Test
  void eitherSideMayAppendClasses() {
    Codec<Debit> longer = kryo(Debit.class, Credit.class, ArrayList.class);

    assertThat(send(longer, DEBIT, kryo(Debit.class))).isEqualTo(DEBIT);
    assertThat(send(kryo(Debit.class), DEBIT, longer)).isEqualTo(DEBIT);
  }

  @Test
  void theEventsOfEarlierReleasesAreComparedByTheHeadersThatTheyHave() {
    Meta release11 =
        Meta.none()
            .header(
                "content-type",
                "application/x-kryo; classes=" + Integer.toHexString(List.of("Debit").hashCode()));
    Meta release12 =
        release11.header(
            "kryo-fields", Integer.toHexString(List.of(List.of("cents long")).hashCode()));

    for (Codec<Debit> reader : List.of(kryo(Debit.class), kryo(Debit.class, Credit.class))) {
      for (Meta meta : List.of(Meta.none(), release11, release12)) {
        assertThat(sendRaw(meta, reader)).isEqualTo(DEBIT);
      }
      assertThat(sendRaw(release11.header("kryo-fields", "0"), reader))
          .asString()
          .contains("Kryo classes");
    }
  }

  private static Object sendRaw(Meta meta, Codec<Debit> reader) {
    return receive(
        reader,
        topic -> bus.topic(topic, Codec.bytes()).publish(kryo(Debit.class).encode(DEBIT), meta));
  }

  @Test
  void storedEventsAndPostboxMessagesDeclareTheirLayoutWhateverTheirHeaders() {
    Meta meta = Meta.none().header("content-type", "application/octet-stream");
    var unreadable = new CompletableFuture<String>();
    Wait.value(
        bus.topic("states", kryo(After.State.class))
            .durable()
            .publish(After.State.ABANDONED, meta));
    var unused =
        bus.topic("states", kryo(Before.State.class))
            .durable()
            .replay(Start.beginning())
            .onUnreadable(event -> unreadable.complete(event.why().getMessage()))
            .forEach(message -> unreadable.complete("read as " + message.value()));
    assertThat(Wait.value(unreadable)).contains("enum constants");

    var first = new CompletableFuture<Before.State>();
    var notes = bus.postbox("notes", kryo(Before.State.class));
    Wait.value(notes.receive(1, message -> first.complete(message.value())).ready());
    Wait.value(bus.postbox("notes", kryo(After.State.class)).send(bus.id(), After.State.ABANDONED));
    Wait.value(notes.send(bus.id(), Before.State.REJECTED));
    assertThat(Wait.value(first)).isEqualTo(Before.State.REJECTED);
  }
}
