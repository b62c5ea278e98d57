package io.kaiku.spring;

import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.KaikuException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.Objects;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.jdbc.datasource.AbstractDataSource;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionStatus;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * A data source for {@link io.kaiku.streams.bus.JdbcPositions} whose every connection is one Spring
 * transaction on the calling thread. Committing the connection commits through the transaction
 * manager. A listener's own code therefore joins the transaction of its position, and its
 * synchronizations see the real commit.
 */
final class TransactionalDataSource extends AbstractDataSource {
  private final DataSource target;
  private final PlatformTransactionManager manager;

  private TransactionalDataSource(DataSource target, PlatformTransactionManager manager) {
    this.target = target;
    this.manager = manager;
  }

  /** Returns a data source on the application's own one and its transaction manager. */
  static DataSource of(BeanFactory beans, String setting) {
    return new TransactionalDataSource(
        requireDataSource(beans, setting),
        requireBean(beans, PlatformTransactionManager.class, setting));
  }

  /** Returns the application's data source, in the form to which transactions are bound. */
  static DataSource requireDataSource(BeanFactory beans, String setting) {
    DataSource source = requireBean(beans, DataSource.class, setting);
    return source instanceof TransactionAwareDataSourceProxy proxy
        ? Objects.requireNonNull(proxy.getTargetDataSource())
        : source;
  }

  /** Returns the only or primary bean of a type, which a setting needs. */
  static <T> T requireBean(BeanFactory beans, Class<T> type, String setting) {
    T bean = beans.getBeanProvider(type).getIfUnique();
    if (bean == null) {
      throw new KaikuException.Misconfigured(
          setting,
          "the application has no " + type.getSimpleName() + " bean, or several",
          "add spring-boot-starter-jdbc and configure PostgreSQL, or mark one bean as @Primary");
    }
    return bean;
  }

  @Override
  public Connection getConnection() throws SQLException {
    TransactionStatus status;
    try {
      status = manager.getTransaction(TransactionDefinition.withDefaults());
    } catch (RuntimeException e) {
      throw translate(e);
    }
    if (!TransactionSynchronizationManager.hasResource(target)) {
      manager.rollback(status);
      throw new SQLException(
          "the transaction manager does not manage the application's DataSource; mark two beans"
              + " that belong together as @Primary");
    }
    Connection connection = DataSourceUtils.getConnection(target);
    return (Connection)
        Proxy.newProxyInstance(
            TransactionalDataSource.class.getClassLoader(),
            new Class<?>[] {Connection.class},
            (proxy, method, arguments) -> invoke(connection, status, method, arguments));
  }

  @Override
  public Connection getConnection(String user, String password) throws SQLException {
    throw new SQLFeatureNotSupportedException("the transaction manager chooses the user");
  }

  private @Nullable Object invoke(
      Connection connection, TransactionStatus status, Method method, Object @Nullable [] arguments)
      throws Throwable {
    try {
      switch (method.getName()) {
        case "commit" -> manager.commit(status);
        case "rollback", "close" -> {
          if (!status.isCompleted()) {
            manager.rollback(status);
          }
        }
        case "setAutoCommit" -> {}
        default -> {
          return method.invoke(connection, arguments);
        }
      }
      return null;
    } catch (InvocationTargetException e) {
      throw e.getCause();
    } catch (RuntimeException e) {
      throw translate(e);
    }
  }

  /** The caller recognizes an outage by the type of a failure and the SQLSTATE of its causes. */
  private static SQLException translate(RuntimeException failure) {
    return new SQLException(Causes.describe(failure), failure);
  }
}
