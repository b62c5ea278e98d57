package io.kaiku.streams.bus;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.TableClient;
import io.kaiku.durable.core.rpc.Fence;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.limit.Backoff;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.cluster.RunningTerm;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.flow.IsolatedFuture;
import io.kaiku.streams.internal.spi.TableScan;
import io.kaiku.streams.internal.spi.ViewMemory;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import org.apache.pekko.Done;
import org.jspecify.annotations.Nullable;

/**
 * The current value of each key, stored by keepers. It is obtained from {@link EventBus#table},
 * once {@link TopicDefinition#table} has been declared.
 *
 * <pre>{@code
 * bus.catalogue().declare(TopicDefinition.table("prices")).toCompletableFuture().join();
 * Table<Integer> prices = bus.table("prices", Codec.json(Integer.class));
 * prices.put("tea", 250).toCompletableFuture().join();
 * prices.update("tea", 0, cents -> cents + 10).toCompletableFuture().join();
 * TableView<Integer> view = prices.view().toCompletableFuture().join();
 * Integer cents = view.get("tea");
 * }</pre>
 *
 * <p>Within one site, reads and writes are linearizable. A key has 1 to 1,024 bytes of UTF-8, and a
 * value up to 1,020 KiB together with its key and headers. An invalid key causes a {@link
 * KaikuException.Misconfigured}.
 *
 * <p>This class is thread-safe. A write blocks and fails like {@link DurableTopic#publish}, and the
 * writes of one peer take effect in the order of their calls. No other method blocks. A read fails
 * with a {@link DurableException} after ten seconds without a majority of the keepers.
 *
 * @param <T> the value type
 */
public final class Table<T> {

  /** How long an update is repeated while other writers change its key. */
  private static final Duration UPDATE_TIMEOUT = Duration.ofMinutes(2);

  /** The longest random pause after a conflict. A longer one would favour the last winner. */
  private static final Backoff CONFLICT_PAUSES = new Backoff(2, 64);

  /** An absent key can have had a value in between, so one refusal proves nothing. */
  private static final int MAX_UNEXPLAINED_REFUSALS = 8;

  private final DurableTopic<T> topic;
  private final TableClient client;
  private final RowDecoder<T> decoder;
  private final Map<String, String> headers;
  private final @Nullable RunningTerm guard;

  /** The last update of each key that has not ended. Those of one key take turns. */
  private final Map<String, CompletableFuture<?>> updates;

  Table(DurableTopic<T> topic, Codec<T> codec) {
    if (topic.runtime.module().isExternal(topic.name())) {
      throw new KaikuException.TopicRefused(
          topic.name(),
          "a table needs keepers, but the topic is on Kafka",
          "remove its Kafka settings");
    }
    this.topic = topic;
    this.client = topic.runtime.module().tables();
    this.decoder = new RowDecoder<>(topic, codec);
    this.headers = Map.of();
    this.guard = null;
    this.updates = new ConcurrentHashMap<>();
  }

  private Table(Table<T> table, Map<String, String> headers, @Nullable RunningTerm guard) {
    this.guard = guard;
    this.topic = table.topic;
    this.client = table.client;
    this.decoder = table.decoder;
    this.headers = headers;
    this.updates = table.updates;
  }

  /**
   * Returns the same table, whose writes have {@linkplain Row#headers headers}. Those that mark a
   * condition, a deletion or a fencing token are left out.
   */
  public Table<T> withHeaders(Map<String, String> added) {
    Map<String, String> all =
        new LinkedHashMap<>(Meta.none().headers(headers).headers(added).headers());
    all.remove(TopicSpec.TOMBSTONE_HEADER);
    all.remove(Fence.HEADER);
    return new Table<>(this, all, guard);
  }

  /**
   * Returns the same table for the owner of a term. Once the next owner has read or written it in
   * this way, the keepers ignore the writes of this one, even if its process was frozen. An
   * operation then fails with {@link DurableException.NotStored}, except that a conditional write
   * may only report a conflict. A table that every site writes refuses it.
   *
   * <p>Only {@link #get}, {@link #list} and the writes are guarded. Read with those, because a view
   * can lack the last writes of the previous owner.
   */
  public Table<T> guardedBy(Term term) {
    if (!(term instanceof RunningTerm running)) {
      throw new KaikuException.Misconfigured(
          "term",
          "the term " + term + " is not one of Kaiku's",
          "pass the term that the work has been given");
    }
    return new Table<>(this, headers, running);
  }

  /** Completes once no earlier owner can write, so that a read stays true. */
  private CompletableFuture<?> fenced() {
    RunningTerm term = guard;
    if (term == null) {
      return CompletableFuture.completedFuture(true);
    }
    return term.isLeased()
        ? term.recordIn(
            name(),
            () ->
                write(metaOf(Fence.HEADER, TableRules.NEVER), null, true, version -> version)
                    .toCompletableFuture())
        : CompletableFuture.failedFuture(superseded());
  }

