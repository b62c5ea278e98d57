package io.kaiku.streams.bus;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.jdbc.OutboxTable;
import io.kaiku.streams.internal.observe.RunningOperation;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.UUID;
import javax.sql.DataSource;

/**
 * A transactional outbox for a durable topic, in the application's PostgreSQL database. An event is
 * published if and only if the transaction that has added it commits. Thread-safe.
 *
 * <pre>{@code
 * JdbcOutbox<Order> outbox = JdbcOutbox.open(dataSource, orders);
 * OutboxRelay relay = outbox.startRelay();
 *
 * insert(connection, order);
 * outbox.add(connection, order, Meta.key(order.id()));
 * connection.commit();
 * }</pre>
 *
 * <p>Each event is published at least once. All its copies have the same {@linkplain
 * Meta#eventId(String) ID}. An ordered topic therefore delivers only the first of those within its
 * deduplication window, and a consumer with {@link JdbcPositions} applies only one in any case.
 *
 * <p>The events of a key are published in the order in which their transactions have committed. A
 * trigger ensures that, and {@link #open} and {@link #add} fail without it. In an ordered topic,
 * they are also handled in that order after another outbox publisher has taken over. After the
 * deduplication window, the last events of a key can be repeated, again in their order.
 *
 * @param <T> the event type
 */
public final class JdbcOutbox<T> {
  private final DurableTopic<T> topic;
  private final OutboxTable table;

  private JdbcOutbox(DurableTopic<T> topic, OutboxTable table) {
    this.topic = topic;
    this.table = table;
  }

  /**
   * Returns the outbox of a topic, and creates its table and trigger unless they exist. It blocks.
   *
   * @throws SQLException if the database fails, or the table has another layout or could lose or
   *     reorder events. The message names the migration.
   */
  public static <T> JdbcOutbox<T> open(DataSource dataSource, DurableTopic<T> topic)
      throws SQLException {
    return new JdbcOutbox<>(topic, OutboxTable.open(dataSource, topic.name()));
  }

  /**
   * Adds an event to a transaction, whose commit then waits for the disk even if {@code
   * synchronous_commit} is off. It needs no keeper.
   *
   * @param connection a connection to the outbox's schema, with auto-commit off
   * @param meta its {@link JdbcPositions#ID_HEADER} is replaced, so that the headers of a received
   *     event can be passed on
   * @return the ID of the event
   * @throws KaikuException if the event cannot be published, or the connection has no transaction
   *     or leads to another database or schema. Nothing has been written then.
   */
  public String add(Connection connection, T event, Meta meta) throws SQLException {
    RunningOperation operation = topic.live().publishing().start(meta.headers());
    try {
      String id = insert(connection, event, meta, operation.context());
      operation.end(null);
      return id;
    } catch (SQLException | RuntimeException | Error e) {
      operation.end(e);
      throw e;
    }
  }

  private String insert(Connection connection, T event, Meta meta, Map<String, String> context)
      throws SQLException {
    if (connection.getAutoCommit()) {
      throw new KaikuException.Misconfigured(
          "connection",
          "an event cannot be added to an outbox outside a transaction",
          "pass the connection that makes the change, with auto-commit off");
    }
    String id = UUID.randomUUID().toString();
    Batch.Entry entry = topic.entryOf(event, meta.eventId(id), context);
    EventAttributes attributes = EventAttributes.decode(entry.attributes());
    if ((attributes.key() + attributes.subject() + attributes.headers()).contains("\0")) {
      throw new KaikuException.PublishRefused(
          topic.name(), "PostgreSQL cannot store U+0000: remove it from the key and the headers");
    }
    table.add(connection, attributes, entry.payload());
    return id;
  }

  /**
   * Starts an outbox publisher. All outbox publishers of a peer share one connection of the data
   * source. Every replica of a service can start one: one of them is active, and another takes over
   * when it stops or fails.
   *
   * @throws io.kaiku.streams.DurableException.NotStored if this peer may not publish to the topic
   * @throws KaikuException.Misconfigured if a proxy pools the data source by transaction
   */
  public OutboxRelay startRelay() {
    table.requireOwnSession();
    DurableTopic<Bytes> encoded =
        new EventTopic<>(topic.live().raw(), Codec.bytes(), topic.peer, topic.counters).durable();
    var unused = encoded.entryOf(Bytes.EMPTY, Meta.none(), Map.of());
    return new OutboxRelay(table, encoded);
  }
}
