package io.kaiku.streams.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.EventStores;
import io.kaiku.streams.internal.spi.ViewMemory;
import io.kaiku.streams.testing.TestBuses;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.pekko.stream.javadsl.JavaFlowSupport;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** A table through the API, with a lone keeper. */
class TableTest {
  @RegisterExtension @AutoClose private static final TestBuses BUSES = new TestBuses();

  @TempDir private Path directory;
  private EventBus keeper;
  private EventBus shop;
  private Table<Integer> prices;

  @BeforeEach
  void start() {
    keeper = BUSES.start("eu", Catalogues.keeperIn(directory.resolve("keeper")));
    shop = BUSES.start("eu", TestBuses.ADMIN, keeper);
    Wait.value(shop.catalogue().declare(TopicDefinition.table("prices")));
    prices = Prices.of(shop);
  }

  @Test
  void conditionsAreDecidedByTheVersionOfAKey() {
    assertThat(Wait.value(prices.get("tea"))).isEmpty();
    Version first = Wait.value(prices.putIfAbsent("tea", 1)).orElseThrow();
    assertThat(Wait.value(prices.putIfAbsent("tea", 2))).isEmpty();
    Version second =
        Wait.value(prices.withHeaders(Map.of("reason", "sale")).replace("tea", first, 3))
            .orElseThrow();
    assertThat(Wait.value(prices.replace("tea", first, 4))).isEmpty();
    assertThat(Wait.value(prices.delete("tea", first))).isEmpty();

    Row<Integer> row = Wait.value(Prices.of(keeper).get("tea")).orElseThrow();
    assertThat(row)
        .returns(3, Row::value)
        .returns(second, Row::version)
        .returns(shop.id(), Row::from);
    assertThat(row.headers()).containsEntry("reason", "sale").doesNotContainKey("kaiku-if");
    assertThat(Wait.value(prices.delete("tea", second))).isPresent();
    assertThat(Wait.value(prices.get("tea"))).isEmpty();
    assertThat(Wait.value(prices.putIfAbsent("tea", 5))).isPresent();
    assertThat(Orders.messagesOf(prices.log()))
        .map(event -> event.isTombstone() ? 0 : event.value())
        .containsExactly(1, 3, 0, 5);
  }

  @Test
  void concurrentUpdatesAreAllCounted() {
    List<Integer> sums =
        Stream.of(prices, Prices.of(keeper), Prices.of(shop))
            .flatMap(
                table -> Stream.generate(() -> table.update("sold", 0, sum -> sum + 1)).limit(30))
            .toList()
            .stream()
            .map(Wait::value)
            .toList();

    assertThat(sums).containsExactlyInAnyOrderElementsOf(Orders.numbers(1, 90));
    assertThat(
            Orders.failureOf(
                prices.update("sold", 0, sum -> Math.addExact(sum, Integer.MAX_VALUE))))
        .isInstanceOf(ArithmeticException.class);
    assertThat(Wait.value(prices.update("sold", 0, sum -> null))).isNull();
    assertThat(Wait.value(prices.get("sold"))).isEmpty();
  }

  @Test
  void aViewIsReadWhileItsKeeperIsAwayAndThenCatchesUp() {
    Wait.value(prices.put("tea", 1));
    Wait.value(prices.put("cup", 2));
    Wait.value(prices.put("teapot", 3));
    TableView<Integer> view = Wait.value(prices.view("tea"));
    var changes = new LinkedBlockingQueue<String>();
    var ended =
        JavaFlowSupport.Source.fromPublisher(view.changes())
            .runForeach(
                row -> changes.add(row.key() + (row.isDeleted() ? "" : row.value())),
                shop.peer().system());
    Wait.until("the present rows have arrived", () -> changes.size() == 2);
    assertThat(changes).containsExactlyInAnyOrder("tea1", "teapot3");

    Wait.value(keeper.stop());
    Wait.until("the view knows of the outage", () -> view.problem().isPresent());
    assertThat(view.get("tea")).isEqualTo(1);
    Table<Integer> successor =
        Prices.of(BUSES.start("eu", Catalogues.keeperIn(directory.resolve("keeper")), shop));
    Wait.value(successor.delete("teapot"));
    Wait.value(successor.put("tea", 4));

    Wait.until("the view has caught up", () -> changes.size() == 4 && view.problem().isEmpty());
    assertThat(changes.stream().skip(2)).containsExactlyInAnyOrder("teapot", "tea4");
    assertThat(view.asMap()).containsOnlyKeys("tea");
    view.close();
    Wait.value(ended);
    assertThatThrownBy(() -> view.get("tea")).hasMessageContaining("closed view");
  }

