package io.kaiku.lab.bench.store;

import io.nats.client.Connection;
import io.nats.client.JetStreamApiException;
import io.nats.client.KeyValue;
import io.nats.client.api.KeyValueConfiguration;
import io.nats.client.api.KeyValueEntry;
import io.nats.client.api.KeyValueWatcher;
import io.nats.client.api.StorageType;
import io.nats.client.api.StreamConfiguration;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** Key-value buckets in files. As for streams, the client uses their leaders and atomic batches. */
final class NatsBuckets implements KeyValues {
  private static final long LOAD_TIMEOUT_S = 600;

  private final JetStreamLog log;
  private final Setup setup;
  private final Map<String, Connection> leaders = new HashMap<>();
  private final Map<String, KeyValue> buckets = new HashMap<>();

  NatsBuckets(JetStreamLog log, Setup setup) {
    this.log = log;
    this.setup = setup;
  }

  @Override
  public void create(String table) throws IOException, JetStreamApiException {
    StreamConfiguration bucket =
        KeyValueConfiguration.builder()
            .name(table)
            .storageType(StorageType.File)
            .replicas(setup.copies())
            .build()
            .getBackingConfig();
    Connection leader =
        log.createStream(
            StreamConfiguration.builder(bucket).allowAtomicPublish(setup.syncs()).build());
    leaders.put(table, leader);
    buckets.put(table, leader.keyValue(table));
  }

  @Override
  public CompletionStage<?> put(String table, List<String> keys, List<byte[]> values) {
    return log.publish(
        Objects.requireNonNull(leaders.get(table)),
        index -> "$KV." + table + "." + keys.get(index),
        values);
  }

  private KeyValue bucket(String table) {
    return Objects.requireNonNull(buckets.get(table));
  }

  @Override
  public int get(String table, String key) throws IOException, JetStreamApiException {
    return Objects.requireNonNull(bucket(table).get(key).getValue()).length;
  }

  @Override
  public int load(String table) throws Exception {
    Map<String, KeyValueEntry> rows = new ConcurrentHashMap<>();
    var loaded = new CompletableFuture<Integer>();
    AutoCloseable watcher =
        watch(table, entry -> rows.put(entry.getKey(), entry), () -> loaded.complete(rows.size()));
    try {
      return loaded.get(LOAD_TIMEOUT_S, TimeUnit.SECONDS);
    } finally {
      watcher.close();
    }
  }

  @Override
  public void watch(String table, Runnable onChange) throws Exception {
    var unused = watch(table, entry -> onChange.run(), () -> {});
  }

  private AutoCloseable watch(String table, Consumer<KeyValueEntry> onEntry, Runnable onLoaded)
      throws Exception {
    return bucket(table)
        .watchAll(
            new KeyValueWatcher() {
              @Override
              public void watch(KeyValueEntry entry) {
                onEntry.accept(entry);
              }

              @Override
              public void endOfData() {
                onLoaded.run();
              }
            });
  }
}
