package io.kaiku.natlab;

import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.natlab.SharedHistory.Entry;
import io.kaiku.natlab.SharedHistory.Kind;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.LogStatus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Start;
import io.kaiku.streams.bus.Stored;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.access.PeerAccess;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A keeper, publisher or consumer of {@link DurableCase}. It appends to the {@link SharedHistory},
 * and prints its state ten times a second. Except to manage a group, it uses only the public API.
 *
 * <p>The arguments are its {@link DurableNode}, its process number, the history, its data
 * directory, its settings and the size of an event. The commands are {@code rate N WITH_IDS},
 * {@code reset-pause}, {@code replay}, {@code give-up}, {@code found PEER…}, {@code prefer
 * [DATA_CENTRE]} and {@code stop}.
 */
public final class DurableProcess {
  static final List<String> KEYS = IntStream.range(0, 256).mapToObj(key -> "k" + key).toList();

  private static final long SECOND_NANOS = 1_000_000_000;

  /** One in this many events has an ID. It is prime, so that these have all keys. */
  private static final int ID_INTERVAL = 61;

  private final int process;
  private final int eventBytes;
  private final SharedHistory history;
  private final EventBus bus;
  private final DurableTopic<Bytes> topic;
  private final Map<String, Object> state = new ConcurrentHashMap<>();
  private final AtomicLong open = counter("open");
  private final AtomicLong acknowledged = counter("acknowledged");
  private final AtomicLong failed = counter("failed");
  private final AtomicLong handled = counter("handled");
  private final AtomicLong replayed = counter("replayed");
  private final AtomicLong replays = counter("replays");
  private final AtomicLong duplicates = counter("duplicates");
  private final AtomicLong plans = counter("plans");

  /** The longest time between two acknowledgements. */
  private final AtomicLong pauseMs = counter("pauseMs");

  private final AtomicLong acknowledgedNanos = counter("acknowledgedNanos");
  private volatile int requestedRate;
  private volatile boolean usesIds;

  // Guarded by this.
  private int rate;
  private int published;
  private long dueNanos;

  /** The consecutive events that the replay has not recorded yet. */
  private final AtomicReference<@Nullable Entry> run = new AtomicReference<>();

  private DurableProcess(
      DurableNode node, int process, Path file, Path data, String settings, int eventBytes)
      throws IOException {
    this.process = process;
    this.eventBytes = eventBytes;
    history = new SharedHistory(file);
    bus =
        EventBus.builder()
            .dataCentre(node.dataCentre())
            .listen("0.0.0.0:4001")
            .dataFolder(data)
            .config(settings)
            .startBlocking();
    topic = bus.topic(DurableCluster.TOPIC, Codec.bytes()).durable();
  }

  /** Runs until its input ends or it is stopped. */
  public static void main(String[] arguments) throws IOException {
    DurableNode node = DurableNode.valueOf(arguments[0]);
    var process =
        new DurableProcess(
            node,
            Integer.parseInt(arguments[1]),
            Path.of(arguments[2]),
            Path.of(arguments[3]),
            arguments[4],
            Integer.parseInt(arguments[5]));
    process.start(node);
    Lab.emit("ready", Map.of("pid", ProcessHandle.current().pid()));
    Lab.every(100, process::reportState);
    Lab.handleCommands(
        words -> {
          switch (words[0]) {
            case "rate" -> {
              process.usesIds = Boolean.parseBoolean(words[2]);
              process.requestedRate = Integer.parseInt(words[1]);
            }
            case "reset-pause" -> process.pauseMs.set(0);
            case "give-up" -> process.topic.giveUpUnavailable().toCompletableFuture().join();
            case "found" -> process.found(List.of(words).subList(1, words.length));
            case "prefer" -> process.prefer(words.length > 1 ? words[1] : "");
            case "replay" -> process.replay();
            default -> process.stop();
          }
        });
  }

  static String keyOf(int number) {
    return KEYS.get(number % KEYS.size());
  }

