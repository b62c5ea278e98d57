package io.kaiku.streams.internal.jdbc;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashSet;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Receives the notifications of a connection. JDBC has no API for them, so this calls {@code
 * PGConnection.getNotifications} by reflection.
 */
final class Notifications {
  private final Object connection;
  private final Method receive;
  private final Method channelOf;

  private Notifications(Object connection, Method receive, Method channelOf) {
    this.connection = connection;
    this.receive = receive;
    this.channelOf = channelOf;
  }

  /** Returns null if the driver is not pgJDBC, or the pool hides it. */
  static @Nullable Notifications of(Connection connection) {
    try {
      Class<?> type = driverTypeOf(connection);
      return new Notifications(
          connection.unwrap(type),
          type.getMethod("getNotifications", int.class),
          Class.forName("org.postgresql.PGNotification", false, type.getClassLoader())
              .getMethod("getName"));
    } catch (ReflectiveOperationException | SQLException e) {
      return null;
    }
  }

  /**
   * Returns the server process that was announced when a connection was opened, or 0 if the driver
   * does not tell. A pooling proxy announces a number of its own.
   */
  static long announcedProcessOf(Connection connection) {
    try {
      Class<?> type = driverTypeOf(connection);
      return (Integer) type.getMethod("getBackendPID").invoke(connection.unwrap(type));
    } catch (ReflectiveOperationException | SQLException e) {
      return 0;
    }
  }

  private static Class<?> driverTypeOf(Connection connection)
      throws ClassNotFoundException, SQLException {
    ClassLoader loader = connection.getMetaData().getClass().getClassLoader();
    return Class.forName("org.postgresql.PGConnection", false, loader);
  }

  /**
   * Removes the notifications that have arrived, and returns their channels.
   *
   * @param waitMs how long to wait for the first, or -1 for not at all
   */
  Set<String> take(int waitMs) throws SQLException {
    try {
      Set<String> channels = new HashSet<>();
      if (receive.invoke(connection, waitMs) instanceof Object[] received) {
        for (Object notification : received) {
          channels.add((String) channelOf.invoke(notification));
        }
      }
      return channels;
    } catch (ReflectiveOperationException e) {
      throw e.getCause() instanceof SQLException cause ? cause : new SQLException(e);
    }
  }
}
