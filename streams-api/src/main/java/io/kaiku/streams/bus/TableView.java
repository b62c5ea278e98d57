package io.kaiku.streams.bus;

import io.kaiku.durable.actor.TableFeed;
import io.kaiku.durable.core.consume.TableFollower;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.LatestByKey;
import io.kaiku.streams.internal.flow.PullSubscription;
import io.kaiku.streams.internal.spi.ViewMemory;
import java.util.AbstractMap;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Flow;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A copy of a {@link Table} in this process, which follows its changes. Reading it takes no lock
 * and no network, and goes on while the keepers are unreachable.
 *
 * <p>It applies the writes in the order of its site, usually a few milliseconds after their
 * acknowledgement. It can therefore lack a write that this peer has just made. If it has missed
 * changes, it loads the table again, and keeps its rows until the new ones are complete.
 *
 * <p>This class is thread-safe, and no method blocks. A view ends when it is closed, when its peer
 * stops or loses the right to read, and when it outgrows {@linkplain Table#view(String) its
 * memory}. Its methods then throw the cause, so that no caller reads outdated values for ever.
 *
 * @param <T> the value type
 */
public final class TableView<T> implements AutoCloseable {

  private static final Logger LOG = LoggerFactory.getLogger(TableView.class);

  /** The least that a row takes in a view beyond its size at the keepers. */
  private static final int MIN_ROW_BYTES = 64;

  /**
   * The most keys that may wait for a subscriber beyond those of the view, because they are
   * deleted.
   */
  private static final int MAX_DELETED = 1 << 18;

  private final Table<T> table;
  private final RowDecoder<T> decoder;
  private final TableFeed feed;
  private final String prefix;
  private final ViewMemory memory;
  private final CompletableFuture<TableView<T>> loaded = new CompletableFuture<>();
  private final List<LatestByKey<Row<T>>> subscribers = new CopyOnWriteArrayList<>();

  private volatile Map<String, Row<T>> rows = new ConcurrentHashMap<>();
  private volatile @Nullable KaikuException failure;
  private volatile String problem = "";

  // These are confined to the view's thread.
  private @Nullable Map<String, Row<T>> loading;
  private long heapBytes;

  TableView(
      Table<T> table, RowDecoder<T> decoder, TableFeed feed, String prefix, ViewMemory memory) {
    this.table = table;
    this.decoder = decoder;
    this.feed = feed;
    this.prefix = prefix;
    this.memory = memory;
  }

  CompletableFuture<TableView<T>> start() {
    var unused = Thread.ofVirtual().name("kaiku-view").start(this::follow);
    return loaded;
  }

  /**
   * Returns the value of a key, or null. Each call decodes a new object.
   *
   * @throws KaikuException.CodecFailed if the table's codec cannot read that value
   */
  public @Nullable T get(String key) {
    Row<T> row = rows().get(key);
    return row == null ? null : row.value();
  }

  /** Returns the row of a key, which also has its version. */
  public Optional<Row<T>> row(String key) {
    return Optional.ofNullable(rows().get(key));
  }

  /**
   * Returns the rows by their keys, in no order. The map is unmodifiable, and changes with the
   * table.
   */
  public Map<String, Row<T>> asMap() {
    return new AbstractMap<>() {
      @Override
      public @Nullable Row<T> get(@Nullable Object key) {
        return key == null ? null : rows().get(key);
      }

      @Override
      public boolean containsKey(@Nullable Object key) {
        return get(key) != null;
      }

      @Override
      public Set<Entry<String, Row<T>>> entrySet() {
        return Collections.unmodifiableMap(rows()).entrySet();
      }
    };
  }

  /**
   * Returns why the view may lack changes, as while it is cut off from the keepers of its site. The
   * result is empty while it follows them. It says nothing about the links between sites.
   */
  public Optional<String> problem() {
    KaikuException ended = failure;
    return Optional.ofNullable(ended == null ? problem : ended.getMessage())
        .filter(text -> !text.isEmpty());
  }

  /**
   * Returns a publisher of all present rows, and then of each change, including {@linkplain
   * Row#isDeleted deletions}. A subscriber that falls behind gets only the latest row of each key,
   * and can get a row twice at its start. It runs on a virtual thread, and completes when the view
   * is closed. To handle every change, use {@link Table#log}.
   */
  public Flow.Publisher<Row<T>> changes() {
    return subscriber -> {
      var changes = new LatestByKey<Row<T>>(() -> rows.values().iterator(), subscribers::remove);
      Objects.requireNonNull(subscriber, "subscriber");
      subscribers.add(changes);
      KaikuException ended = failure;
      if (ended != null) {
        changes.end(ended);
      }
      var unused = PullSubscription.start(changes, subscriber);
    };
  }

