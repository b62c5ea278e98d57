package io.kaiku.natlab;

import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.lab.faults.BusSetup;
import io.kaiku.lab.faults.Worker;
import io.kaiku.lab.faults.Workload;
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
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The workload of a keeper, publisher or consumer of {@link DurableCase}. It appends to the {@link
 * SharedHistory}. Except to manage a group, it uses only the public API.
 */
public final class DurableProcess implements Workload {
  static final List<String> KEYS = IntStream.range(0, 256).mapToObj(key -> "k" + key).toList();

  private static final long SECOND_NANOS = 1_000_000_000;

  /** One in this many events has an ID. It is prime, so that these have all keys. */
  private static final int ID_INTERVAL = 61;

  private static final int FILL_EVENT_BYTES = 256 << 10;
  private static final int FILL_WINDOW = 8;

  private final Worker worker;
  private final int process;
  private final int eventBytes;
  private final SharedHistory history;
  private final EventBus bus;
  private final DurableTopic<Bytes> topic;
  private final EventPacer pacer = new EventPacer(1, one -> publish());
  private final AtomicLong open;
  private final AtomicLong acknowledged;
  private final AtomicLong failed;
  private final AtomicLong handled;
  private final AtomicLong replayed;
  private final AtomicLong replays;
  private final AtomicLong duplicates;

  /** The longest time between two acknowledgements. */
  private final AtomicLong pauseMs;

  private final AtomicLong acknowledgedNanos;
  private volatile boolean usesIds;
  private int published;

  /** The consecutive events that the replay has not recorded yet. */
  private final AtomicReference<@Nullable Entry> run = new AtomicReference<>();

  record Setup(BusSetup bus, DurableNode node, int eventBytes) {}

  private DurableProcess(Worker worker, Setup setup) throws IOException {
    this.worker = worker;
    process = worker.number;
    eventBytes = setup.eventBytes;
    open = worker.counter("open");
    acknowledged = worker.counter("acknowledged");
    failed = worker.counter("failed");
    handled = worker.counter("handled");
    replayed = worker.counter("replayed");
    replays = worker.counter("replays");
    duplicates = worker.counter("duplicates");
    pauseMs = worker.counter("pauseMs");
    acknowledgedNanos = worker.counter("acknowledgedNanos");
    history = new SharedHistory(worker.historyFile());
    bus = setup.bus.start();
    topic = bus.topic(DurableCluster.TOPIC, Codec.bytes()).durable();
    start(setup.node);
  }

  /** Runs until its input ends. */
  public static void main(String[] arguments) {
    Worker.run(arguments, Setup.class, DurableProcess::new);
  }

  @Override
  public void execute(String command, List<String> arguments) throws MalformedException {
    switch (command) {
      case "rate" -> {
        usesIds = Boolean.parseBoolean(arguments.get(1));
        pacer.setRate(Integer.parseInt(arguments.get(0)));
      }
      case "reset-pause" -> pauseMs.set(0);
      case "give-up" -> topic.giveUpUnavailable().toCompletableFuture().join();

      case "prefer" ->
          changePlan(plan -> new GroupPlan(plan.keepers(), String.join("", arguments)));
      case "members" -> setMembers(arguments);
      case "fill" -> fill(arguments.getFirst());
      case "delete" -> bus.catalogue().delete(arguments.getFirst()).toCompletableFuture().join();
      case "replay" -> replay();
      default -> throw new IllegalArgumentException("unknown command " + command);
    }
  }

  @Override
  public void updateState() {
    worker.put("clockMs", System.currentTimeMillis());
    worker.put("maxHeap", Runtime.getRuntime().maxMemory());
  }

  @Override
  public void stop() {
    pacer.setRate(0);
    bus.close();
  }

  static String keyOf(int number) {
    return KEYS.get(number % KEYS.size());
  }

  private void start(DurableNode node) {
    // An ordinary topic, which a fault of the store must not affect.
    EventTopic<Bytes> live = bus.topic("live", Codec.bytes());
    if (node.isKeeper()) {
      AtomicLong received = worker.counter("live");
      var unused = live.subscribe(event -> received.incrementAndGet());
    } else if (DurableNode.PUBLISHERS.contains(node)) {
      worker.every(5, pacer::publishDueEvents);
      worker.every(250, this::readStatus);
      worker.every(
          500,
          () -> {
            var unused = live.publish(Bytes.EMPTY).exceptionally(failure -> null);
          });
    } else {
      var unused = topic.consumer("billing").start(this::handle);
    }
  }

  /** Publishes the next event. Only the pacer calls it. */
  private void publish() {
    int number = ++published;
    long id = usesIds ? idOf(number, System.nanoTime()) : 0;
    Meta meta = Meta.key(keyOf(number));
    Bytes payload = new NumberedPayload(process, number).encode(eventBytes);
    history.append(new Entry(Kind.PUBLISHED, process, process, number, id));
    open.incrementAndGet();
    var unused =
        topic
            .publish(payload, id == 0 ? meta : meta.eventId(Long.toString(id)))
            .whenComplete((stored, failure) -> onResult(number, stored, failure));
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
      worker.put("lastFailure", failure.toString());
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
    var payload = NumberedPayload.decode(message.value(), eventBytes);
    int publisher = message.key().equals(keyOf(payload.number())) ? payload.publisher() : 0;
    return new Entry(kind, process, publisher, payload.number(), value);
  }

  /** Creates a topic, and publishes large events to it until one fails. */
  private void fill(String name) {
    bus.catalogue().declare(TopicDefinition.of(name)).toCompletableFuture().join();
    DurableTopic<Bytes> filled = bus.topic(name, Codec.bytes()).durable();
    try {
      for (int number = 0; ; ) {
        var window = new CompletableFuture<?>[FILL_WINDOW];
        for (int i = 0; i < window.length; i++) {
          Bytes payload = new NumberedPayload(process, ++number).encode(FILL_EVENT_BYTES);
          window[i] = filled.publish(payload).toCompletableFuture();
        }
        CompletableFuture.allOf(window).join();
      }
    } catch (CompletionException e) {
      worker.put("lastFailure", e.toString());
    }
  }

  /**
   * Has the group reach the members {@code [DATA_CENTRE PEER]…}, and founds it if there is none.
   */
  private void setMembers(List<String> arguments) throws MalformedException {
    var members = new TreeMap<PeerId, String>();
    for (int i = 0; i < arguments.size(); i += 2) {
      members.put(PeerId.parse(arguments.get(i + 1)), arguments.get(i));
    }
    var wanted = new GroupPlan(members, "");
    if (catalogue().status(bus.peer().id()).join().id().isEmpty()) {
      catalogue().found(bus.peer().id(), wanted, this::onProgress).join();
    } else {
      changePlan(plan -> wanted);
    }
  }

  private void changePlan(UnaryOperator<GroupPlan> change) {
    catalogue().changePlan(bus.peer().id(), change, this::onProgress).join();
  }

  private CatalogueClient catalogue() {
    return bus.peer().runtime().durableModule().catalogue();
  }

  private void onProgress(String text) {
    worker.put("progress", text);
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
    worker.put("status", fields);
  }
}
