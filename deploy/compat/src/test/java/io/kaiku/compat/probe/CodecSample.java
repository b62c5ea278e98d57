package io.kaiku.compat.probe;

import static io.kaiku.compat.probe.Probes.await;
import static io.kaiku.compat.probe.Probes.replay;
import static io.kaiku.compat.probe.Samples.found;

import com.google.protobuf.Timestamp;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.codec.Codec;
import java.math.BigDecimal;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * Events in JSON, Kryo and protobuf, with the headers that these codecs add. The names and fields
 * of the event types are part of the sample, so they must not change.
 */
record CodecSample(Path directory) implements Samples.Sample {
  /** A constant in an event. */
  public enum Flag {
    GIFT,
    EXPRESS
  }

  /** A sealed type, whose JSON names the subtype. */
  public sealed interface Payment {}

  /** A subtype with a text. */
  public record Card(String holder) implements Payment {}

  /** A subtype with a number. */
  public record Voucher(long cents) implements Payment {}

  /** An event with each kind of property that the manual describes for JSON. */
  public record Order(
      UUID id,
      BigDecimal total,
      double weight,
      long serial,
      Instant placed,
      LocalDate due,
      ZonedDateTime local,
      Duration validity,
      EnumSet<Flag> flags,
      Optional<String> coupon,
      @Nullable String note,
      List<Payment> payments,
      Map<String, Integer> quantities) {}

  /** An earlier version of {@link Order}, which has fewer properties. */
  public record EarlierOrder(UUID id, BigDecimal total) {}

  /** A later version of {@link Item}, which has gained a property. */
  public record LaterItem(String name, int count, Flag flag, @Nullable String colour) {}

  /** An event in JSON, and a part of one in Kryo. */
  public record Item(String name, int count, Flag flag) {}

  /** An event in Kryo. */
  public record Stock(String warehouse, long serial, double value, ArrayList<Item> items) {}

  @Override
  public void write() {
    try (EventBus keeper = start()) {
      var item = new Item("grüner Tee", 3, Flag.EXPRESS);
      publish(keeper, "json", Codec.json(Order.class), order(Optional.of("TEA"), "fragile"));
      publish(keeper, "json", Codec.json(Order.class), order(Optional.empty(), null));
      publish(keeper, "items", Codec.json(Item.class), item);
      publish(keeper, "sealed", Codec.json(Payment.class), new Voucher(1999));
      publish(
          keeper,
          "kryo",
          kryo(),
          new Stock("Zürich", 1L << 60, 19.99, new ArrayList<>(List.of(item))));
      publish(
          keeper,
          "protobuf",
          Codec.protobuf(Timestamp.class),
          Timestamp.newBuilder().setSeconds(1999).build());
    }
  }

  @Override
  public void read() {
    try (EventBus keeper = start()) {
      describe(keeper, "json", Codec.json(Order.class), Order::toString);
      describe(keeper, "json", Codec.json(EarlierOrder.class), EarlierOrder::toString);
      describe(keeper, "items", Codec.json(Item.class), Item::toString);
      describe(keeper, "items", Codec.json(LaterItem.class), LaterItem::toString);
      describe(keeper, "sealed", Codec.json(Payment.class), Payment::toString);
      describe(keeper, "kryo", kryo(), Stock::toString);
      describe(keeper, "protobuf", Codec.protobuf(Timestamp.class), Timestamp::getSeconds);
    }
  }

  private static Order order(Optional<String> coupon, @Nullable String note) {
    return new Order(
        new UUID(1, coupon.isPresent() ? 1 : 2),
        new BigDecimal("19.990"),
        0.1,
        Long.MAX_VALUE,
        Instant.parse("2026-03-01T10:15:30.123456789Z"),
        LocalDate.of(2026, 3, 8),
        ZonedDateTime.parse("2026-03-01T12:15:30+02:00[Europe/Helsinki]"),
        Duration.ofMinutes(90),
        EnumSet.of(Flag.GIFT),
        coupon,
        note,
        List.of(new Card("Käufer"), new Voucher(500)),
        Map.of("tea", 2));
  }

  private static Codec<Stock> kryo() {
    return Codec.kryo(Stock.class)
        .register(Stock.class, Item.class, Flag.class, ArrayList.class)
        .build();
  }

  private static <T> void publish(EventBus keeper, String topic, Codec<T> codec, T value) {
    await(keeper.topic(topic, codec).durable().publish(value));
  }

  private static <T> void describe(
      EventBus keeper, String topic, Codec<T> codec, Function<T, Object> text) {
    for (Message<T> event : replay(keeper.topic(topic, codec).durable())) {
      found(topic, event.offset(), text.apply(event.value()), new TreeMap<>(event.headers()));
    }
  }

  private EventBus start() {
    return EventBus.builder()
        .listen("/memory/0")
        .dataFolder(directory)
        .keepOrdered("json", "items", "sealed", "kryo", "protobuf")
        .startBlocking();
  }
}
