package io.kaiku.examples;

import io.kaiku.streams.bus.DurableConsumer;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.JdbcOutbox;
import io.kaiku.streams.bus.JdbcPositions;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.OutboxRelay;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import javax.sql.DataSource;

/** Exactly once from database to database: a shop charges customers, and a ledger books that. */
public final class Ledger {
  private Ledger() {}

  /** An event. */
  public record Charge(String customer, long cents) {}

  /** The shop, whose database has the table {@code customers (name, credit)}. */
  public static final class Checkout implements AutoCloseable {
    private final DataSource dataSource;
    private final JdbcOutbox<Charge> outbox;
    private final OutboxRelay relay;

    /** Opens the outbox, and starts to publish from it. */
    public Checkout(DataSource dataSource, DurableTopic<Charge> charges) throws SQLException {
      this.dataSource = dataSource;
      outbox = JdbcOutbox.open(dataSource, charges);
      relay = outbox.startRelay();
    }

    /** Lowers a customer's credit, and publishes that. */
    public void charge(Charge charge) throws SQLException {
      try (Connection connection = dataSource.getConnection()) {
        connection.setAutoCommit(false);
        update(connection, "UPDATE customers SET credit = credit - ? WHERE name = ?", charge);
        outbox.add(connection, charge, Meta.key(charge.customer()));
        connection.commit();
      }
    }

    @Override
    public void close() {
      relay.close();
    }
  }

  /** Starts the ledger, whose database has the table {@code entries (cents, customer)}. */
  public static DurableConsumer start(DataSource dataSource, DurableTopic<Charge> charges) {
    return charges
        .consumer("ledger")
        .concurrency(8)
        .start(
            JdbcPositions.in(dataSource),
            (message, connection) ->
                update(connection, "INSERT INTO entries VALUES (?, ?)", message.value()));
  }

  private static void update(Connection connection, String sql, Charge charge) throws SQLException {
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      statement.setLong(1, charge.cents());
      statement.setString(2, charge.customer());
      statement.executeUpdate();
    }
  }
}