  /** Stops following the table, and frees the rows. Idempotent. */
  @Override
  public void close() {
    end(new KaikuException.Stopped("reading a closed view of table " + table.name()));
  }

  private Map<String, Row<T>> rows() {
    Map<String, Row<T>> present = rows;
    KaikuException ended = failure;
    if (ended != null) {
      throw ended;
    }
    return present;
  }

  private void follow() {
    try {
      while (failure == null) {
        switch (feed.take()) {
          case TableFollower.Loading(DurableMessage.TableExtent extent) -> onLoading(extent);
          case TableFollower.Rows(KeptBatch record, int fromIndex) -> apply(record, fromIndex);
          case TableFollower.Current() -> onCurrent();
          case TableFollower.CutOff(String cause) -> problem = cause;
          case TableFollower.Failed failed -> throw new IllegalStateException(failed.cause());
        }
      }
    } catch (InterruptedException | RuntimeException | Error e) {
      KaikuException cause =
          e instanceof KaikuException known ? known : table.failureOf("following a view", e);
      if (loaded.isDone() && !(cause instanceof KaikuException.Stopped)) {
        LOG.error("a view of table {} has ended, and can no longer be read", table.name(), cause);
      }
      end(cause);
    } finally {
      memory.add(-heapBytes);
      loading = null;
      rows = Map.of();
    }
  }

  private void onLoading(DurableMessage.TableExtent extent) {
    memory.add(-heapBytes);
    heapBytes = 0;
    if (prefix.isEmpty()) {
      memory.requireRoom(table.name(), extent.bytes() + MIN_ROW_BYTES * extent.keys());
    }
    loading = new ConcurrentHashMap<>(prefix.isEmpty() ? (int) extent.keys() : 0);
    problem = problem.isEmpty() ? "it loads the table again" : problem;
  }

  private void apply(KeptBatch record, int fromIndex) {
    Map<String, Row<T>> target = loading == null ? rows : loading;
    IntFunction<TableRow> reader = TableRow.readerOf(record);
    long before = heapBytes;
    for (int index = fromIndex; index < record.count(); index++) {
      if (record.setsRow(index)) {
        apply(reader.apply(index), target);
      }
    }
    memory.add(heapBytes - before);
    if (heapBytes > before) {
      memory.requireRoom(table.name(), 0);
    }
  }

  private void apply(TableRow write, Map<String, Row<T>> target) {
    EventAttributes attributes = write.attributes();
    String key = attributes.key();
    if (!key.startsWith(prefix)) {
      return;
    }
    // A copy repeats a row, and a reload repeats most of them.
    Row<T> known = rows.get(key);
    boolean isKnown =
        known != null
            && known.hasVersion(write.version())
            && !TopicSpec.isTombstone(attributes, write.entry().payload());
    Row<T> row = known != null && isKnown ? known : decoder.rowOf(write, attributes);
    Row<T> replaced = row.isDeleted() ? target.remove(key) : target.put(key, row);
    heapBytes +=
        (row.isDeleted() ? 0 : row.heapBytes()) - (replaced == null ? 0 : replaced.heapBytes());
    if (loading == null && !isKnown && (replaced != null || !row.isDeleted())) {
      publish(row);
    }
  }

  private void onCurrent() {
    Map<String, Row<T>> before = rows;
    Map<String, Row<T>> after = loading;
    if (after != null) {
      rows = after;
      loading = null;
      if (!subscribers.isEmpty()) {
        before.values().stream()
            .filter(row -> !after.containsKey(row.key()))
            .map(Row::asDeleted)
            .forEach(this::publish);
        after.values().stream()
            .filter(row -> !row.equals(before.get(row.key())))
            .forEach(this::publish);
      }
    }
    problem = "";
    loaded.complete(this);
  }

  private void publish(Row<T> row) {
    for (LatestByKey<Row<T>> subscriber : subscribers) {
      if (subscriber.add(row.key(), row) > rows.size() + MAX_DELETED) {
        subscriber.end(
            new DurableException(
                "a subscriber of a view is more than " + MAX_DELETED + " deleted keys behind",
                "make it faster, and subscribe again"));
      }
    }
  }

  private synchronized void end(KaikuException cause) {
    if (failure == null) {
      failure = cause;
      feed.close();
      loaded.completeExceptionally(cause);
      subscribers.forEach(
          subscriber -> subscriber.end(cause instanceof KaikuException.Stopped ? null : cause));
    }
  }
}
