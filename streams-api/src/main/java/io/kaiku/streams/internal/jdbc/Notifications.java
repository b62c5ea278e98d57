package io.kaiku.streams.internal.jdbc;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/**
 * Receives the notifications of a connection. JDBC has no API for them, so this calls {@code
 * PGConnection.getNotifications} by reflection.
 */
final class Notifications {
  private final Object connection;
  private final Method receive;

  private Notifications(Object connection, Method receive) {
    this.connection = connection;
    this.receive = receive;
  }

  /** Returns null if the driver is not pgJDBC, or the pool hides it. */
  static @Nullable Notifications of(Connection connection) {
    try {
      ClassLoader loader = connection.getMetaData().getClass().getClassLoader();
      Class<?> type = Class.forName("org.postgresql.PGConnection", false, loader);
      return new Notifications(
          connection.unwrap(type), type.getMethod("getNotifications", int.class));
    } catch (ReflectiveOperationException | SQLException e) {
      return null;
    }
  }

  /**
   * Discards the notifications that have arrived, and returns whether there were any.
   *
   * @param waitMs how long to wait for the first, or -1 for not at all
   */
  boolean take(int waitMs) throws SQLException {
    try {
      return receive.invoke(connection, waitMs) instanceof Object[] received && received.length > 0;
    } catch (ReflectiveOperationException e) {
      throw e.getCause() instanceof SQLException cause ? cause : new SQLException(e);
    }
  }
}