  private DurableException superseded() {
    return new DurableException.NotStored(name(), guard + " has ended");
  }

  /** Returns the name of the table. */
  public String name() {
    return topic.name();
  }

  /**
   * Reads a key from the keepers of this peer's site. The result includes every write that they
   * have acknowledged, and this peer's own writes to a home site.
   */
  public CompletionStage<Optional<Row<T>>> get(String key) {
    return get(key, false);
  }

  private CompletionStage<Optional<Row<T>>> get(String key, boolean isAtWriter) {
    String checked = metaOf(key).key();
    return ApiFutures.translated(
        fenced()
            .thenCompose(done -> client.get(name(), checked, isAtWriter || guard != null))
            .thenApply(
                found ->
                    Optional.ofNullable(found.row())
                        .map(row -> decoder.rowOf(row, row.attributes()))),
        cause -> failureOf("reading a key", cause));
  }

  /** Sets the value of a key, and returns the version of that write. */
  public CompletionStage<Version> put(String key, T value) {
    return write(metaOf(key), Objects.requireNonNull(value, "value"), false, Optional::orElseThrow);
  }

  /** Sets a value, or with null deletes it. A failure is logged if the caller ignores the stage. */
  CompletionStage<Done> set(String key, @Nullable T value) {
    return write(metaOf(key), value, false, version -> Done.getInstance());
  }

  /** Sets the value of a key unless it has one. The result is then empty. */
  public CompletionStage<Optional<Version>> putIfAbsent(String key, T value) {
    return write(
        metaOf(key, TableRules.ABSENT),
        Objects.requireNonNull(value, "value"),
        true,
        version -> version);
  }

  /**
   * Sets the value of a key if its present value has a version. Otherwise the result is empty. A
   * table that {@linkplain TopicDefinition#withEverySiteWriting every site writes} refuses this and
   * all other conditional writes, with {@link KaikuException.PublishRefused}.
   */
  public CompletionStage<Optional<Version>> replace(String key, Version expected, T value) {
    return write(
        metaOf(key, expected.toString()),
        Objects.requireNonNull(value, "value"),
        true,
        version -> version);
  }

  /** Deletes the value of a key, if it has one, and returns the version of that write. */
  public CompletionStage<Version> delete(String key) {
    return write(metaOf(key), null, false, Optional::orElseThrow);
  }

  /** Deletes the value of a key if it has a version. Otherwise the result is empty. */
  public CompletionStage<Optional<Version>> delete(String key, Version expected) {
    return write(metaOf(key, expected.toString()), null, true, version -> version);
  }

  /**
   * Replaces the value of a key with a function of it. If another write comes first, the function
   * is called again with the new value, for up to two minutes. Only one of its results takes
   * effect. After {@link DurableException.OutcomeUnknown}, the last result may have done so.
   *
   * @param initial what the function gets if the key has no value
   * @param change runs on a virtual thread, and must have no side effects. An exception that it
   *     throws fails the stage. If it returns null, the key is deleted.
   * @return the new value, which is null after a deletion
   */
  public CompletionStage<T> update(String key, T initial, UnaryOperator<T> change) {
    var unusedMeta = metaOf(key);
    Objects.requireNonNull(change, "change");
    var result = new IsolatedFuture<T>();
    var ended = new CompletableFuture<Boolean>();
    CompletableFuture<?> previous = updates.put(key, ended);
    Runnable task =
        () -> {
          try {
            result.succeed(updateInTurn(key, initial, change));
          } catch (RuntimeException | Error e) {
            result.reject(ApiFutures.cause(e), topic.live().raw()::complain);
          } finally {
            updates.remove(key, ended);
            ended.complete(true);
          }
        };
    var unused =
        Objects.requireNonNullElse(previous, CompletableFuture.completedFuture(true))
            .thenRunAsync(task, ApiFutures::runCallback);
    return result;
  }

