package io.kaiku.node.storage;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.node.protocol.Notes;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.h2.mvstore.DataUtils;
import org.h2.mvstore.MVMap;
import org.h2.mvstore.MVStore;
import org.h2.mvstore.MVStoreException;
import org.h2.mvstore.SingleFileStore;
import org.h2.mvstore.type.ByteArrayDataType;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The database in a peer's data directory: one MVStore file with a map for each module. It survives
 * a crash, and only one peer can use it at a time.
 *
 * <p>Everything in it can be learned again, so a corrupt file is renamed and replaced with an empty
 * one. MVStore reads pages lazily; all are therefore read once when the file is opened. Damage that
 * appears later is handled in the same way, but only once, so that a failing disk does not fill up
 * with copies. No storage failure reaches a module.
 *
 * <p>Entries have no checksum. One that makes its module throw is skipped, because the module would
 * otherwise restart forever. It is not deleted, because the fault may be in the module.
 */
public final class DataDirectory implements Notes.Book {
  private static final Logger LOG = LoggerFactory.getLogger(DataDirectory.class);

  private static final String FILE = "known.db";
  private static final int CACHE_MIB = 4;

  private final Path file;
  private final AtomicBoolean writable = new AtomicBoolean();
  private volatile MVStore store;

  /**
   * Whether a corrupt database may still be replaced, which happens at most once. Guarded by this.
   */
  private boolean mayReplace = true;

  private DataDirectory(Path file) throws IOException {
    this.file = file;
    MVStore opened;
    try {
      opened = openStore();
    } catch (RuntimeException e) {
      if (!isCorruption(e)) {
        throw e;
      }
      quarantine(e);
      opened = openStore();
    }
    if (opened.isReadOnly()) {
      opened.closeImmediately();
      throw new IOException(FILE + " is read-only for this user");
    }
    store = opened;
    writable.set(true);
  }

  /**
   * Opens a directory, creating it if necessary. A corrupt database is set aside.
   *
   * @throws UnusableFileException if the directory is not writable, in use, or of a newer format
   */
  public static DataDirectory open(Path directory) {
    DataDirectory opened;
    try {
      OwnerOnly.createDirectories(DataDirectoryFormat.check(directory));
      opened = new DataDirectory(directory.resolve(FILE).toAbsolutePath());
    } catch (IOException | MVStoreException e) {
      throw unusable(directory, e);
    }
    try {
      OwnerOnly.restrict(directory.resolve(FILE));
    } catch (IOException e) {
      LOG.warn("Other users may be able to read {}: {}", directory.resolve(FILE), Causes.reason(e));
    }
    try {
      DataDirectoryFormat.record(directory);
    } catch (IOException e) {
      // Only log the failure: a directory without a version file is read as version 1, which is
      // harmless as long as that is the current version.
      LOG.warn("Cannot write the format version of {}: {}", directory, Causes.reason(e));
    }
    return opened;
  }

  /** Opens the file and reads every page of every map. */
  private MVStore openStore() {
    var fileStore = new SingleFileStore(new HashMap<>(Map.of("cacheSize", CACHE_MIB)));
    fileStore.open(file.toString(), false, null);
    MVStore opened = null;
    try {
      opened =
          new MVStore.Builder()
              .adoptFileStore(fileStore)
              .backgroundExceptionHandler((thread, failure) -> logUnlessCorrupt(failure))
              .open();
      Set<String> layout = new HashSet<>(opened.getLayoutMap().keySet());
      for (String module : opened.getMapNames()) {
        MVMap<byte[], byte[]> map = map(opened, module);
        if (!module.equals(map.getName())) {
          throw new IllegalStateException(
              "the datastore of " + module + " resolves to the data of " + map.getName());
        }
        map.forEach((key, value) -> {});
        layout.remove(rootKey(map));
      }
      // MVStore accepts a damaged key in its layout, and then loses every write to the affected
      // map.
      layout.removeAll(Set.of("meta.id", rootKey(opened.getMetaMap())));
      layout.removeIf(key -> key.matches("chunk\\.\\p{XDigit}+"));
      if (!layout.isEmpty()) {
        throw new IllegalStateException(
            "the database is corrupt: its table of contents has "
                + layout.size()
                + " unexpected keys");
      }
      return opened;
    } catch (RuntimeException | AssertionError | OutOfMemoryError e) {
      try {
        if (opened == null) {
          fileStore.close(); // a failed constructor does not always release the file lock
        } else {
          opened.closeImmediately();
        }
      } catch (MVStoreException alreadyClosed) {
        e.addSuppressed(alreadyClosed);
      }
      // A damaged length field makes MVStore allocate an array of any size.
      throw e instanceof MVStoreException known
          ? known
          : DataUtils.newMVStoreException(DataUtils.ERROR_FILE_CORRUPT, "{0}", e.toString());
    }
  }

  private static String rootKey(MVMap<?, ?> map) {
    return "root." + Integer.toHexString(map.getId());
  }

  private static MVMap<byte[], byte[]> map(MVStore store, String module) {
    return store.openMap(
        module,
        new MVMap.Builder<byte[], byte[]>()
            .keyType(ByteArrayDataType.INSTANCE)
            .valueType(ByteArrayDataType.INSTANCE));
  }

