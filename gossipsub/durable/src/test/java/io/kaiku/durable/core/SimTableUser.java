package io.kaiku.durable.core;

import static io.kaiku.simkit.LinearizabilityChecker.ABSENT;
import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.durable.core.client.RequestEvent;
import io.kaiku.durable.core.client.RowReader;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.consume.TableFollower;
import io.kaiku.durable.core.publish.DurablePublisher;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.rpc.KeptBatch;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.simkit.LinearizabilityChecker;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** A service that reads and writes a table, and has a view of it. Each part is a process. */
final class SimTableUser {

  final Writer writer;
  final Reader reader;
  final View view;

  private final History history;

  private final DurableWorld world;
  private int reported;

  /** The row that it has last read of each key. */
  private final Map<String, TableRow> known = new HashMap<>();

  int valueBytes = 2_000;
  int conflicts;
  final List<String> failures = new ArrayList<>();

  /** What all users of a table have done. */
  static final class History {
    final LinearizabilityChecker checker = new LinearizabilityChecker();
    final List<Write> writes = new ArrayList<>();

    /** Orders the steps of one millisecond. */
    long time;
  }

  static final class Write {
    final String key;
    final String value;
    final LinearizabilityChecker.Operation operation;
    final @Nullable TableRow readBefore;
    @Nullable EventVersion version;
    boolean isDecided;
    Runnable onStored = () -> {};

    Write(
        String key,
        String value,
        LinearizabilityChecker.Operation operation,
        @Nullable TableRow readBefore) {
      this.key = key;
      this.value = value;
      this.operation = operation;
      this.readBefore = readBefore;
    }
  }

  SimTableUser(DurableWorld world, String site, History history) {
    this.world = world;
    this.history = history;
    writer = new Writer(site);
    writer.start();
    reader = new Reader(site);
    reader.start();
    view = new View(site);
    view.start();
  }

  static String valueOf(@Nullable TableRow row) {
    return row == null ? ABSENT : row.entry().payload().utf8().strip();
  }

  Write put(String key) {
    return write(key, false, false);
  }

  Write delete(String key) {
    return write(key, true, false);
  }

  /**
   * Writes a key, if {@code isConditional} on condition that it is as this user has last read it.
   */
  Write write(String key, boolean deletes, boolean isConditional) {
    return write(key, deletes, isConditional, Map.of());
  }

  Write write(String key, boolean deletes, boolean isConditional, Map<String, String> further) {
    String value = deletes ? ABSENT : "v" + history.writes.size();
    TableRow before = known.get(key);
    Map<String, String> headers = new LinkedHashMap<>(further);
    if (deletes) {
      headers.put(TopicSpec.TOMBSTONE_HEADER, "true");
    }
    if (isConditional) {
      headers.put(
          TableRules.CONDITION_HEADER,
          before == null ? TableRules.ABSENT : before.version().toString());
    }
    var write =
        new Write(
            key,
            value,
            history.checker.write(
                key, isConditional ? valueOf(before) : null, value, ++history.time),
            before);
    history.writes.add(write);
    var entry =
        new Batch.Entry(
            new EventAttributes(key, "", headers).encode(),
            deletes ? Bytes.EMPTY : Bytes.utf8(value + " ".repeat(valueBytes)));
    if (writer.isAlive()) {
      writer.open.add(write);
      writer.command(
          new DurablePublisher.Publish(
              history.writes.size() - 1,
              List.of(entry),
              new BitSet(),
              BitSet.valueOf(new long[] {1}),
              Batch.MAX_BYTES));
    }
    return write;
  }

  void get(String key) {
    get(key, null);
  }

  void get(String key, @Nullable EventVersion after) {
    if (reader.isAlive()) {
      long token = ++history.time;
      reader.open.put(token, Map.entry(key, history.checker.read(key, token)));
      reader.command(new RowReader.Get(token, key, after));
    }
  }

  /** Waits for all results, and returns whether there has been no failure since the last call. */
  boolean await() {
    world.runUntil(
        "all operations have a result", () -> writer.open.isEmpty() && reader.open.isEmpty());
    boolean isClean = failures.size() == reported;
    reported = failures.size();
    return isClean;
  }

  /** Reads some keys until that succeeds, and returns the values of those that have one. */
  Map<String, String> read(Collection<String> keys) {
    await();
    world.runUntil(
        "the keys are read",
        () -> {
          keys.forEach(this::get);
          return await();
        });
    Map<String, String> values = new TreeMap<>();
    keys.stream()
        .filter(key -> known.get(key) != null)
        .forEach(key -> values.put(key, valueOf(known.get(key))));
    return values;
  }