  private void start(DurableNode node) {
    // An ordinary topic, which a fault of the store must not affect.
    EventTopic<Bytes> live = bus.topic("live", Codec.bytes());
    if (DurableNode.KEEPERS.contains(node)) {
      AtomicLong received = counter("live");
      var unused = live.subscribe(event -> received.incrementAndGet());
    } else if (DurableNode.PUBLISHERS.contains(node)) {
      Lab.every(5, this::publishDueEvents);
      Lab.every(250, this::readStatus);
      Lab.every(
          500,
          () -> {
            var unused = live.publish(Bytes.EMPTY).exceptionally(failure -> null);
          });
    } else {
      var unused = topic.consumer("billing").start(this::handle);
    }
  }

  /** Publishes the events that are due. After a stall it makes up for at most a second. */
  private synchronized void publishDueEvents() {
    long nowNanos = System.nanoTime();
    dueNanos = rate == 0 ? nowNanos : Math.max(dueNanos, nowNanos - SECOND_NANOS);
    rate = requestedRate;
    state.put("rate", rate);
    for (; requestedRate > 0 && rate > 0 && dueNanos <= nowNanos; dueNanos += SECOND_NANOS / rate) {
      int number = ++published;
      long id = usesIds ? idOf(number, nowNanos) : 0;
      Meta meta = Meta.key(keyOf(number));
      history.append(new Entry(Kind.PUBLISHED, process, process, number, id));
      open.incrementAndGet();
      var unused =
          topic
              .publish(payloadOf(process, number), id == 0 ? meta : meta.eventId(Long.toString(id)))
              .whenComplete((stored, failure) -> onResult(number, stored, failure));
    }
  }

  /**
   * Returns an ID or 0. An ID names 50 ms on the clock that all processes share, either now or 10
   * or 20 s ago. It is thus repeated by both publishers, at once and across faults and restarts.
   */
  private static long idOf(int number, long nowNanos) {
    long ageNanos = (number / ID_INTERVAL % 3) * 10L * SECOND_NANOS;
    return number % ID_INTERVAL == 0 ? (nowNanos - ageNanos) / (SECOND_NANOS / 20) : 0;
  }

  private void onResult(int number, Stored stored, @Nullable Throwable failure) {
    if (failure == null) {
      Kind kind = stored.duplicate() ? Kind.DEDUPLICATED : Kind.ACKNOWLEDGED;
      history.append(new Entry(kind, process, process, number, stored.offset()));
      long nowNanos = System.nanoTime();
      long previousNanos = acknowledgedNanos.getAndSet(nowNanos);
      if (previousNanos != 0) {
        pauseMs.accumulateAndGet((nowNanos - previousNanos) / 1_000_000, Math::max);
      }
      duplicates.addAndGet(stored.duplicate() ? 1 : 0);
      acknowledged.incrementAndGet();
    } else {
      if (failure instanceof DurableException.NotStored) {
        history.append(new Entry(Kind.REFUSED, process, process, number, 0));
      }
      state.put("lastFailure", failure.toString());
      failed.incrementAndGet();
    }
    open.decrementAndGet();
  }

  private void handle(Message<Bytes> message) {
    if (message.offset() > 0) {
      history.append(entryOf(Kind.READ, message, message.offset()));
    }
    history.append(entryOf(Kind.HANDLED, message, message.token()));
    handled.incrementAndGet();
  }

  private void replay() {
    var unused =
        topic
            .replay(Start.beginning())
            .forEach(this::onReplayed)
            .whenComplete(
                (done, failure) -> {
                  recordRun(run.getAndSet(null));
                  // A keeper that is cut off delivers all that it holds, but cannot confirm the
                  // end.
                  if (failure == null || failure.toString().contains("its end is unconfirmed")) {
                    replays.incrementAndGet();
                  } else {
                    System.err.println("the replay has failed: " + failure);
                  }
                });
  }

