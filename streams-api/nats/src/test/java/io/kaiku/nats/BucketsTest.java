package io.kaiku.nats;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kaiku.harness.Wait;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.codec.Codec;
import io.nats.client.KeyValue;
import io.nats.client.Subscription;
import io.nats.client.api.KeyValueConfiguration;
import io.nats.client.api.KeyValueEntry;
import io.nats.client.api.KeyValuePurgeOptions;
import io.nats.client.api.KeyValueWatcher;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Key-value buckets, which the official Java client shares with the API's tables. */
class BucketsTest extends StreamFixture {

  private KeyValue create(String name) throws Exception {
    client.keyValueManagement().create(KeyValueConfiguration.builder().name(name).build());
    return client.keyValue(name);
  }

  private Table<String> table(String name) {
    return network.bus("java").table(name, Codec.utf8());
  }

  private BlockingQueue<String> watch(KeyValue bucket, String keys, long fromRevision)
      throws Exception {
    var seen = new LinkedBlockingQueue<String>();
    KeyValueWatcher watcher =
        new KeyValueWatcher() {
          @Override
          public void watch(KeyValueEntry entry) {
            seen.add(entry.getKey() + " " + entry.getOperation() + " " + entry.getRevision());
          }

          @Override
          public void endOfData() {
            seen.add("loaded");
          }
        };
    closing(bucket.watch(keys, watcher, fromRevision));
    return seen;
  }

  private static void assertSees(BlockingQueue<String> seen, String... expected) {
    Wait.until("the watcher has " + List.of(expected), () -> seen.size() >= expected.length);
    assertThat(seen).containsExactly(expected);
    seen.clear();
  }

  @Test
  void javaAndNatsShareKeysAndConditions() throws Exception {
    Table<String> prices = network.table("java", "prices", Codec.utf8());
    Wait.value(prices.put("eu.tea", "1"));
    KeyValue bucket = create("prices");

    assertThat(bucket.get("eu.tea").getValueAsString()).isEqualTo("1");
    assertThatThrownBy(() -> bucket.create("eu.tea", bytes(2)))
        .hasMessageContaining("wrong last sequence: 1");
    long revision = bucket.update("eu.tea", bytes(3), 1);
    assertThatThrownBy(() -> bucket.update("eu.tea", bytes(4), 1)).hasMessageContaining("10071");
    assertThat(bucket.get("eu.tea", revision).getValueAsString()).isEqualTo("3");
    assertThat(bucket.get("eu.tea", 1)).isNull();
    assertThat(Wait.value(prices.get("eu.tea"))).map(Row::value).contains("3");
    assertThat(bucket.getStatus().getEntryCount()).isOne();
    bucket.delete("eu.tea");
    assertThat(Wait.value(prices.get("eu.tea"))).isEmpty();
    assertThat(bucket.get("eu.tea")).isNull();
    assertThat(bucket.create("eu.tea", bytes(5))).isGreaterThan(revision);
    assertThat(client.keyValueManagement().getBucketNames()).containsExactly("prices");
  }

  @Test
  void aWatcherGetsThePresentValuesAndThenEachChange() throws Exception {
    KeyValue bucket = create("prices");
    for (String key : List.of("eu.a", "eu.b", "us.a", "eu.a", "eu.c")) {
      bucket.put(key, "value");
    }
    bucket.delete("eu.c");
    Wait.value(table("prices").put("eu.no subject\r\n", "hidden"));

    BlockingQueue<String> seen = watch(bucket, "eu.*", -1);
    assertSees(seen, "eu.b PUT 2", "eu.a PUT 4", "eu.c DELETE 6", "loaded");
    Wait.value(table("prices").delete("eu.a"));
    Wait.value(table("prices").put("eu.*", "hidden"));
    bucket.purge("eu.b");
    bucket.put("eu.d", "value");

    assertSees(seen, "eu.a DELETE 8", "eu.b PURGE 10", "eu.d PUT 11");
    assertThat(bucket.keys()).containsExactly("us.a", "eu.d");
    assertSees(watch(bucket, "us.a", -1), "us.a PUT 3", "loaded");
    assertSees(watch(bucket, "absent", -1), "loaded");
  }