  @Test
  void aCleanedTableIsWholeInABackup() {
    Version cold = Wait.value(prices.put("cold", 1));
    Wait.value(prices.put("deleted", 1));
    Wait.value(prices.delete("deleted"));
    Prices.overwriteUntilCleaned(shop);
    Wait.value(keeper.stop());
    Path copy = directory.resolve("copy");
    EventStores.copy(directory.resolve("keeper").toString(), copy.toString(), done -> {});

    Table<Integer> restored = Prices.of(BUSES.start("eu", Catalogues.keeperIn(copy)));

    assertThat(Wait.value(restored.view()).asMap()).containsOnlyKeys("cold", "hot");
    assertThat(Wait.value(restored.get("cold")).orElseThrow())
        .returns(cold, Row::version)
        .returns(shop.id(), Row::from)
        .returns(1L, Row::offset);
    assertThat(Wait.value(restored.replace("cold", cold, 2))).isPresent();
  }

  @Test
  void aListHasItsLimitAlthoughManyEarlierKeysWereDeleted() {
    IntStream.range(1_000, 2_000)
        .mapToObj(i -> prices.put("k" + i, i))
        .toList()
        .forEach(Wait::value);
    IntStream.range(1_000, 1_900)
        .mapToObj(i -> prices.delete("k" + i))
        .toList()
        .forEach(Wait::value);

    assertThat(Wait.value(prices.list("", "", 3)))
        .map(Row::value)
        .containsExactly(1_900, 1_901, 1_902);
    assertThat(Wait.value(prices.list("k195", "k1957", 5)))
        .map(Row::key)
        .containsExactly("k1958", "k1959");
    assertThat(Wait.value(prices.list("", "", Integer.MAX_VALUE))).hasSize(100);
  }

  @Test
  void aViewIsLoadedWhileTheTableIsWrittenAndCleaned() {
    Wait.value(prices.put("cold", 1));
    Prices.overwriteUntilCleaned(shop);
    Table<Integer> padded = prices.withHeaders(Map.of("padding", "x".repeat(10_000)));

    CompletableFuture<TableView<Integer>> view = prices.view().toCompletableFuture();
    for (int i = 0; !view.isDone(); i++) {
      Wait.value(padded.put("hot", i));
    }

    assertThat(view.join().asMap()).containsOnlyKeys("cold", "hot");
  }

  @Test
  void aDeletionThatIsNotYetCleanedIsNoRowOfAnyView() {
    Wait.value(prices.put("tea", 1));
    TableView<Integer> early = Wait.value(prices.view());

    Wait.value(prices.delete("tea"));
    Wait.value(prices.delete("never written"));

    assertThat(Wait.value(prices.view()).asMap()).isEmpty();
    Wait.until("the earlier view is empty", () -> early.asMap().isEmpty());
  }

  @Test
  void readingAViewAllocatesOnlyItsValues() {
    Table<Bytes> raw = shop.table("prices", Codec.bytes());
    Wait.value(raw.put("tea", Bytes.wrap(new byte[200])));
    TableView<Bytes> view = Wait.value(raw.view());
    byte[] content = view.get("tea").array();

    assertThat(allocationOf(() -> view.get("tea")))
        .isLessThanOrEqualTo(allocationOf(() -> Bytes.wrap(content)));
    assertThat(allocationOf(() -> view.get("absent"))).isZero();
  }

  /**
   * Returns the bytes that a call allocates. Its results are kept, so that they are not optimised
   * away.
   */
  private static long allocationOf(Supplier<Object> call) {
    var threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
    var results = new Object[10_000];
    long before = threads.getCurrentThreadAllocatedBytes();
    for (int i = 0; i < results.length; i++) {
      results[i] = call.get();
    }
    return (threads.getCurrentThreadAllocatedBytes() - before) / results.length;
  }

