package io.kaiku.durable.core.group;

import com.google.protobuf.InvalidProtocolBufferException;
import io.kaiku.durable.core.order.Sequencer;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.LogStream;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoredBatch;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The topic {@link Envelope#GROUP} of a store, which exists once the keeper has a catalogue or a
 * group. Its state is the {@link StoredMembership}. Each of its streams is a checkpoint: a copy of
 * the membership, the parts of the tables, and an empty batch as the end.
 */
final class SystemTopic {
  private static final Bytes KEY = Bytes.fromHex("20");
  private static final int PART_BYTES = 256 << 10;

  final StoredMembership membership;
  private final EventStore store;
  private boolean exists;

  SystemTopic(EventStore store) {
    this.store = store;
    this.exists = store.topics().contains(Envelope.GROUP);
    this.membership = exists ? readMembership() : new StoredMembership();
  }

  boolean exists() {
    return exists;
  }

  private StoredMembership readMembership() {
    var latest = new StoredMembership();
    try {
      Bytes state = topic().state().get(KEY);
      latest = state == null ? latest : StoredMembership.decode(state);
      for (StreamId checkpoint : topic().streams()) {
        StoredBatch copy =
            serialOf(checkpoint) > latest.serial ? topic().read(checkpoint, 1) : null;
        latest = copy == null ? latest : StoredMembership.decode(copy.body());
        latest.serial = Math.max(latest.serial, serialOf(checkpoint));
      }
    } catch (MalformedException | InvalidProtocolBufferException e) {
      throw undecodable(e);
    }
    return latest;
  }

  /** Returns the tables of the latest checkpoint that is complete, or empty bytes. */
  Bytes readTables() {
    for (StreamId checkpoint : exists ? topic().streams().reversed() : List.<StreamId>of()) {
      List<Bytes> parts = new ArrayList<>();
      for (StoredBatch part;
          (part = topic().read(checkpoint, 2L + parts.size())) != null;
          parts.add(part.body())) {
        if (part.body().isEmpty()) {
          return Bytes.join(parts.toArray(Bytes[]::new));
        }
      }
    }
    return Bytes.EMPTY;
  }

  @Nullable Sequencer readSequencer() {
    Bytes tables = readTables();
    try {
      return tables.isEmpty() ? null : Sequencer.decode(tables);
    } catch (MalformedException e) {
      throw undecodable(e);
    }
  }

  /** Returns the catalogue of the latest checkpoint. */
  Map<String, TopicEntry> readEntries() {
    Bytes tables = readTables();
    try {
      return tables.isEmpty() ? Collections.emptyMap() : Sequencer.entriesOf(tables);
    } catch (MalformedException e) {
      throw undecodable(e);
    }
  }

  /** Makes the membership durable. */
  void save() {
    write();
    topic().syncState();
  }

  /**
   * Saves a change of the membership that a power loss may undo. It waits for the previous one, so
   * the keeper still notices a disk that hangs.
   */
  void saveInBackground() {
    write();
    topic().startStateSync();
  }

  private void write() {
    membership.serial++;
    topic().put(KEY, membership.encode());
  }

  /** Waits until what was saved in the background is durable. */
  void awaitSaved() {
    if (exists) {
      topic().syncState();
    }
  }

  /**
   * Makes the membership durable in two files, because damage must not undo a change of the
   * keeper's role.
   */
  void saveTwice() {
    save();
    try {
      checkpoint(readTables());
    } catch (StoreException.Full e) {
      // The next checkpoint makes the second copy.
    }
  }

  /**
   * Saves that the keeper has become a member. Without space for that, it must start again from
   * what the store has.
   */
  void saveNewGroup() {
    try {
      saveTwice();
    } catch (StoreException.Full e) {
      throw new StoreException.Failed(String.valueOf(e.getMessage()), e);
    }
  }

  /** Writes a checkpoint, and deletes those before the previous one. */
  void checkpoint(Bytes tables) {
    List<StreamId> earlier = topic().streams();
    long serial = ++membership.serial;
    StreamId stream = new LogStream(0, 0, 1, 0, serial).idIn(Envelope.GROUP);
    long number = 1;
    topic().append(new StoredBatch(stream, number++, 1, serial, membership.encode()));
    for (int at = 0; at < tables.size(); at += PART_BYTES) {
      topic()
          .append(
              new StoredBatch(
                  stream,
                  number++,
                  1,
                  serial,
                  tables.slice(at, Math.min(tables.size(), at + PART_BYTES))));
    }
    topic().append(new StoredBatch(stream, number, 1, serial, Bytes.EMPTY));
    topic().sync();
    topic().dropBefore(earlier.isEmpty() ? 0 : serialOf(earlier.getLast()));
  }

  private static long serialOf(StreamId checkpoint) {
    return checkpoint.epoch().beLong(Long.BYTES);
  }

  private TopicStore topic() {
    if (!exists) {
      store.upgrade();
      exists = true;
    }
    return store.topic(Envelope.GROUP);
  }

  private static StoreException undecodable(Exception cause) {
    return new StoreException.Failed(
        "the catalogue in the store is intact but cannot be decoded: " + Causes.describe(cause),
        cause);
  }
}
