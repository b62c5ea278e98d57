package io.kaiku.durable.postgres;

import io.kaiku.durable.core.store.EventStore;
import io.kaiku.durable.core.store.StoreException;
import io.kaiku.durable.core.store.StoreLimits;
import io.kaiku.durable.core.store.TopicStore;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import java.security.SecureRandom;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/**
 * An event store in the current schema of a PostgreSQL database, version 14 or newer. It holds one
 * connection for as long as it is open. The application provides the JDBC driver.
 *
 * <p>A database without space stops this store with {@link StoreException.Failed}, because the
 * error arrives when buffered writes are sent, too late to refuse them.
 */
public final class PostgresStore implements EventStore {
  // Names and keys are indexed by their digest, because they can exceed the limit of a B-tree.
  private static final String SCHEMA =
      """
      CREATE TABLE kaiku_store (version int NOT NULL, id bytea NOT NULL);
      CREATE TABLE kaiku_topics (
        id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
        digest bytea NOT NULL UNIQUE, name bytea NOT NULL);
      CREATE TABLE kaiku_batches (
        topic int, stream bytea, first bigint, count int NOT NULL, time_ms bigint NOT NULL,
        crc int NOT NULL, body bytea NOT NULL, PRIMARY KEY (topic, stream, first));
      CREATE INDEX ON kaiku_batches (topic, time_ms);
      CREATE TABLE kaiku_streams (
        topic int, stream bytea, held int8multirange NOT NULL, newest_ms bigint NOT NULL,
        bytes bigint NOT NULL, crc int NOT NULL, PRIMARY KEY (topic, stream));
      CREATE TABLE kaiku_state (
        topic int, digest bytea, key bytea NOT NULL, value bytea NOT NULL, crc int NOT NULL,
        PRIMARY KEY (topic, digest))\
      """;

  private final StoreSession session;
  private final WriteBuffer buffer;
  private final Upkeep upkeep;
  private final Map<String, Integer> topicIds = new TreeMap<>();
  private final Map<String, PostgresTopic> opened = new TreeMap<>();
  private Bytes id = Bytes.EMPTY;
  private int version;

  /** Opens a connection to the database. */
  @FunctionalInterface
  public interface Connector {
    Connection connect() throws SQLException;
  }

  private PostgresStore(StoreSession session) {
    this.session = session;
    this.buffer = new WriteBuffer(session);
    this.upkeep = new Upkeep(session);
  }

  /**
   * Opens the store, and creates its tables if there are none. Set a socket timeout on the
   * connection, or a network partition blocks the store indefinitely.
   *
   * @throws StoreException.Failed if the store is in use or has another version, or the server is
   *     unreachable or runs with {@code fsync=off}
   */
  public static PostgresStore open(Connector connector) {
    return connect(connector, true, true);
  }

  /** Opens the store as {@link #open} does, but fails if it has no tables. */
  public static PostgresStore openExisting(Connector connector) {
    return connect(connector, false, true);
  }

  /**
   * Opens the store as {@link #openExisting} does, but discards all changes when it closes. Damaged
   * rows therefore stay in the database, and its keeper still notices them.
   */
  public static PostgresStore openSnapshot(Connector connector) {
    return connect(connector, false, false);
  }

  private static PostgresStore connect(Connector connector, boolean creates, boolean commits) {
    StoreSession session;
    try {
      session = new StoreSession(connector.connect(), commits);
    } catch (SQLException e) {
      throw new StoreException.Failed("the store cannot connect to PostgreSQL (" + e + ")", e);
    }
    var store = new PostgresStore(session);
    try {
      session.run(session::lock);
      session.transaction(() -> store.load(creates));
      return store;
    } catch (RuntimeException | Error e) {
      session.close();
      throw e;
    }
  }