  final class Writer
      extends SimProcess<DurablePublisher.Command, DurablePublisher.Timer, DurablePublisher.Event> {
    final Set<Write> open = new HashSet<>();

    Writer(String site) {
      super(SimTableUser.this.world, site);
    }

    @Override
    Machine<DurablePublisher.Command, Envelope, DurablePublisher.Timer, DurablePublisher.Event>
        create(RandomGenerator random) {
      open.clear();
      return onTopic(new DurablePublisher(config(), author(), null, null, random));
    }

    @Override
    DurablePublisher.Command startCommand() {
      return new DurablePublisher.Start();
    }

    @Override
    void onEvent(DurablePublisher.Event event) {
      switch (event) {
        case DurablePublisher.Stored stored -> {
          int index = stored.batch().count() - stored.tokens().size();
          for (long token : stored.tokens()) {
            onStored(close(token), stored.receipt(), index++);
          }
        }
        case DurablePublisher.NotStored refused ->
            refused.tokens().forEach(token -> onNotStored(token, refused.cause()));
        case DurablePublisher.Unfit unfit -> onNotStored(unfit.token(), unfit.refusal().text());
        case DurablePublisher.OutcomeUnknown unknown -> {
          unknown.tokens().forEach(this::close);
          failures.add("unknown: " + unknown.cause());
        }
        default -> {}
      }
    }

    private void onStored(Write write, Receipt receipt, int index) {
      write.isDecided = true;
      write.operation.onWritten(!receipt.isDuplicate(index), ++history.time);
      if (receipt.isDuplicate(index)) {
        conflicts++;
      } else {
        write.version = receipt.version().plus(index);
      }
      write.onStored.run();
    }

    private void onNotStored(long token, String cause) {
      Write write = close(token);
      write.isDecided = true;
      write.operation.onNotStored();
      failures.add(cause);
    }

    private Write close(long token) {
      Write write = history.writes.get((int) token);
      assertThat(open.remove(write)).as("a write has one result").isTrue();
      return write;
    }
  }

  final class Reader extends SimProcess<RowReader.Get, RowReader.Timer, RowReader.Event> {
    final Map<Long, Map.Entry<String, LinearizabilityChecker.Operation>> open = new HashMap<>();
    DurableMessage.@Nullable TableExtent extent;

    /** What receives the result of some reads, by their tokens. A failure is null. */
    final Map<Long, Consumer<DurableMessage.@Nullable FoundRow>> observers = new HashMap<>();

    Reader(String site) {
      super(SimTableUser.this.world, site);
    }

    @Override
    Machine<RowReader.Get, Envelope, RowReader.Timer, RowReader.Event> create(
        RandomGenerator random) {
      open.clear();
      return onTopic(new RowReader(config(), false));
    }

    @Override
    RowReader.Get startCommand() {
      return new RowReader.Get(++history.time, "", null);
    }

    @Override
    void onEvent(RowReader.Event event) {
      if (event instanceof RowReader.Result(long token, var result) && open.containsKey(token)) {
        var read = open.remove(token);
        if (result instanceof RequestEvent.Done<DurableMessage.FoundRow>(var found)) {
          read.getValue().onRead(valueOf(found.row()), ++history.time);
          known.put(read.getKey(), found.row());
          extent = found.table();
        } else {
          failures.add(((RequestEvent.Failed<?>) result).cause());
        }
        Optional.ofNullable(observers.remove(token))
            .ifPresent(
                observer ->
                    observer.accept(
                        result instanceof RequestEvent.Done<DurableMessage.FoundRow>(var found)
                            ? found
                            : null));
      }
    }
  }

  final class View extends SimProcess<Replay.Demand, Tick, TableFollower.Event> {
    Map<String, TableRow> rows = new TreeMap<>();
    boolean isCurrent;
    int loads;
    long receivedBytes;
    String problem = "";
    Consumer<TableRow> onRow = row -> {};
    private @Nullable Map<String, TableRow> loading;

    View(String site) {
      super(SimTableUser.this.world, site);
    }

    @Override
    Machine<Replay.Demand, Envelope, Tick, TableFollower.Event> create(RandomGenerator random) {
      isCurrent = false;
      return onTopic(new TableFollower(config(), false));
    }

    @Override
    Replay.Demand startCommand() {
      return new Replay.Demand(Long.MAX_VALUE);
    }

    @Override
    void onEvent(TableFollower.Event event) {
      switch (event) {
        case TableFollower.Loading begun -> {
          loading = new TreeMap<>();
          isCurrent = false;
          loads++;
        }
        case TableFollower.Rows(KeptBatch record, int from) -> {
          receivedBytes += record.size();
          IntStream.range(from, record.count())
              .filter(record::setsRow)
              .mapToObj(TableRow.readerOf(record))
              .forEach(this::apply);
        }
        case TableFollower.Current() -> {
          rows = loading == null ? rows : loading;
          loading = null;
          isCurrent = true;
        }
        case TableFollower.CutOff(String cause) -> {
          isCurrent = false;
          problem = cause;
        }
        case TableFollower.Failed failed -> {
          problem = failed.cause();
          later(
              1_000,
              () -> {
                kill();
                start();
              });
        }
      }
    }

    private void apply(TableRow row) {
      onRow.accept(row);
      (loading == null ? rows : loading)
          .compute(
              row.attributes().key(),
              (key, before) -> {
                if (before != null) {
                  assertThat(row.version())
                      .as("the version of %s", key)
                      .isGreaterThanOrEqualTo(before.version());
                }
                return row.isTombstone() ? null : row;
              });
    }

    Map<String, String> values() {
      Map<String, String> values = new TreeMap<>();
      rows.forEach((key, row) -> values.put(key, valueOf(row)));
      return values;
    }

    void awaitValues(Map<String, String> expected) {
      world.net.runUntil(() -> isCurrent && values().equals(expected), 60_000);
      assertThat(values())
          .as("the view in %s, with the problem '%s'", dataCentre, problem)
          .isEqualTo(expected);
      assertThat(isCurrent).as(problem).isTrue();
    }
  }
}