  /**
   * Returns whether the content of the file caused a failure, as opposed to a lock, a permission, a
   * full disk or a newer MVStore. Damaged content surfaces as almost any unchecked exception.
   */
  private static boolean isCorruption(Throwable failure) {
    Throwable cause = failure.getCause();
    return switch (failure) {
      case EOFException truncated -> true;
      case IOException e -> false;
      case InterruptedException e -> false;
      case OutOfMemoryError e -> false;
      case MVStoreException e ->
          switch (e.getErrorCode()) {
            case DataUtils.ERROR_FILE_LOCKED,
                DataUtils.ERROR_WRITING_FAILED,
                DataUtils.ERROR_UNSUPPORTED_FORMAT ->
                false;
            case DataUtils.ERROR_CLOSED -> cause != null && isCorruption(cause);
            default -> cause == null || isCorruption(cause);
          };
      default -> cause == null || isCorruption(cause);
    };
  }

  private void quarantine(Throwable damage) throws IOException {
    Path renamed = file.resolveSibling(FILE + ".broken-" + System.currentTimeMillis());
    Files.move(file, renamed);
    LOG.warn(
        "{} is corrupt and was renamed to {}; its peers and records are lost. Cause: {}",
        file,
        renamed.getFileName(),
        damage.toString());
  }

  private static UnusableFileException unusable(Path directory, Exception failure) {
    int code = failure instanceof MVStoreException e ? e.getErrorCode() : 0;
    Exception cause = failure.getCause() instanceof IOException io ? io : failure;
    String problem =
        cause instanceof FileAlreadyExistsException
            ? "it is not a directory"
            : Causes.reason(cause);
    return switch (code) {
      case DataUtils.ERROR_FILE_LOCKED ->
          unusable(directory, "another peer uses it", "give each peer its own directory", failure);
      case DataUtils.ERROR_UNSUPPORTED_FORMAT ->
          unusable(directory, problem, "use the version of h2-mvstore that wrote " + FILE, failure);
      default ->
          unusable(directory, problem, "name a directory that this user can write to", failure);
    };
  }

  private static UnusableFileException unusable(
      Path directory, String problem, String remedy, Throwable cause) {
    return new UnusableFileException(
        DataDirectoryFormat.SETTING,
        "the data directory " + directory + " cannot be used: " + problem,
        remedy,
        cause);
  }

  @Override
  public Notes of(String module) {
    return new Notes() {
      @Override
      public void put(Bytes key, Bytes value) {
        attempt(module, entries -> entries.put(key.toArray(), value.toArray()));
      }

      @Override
      public void remove(Bytes key) {
        attempt(module, entries -> entries.remove(key.toArray()));
      }

      @Override
      public void forEach(BiConsumer<Bytes, Bytes> action) {
        attempt(module, entries -> visit(entries, action));
      }
    };
  }

  private void visit(MVMap<byte[], byte[]> entries, BiConsumer<Bytes, Bytes> visitor) {
    int skipped = 0;
    RuntimeException lastFailure = null;
    for (Map.Entry<byte[], byte[]> entry : entries.entrySet()) {
      try {
        visitor.accept(Bytes.wrap(entry.getKey()), Bytes.wrap(entry.getValue()));
      } catch (RuntimeException e) {
        skipped++;
        lastFailure = e;
      }
    }
    if (lastFailure != null) {
      LOG.warn(
          "Skipped {} unreadable entries of {} in {}",
          skipped,
          entries.getName(),
          file,
          lastFailure);
    }
  }

  /** Runs an operation on the map of a module. MVStore detects some damage by assertions. */
  private void attempt(String module, Consumer<MVMap<byte[], byte[]>> operation) {
    MVStore target = store;
    try {
      operation.accept(map(target, module));
    } catch (RuntimeException | AssertionError e) {
      onFailure(target, e);
    }
  }

  private synchronized void onFailure(MVStore target, Throwable failure) {
    if (!target.equals(store)) {
      return; // another thread has replaced the store
    }
    if (!mayReplace || !isCorruption(failure)) {
      logWriteFailure(failure);
      return;
    }
    mayReplace = false;
    try {
      target.closeImmediately();
      quarantine(failure);
      store = openStore();
    } catch (IOException | MVStoreException e) {
      logWriteFailure(e);
    }
  }

  /**
   * Logs a failure of MVStore's background thread, unless it is corruption. The next database
   * operation handles that, because the store cannot be closed from its own exception handler.
   */
  private void logUnlessCorrupt(Throwable failure) {
    if (!isCorruption(failure)) {
      logWriteFailure(failure);
    }
  }

  private void logWriteFailure(Throwable failure) {
    if (writable.compareAndSet(true, false)) {
      LOG.error("cannot write to {}; further changes are lost at the next restart", file, failure);
    }
  }

  /** Closes the database. Later writes are ignored and not logged. */
  @Override
  public synchronized void close() {
    mayReplace = false;
    boolean wasWritable = writable.getAndSet(false);
    try {
      closeStore();
    } catch (IOException | RuntimeException e) {
      writable.set(wasWritable);
      logWriteFailure(e);
    }
  }

  /**
   * Closes the store. Damage to the allocation tables shows only when the store is written, at the
   * latest here.
   */
  private void closeStore() throws IOException {
    try {
      store.close();
    } catch (RuntimeException | AssertionError e) {
      if (!isCorruption(e)) {
        throw e;
      }
      store.closeImmediately();
      quarantine(e);
    }
  }
}
