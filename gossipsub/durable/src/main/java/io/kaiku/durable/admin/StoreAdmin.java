package io.kaiku.durable.admin;

import io.kaiku.durable.core.group.StoppedKeeper;
import io.kaiku.durable.core.keeper.StoredTopic;
import io.kaiku.durable.core.keeper.TopicAudit;
import io.kaiku.durable.core.log.FileAudit;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.Ranges;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.durable.file.FileSnapshot;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import java.io.IOException;
import java.security.SecureRandom;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.DoubleConsumer;
import java.util.stream.Stream;

/**
 * Lists, verifies and copies stores, and removes their topics. A store is named by its directory,
 * by the data directory that contains it, or by a JDBC URL. Only a removal changes it. All methods
 * block, and throw {@link StoreException}.
 */
public final class StoreAdmin {
  /**
   * What a store holds.
   *
   * @param damagedFiles the damaged files other than segments, relative to the store, or the
   *     damaged tables. Damage to the checkpoints of the catalogue has an entry too.
   */
  public record Report(List<TopicAudit.Result> topics, List<String> damagedFiles) {}

  private final DoubleConsumer progress;
  private long totalBytes;
  private long doneBytes;

  /**
   * Creates a tool for one operation.
   *
   * @param progress receives the fraction of the work that is done, after each batch
   */
  public StoreAdmin(DoubleConsumer progress) {
    this.progress = progress;
  }

  /** Describes a log store without reading its batches. Its keeper may be running. */
  public Report list(String store) {
    return auditSnapshot(new StoreLocation(store), source -> {});
  }

  /** Reads everything in a log store whose keeper is stopped. */
  public Report verify(String store) {
    var location = new StoreLocation(store);
    try {
      if (FileSnapshot.isInUse(location.existingDirectory())) {
        throw location.failure(
            "is in use; stop its keeper, or make a backup, which also verifies the store");
      }
    } catch (IOException e) {
      throw location.unreadable(e);
    }
    return auditSnapshot(
        location,
        source -> {
          if (source.topics().isEmpty()) {
            throw location.failure("holds no topics; it may be a backup that has failed");
          }
          totalBytes = bytesOf(source);
          for (String topic : source.topics()) {
            var unused = TopicAudit.readAll(source.topic(topic), this::advance);
          }
        });
  }

  /**
   * Copies all that is intact in a store to a new one, and verifies the copy. Until then, keepers
   * refuse the copy. The keeper of a log store may be running; that of a database must be stopped.
   * A copy has no group's log, so a member that starts from it rejoins its group, and a lone keeper
   * begins new streams.
   *
   * @return the report on the source
   */
  public Report copy(String from, String to) {
    var location = new StoreLocation(from);
    Consumer<EventStore> copying = source -> copy(source, location, new StoreLocation(to));
    if (!location.isDatabase()) {
      return auditSnapshot(location, copying);
    }
    try (EventStore source = location.snapshotOfDatabase()) {
      var audit = new StoreAudit(source);
      copying.accept(source);
      return audit.report(
          source.topics().stream()
              .flatMap(name -> source.topic(name).damagedState().stream())
              .distinct()
              .toList(),
          false);
    }
  }

  /**
   * Deletes a topic that has publisher order, and its dead letters, from the store of a stopped
   * keeper.
   *
   * @return the names of what it has deleted
   */
  public static List<String> remove(String store, String topic) {
    var location = new StoreLocation(store);
    try (EventStore events = location.openExisting()) {
      List<String> names =
          Stream.of(DeadLetterRecord.topicFor(topic), topic)
              .filter(events.topics()::contains)
              .toList();
      if (names.isEmpty() || topic.equals(Envelope.GROUP)) {
        throw location.failure("has no topic '" + topic + "'");
      }
      if (names.stream().anyMatch(name -> StoredTopic.read(events, name).entry() != null)) {
        throw location.failure(
            "has the topic "
                + topic
                + " in its catalogue; delete it with kaiku topics delete while the keeper runs");
      }
      names.forEach(events::delete);
      return names.reversed();
    }
  }

  private static Report auditSnapshot(StoreLocation location, Consumer<EventStore> reader) {
    try (var snapshot = FileSnapshot.take(location.existingDirectory())) {
      List<FileAudit.Damage> files = FileAudit.run(snapshot);
      try (var source = LogStore.open(snapshot, new SecureRandom(), StoreLocation.OPTIONS)) {
        var audit = new StoreAudit(source);
        reader.accept(source);
        boolean beingWritten = snapshot.hasGrown();
        return audit.report(
            files.stream()
                .filter(damage -> !(beingWritten && damage.onlyAtEnd()))
                .map(FileAudit.Damage::file)
                .toList(),
            beingWritten);
      }
    } catch (IOException e) {
      throw location.unreadable(e);
    }
  }

  private void copy(EventStore source, StoreLocation from, StoreLocation to) {
    if (source.topics().isEmpty()) {
      throw from.failure("holds no topics, so there is nothing to copy");
    }
    if (!to.isDatabase() && FileSnapshot.isStore(to.directory())) {
      throw occupied(to); // Opening it would run its recovery.
    }
    totalBytes = 2 * bytesOf(source);
    Map<String, Content> written = new TreeMap<>();
    try (EventStore target = to.open()) {
      if (!target.topics().isEmpty()) {
        throw occupied(to);
      }
      if (source.version() > target.version()) {
        target.upgrade();
      }
      source.topics().forEach(name -> TopicAudit.markIncomplete(target.topic(name), true));
      source
          .topics()
          .forEach(name -> written.put(name, copy(source.topic(name), target.topic(name))));
    }
    try (EventStore target = to.open()) {
      written.forEach(
          (name, content) -> {
            TopicStore topic = target.topic(name);
            if (!content.equals(
                new Content(TopicAudit.readAll(topic, this::advance), topic.state()))) {
              throw to.failure(
                  "does not return what was written to topic " + name + "; check its disk");
            }
          });
      StoppedKeeper.markAsCopy(target);
      written.keySet().forEach(name -> TopicAudit.markIncomplete(target.topic(name), false));
    }
  }

  private record Content(SortedMap<StreamId, Ranges> events, SortedMap<Bytes, Bytes> state) {}

  private Content copy(TopicStore source, TopicStore target) {
    source.state().forEach(target::put);
    SortedMap<StreamId, Ranges> events =
        TopicAudit.readAll(
            source,
            batch -> {
              target.append(batch);
              advance(batch);
            });
    target.sync();
    return new Content(events, target.state());
  }

  private static StoreException occupied(StoreLocation target) {
    return target.failure("already holds a store; choose a new place for the copy");
  }

  private static long bytesOf(EventStore store) {
    return store.topics().stream().mapToLong(name -> store.topic(name).bytes()).sum();
  }

  private void advance(StoredBatch batch) {
    doneBytes += batch.size();
    progress.accept(Math.min(1, (double) doneBytes / totalBytes));
  }
}