  private T updateInTurn(String key, T initial, UnaryOperator<T> change) {
    long deadlineNanos = System.nanoTime() + UPDATE_TIMEOUT.toNanos();
    Optional<Version> refused = Optional.empty();
    int refusals = 0;
    for (int conflicts = 0; System.nanoTime() - deadlineNanos < 0; conflicts++) {
      Optional<Row<T>> row = get(key, true).toCompletableFuture().join();
      // A condition that stays true has not caused the refusals, so the token has.
      refusals = row.map(Row::version).equals(refused) ? refusals + 1 : 0;
      refused = row.map(Row::version);
      if (guard != null && refusals > MAX_UNEXPLAINED_REFUSALS) {
        throw superseded();
      }
      T next = change.apply(row.isPresent() ? row.get().value() : initial);
      Meta meta =
          metaOf(key, row.map(found -> found.version().toString()).orElse(TableRules.ABSENT));
      if (write(meta, next, true, Optional::isPresent).toCompletableFuture().join()) {
        return next;
      }
      long pauseNanos = TimeUnit.MILLISECONDS.toNanos(CONFLICT_PAUSES.delayMs(conflicts));
      LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(pauseNanos));
    }
    throw new DurableException.NotStored(
        name(), "other writers have changed the key before each attempt of two minutes");
  }

  /**
   * Reads some rows from the keepers, in the order of their keys. Each call receives the whole
   * table, so a program that needs its rows often should have a {@link #view}.
   *
   * @param prefix what the keys begin with
   * @param after the key after which the list begins, or an empty string
   * @param limit the most rows; a list with fewer has reached the end
   */
  public CompletionStage<List<Row<T>>> list(String prefix, String after, int limit) {
    Objects.requireNonNull(prefix, "prefix");
    return scan(
        new TableScan.Selection<>() {
          @Override
          public @Nullable Row<T> select(TableRow write, String key) {
            return key.startsWith(prefix) && !write.isTombstone()
                ? decoder.rowOf(write, write.attributes())
                : null;
          }

          @Override
          public long sizeOf(Row<T> kept) {
            return kept.heapBytes();
          }
        },
        after.isEmpty() ? "" : after + '\0',
        limit);
  }

  /** Returns the first selected rows from a position on. */
  <R> CompletionStage<List<R>> scan(TableScan.Selection<R> selection, String first, int limit) {
    if (limit < 1) {
      throw new KaikuException.Misconfigured("limit", "the limit is " + limit, "use at least 1");
    }
    return ApiFutures.translated(
        fenced()
            .thenApplyAsync(
                done -> TableScan.list(client, name(), guard != null, selection, first, limit),
                ApiFutures::runCallback),
        cause -> failureOf("listing keys", cause));
  }

  Row<T> rowOf(TableRow row) {
    return decoder.rowOf(row, row.attributes());
  }

  /** Loads all rows into memory. The stage completes when the view is current. */
  public CompletionStage<TableView<T>> view() {
    return view("");
  }

  /**
   * Loads the rows whose keys begin with a prefix. The other rows take no memory, but are still
   * received.
   *
   * @return a stage that fails with {@link DurableException.Refused} if all views of this JVM would
   *     take more than half of its heap
   */
  public CompletionStage<TableView<T>> view(String prefix) {
    return view(prefix, ViewMemory.SHARED);
  }

  /**
   * Returns a view that has been closed before its load. It is for Kaiku's own modules, and is not
   * API.
   *
   * @hidden
   */
  @SuppressWarnings("InvalidBlockTag") // Javadoc allows the tag hidden on a method.
  public TableView<T> closedView() {
    var view = new TableView<>(this, decoder, client.follow(name()), "", ViewMemory.SHARED);
    view.close();
    return view;
  }

  CompletionStage<TableView<T>> view(String prefix, ViewMemory memory) {
    Objects.requireNonNull(prefix, "prefix");
    return ApiFutures.translated(
        CompletableFuture.completedFuture(name())
            .thenCompose(
                name ->
                    new TableView<>(this, decoder, client.follow(name), prefix, memory).start()),
        cause -> failureOf("loading a view", cause));
  }

  /**
   * Returns the recent changes of the table as the events of a topic, for subscriptions that must
   * handle each one. A deletion or an expiry is a {@linkplain Message#isTombstone tombstone}. The
   * keepers retain only the changes that a subscription still needs, so a replay lacks older rows.
   */
  public EventLog<T> log() {
    return topic;
  }

  private <R> CompletionStage<R> write(
      Meta meta, @Nullable T value, boolean isConditional, Function<Optional<Version>, R> convert) {
    if (guard != null && !guard.isLeased()) {
      return CompletableFuture.failedFuture(superseded());
    }
    return topic.write(
        value,
        guard == null ? meta : meta.header(Fence.HEADER, guard.fence().toString()),
        stored -> {
          Optional<Version> version = stored.version();
          if (version.isEmpty() && !isConditional) {
            throw superseded();
          }
          version.ifPresent(written -> client.onWritten(name(), meta.key(), written.value));
          return convert.apply(version);
        });
  }

  Meta metaOf(String key) {
    if (key.isEmpty()) {
      throw new KaikuException.Misconfigured("key", "the key is empty", "use 1 to 1,024 bytes");
    }
    return headers.isEmpty() ? Meta.key(key) : Meta.key(key).headers(headers);
  }

  private Meta metaOf(String key, String condition) {
    return metaOf(key).header(TableRules.CONDITION_HEADER, condition);
  }

  KaikuException failureOf(String operation, Throwable cause) {
    return cause instanceof DurableFailure failure
            && failure.kind() == DurableFailure.Kind.NOT_FOUND
        ? new DurableException.NoTopic(name())
        : topic.failureOf(operation, cause);
  }
}