  private void onReplayed(Message<Bytes> message) {
    Entry next = entryOf(Kind.REPLAYED, message, message.value().beInt(Integer.BYTES));
    Entry before = run.getAndSet(null);
    if (before != null
        && before.publisher() == next.publisher()
        && before.value() + 1 == next.number()) {
      run.set(new Entry(Kind.REPLAYED, process, next.publisher(), before.number(), next.number()));
    } else {
      recordRun(before);
      run.set(next);
    }
    replayed.incrementAndGet();
  }

  private void recordRun(@Nullable Entry entry) {
    if (entry != null) {
      history.append(entry);
    }
  }

  /** An event that has been altered gets the publisher 0, so that it counts as invented. */
  private Entry entryOf(Kind kind, Message<Bytes> message, long value) {
    int publisher = message.value().beInt(0);
    int number = message.value().beInt(Integer.BYTES) & Integer.MAX_VALUE;
    boolean isIntact =
        message.value().equals(payloadOf(publisher, number)) && message.key().equals(keyOf(number));
    return new Entry(kind, process, isIntact ? publisher : 0, number, value);
  }

  private Bytes payloadOf(int publisher, int number) {
    byte[] payload = new byte[eventBytes];
    new SplittableRandom(((long) publisher << 32) | number).nextBytes(payload);
    ByteBuffer.wrap(payload).putInt(publisher).putInt(number);
    return Bytes.wrap(payload);
  }

  private void found(List<String> ids) {
    var keepers = new TreeMap<PeerId, String>();
    for (int i = 0; i < ids.size(); i++) {
      try {
        keepers.put(PeerId.parse(ids.get(i)), DurableNode.KEEPERS.get(i).dataCentre());
      } catch (MalformedException e) {
        throw new IllegalArgumentException(e);
      }
    }
    reachPlan(
        catalogue ->
            catalogue.found(bus.peer().id(), new GroupPlan(keepers, ""), this::onProgress));
  }

  private void prefer(String dataCentre) {
    reachPlan(
        catalogue ->
            catalogue.changePlan(
                bus.peer().id(),
                plan -> new GroupPlan(plan.keepers(), dataCentre),
                this::onProgress));
  }

  private void reachPlan(Function<CatalogueClient, CompletionStage<?>> request) {
    var unused =
        request
            .apply(PeerAccess.durableOf(bus.peer()).module().catalogue())
            .whenComplete(
                (status, failure) -> {
                  onProgress(failure == null ? "" : failure.toString());
                  plans.addAndGet(failure == null ? 1 : 0);
                });
  }

  private void onProgress(String text) {
    state.put("progress", text);
  }

  private void readStatus() {
    long startNanos = System.nanoTime();
    Instant start = Instant.now();
    LogStatus status = topic.status().exceptionally(failure -> null).toCompletableFuture().join();
    if (status == null || status.subscriptions().isEmpty()) {
      return;
    }
    LogStatus.Subscription billing = status.subscriptions().getFirst();
    Map<String, Object> fields = new HashMap<>();
    fields.put("nanos", startNanos);
    fields.put("consumers", billing.consumers());
    fields.put("lag", billing.lag());
    fields.put("handledUntilMs", billing.oldest().orElse(start).toEpochMilli());
    for (LogStatus.Keeper keeper : status.keepers()) {
      fields.put(
          keeper.dataCentre(),
          Map.of(
              "problem", keeper.problem().orElse(""),
              "events", keeper.events(),
              "unavailable", keeper.unavailable(),
              "settled", keeper.upToDate() && keeper.behind() + keeper.underReplicated() == 0));
    }
    state.put("status", fields);
  }

  private void reportState() {
    state.put("clockMs", System.currentTimeMillis());
    state.put("maxHeap", Runtime.getRuntime().maxMemory());
    // In this order, a rate of 0 comes with the final number of open events.
    Map<String, Object> copy = new HashMap<>(state);
    copy.put("open", open.get());
    Lab.emit("state", copy);
  }

  private AtomicLong counter(String name) {
    var counter = new AtomicLong();
    state.put(name, counter);
    return counter;
  }

  private void stop() {
    requestedRate = 0;
    publishDueEvents();
    bus.close();
    reportState();
    System.exit(0);
  }
}