  @Test
  void aWatcherThatResumesAfterCleaningLearnsOfDeletions() throws Exception {
    KeyValue bucket = create("prices");
    bucket.put("key.cold", "value");
    bucket.put("key.deleted", "value");
    bucket.delete("key.deleted");
    Wait.until(
        "the first events are deleted",
        () -> {
          Wait.value(table("prices").put("hot", "x".repeat(200_000)));
          List<Long> offsets = new ArrayList<>();
          Wait.value(
              table("prices")
                  .log()
                  .replay(Start.beginning())
                  .onMissed(count -> {})
                  .forEach(event -> offsets.add(event.offset())));
          return offsets.isEmpty() || offsets.getFirst() > 3;
        });

    assertSees(watch(bucket, "key.*", 3), "key.deleted DELETE 3", "loaded");
    assertThat(bucket.get("key.cold", 1).getValueAsString()).isEqualTo("value");
    assertThat(bucket.update("key.cold", bytes("next"), 1)).isGreaterThan(3);
  }

  @Test
  void theSubjectsThatBeginWithABucketsNameStayOrdinary() throws Exception {
    KeyValue bucket = create("orders");
    Subscription all = subscribe(client, "orders.>");

    bucket.put("key", "stored");
    client.publish("orders.created", bytes("live"));

    assertThat(text(all.nextMessage(TIMEOUT))).isEqualTo("live");
    assertThat(bucket.keys()).containsExactly("key");
  }

  @Test
  void whatATableCannotDoIsRefusedByName() throws Exception {
    KeyValue bucket = create("prices");
    call("STREAM.CREATE.orders", "{'name': 'orders'}");

    assertThatThrownBy(() -> create("orders"))
        .hasMessageContaining("a bucket and a stream with one name");
    assertThat(send("STREAM.CREATE.prices", json("{'name': 'prices'}")).toString())
        .contains("a bucket and a stream with one name");
    assertThat(send("STREAM.PURGE.KV_prices", json("{}")).toString()).contains("purging a bucket");
    assertThat(
            send("CONSUMER.CREATE.KV_prices.a", json("{'config': {'durable_name': 'a'}}"))
                .toString())
        .contains("consumer of a bucket");
    client
        .keyValueManagement()
        .update(KeyValueConfiguration.builder().name("prices").maximumValueSize(4).build());
    assertThatThrownBy(() -> bucket.put("key", "too long")).hasMessageContaining("10054");
    call(
        "STREAM.CREATE.KV_kept",
        "{'name': 'KV_kept', 'subjects': ['$KV.kept.>'], 'max_msgs_per_subject': 1, 'deny_purge':"
            + " true}");
    assertThat(send("STREAM.PURGE.KV_kept", json("{'filter': '$KV.kept.a'}")).toString())
        .contains("10110");
    assertThat(
            send("STREAM.PURGE.KV_prices", json("{'filter': '$KV.prices.a', 'later': 1}"))
                .toString())
        .contains("option later");
    client.keyValueManagement().delete("prices");
    assertThatThrownBy(() -> bucket.put("key", "gone")).hasMessageContaining("503");
  }

  @Test
  void theListOfKeysIsExactAndEndsAlsoAfterADeletion() throws Exception {
    KeyValue bucket = create("things");
    Table<String> things = table("things");
    IntStream.range(0, 6_000)
        .mapToObj(i -> things.put("root." + i % 3 + "." + i, "value"))
        .toList()
        .forEach(Wait::value);
    bucket.put("gone.a", "value");
    bucket.delete("gone.a");

    assertThat(bucket.keys("root.1.*")).hasSize(2_000);
    assertThat(bucket.keys("gone.>")).isEmpty();
    assertThat(bucket.history("gone.a")).hasSize(1);
    bucket.purgeDeletes(KeyValuePurgeOptions.builder().deleteMarkersNoThreshold().build());
    assertThat(bucket.history("gone.a")).isEmpty();
    assertThat(bucket.getStatus().getEntryCount()).isEqualTo(6_000);
  }

  @Test
  void aWatcherSeesAnExpiry() throws Exception {
    client
        .keyValueManagement()
        .create(
            KeyValueConfiguration.builder().name("sessions").ttl(Duration.ofMillis(200)).build());
    KeyValue bucket = client.keyValue("sessions");
    BlockingQueue<String> seen = watch(bucket, ">", -1);
    assertSees(seen, "loaded");

    bucket.put("a", "value");

    assertSees(seen, "a PUT 1", "a PURGE 3");
  }
}