  private void load(boolean creates) throws SQLException {
    String marker = "SELECT 1 FROM pg_tables WHERE schemaname = current_schema() AND tablename = ?";
    if (session.query(marker, row -> true, "kaiku_store").isEmpty()) {
      if (!creates) {
        throw session.stop(
            "is missing; restore its tables, or restart this peer to create an empty store", null);
      }
      byte[] fresh = new byte[ID_BYTES];
      new SecureRandom().nextBytes(fresh);
      session.update(SCHEMA);
      session.update("INSERT INTO kaiku_store VALUES (?, ?)", FIRST_VERSION, Bytes.wrap(fresh));
    }
    List<Integer> versions = session.query("SELECT version FROM kaiku_store", row -> row.getInt(1));
    version = versions.size() == 1 ? versions.getFirst() : 0;
    if (version < FIRST_VERSION || version > LATEST_VERSION) {
      throw session.stop(
          "has schema version "
              + versions
              + ", but this release reads only versions "
              + FIRST_VERSION
              + " to "
              + LATEST_VERSION
              + "; use the release that wrote it",
          null);
    }
    // This write waits for the log, and thus for any commit that was visible but not replicated.
    id =
        session
            .query(
                "UPDATE kaiku_store SET id = id RETURNING id", row -> Bytes.wrap(row.getBytes(1)))
            .getFirst();
    session
        .query(
            "SELECT name, id FROM kaiku_topics",
            row -> Map.entry(Bytes.wrap(row.getBytes(1)).utf8(), row.getInt(2)))
        .forEach(topic -> topicIds.put(topic.getKey(), topic.getValue()));
    upkeep.load();
  }

  /** Returns whether another store is open on the same server. */
  public boolean sharesServer() {
    return session.call(session::sharesServer);
  }

  @Override
  public Bytes id() {
    session.check();
    return id;
  }

  @Override
  public TopicStore topic(String name) {
    session.check();
    if (!opened.containsKey(name)) {
      Bytes encoded = StoreLimits.encodeTopic(name);
      session.transaction(() -> openTopic(name, encoded));
    }
    return Objects.requireNonNull(opened.get(name));
  }

  private void openTopic(String name, Bytes encoded) throws SQLException {
    Integer topic = topicIds.get(name);
    if (topic == null) {
      String insert = "INSERT INTO kaiku_topics (digest, name) VALUES (?, ?) RETURNING id";
      topic = session.query(insert, row -> row.getInt(1), Sha256.of(encoded), encoded).getFirst();
      topicIds.put(name, topic);
    }
    opened.put(name, new PostgresTopic(session, buffer, upkeep, name, topic));
  }

  @Override
  public List<String> topics() {
    session.check();
    return List.copyOf(topicIds.keySet());
  }

  @Override
  public void delete(String name) {
    session.check();
    Integer topic = topicIds.remove(name);
    if (topic != null) {
      session.transaction(() -> deleteRows(topic));
    }
    PostgresTopic open = opened.remove(name);
    if (open != null) {
      open.markDeleted();
    }
  }

  private void deleteRows(int topic) throws SQLException {
    session.update("DELETE FROM kaiku_topics WHERE id = ?", topic);
    session.update("DELETE FROM kaiku_state WHERE topic = ?", topic);
    upkeep.removeBatches(topic);
  }

  @Override
  public void sync(Collection<String> topics) {
    buffer.commit(topics.stream().map(opened::get).filter(Objects::nonNull).toList());
    upkeep.runIfDue();
  }

  @Override
  public int version() {
    session.check();
    return version;
  }

  @Override
  public void upgrade() {
    if (version() < LATEST_VERSION) {
      String raise = "UPDATE kaiku_store SET version = ?";
      session.transaction(() -> session.update(raise, LATEST_VERSION));
      version = LATEST_VERSION;
    }
  }

  @Override
  public void close() {
    try {
      if (!session.isStopped()) {
        buffer.commit(opened.values());
      }
    } finally {
      session.close();
    }
  }
}
