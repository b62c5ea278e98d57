package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.actor.PubSub.Sink;
import io.kaiku.gossipsub.actor.PubSub.TopicValidator;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.node.protocol.Registration;
import java.nio.charset.StandardCharsets;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * The desired state of each topic, as the application has set it: its configuration, validator and
 * subscribers. It outlives the router, to which {@link TopicReconciler} applies the changes.
 * Thread-safe.
 */
final class TopicTable {
  /** The most that the protobuf fields around a topic name add to a subscription, in bytes. */
  private static final int SUBSCRIPTION_OVERHEAD_BYTES = 10;

  private final GossipsubSettings settings;
  private final Runnable wakeRouter;
  private final Entry absent = new Entry();
  private final Map<String, Entry> entries = new ConcurrentHashMap<>();
  private final Set<String> changed = new LinkedHashSet<>();
  private BiConsumer<String, PlainInterest> observer = (topic, interest) -> {};
  private int joinedTopics;
  private long announcedBytes;
  private boolean completed;

  /** One topic. Any thread may read it; it is changed only under the lock of the table. */
  static final class Entry {
    final List<Sink> sinks = new CopyOnWriteArrayList<>();
    volatile @Nullable TopicConfig config;
    volatile @Nullable TopicValidator validator;

    /** Runs the validator. */
    volatile @Nullable EventValidation eventValidation;

    private int joins;

    /** Returns whether the topic has no subscriber allow-list, so it may be traced and listed. */
    boolean isPublic() {
      TopicConfig current = config;
      return current == null || current.access().subscribers() == null;
    }
  }

  /**
   * The state that the router should have for a topic.
   *
   * @param config null for the defaults
   */
  record Desired(@Nullable TopicConfig config, boolean joined) {
    static final Desired NONE = new Desired(null, false);
  }

  /**
   * Creates an empty table.
   *
   * @param wakeRouter called when {@link #pollChanged} has topics
   */
  TopicTable(GossipsubSettings settings, Runnable wakeRouter) {
    this.settings = settings;
    this.wakeRouter = wakeRouter;
  }

  /** Returns the entry of a topic, or an empty one if the topic is not in use. */
  Entry get(String topic) {
    return entries.getOrDefault(topic, absent);
  }

  synchronized Desired desired(String topic) {
    Entry entry = get(topic);
    boolean validated = entry.validator != null;
    TopicConfig config =
        entry.config == null && validated ? settings.router().topicDefaults() : entry.config;
    return new Desired(config == null ? null : config.withValidation(validated), entry.joins > 0);
  }

  synchronized List<String> names() {
    return List.copyOf(entries.keySet());
  }

  /** Returns the topics in use that have no subscriber allow-list. */
  synchronized List<String> publicNames() {
    return entries.keySet().stream().filter(topic -> get(topic).isPublic()).toList();
  }

  /** Returns the topics that have changed since the last call. */
  synchronized List<String> pollChanged() {
    List<String> names = List.copyOf(changed);
    changed.clear();
    return names;
  }

  /** Schedules a topic for reconciliation, and removes its entry if it is no longer in use. */
  synchronized void markChanged(String topic) {
    Entry entry = get(topic);
    if (entry.joins == 0 && entry.config == null && entry.validator == null) {
      entries.remove(topic);
    }
    changed.add(topic);
    wakeRouter.run();
  }

  synchronized void configure(String topic, TopicConfig config) {
    getOrCreate(topic).config = config;
    markChanged(topic);
  }

  synchronized void unconfigure(String topic) {
    Entry entry = get(topic);
    if (entry.config != null) {
      entry.config = null;
      markChanged(topic);
    }
  }

  synchronized Registration registerValidator(
      String topic, TopicValidator validator, EventValidation eventValidation) {
    Entry entry = getOrCreate(topic);
    if (entry.validator != null) {
      throw new TopicRejectedException(
          topic + " already has a validator", "close its registration before setting another");
    }
    entry.validator = validator;
    entry.eventValidation = eventValidation;
    return register(
        topic,
        () -> {
          entry.validator = null;
          entry.eventValidation = null;
        });
  }

  /** Joins a topic. The sink is in place before the router can see that the topic is joined. */
  synchronized Registration join(String topic, @Nullable Sink sink) {
    if (get(topic).joins == 0) {
      checkLimits(topic);
      account(topic, 1);
    }
    Entry entry = getOrCreate(topic);
    entry.joins++;
    if (sink != null) {
      entry.sinks.add(sink);
      observer.accept(topic, plainInterest(topic));
      if (completed) {
        sink.complete();
      }
    }
    return register(
        topic,
        () -> {
          if (--entry.joins == 0) {
            account(topic, -1);
          }
          entry.sinks.remove(sink);
          observer.accept(topic, plainInterest(topic));
        });
  }

  synchronized PlainInterest plainInterest(String topic) {
    List<Sink> sinks = get(topic).sinks;
    if (sinks.isEmpty()) {
      return PlainInterest.NONE;
    }
    long ignoring = sinks.stream().filter(Sink::ignoresPlainMessages).count();
    return ignoring == 0
        ? PlainInterest.WANTED
        : ignoring < sinks.size() ? PlainInterest.MIXED : PlainInterest.IGNORED;
  }

  synchronized void observe(BiConsumer<String, PlainInterest> observer) {
    this.observer = observer;
  }

  /** Completes all sinks, including those that join later. */
  synchronized void completeSinks() {
    completed = true;
    entries.values().forEach(entry -> entry.sinks.forEach(Sink::complete));
  }

  private Entry getOrCreate(String topic) {
    return entries.computeIfAbsent(topic, unused -> new Entry());
  }

  /**
   * Checks that another topic may be joined. The limits apply only to joined topics, because only
   * those are announced to remote peers.
   */
  private void checkLimits(String topic) {
    int maxTopics = settings.router().limits().peer().maxTopics();
    if (joinedTopics + slots(topic) > maxTopics) {
      throw new TopicRejectedException(
          maxTopics + " topics are in use, which is the most that remote peers record",
          "leave some, or" + " raise kaiku.gossipsub.limits.peer.max-topics at every peer");
    }
    long maxBytes = settings.maxAnnouncedBytes();
    if (announcedBytes + announcedBytes(topic) > maxBytes) {
      throw new TopicRejectedException(
          "the names of the joined topics exceed the "
              + maxBytes
              + " bytes that can be sent to a new peer",
          "choose shorter names, leave some topics,"
              + " or raise kaiku.gossipsub.limits.max-rpc-bytes at every peer");
    }
  }

  private void account(String topic, int sign) {
    joinedTopics += sign * slots(topic);
    announcedBytes += (long) sign * announcedBytes(topic);
  }

  private static int slots(String topic) {
    return topic.equals(PubSub.OVERLAY_TOPIC) ? 0 : 1;
  }

  private static int announcedBytes(String topic) {
    return SUBSCRIPTION_OVERHEAD_BYTES + topic.getBytes(StandardCharsets.UTF_8).length;
  }

  /** Marks a topic as changed, and returns a registration that undoes the change once. */
  private Registration register(String topic, Runnable undo) {
    markChanged(topic);
    AtomicBoolean open = new AtomicBoolean(true);
    return () -> {
      if (open.compareAndSet(true, false)) {
        synchronized (this) {
          undo.run();
          markChanged(topic);
        }
      }
    };
  }
}
