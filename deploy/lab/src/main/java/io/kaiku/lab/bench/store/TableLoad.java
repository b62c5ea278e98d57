package io.kaiku.lab.bench.store;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.lab.bench.worker.WordReader;
import io.kaiku.lab.bench.worker.WorkerLoop;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/** The commands with which a worker measures tables. */
final class TableLoad {
  private static final String ROWS = "rows";
  private static final String PROBES = "probes";
  private static final int VALUE_BYTES = 200;
  private static final int BATCH = 512;
  private static final int OPEN_BATCHES = 32;
  private static final long TIMEOUT_S = 60;

  private final KeyValues tables;
  private final SplittableRandom random = new SplittableRandom(1);
  private final Semaphore changes = new Semaphore(0);
  private boolean isWatching;
  private long writes;

  /** One timed operation. */
  private interface Probe {
    void run() throws Exception;
  }

  TableLoad(KeyValues tables) throws Exception {
    this.tables = tables;
    tables.create(ROWS);
    tables.create(PROBES);
  }

  void execute(String command, WordReader words, JsonFields response) throws Exception {
    long startNanos = System.nanoTime();
    switch (command) {
      case "write" -> response.put("writes", write(words.number(), words.number(), words.number()));
      case "load" -> response.put("keys", tables.load(ROWS));
      case "get" -> {
        long keys = words.number();
        response.put("eachNanos", time(() -> get(keys), words.number()));
      }
      case "change" -> response.put("eachNanos", time(this::change, words.number()));
      default -> throw WorkerLoop.unknown(command);
    }
    response.put("nanos", System.nanoTime() - startNanos);
  }

  /** Writes the keys in turn, until both a total and a time are reached. Returns the new writes. */
  private long write(long keys, long minTotal, long minSeconds) throws Exception {
    long before = writes;
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(minSeconds);
    Deque<CompletableFuture<?>> open = new ArrayDeque<>();
    while (writes < minTotal || System.nanoTime() - endNanos < 0) {
      List<String> names =
          LongStream.range(writes, writes + BATCH).mapToObj(n -> keyOf(n % keys)).toList();
      writes += BATCH;
      open.add(
          tables
              .put(ROWS, names, Stream.generate(this::value).limit(BATCH).toList())
              .toCompletableFuture());
      if (open.size() == OPEN_BATCHES) {
        open.remove().get(TIMEOUT_S, TimeUnit.SECONDS);
      }
    }
    CompletableFuture.allOf(open.toArray(CompletableFuture<?>[]::new))
        .get(TIMEOUT_S, TimeUnit.SECONDS);
    return writes - before;
  }

  private static String keyOf(long number) {
    return "key" + number;
  }

  private byte[] value() {
    byte[] value = new byte[VALUE_BYTES];
    random.nextBytes(value);
    return value;
  }

  private void get(long keys) throws Exception {
    if (tables.get(ROWS, keyOf(random.nextLong(keys))) != VALUE_BYTES) {
      throw new IllegalStateException("a key has another value than was written");
    }
  }

  private void change() throws Exception {
    if (!isWatching) {
      isWatching = true;
      tables.watch(PROBES, changes::release);
    }
    var unused = tables.put(PROBES, List.of("probe"), List.of(value()));
    if (!changes.tryAcquire(TIMEOUT_S, TimeUnit.SECONDS)) {
      throw new IllegalStateException("a change has not reached the view");
    }
  }

  /** Runs one operation after another, and returns their durations. */
  private static List<Long> time(Probe probe, long seconds) throws Exception {
    List<Long> nanos = new ArrayList<>();
    long endNanos = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds);
    do {
      long startNanos = System.nanoTime();
      probe.run();
      nanos.add(System.nanoTime() - startNanos);
    } while (System.nanoTime() - endNanos < 0);
    return nanos;
  }
}