  @Test
  void anExpiredKeyLeavesTheViews() {
    Version written = Wait.value(prices.put("session", 1));
    TableView<Integer> view = Wait.value(prices.view());
    assertThat(view.get("session")).isOne();

    Wait.value(
        shop.catalogue().change("prices", table -> table.withKeyExpiry(Duration.ofMillis(200))));

    Wait.until("the key has expired", () -> view.asMap().isEmpty());
    assertThat(Wait.value(prices.get("session"))).isEmpty();
    assertThat(Orders.messagesOf(prices.log()))
        .map(Message::isTombstone)
        .containsExactly(false, true);
    assertThat(Orders.messagesOf(prices.log()))
        .as("an expiry has the writer and the version of its value")
        .allMatch(
            event ->
                event.from().equals(shop.id()) && event.version().orElseThrow().equals(written));
  }

  @Test
  void whatExceedsALimitIsRefusedWithItsCause() {
    Table<Bytes> raw = shop.table("prices", Codec.bytes());

    assertThatThrownBy(() -> prices.put("", 1)).hasMessageContaining("the key is empty");
    assertThatThrownBy(() -> prices.get("k".repeat(1_025))).hasMessageContaining("1024");

    assertThat(Orders.failureOf(raw.put("k", Bytes.wrap(new byte[1 << 20]))))
        .hasMessageContaining("bytes");
    Wait.value(raw.put("k".repeat(1_024), Bytes.wrap(new byte[1_000 << 10])));
    Wait.value(raw.withHeaders(Map.of("Kaiku-Tombstone", "true")).put("empty", Bytes.EMPTY));
    assertThat(Wait.value(raw.get("empty")).orElseThrow().value()).isEqualTo(Bytes.EMPTY);
    assertThat(Orders.failureOf(raw.view("", new ViewMemory(1 << 19))))
        .hasMessageContaining("does not fit");

    TableView<Bytes> growing = Wait.value(raw.view("later", new ViewMemory(1 << 19)));
    Wait.value(raw.put("later", Bytes.wrap(new byte[1 << 19])));
    Wait.until("the view has ended", () -> growing.problem().isPresent());
    assertThatThrownBy(() -> growing.get("later")).hasMessageContaining("does not fit");
  }

  @Test
  void aValueOfAnotherTypeFailsOnlyItsOwnKey() {
    Wait.value(shop.table("prices", Codec.utf8()).put("tea", "cheap"));
    Wait.value(prices.put("cup", 1));

    TableView<Integer> view = Wait.value(prices.view());

    assertThat(view.get("cup")).isOne();
    assertThatThrownBy(() -> view.get("tea")).isInstanceOf(KaikuException.CodecFailed.class);
  }

  @Test
  void aTableAndATopicAreNotMistakenForEachOther() {
    Wait.value(shop.catalogue().declare(TopicDefinition.of("orders")));
    Table<Integer> orders = shop.table("orders", Codec.json(Integer.class));

    for (CompletionStage<?> stage :
        List.of(
            orders.putIfAbsent("k", 1),
            orders.get("k"),
            orders.view(),
            orders.list("", "", 1),
            shop.catalogue().declare(TopicDefinition.table("orders")))) {
      assertThat(Orders.failureOf(stage)).hasMessageContaining("not a table");
    }
    assertThat(Orders.replay(shop)).isEmpty();
    assertThat(Orders.failureOf(shop.catalogue().declare(TopicDefinition.of("prices"))))
        .hasMessageContaining("it is a table");
    assertThat(Orders.failureOf(shop.topic("prices", Codec.utf8()).durable().publish("x")))
        .hasMessageContaining("no key");
    assertThat(
            Orders.failureOf(
                shop.catalogue()
                    .declare(TopicDefinition.table("aged").withMaxAge(Duration.ofDays(1)))))
        .hasMessageContaining("maximum age");
    assertThat(Orders.failureOf(shop.table("price", Codec.utf8()).get("k")))
        .isInstanceOf(DurableException.NoTopic.class);
  }

  @Test
  void aViewDropsTheRowsOfADeletedTable() {
    Wait.value(prices.put("old", 1));
    TableView<Integer> view = Wait.value(prices.view());

    Wait.value(shop.catalogue().delete("prices"));
    Wait.until("the view knows of it", () -> view.problem().isPresent());
    Wait.value(shop.catalogue().declare(TopicDefinition.table("prices")));
    Wait.value(prices.put("new", 2));

    Wait.until("it has the new table", () -> view.asMap().keySet().equals(Set.of("new")));
  }
}
