package io.kaiku.streams.internal.jdbc;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import org.jspecify.annotations.Nullable;

/** Lends a connection to a handler, which may do anything with it but end its transaction. */
final class ConnectionGuard implements InvocationHandler {
  /** The SQLSTATE "invalid transaction termination". */
  private static final String INVALID_TERMINATION = "2D000";

  private final Connection connection;
  private volatile @Nullable SQLException refusal;
  private volatile boolean returned;

  private ConnectionGuard(Connection connection) {
    this.connection = connection;
  }

  /** Runs a handler. It has failed if a call was refused, even if it has ignored the exception. */
  static void lend(Connection connection, EffectLog.Effects handler) throws Exception {
    var guard = new ConnectionGuard(connection);
    try {
      handler.apply(
          (Connection)
              Proxy.newProxyInstance(
                  ConnectionGuard.class.getClassLoader(),
                  new Class<?>[] {Connection.class},
                  guard));
    } finally {
      guard.returned = true;
    }
    SQLException refusal = guard.refusal;
    if (refusal != null) {
      throw refusal;
    }
  }

  @Override
  @SuppressWarnings("ReferenceEquality") // A proxy is equal only to itself.
  public @Nullable Object invoke(Object proxy, Method method, Object @Nullable [] arguments)
      throws Throwable {
    Object first = arguments == null ? null : arguments[0];
    return switch (method.getName()) {
      case "close" -> null;
      case "equals" -> proxy == first;
      case "commit", "abort" -> throw refuse(method);
      case "rollback" -> {
        if (first == null) {
          throw refuse(method);
        }
        yield forward(method, arguments);
      }
      case "setAutoCommit" -> {
        if (Boolean.TRUE.equals(first)) {
          throw refuse(method);
        }
        yield null;
      }
      default -> forward(method, arguments);
    };
  }

  private @Nullable Object forward(Method method, Object @Nullable [] arguments) throws Throwable {
    if (returned && method.getDeclaringClass() != Object.class) {
      throw new IllegalStateException("the connection is used after its handler has returned");
    }
    try {
      return method.invoke(connection, arguments);
    } catch (InvocationTargetException e) {
      throw e.getCause();
    }
  }

  private SQLException refuse(Method method) {
    var failure =
        new SQLException(
            "a handler must not call "
                + method.getName()
                + ", because its position is in the same transaction; return to commit, or throw"
                + " to roll back",
            INVALID_TERMINATION);
    refusal = failure;
    return failure;
  }
}
