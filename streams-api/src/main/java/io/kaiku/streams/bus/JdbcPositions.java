package io.kaiku.streams.bus;

import io.kaiku.streams.internal.jdbc.EventIdentity;
import java.util.Objects;
import javax.sql.DataSource;

/**
 * A record in the application's PostgreSQL database of the events that its subscriptions have
 * applied. It is written in the handler's transaction, so each event takes effect once. Immutable.
 *
 * <pre>{@code
 * orders
 *     .consumer("ledger")
 *     .start(JdbcPositions.in(dataSource), (message, connection) -> book(connection, message));
 * }</pre>
 *
 * <p>An event is either applied once or becomes a {@link DeadLetter}. That holds through crashes,
 * overlapping leases, restored keepers and {@linkplain EventLog#resetSubscription resets}: a reset
 * applies only the events that the database lacks. While the database fails, events wait and use
 * none of their attempts. The handler can still run more than once, so effects outside its
 * connection must be idempotent.
 *
 * <p>The tables are created when the first event arrives, unless they exist. They hold a row for
 * each event, for twice the topic's retention.
 *
 * @see JdbcOutbox
 */
public final class JdbcPositions {
  /**
   * The header by which copies of an event are recognized. Of the events of a topic with the same
   * value, a subscription applies one. A {@link JdbcOutbox} sets it, and so can a publisher that
   * repeats an event after {@link io.kaiku.streams.DurableException.OutcomeUnknown}.
   *
   * @see Meta#eventId(String)
   */
  public static final String ID_HEADER = EventIdentity.HEADER;

  final DataSource dataSource;

  private JdbcPositions(DataSource dataSource) {
    this.dataSource = dataSource;
  }

  /**
   * Returns the positions in a database, without connecting to it.
   *
   * @param dataSource a pool, because each call of a handler takes a connection
   */
  public static JdbcPositions in(DataSource dataSource) {
    return new JdbcPositions(Objects.requireNonNull(dataSource, "dataSource"));
  }
}
