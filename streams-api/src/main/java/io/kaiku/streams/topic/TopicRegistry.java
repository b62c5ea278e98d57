package io.kaiku.streams.topic;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.StreamsConfig.Profile;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.SequencedSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Decides how long a peer retains a topic, and keeps its rules applied for that long. Thread-safe.
 *
 * <p>A topic is in use while it has a subscription, a registration or an incomplete publish. When
 * its last use ends it is released at once, unless it has rules or was published to. Those topics,
 * and topics that were only looked up, stay in one of two LRU sets of {@code max-topics} entries
 * each: with rules or without, so that no number of plain topics displaces any rules. A {@link
 * Topic} object stays valid after its release: its next use registers it, and its rules, again. A
 * topic with access lists is never released.
 */
final class TopicRegistry {

  private final PubSub pubSub;
  private final Map<String, Profile> profiles;
  private final BiConsumer<String, @Nullable TopicAccess> onRules;
  private final int maxIdle;
  private final Map<String, Entry> entries = new HashMap<>();
  private final SequencedSet<Entry> idlePlain = new LinkedHashSet<>();
  private final SequencedSet<Entry> idleWithRules = new LinkedHashSet<>();

  private static final class Entry {
    Topic topic;
    Registration validator;
    int uses;
    boolean published;

    Entry(Topic topic, Registration validator) {
      this.topic = topic;
      this.validator = validator;
    }
  }

  TopicRegistry(
      PubSub pubSub,
      Map<String, Profile> profiles,
      BiConsumer<String, @Nullable TopicAccess> onRules) {
    this.onRules = onRules;
    this.pubSub = pubSub;
    this.profiles = profiles;
    this.maxIdle = pubSub.settings().router().limits().peer().maxTopics();
  }

  /**
   * Returns the registered topic of that name, which is {@code candidate} if there was none.
   *
   * @throws KaikuException.TopicRefused if the two have different rules
   */
  synchronized Topic register(Topic candidate) {
    Entry entry = entryOf(candidate);
    if (entry.uses == 0) {
      retain(entry);
    }
    return entry.topic;
  }

  /** Registers a topic and keeps it in use until the returned registration is closed. */
  synchronized Registration use(Topic topic, boolean publishing) {
    Entry entry = entryOf(topic);
    entry.published |= publishing;
    if (entry.uses++ == 0) {
      idleSetOf(entry).remove(entry);
    }
    AtomicBoolean open = new AtomicBoolean(true);
    return () -> {
      if (open.getAndSet(false)) {
        endUse(entry);
      }
    };
  }

  synchronized List<Topic> all() {
    return entries.values().stream().map(entry -> entry.topic).toList();
  }

  private synchronized void endUse(Entry entry) {
    if (--entry.uses > 0) {
      return;
    }
    if (entry.published || entry.topic.rules() != null) {
      retain(entry);
    } else {
      release(entry);
    }
  }

  private Entry entryOf(Topic topic) {
    Entry entry = entries.get(topic.name());
    if (entry == null) {
      entry = new Entry(topic.withoutView(), apply(topic));
      entries.put(topic.name(), entry);
      return entry;
    }
    TopicRules wanted = topic.rules();
    TopicRules known = entry.topic.rules();
    if (wanted == null || wanted == known) {
      return entry;
    }
    if (known == null) {
      entry.validator = apply(topic);
      entry.topic = topic.withoutView();
      idlePlain.remove(entry);
    } else if (!known.isSameAs(wanted)) {
      throw new KaikuException.TopicRefused(
          topic.name(), "it already has different rules", "pass the same TopicRules, or none");
    }
    return entry;
  }

  private SequencedSet<Entry> idleSetOf(Entry entry) {
    return entry.topic.rules() == null ? idlePlain : idleWithRules;
  }

  private void retain(Entry entry) {
    TopicRules rules = entry.topic.rules();
    if (rules != null && !rules.config().access().equals(TopicAccess.OPEN)) {
      return; // The next use may come without rules, from a gateway for example.
    }
    SequencedSet<Entry> idle = idleSetOf(entry);
    idle.addLast(entry);
    if (idle.size() > maxIdle) {
      release(idle.removeFirst());
    }
  }

  private void release(Entry entry) {
    entries.remove(entry.topic.name());
    entry.validator.close();
    configure(entry.topic.name(), null);
  }

  /** Applies the rules of a topic, and returns the registration of its validator. */
  private Registration apply(Topic topic) {
    return topic.checked(
        () -> {
          configure(topic.name(), topic.rules());
          return topic.installValidator();
        });
  }

  /** Settings in {@code kaiku.streams.topics} override the rules, and are never released. */
  private void configure(String name, @Nullable TopicRules rules) {
    Profile profile = profiles.get(name);
    if (profile == null && rules == null) {
      pubSub.unconfigure(name);
      onRules.accept(name, null);
      return;
    }
    TopicConfig config =
        rules == null
            ? pubSub.defaults()
            : pubSub
                .settings()
                .applyOverrides(
                    rules.config().withCompression(pubSub.defaults().compressed()),
                    rules.settings());
    pubSub.configure(name, profile == null ? config : profile.applyTo(config, pubSub.settings()));
    onRules.accept(name, rules == null ? null : rules.config().access());
  }
}
