package io.kaiku.spring;

import java.util.ArrayList;
import java.util.Map;
import java.util.WeakHashMap;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.PriorityOrdered;
import org.springframework.transaction.ConfigurableTransactionManager;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionExecution;
import org.springframework.transaction.TransactionExecutionListener;
import org.springframework.transaction.support.ResourceTransactionManager;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Determines whether a transaction manager will commit the current thread's connection to a data
 * source. Spring's own state does not show that: it looks the same during {@code afterCommit}, and
 * after a query in the transaction of another data source. Thread-safe.
 */
final class TransactionTracker implements TransactionExecutionListener {
  enum State {
    /** The data source has no transaction. */
    NONE,
    ACTIVE,
    /** The transaction has been committed or rolled back, and its callbacks are running. */
    ENDED,
    /** The transaction belongs to a manager that is not observed. */
    UNKNOWN
  }

  /** The state of each connection holder that a transaction has bound to this thread. */
  private static final ThreadLocal<Map<Object, State>> STATES =
      ThreadLocal.withInitial(WeakHashMap::new);

  private final DataSource source;

  /** Marks a transaction that does not include the data source. */
  private final TransactionSynchronization foreign = new TransactionSynchronization() {};

  /** Records the end of a transaction, before the application's callbacks run. */
  private record EndMarker(Object holder) implements TransactionSynchronization, PriorityOrdered {
    @Override
    public int getOrder() {
      return HIGHEST_PRECEDENCE;
    }

    @Override
    public void afterCommit() {
      STATES.get().put(holder, State.ENDED);
    }

    @Override
    public void afterCompletion(int status) {
      STATES.get().put(holder, State.ENDED);
    }
  }

  private TransactionTracker(DataSource source) {
    this.source = source;
  }

  /** Returns a tracker that observes the transaction managers among some beans. */
  static TransactionTracker observe(DataSource source, BeanFactory beans) {
    var tracker = new TransactionTracker(source);
    for (var manager : beans.getBeanProvider(PlatformTransactionManager.class)) {
      // A JTA manager binds no connection when its transaction begins.
      if (manager instanceof ResourceTransactionManager
          && manager instanceof ConfigurableTransactionManager configurable) {
        var listeners = new ArrayList<>(configurable.getTransactionExecutionListeners());
        listeners.add(tracker);
        configurable.setTransactionExecutionListeners(listeners);
      }
    }
    return tracker;
  }

  State current() {
    Object holder = TransactionSynchronizationManager.getResource(source);
    if (holder == null
        || !TransactionSynchronizationManager.isActualTransactionActive()
        || !TransactionSynchronizationManager.isSynchronizationActive()
        || TransactionSynchronizationManager.getSynchronizations().contains(foreign)) {
      return State.NONE;
    }
    return STATES.get().getOrDefault(holder, State.UNKNOWN);
  }

  /** A connection that is bound before a transaction begins belongs to an enclosing one. */
  @Override
  public void beforeBegin(TransactionExecution transaction) {
    Object holder = TransactionSynchronizationManager.getResource(source);
    if (holder != null) {
      STATES.get().putIfAbsent(holder, State.UNKNOWN);
    }
  }

  @Override
  public void afterBegin(TransactionExecution transaction, @Nullable Throwable failure) {
    if (failure != null || !TransactionSynchronizationManager.isSynchronizationActive()) {
      return;
    }
    Object holder = TransactionSynchronizationManager.getResource(source);
    if (holder == null) {
      TransactionSynchronizationManager.registerSynchronization(foreign);
    } else if (STATES.get().putIfAbsent(holder, State.ACTIVE) == null) {
      TransactionSynchronizationManager.registerSynchronization(new EndMarker(holder));
    }
  }
}
