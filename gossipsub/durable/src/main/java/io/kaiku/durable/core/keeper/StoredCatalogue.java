package io.kaiku.durable.core.keeper;

import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.order.StreamEnd;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.store.EventStore;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BinaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The catalogue as a store has it. Each topic and its dead letters have a copy of their entry, so a
 * keeper serves readers before it has its log, and damage to one file loses no access list.
 */
public final class StoredCatalogue {
  private final OrderedTopics topics;
  private final KeeperHost host;
  private final EventStore store;
  private final NavigableMap<String, TopicEntry> entries;

  /** Opens the ordered topics among the {@code stored} entries; see {@link #read}. */
  public StoredCatalogue(OrderedTopics topics, Map<String, TopicEntry> stored, Roster roster) {
    this.topics = topics;
    this.host = topics.host;
    this.store = host.store;
    this.entries = new TreeMap<>(stored);
    entries.values().forEach(entry -> open(entry, roster));
  }

  /**
   * Returns the latest entry of each stored topic, and repairs its other copies.
   *
   * @param checkpointed the entries of the last checkpoint; one is used only if the store holds a
   *     stream with its topic ID
   * @param deleted the IDs of topics whose deletion it completes
   * @param recreated the entries that replace some of them
   */
  public static Map<String, TopicEntry> read(
      EventStore store,
      Map<String, TopicEntry> checkpointed,
      List<Long> deleted,
      List<TopicEntry> recreated) {
    Map<String, TopicEntry> latest = new TreeMap<>();
    Map<String, TopicEntry> copies = new HashMap<>();
    BinaryOperator<TopicEntry> later =
        BinaryOperator.maxBy(Comparator.comparingLong(TopicEntry::version));
    for (String topic : store.topics()) {
      TopicEntry own = StoredTopic.read(store, topic).entry();
      if (own != null && deleted.contains(own.id())) {
        store.delete(topic);
        continue;
      }
      if (own != null) {
        copies.put(topic, own);
        latest.merge(own.name(), own, later);
      }
      TopicEntry old = checkpointed.get(topic);
      if (old != null
          && store.topic(topic).streams().stream()
              .map(LogStream::of)
              .anyMatch(stream -> stream != null && stream.topicId() == old.id())) {
        latest.merge(topic, old, later);
      }
    }
    recreated.forEach(entry -> latest.putIfAbsent(entry.name(), entry));
    latest.values().stream()
        .filter(entry -> !entry.names().stream().map(copies::get).allMatch(entry::equals))
        .forEach(entry -> save(store, entry));
    return latest;
  }

  public NavigableMap<String, TopicEntry> entries() {
    return Collections.unmodifiableNavigableMap(entries);
  }

  /**
   * Returns the name of a topic in the sequencer's catalogue that conflicts with stored events that
   * have publisher order, or null if there is none.
   */
  public @Nullable String clashWith(Sequencer sequencer) {
    for (String name : host.takenNames()) {
      TopicEntry entry = sequencer.entries().get(name);
      if (entry != null
          && entry.origin() == TopicEntry.Origin.CREATED
          && !entries.containsKey(name)
          && !store.topic(name).streams().isEmpty()) {
        return name;
      }
      if (entry != null
          && entry.origin() == TopicEntry.Origin.CONVERTED
          && entry.names().stream()
              .anyMatch(topic -> hasUnadoptedEvents(topic, entry, sequencer))) {
        return name;
      }
    }
    return null;
  }

  /**
   * Returns whether this keeper has stable, unexpired events beyond the ends at which a topic was
   * converted.
   */
  private boolean hasUnadoptedEvents(String topic, TopicEntry entry, Sequencer sequencer) {
    Keeper earlier = host.sealed.get(topic);
    long horizonMs = sequencer.timeMs() - entry.spec().retention().maxAgeMs();
    return earlier != null
        && earlier.streams.all().stream()
            .anyMatch(
                stream -> {
                  StreamEnd end =
                      Objects.requireNonNull(sequencer.tablesOf(topic)).endOf(stream.id);
                  return stream.lastMs >= horizonMs
                      && Math.min(stream.stable, stream.synced.highest())
                          > (end == null ? 0 : end.last());
                });
  }

  /**
   * Creates, changes and deletes topics until they are those of a catalogue. After an exception or
   * a crash, another call continues.
   */
  public void follow(Sequencer sequencer) {
    deletedIn(sequencer).forEach(this::delete);
    for (TopicEntry wanted : sequencer.entries().values()) {
      TopicEntry own = entries.get(wanted.name());
      if (own == null || own.version() != wanted.version()) {
        if (wanted.origin() == TopicEntry.Origin.CONVERTED && (own == null || !own.isOrdered())) {
          // The ends must be durable before the entry says that the streams are closed.
          open(wanted, sequencer.roster());
          setEnds(wanted, sequencer);
        }
        save(store, wanted);
        entries.put(wanted.name(), wanted);
      }
      open(wanted, sequencer.roster());
    }
  }

  /** Returns the stored topics that the sequencer's catalogue no longer has. */
  public List<TopicEntry> deletedIn(Sequencer sequencer) {
    return entries.values().stream()
        .filter(
            own -> {
              TopicEntry wanted = sequencer.entries().get(own.name());
              return wanted == null || wanted.id() != own.id();
            })
        .toList();
  }

  /**
   * Deletes topics ahead of the log, and returns them. Until the log has done so too, {@link
   * #follow} may create them again.
   */
  public List<TopicEntry> deleteAllBut(Set<Long> ids) {
    List<TopicEntry> deleted =
        entries.values().stream().filter(entry -> !ids.contains(entry.id())).toList();
    deleted.forEach(this::delete);
    return deleted;
  }

  /** Takes over the ends of all streams, after entries have been skipped. */
  public void setEnds(Sequencer sequencer) {
    entries.values().stream()
        .filter(TopicEntry::isOrdered)
        .forEach(entry -> setEnds(entry, sequencer));
  }

  private void setEnds(TopicEntry entry, Sequencer sequencer) {
    entry
        .names()
        .forEach(
            topic ->
                topics.setEnds(topic, Objects.requireNonNull(sequencer.tablesOf(topic)).ends()));
  }

  private static void save(EventStore store, TopicEntry entry) {
    entry.names().forEach(topic -> SavedState.putEntry(store.topic(topic), entry));
    store.sync(entry.names());
  }

  private void open(TopicEntry entry, Roster roster) {
    host.abandoned.remove(entry.name());
    for (String topic : entry.names()) {
      Keeper earlier = host.sealed.get(topic);
      if (earlier != null) {
        earlier.context.order.onConverting();
      }
      if (entry.isOrdered()
          && !(topics.has(topic)
              && host.manifest(topic).version() == Math.max(entry.version(), roster.version()))) {
        topics.open(topic, entry.manifestOf(topic, roster));
        host.sealed.remove(topic);
        host.quiescent.removeAllOf(topic);
      }
    }
  }

  private void delete(TopicEntry entry) {
    for (String topic : entry.names()) {
      topics.remove(topic);
      store.delete(topic);
    }
    entries.remove(entry.name());
  }
}
