package io.kaiku.natlab;

import io.kaiku.harness.HistoryFile;
import io.kaiku.kernel.error.Causes;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.Timers;
import io.kaiku.streams.cluster.Owner;
import io.kaiku.streams.cluster.Replicas;
import io.kaiku.streams.cluster.Scope;
import io.kaiku.streams.cluster.Term;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RpcService;
import io.kaiku.streams.rpc.ServiceRules;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.lang.management.MemoryMXBean;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * A replica or the caller of {@link OwnersCase}. It records what it does for {@link OwnersHistory}.
 */
public final class OwnersService implements Workload {
  static final String STATE = "state";
  static final String TIMERS = "timers";
  static final int KEYS = 16;

  private static final String SERVICE = "echo.counter";
  private static final Scope SCOPE = Scope.decidedIn("eu");
  private static final int WINDOW = 256;

  private final Worker worker;
  private final EventBus bus;
  private final HistoryFile.Writer history;
  private final Table<String> state;
  private final Timers<String> timers;
  private final Function<String, Counter> counters;
  private final List<Owner> owners = new CopyOnWriteArrayList<>();
  private final List<Long> delaysMs = Collections.synchronizedList(new ArrayList<>());
  private final AtomicLong entities = new AtomicLong();
  private final AtomicLong numbers = new AtomicLong();
  private volatile @Nullable Term latestTerm;
  private volatile boolean isCalling = true;

  /** The interface of an entity. */
  @RpcService(name = SERVICE)
  public interface Counter {
    /** Counts a call. The number 0 only activates the entity. */
    void add(long number);
  }

  private OwnersService(Worker worker, BusSetup setup) throws IOException {
    this.worker = worker;
    history = new HistoryFile.Writer(worker.historyFile());
    bus = setup.start();
    state = bus.table(STATE, Codec.utf8());
    timers = bus.timers(TIMERS, Codec.utf8());
    counters = bus.rpc().clientByKey(Counter.class);
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    Worker.run(arguments, BusSetup.class, OwnersService::new);
  }

  @Override
  public void execute(String command, List<String> arguments) throws Exception {
    switch (command) {
      case "own" -> own();
      case "call" -> startCalls();
      case "rest" -> isCalling = false;
      case "write-late" -> writeLate();
      case "activate" ->
          repeat(
              arguments,
              i ->
                  CompletableFuture.runAsync(
                      () -> counters.apply("customer-" + i).add(0), Thread::startVirtualThread));
      case "wait" ->
          repeat(arguments, i -> timers.schedule("waiting-" + i, Duration.ofDays(1), ""));
      case "due" ->
          repeat(
              arguments,
              i ->
                  timers.schedule(
                      "due-" + numbers.incrementAndGet(), Duration.ofMillis(2_000 + 5L * i), ""));
      case "measure" -> measure();
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  private void own() {
    worker.put("entities", entities);
    owners.add(bus.lead("service.report", SCOPE, this::lead));
    owners.add(
        bus.rpc()
            .service(
                Counter.class,
                ServiceRules.open().withScope(SCOPE).withIdleTimeout(Duration.ofMinutes(10)))
            .serveByKey(Entity::new));
    owners.add(
        timers.onDue(
            timer -> {
              long delayMs = System.currentTimeMillis() - timer.dueAt().toEpochMilli();
              delaysMs.add(delayMs);
              record("fired", timer.id(), timer.dueAt().toEpochMilli(), delayMs);
            }));
    owners.forEach(owner -> owner.ready().toCompletableFuture().join());
  }

  private void lead(Term term) {
    latestTerm = term;
    do {
      record("worked", "leader", term.token(), 0);
    } while (!term.awaitEnd(Duration.ofMillis(50)));
  }

  /** Keeps its count in memory, so a second object of its key would repeat a count. */
  private final class Entity implements Counter, AutoCloseable {
    private final String key;
    private final Term term;
    private long count = -1;

    Entity(String key, Term term) {
      this.key = key;
      this.term = term;
      entities.incrementAndGet();
    }

    @Override
    public void add(long number) {
      if (number == 0) {
        return;
      }
      record("worked", key, term.token(), number);
      Table<String> guarded = state.guardedBy(term);
      if (count < 0) {
        count =
            guarded
                .get(key)
                .toCompletableFuture()
                .join()
                .map(row -> Long.parseLong(row.value()))
                .orElse(0L);
      }
      guarded.put(key, Long.toString(++count)).toCompletableFuture().join();
      record("counted", key, count, 0);
    }

    @Override
    public void close() {
      entities.decrementAndGet();
    }
  }

  private void writeLate() {
    worker.put(
        "lateWrite",
        state
            .guardedBy(Objects.requireNonNull(latestTerm))
            .put("leader", "late")
            .handle((version, failure) -> failure == null ? "stored" : Causes.describe(failure))
            .toCompletableFuture()
            .join());
  }

  private void startCalls() {
    Replicas replicas = bus.replicas(SERVICE);
    worker.every(20, () -> worker.put("reachable", replicas.reachable().size()));
    var unused = timers.repeat("periodic", Duration.ofMillis(500), "").toCompletableFuture().join();
    for (int key = 0; key < KEYS; key++) {
      String name = "key-" + key;
      worker.every(200, () -> call(name));
    }
    worker.every(
        100,
        () -> {
          if (isCalling) {
            String id = "timer-" + numbers.incrementAndGet();
            timers.schedule(id, Duration.ofSeconds(1), "").toCompletableFuture().join();
            record("scheduled", id, 0, 0);
          }
        });
  }

  private void call(String key) {
    if (isCalling) {
      long number = numbers.incrementAndGet();
      try {
        counters.apply(key).add(number);
        record("answered", key, number, 0);
      } catch (CallException e) {
        System.err.println("the call " + number + " has failed: " + Causes.describe(e));
        record(e.mayHaveRun() ? "unknown" : "refused", key, number, 0);
      }
    }
  }

  private void repeat(List<String> count, IntFunction<CompletionStage<?>> operation)
      throws InterruptedException {
    var window = new Semaphore(WINDOW);
    for (int i = 0; i < Integer.parseInt(count.getFirst()); i++) {
      window.acquire();
      var unused =
          operation
              .apply(i)
              .whenComplete(
                  (result, failure) -> {
                    Optional.ofNullable(failure).ifPresent(worker::fail);
                    window.release();
                  });
    }
    window.acquire(WINDOW);
  }

  private void measure() {
    MemoryMXBean memory = ManagementFactory.getMemoryMXBean();
    memory.gc();
    worker.put("heapMiB", memory.getHeapMemoryUsage().getUsed() >> 20);
    List<Long> sorted = List.copyOf(delaysMs).stream().sorted().toList();
    worker.put("p99Ms", sorted.isEmpty() ? 0 : sorted.get(sorted.size() * 99 / 100));
    delaysMs.clear();
  }

  private void record(String kind, String subject, long first, long second) {
    history.append(String.join(" ", kind, worker.name, subject, "" + first, "" + second));
  }

  @Override
  public void updateState() {
    worker.put("fired", delaysMs.size());
    if (owners.size() > 1) {
      worker.put("leads", owners.getFirst().terms().size());
      worker.put("buckets", owners.get(1).terms().size());
    }
  }

  @Override
  public void stop() {
    bus.close();
  }
}
