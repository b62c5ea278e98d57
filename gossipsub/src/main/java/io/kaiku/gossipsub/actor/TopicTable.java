package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.actor.PubSub.Sink;
import io.kaiku.gossipsub.actor.PubSub.TopicValidator;
import io.kaiku.gossipsub.actor.PubSub.Tracer;
import io.kaiku.gossipsub.core.GossipsubEvent.Delivered;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.protocol.Registration;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * What local users want of topics. It outlives the router, which is told the difference to what it
 * knows. Thread-safe, bounded.
 */
final class TopicTable {
  private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);

  /** What the fields around a topic's name take where it is announced, at most. */
  private static final int ANNOUNCED_BYTES = 10;

  private static final Tracer NOBODY =
      new Tracer() {
        @Override
        public boolean shouldTrace(String topic, boolean wished) {
          return false;
        }

        @Override
        public void onDelivered(Delivered message, boolean own, long missed) {}
      };

  volatile Tracer witness = NOBODY;

  private final GossipsubSettings settings;
  private final TopicConfig defaults;
  private final Executor executor;
  private final Runnable wake;
  private final Map<String, Entry> entries = new LinkedHashMap<>();
  private final Set<String> changed = new LinkedHashSet<>();

  /** Topics whose state somebody watches. */
  private final Set<String> watched = ConcurrentHashMap.newKeySet();

  private int joinedTopics;
  private long announcedBytes;
  private boolean complete;

  private static final class Entry {
    final List<Sink> sinks = new CopyOnWriteArrayList<>();

    final List<Watcher> watchers = new ArrayList<>(1);
    @Nullable TopicConfig config;
    @Nullable TopicValidator validator;
    int joins;
    TopicState state;

    Entry(TopicState state) {
      this.state = state;
    }

    /** Whether its subscribers are no secret. */
    boolean isOpen() {
      return config == null || config.access().subscribers() == null;
    }

    boolean isTracked() {
      return state.joined() || !watchers.isEmpty();
    }

    boolean isWanted() {
      return joins > 0 || config != null || validator != null || !watchers.isEmpty();
    }
  }

  /**
   * What the router should know of a topic.
   *
   * @param config null: the defaults
   */
  record Wanted(@Nullable TopicConfig config, boolean joined) {
    static final Wanted NOTHING = new Wanted(null, false);
  }

  /**
   * Nobody wants anything yet.
   *
   * @param wake called when the router should know something else than before
   */
  TopicTable(GossipsubSettings settings, Executor executor, Runnable wake) {
    this.settings = settings;
    this.defaults = settings.router().topicDefaults();
    this.executor = executor;
    this.wake = wake;
  }

  /** Topics that were changed since the last call. */
  synchronized List<String> takeChanged() {
    if (changed.isEmpty()) {
      return List.of();
    }
    List<String> names = new ArrayList<>(changed);
    changed.clear();
    return names;
  }

  /** All topics. */
  synchronized List<String> names() {
    return List.copyOf(entries.keySet());
  }

  synchronized Wanted wanted(String topic) {
    Entry entry = entries.get(topic);
    if (entry == null) {
      return Wanted.NOTHING;
    }
    boolean validated = entry.validator != null;
    TopicConfig config = entry.config == null && validated ? defaults : entry.config;
    return new Wanted(config == null ? null : config.withValidation(validated), entry.joins > 0);
  }

  synchronized void configure(String topic, TopicConfig config) {
    entry(topic).config = config;
    change(topic);
  }

  synchronized void unconfigure(String topic) {
    Entry entry = entries.get(topic);
    if (entry != null && entry.config != null) {
      entry.config = null;
      left(topic, entry);
    }
  }

  synchronized @Nullable TopicValidator validator(String topic) {
    Entry entry = entries.get(topic);
    return entry == null ? null : entry.validator;
  }

  synchronized Registration validate(String topic, TopicValidator validator) {
    Entry entry = entry(topic);
    if (entry.validator != null) {
      throw new IllegalStateException(
          topic + " has a validator: close its registration before another is set");
    }
    entry.validator = validator;
    change(topic);
    return once(
        () -> {
          entry.validator = null;
          left(topic, entry);
        });
  }

  /** Joins a topic for a sink, which is there before the router can see that it is joined. */
  synchronized Registration join(String topic, @Nullable Sink sink) {
    if (!wanted(topic).joined()) {
      reserveSlot(topic);
    }
    Entry entry = entry(topic);
    entry.joins++;
    change(topic);
    if (sink != null) {
      entry.sinks.add(sink);
      if (complete) {
        sink.complete();
      }
    }
    return once(
        () -> {
          if (--entry.joins == 0) {
            releaseSlot(topic);
          }
          entry.sinks.remove(sink);
          left(topic, entry);
        });
  }

  /** Hands a message to those who joined its topic; only in the actor of the router. */
  void deliver(Delivered delivered, boolean own, long nowMs, Counters counters) {
    Entry entry;
    synchronized (this) {
      entry = entries.get(delivered.message().topic());
    }
    long missed = 0;
    if (entry != null) {
      for (Sink sink : entry.sinks) {
        missed += sink.deliver(delivered, own, nowMs);
      }
    }
    if (missed > 0) {
      counters.count("subscriber.missed", missed);
    }
    if (entry == null || entry.isOpen()) {
      witness.onDelivered(delivered, own, missed);
    }
  }

  /** Reports dropped messages to the subscribers of a topic; only in the actor of the router. */
  void missed(String topic, long count, Counters counters) {
    for (Sink sink : sinksOf(topic)) {
      sink.missed(count);
      counters.count("subscriber.missed", count);
    }
  }

  /** Returns whether the application subscribes to a topic. */
  boolean hasSubscribers(String topic) {
    return !topic.equals(PubSub.OVERLAY_TOPIC) && !sinksOf(topic).isEmpty();
  }

  private synchronized List<Sink> sinksOf(String topic) {
    Entry entry = entries.get(topic);
    return entry == null ? List.of() : entry.sinks;
  }

  /** Whether the next message of ours in a topic is to be traced. */
  boolean traces(String topic, boolean wished) {
    Entry entry;
    synchronized (this) {
      entry = entries.get(topic);
    }
    return (entry == null || entry.isOpen()) && witness.shouldTrace(topic, wished);
  }

  /** Those that we joined, and that are no secret. */
  synchronized List<String> joined() {
    return entries.values().stream()
        .filter(entry -> entry.state.joined() && entry.isOpen())
        .map(entry -> entry.state.topic())
        .filter(topic -> !topic.equals(PubSub.OVERLAY_TOPIC))
        .toList();
  }

  /**
   * Returns the state of a topic that is joined or watched; null for others, which is not kept
   * current.
   */
  synchronized @Nullable TopicState tracked(String topic) {
    Entry entry = entries.get(topic);
    return entry != null && entry.isTracked() ? entry.state : null;
  }

  /** Watches the state of a topic, beginning with the present one. */
  synchronized Registration watch(TopicState current, Consumer<TopicState> observer) {
    String topic = current.topic();
    Entry entry = entry(topic);
    if (!entry.isTracked()) {
      entry.state = current;
    }
    Watcher watcher = new Watcher(observer, executor);
    entry.watchers.add(watcher);
    watched.add(topic);
    change(topic);
    watcher.tell(entry.state);
    return once(
        () -> {
          entry.watchers.remove(watcher);
          if (entry.watchers.isEmpty()) {
            watched.remove(topic);
          }
          left(topic, entry);
        });
  }

  /** Topics whose state somebody watches; a live view. */
  Set<String> watched() {
    return watched;
  }

  /** The router tells of a topic. */
  synchronized void told(TopicState state) {
    Entry entry = entries.get(state.topic());
    if (entry != null && !entry.state.equals(state)) {
      entry.state = state;
      entry.watchers.forEach(watcher -> watcher.tell(state));
    }
  }

  /** The router is gone, and with it what it knew. */
  synchronized void routerLost() {
    entries.forEach((topic, entry) -> told(TopicState.alone(topic)));
  }

  /** No more messages come; who subscribes later is told so at once. */
  synchronized void complete() {
    complete = true;
    entries.values().forEach(entry -> entry.sinks.forEach(Sink::complete));
  }

  private Entry entry(String topic) {
    return entries.computeIfAbsent(topic, first -> new Entry(TopicState.alone(topic)));
  }

  /** Only joined topics count towards the limits, because only they are announced to peers. */
  private void reserveSlot(String topic) {
    int most = settings.router().limits().peer().maxTopics();
    if (joinedTopics + slots(topic) > most) {
      throw new IllegalStateException(
          most
              + " topics are in use, and other peers need not know more of one: leave some, or"
              + " raise kaiku.gossipsub.limits.peer.max-topics at every peer");
    }
    long mostBytes = settings.maxAnnouncedBytes();
    if (announcedBytes + announcedBytes(topic) > mostBytes) {
      throw new IllegalStateException(
          "the names of all topics in use take more than "
              + mostBytes
              + " bytes, and every new peer is told them: choose shorter names, leave some topics,"
              + " or raise kaiku.gossipsub.limits.max-rpc-bytes at every peer");
    }
    joinedTopics += slots(topic);
    announcedBytes += announcedBytes(topic);
  }

  private void releaseSlot(String topic) {
    joinedTopics -= slots(topic);
    announcedBytes -= announcedBytes(topic);
  }

  private static int slots(String topic) {
    return topic.equals(PubSub.OVERLAY_TOPIC) ? 0 : 1;
  }

  private static int announcedBytes(String topic) {
    return ANNOUNCED_BYTES + topic.getBytes(StandardCharsets.UTF_8).length;
  }

  private void change(String topic) {
    changed.add(topic);
    wake.run();
  }

  private void left(String topic, Entry entry) {
    change(topic);
    if (!entry.isWanted()) {
      entries.remove(topic, entry);
    }
  }

  private Registration once(Runnable undo) {
    AtomicBoolean open = new AtomicBoolean(true);
    return () -> {
      if (open.compareAndSet(true, false)) {
        synchronized (this) {
          undo.run();
        }
      }
    };
  }

  /**
   * Tells one observer the state of a topic, on threads of its own and one state at a time; of
   * states that follow one another faster than it takes them, it is told the last. Thread-safe.
   */
  private static final class Watcher {
    private final Consumer<TopicState> observer;
    private final Executor executor;
    private final AtomicReference<@Nullable TopicState> latest = new AtomicReference<>();
    private final AtomicBoolean running = new AtomicBoolean();

    Watcher(Consumer<TopicState> observer, Executor executor) {
      this.observer = observer;
      this.executor = executor;
    }

    /** Tells it of a state; does not wait. */
    void tell(TopicState state) {
      latest.set(state);
      run();
    }

    private void run() {
      if (latest.get() != null && running.compareAndSet(false, true)) {
        executor.execute(this::drain);
      }
    }

    /** Each state gets a new thread, so that no thread state passes from one call to the next. */
    private void drain() {
      try {
        TopicState next = latest.getAndSet(null);
        if (next != null) {
          observe(next);
        }
      } finally {
        running.set(false);
      }
      run();
    }

    private void observe(TopicState state) {
      try {
        observer.accept(state);
      } catch (RuntimeException | Error thrown) {
        LOG.atWarn()
            .addKeyValue("topic", state.topic())
            .setCause(thrown)
            .log("an observer of the topic {} failed", state.topic());
      }
    }
  }
}
