package io.kaiku.streams.testing;

import io.kaiku.durable.postgres.PostgresServer;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import javax.sql.DataSource;
import org.postgresql.ds.PGSimpleDataSource;

/**
 * A new schema on a real PostgreSQL server, with the table {@code ledger} and a connection pool.
 */
public final class TestDatabase implements AutoCloseable {
  private static final AtomicInteger SCHEMAS = new AtomicInteger();

  private final PGSimpleDataSource direct;
  private final Queue<Connection> idle = new ConcurrentLinkedQueue<>();

  /** Runs after each commit on a pooled connection. By throwing, it hides the result. */
  public volatile Hook afterCommit = connection -> {};

  /** Runs before each request for a pooled connection. */
  public volatile Runnable beforeBorrow = () -> {};

  /** An action on a connection. */
  public interface Hook {
    void run(Connection connection) throws SQLException;
  }

  public TestDatabase(PostgresServer server) {
    String schema = "test" + SCHEMAS.incrementAndGet();
    direct = server.dataSource(schema);
    execute("CREATE SCHEMA " + schema + "; CREATE TABLE ledger (turn serial, entry int)");
  }

  /** Returns the source of the pool's connections, for changing its settings. */
  public PGSimpleDataSource direct() {
    return direct;
  }

  /** Returns a pool that resets nothing, so that tests see what is left on a connection. */
  public DataSource pool() {
    return proxy(DataSource.class, (self, method, arguments) -> borrow());
  }

  /** The effect of the tests' events. It is not idempotent. */
  public static void book(Connection connection, int entry) throws SQLException {
    execute(connection, "INSERT INTO ledger (entry) VALUES (" + entry + ")");
  }

  /** Returns the committed effects, in their order. */
  public List<Integer> ledger() {
    return column("SELECT entry FROM ledger ORDER BY turn").stream().map(Integer::valueOf).toList();
  }

  public int count(String rows) {
    return Integer.parseInt(column("SELECT count(*) FROM " + rows).getFirst());
  }

  /** Returns the number of this schema's sessions that meet a condition. */
  public int sessions(String condition) {
    return count("pg_stat_activity WHERE application_name = current_schema() AND " + condition);
  }

  public List<String> column(String query) {
    try (Connection connection = borrow();
        Statement statement = connection.createStatement();
        ResultSet rows = statement.executeQuery(query)) {
      List<String> values = new ArrayList<>();
      while (rows.next()) {
        values.add(rows.getString(1));
      }
      return values;
    } catch (SQLException e) {
      throw new AssertionError(e);
    }
  }

  public void execute(String sql) {
    try (Connection connection = direct.getConnection()) {
      execute(connection, sql);
    } catch (SQLException e) {
      throw new AssertionError(e);
    }
  }

  public static void execute(Connection connection, String sql) throws SQLException {
    try (Statement statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }

  private Connection borrow() throws SQLException {
    beforeBorrow.run();
    Connection found = idle.poll();
    while (found != null && !found.isValid(60)) {
      found = idle.poll();
    }
    Connection connection = found == null ? direct.getConnection() : found;
    return proxy(
        Connection.class,
        (self, method, arguments) -> {
          if (method.getName().equals("close")) {
            return idle.add(connection);
          }
          Object result = invoke(connection, method, arguments);
          if (method.getName().equals("commit")) {
            afterCommit.run(connection);
          }
          return result;
        });
  }

  private static Object invoke(Object target, Method method, Object[] arguments) throws Throwable {
    try {
      return method.invoke(target, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(
        Proxy.newProxyInstance(
            TestDatabase.class.getClassLoader(), new Class<?>[] {type}, handler));
  }

  /** Closes the idle connections. */
  @Override
  public void close() throws SQLException {
    for (Connection connection = idle.poll(); connection != null; connection = idle.poll()) {
      connection.close();
    }
  }
}
