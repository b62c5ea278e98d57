package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.DurableMessage.FoundRow;
import io.kaiku.durable.core.rpc.EventVersion;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;

/**
 * Reads the tables of a peer. Writes are ordinary events. It is thread-safe, and no method blocks.
 * Futures complete in an actor, or fail with a {@link DurableFailure}.
 */
public final class TableClient {

  /** How long a read waits until its site has imported this peer's write of the same key. */
  private static final long OWN_WRITE_NANOS = TimeUnit.MINUTES.toNanos(1);

  private static final int SLOTS_PER_TABLE = 4_096;

  private final DurableModule module;
  private final Map<TableReads.Key, TableReads> readers = new ConcurrentHashMap<>();

  /**
   * Recent writes by the hash of their keys. A later one with the same hash replaces an earlier,
   * which a site imports before it.
   */
  private final Map<Slot, OwnWrite> writes = new ConcurrentHashMap<>();

  /** When the writes that no read waits for any longer were last removed. */
  private volatile long sweptNanos = System.nanoTime();

  private record Slot(String topic, int hash) {}

  private record OwnWrite(EventVersion version, long nanos) {}

  TableClient(DurableModule module) {
    this.module = module;
  }

  /**
   * Reads a row, or with an empty key only the extent of the table.
   *
   * @param isAtWriter whether to ask the site that takes this peer's writes, instead of its own
   */
  public CompletableFuture<FoundRow> get(String topic, String key, boolean isAtWriter) {
    OwnWrite own = writes.get(slotOf(topic, key));
    EventVersion after =
        own != null && System.nanoTime() - own.nanos < OWN_WRITE_NANOS ? own.version : null;
    try {
      CompletableFuture<FoundRow> result = null;
      while (result == null) {
        result =
            readers
                .computeIfAbsent(
                    new TableReads.Key(topic, isAtWriter),
                    same -> module.clients.start(new TableReads(module, same)))
                .get(key, after);
      }
      return result;
    } catch (DurableFailure e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  /** Records an acknowledged write, so that the next read of its key does not miss it. */
  public void onWritten(String topic, String key, EventVersion version) {
    long nowNanos = System.nanoTime();
    writes.put(slotOf(topic, key), new OwnWrite(version, nowNanos));
    if (nowNanos - sweptNanos >= OWN_WRITE_NANOS) {
      sweptNanos = nowNanos;
      writes.values().removeIf(own -> nowNanos - own.nanos >= OWN_WRITE_NANOS);
    }
  }

  private static Slot slotOf(String topic, String key) {
    return new Slot(topic, key.hashCode() & (SLOTS_PER_TABLE - 1));
  }

  /** Starts to follow a table, or throws {@link DurableFailure}. */
  public TableFeed follow(String topic) {
    return follow(topic, false);
  }

  /** Starts to follow a table in this peer's site, or in the site that takes its writes. */
  public TableFeed follow(String topic, boolean isAtWriter) {
    return module.clients.start(new TableFeed(module, topic, isAtWriter));
  }

  void onEnded(TableReads.Key key, TableReads reader) {
    readers.remove(key, reader);
  }
}
