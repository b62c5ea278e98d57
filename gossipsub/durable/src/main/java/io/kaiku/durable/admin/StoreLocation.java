package io.kaiku.durable.admin;

import io.kaiku.durable.actor.StoreSettings;
import io.kaiku.durable.core.log.LogStore;
import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.file.FileDisk;
import io.kaiku.durable.file.FileSnapshot;
import io.kaiku.durable.postgres.PostgresStore;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Locale;
import java.util.Optional;

/**
 * The directory or the database of a store, as an operator names it.
 *
 * @param text a JDBC URL, a data directory, or the directory of a log store
 */
record StoreLocation(String text) {
  /** The store's directory within a data directory. */
  private static final String EVENTS = "events";

  /** Neither a snapshot nor a backup needs a reserve. A keeper creates it when it starts. */
  static final LogStore.Options OPTIONS =
      new LogStore.Options(
          LogStore.Options.DEFAULT.segmentBytes(), 0, LogStore.Options.DEFAULT.indexCacheBytes());

  boolean isDatabase() {
    return text.startsWith("jdbc:");
  }

  /** Returns the directory of the log store, which need not exist. */
  Path directory() {
    Path given = Path.of(text);
    return FileSnapshot.isStore(given) ? given : given.resolve(EVENTS);
  }

  /** Returns the directory of the log store, and throws if there is none. */
  Path existingDirectory() {
    if (isDatabase()) {
      throw failure("is a database; this needs the directory of a log store");
    }
    if (!FileSnapshot.isStore(directory())) {
      Path nearest = Files.exists(directory()) ? directory() : Path.of(text);
      throw failure(
          Files.notExists(nearest) || Files.isReadable(nearest)
              ? "holds no event store; name the data directory of a keeper"
              : "is not readable; run this as the keeper's user");
    }
    return directory();
  }

  /** Locks and opens the store for writing, and creates it if there is none. */
  EventStore open() {
    if (!isDatabase()) {
      return LogStore.open(FileDisk.open(directory()), new SecureRandom(), OPTIONS);
    }
    return database().open();
  }

  /** Locks and opens the store for writing, and throws if there is none. */
  EventStore openExisting() {
    if (isDatabase()) {
      return database().reopen();
    }
    // The keeper's options keep its reserve, which a change may need on a full disk.
    return LogStore.open(
        FileDisk.open(existingDirectory()), new SecureRandom(), LogStore.Options.DEFAULT);
  }

  /** Locks and opens a database, which stays unchanged. */
  EventStore snapshotOfDatabase() {
    return PostgresStore.openSnapshot(database().connector());
  }

  private StoreSettings database() {
    if (text.toLowerCase(Locale.ROOT).contains("password=")) {
      throw failure("has a password in its URL, which other users can see; put it in ~/.pgpass");
    }
    return new StoreSettings(Optional.empty(), text, "", "");
  }

  StoreException failure(String problem) {
    return new StoreException.Failed(this + " " + problem, null);
  }

  StoreException unreadable(IOException cause) {
    return new StoreException.Failed(this + " cannot be read: " + Causes.reason(cause), cause);
  }

  @Override
  public String toString() {
    return isDatabase() ? text.split("\\?", 2)[0] : text;
  }
}
