package io.kaiku.spring;

import java.lang.reflect.Method;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.annotation.BeanFactoryAnnotationUtils;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.TransactionManager;
import org.springframework.transaction.annotation.AnnotationTransactionAttributeSource;
import org.springframework.transaction.interceptor.TransactionAttribute;
import org.springframework.util.StringUtils;

/** Inspects the transaction that a listener declares. It needs {@code spring-tx}. */
final class ListenerTransactions {
  private ListenerTransactions() {}

  /** Returns whether a call from outside a transaction begins one. */
  static boolean beginsTransaction(Object bean, Method method) {
    TransactionAttribute declared = declaredBy(bean, method);
    return declared != null
        && switch (declared.getPropagationBehavior()) {
          case TransactionDefinition.PROPAGATION_REQUIRED,
              TransactionDefinition.PROPAGATION_REQUIRES_NEW,
              TransactionDefinition.PROPAGATION_NESTED ->
              true;
          default -> false;
        };
  }

  /**
   * Returns how an exactly-once listener's {@code Transactional} annotation conflicts with its
   * guarantee.
   */
  static Optional<String> conflictOf(Object bean, Method method, ConfigurableBeanFactory beans) {
    TransactionAttribute declared = declaredBy(bean, method);
    if (declared == null) {
      return Optional.empty();
    }
    int propagation = declared.getPropagationBehavior();
    if (propagation == TransactionDefinition.PROPAGATION_REQUIRES_NEW
        || propagation == TransactionDefinition.PROPAGATION_NOT_SUPPORTED) {
      return Optional.of(
          "suspends the transaction of its position, so its changes can be repeated; use the"
              + " default propagation");
    }
    String qualifier = beans.resolveEmbeddedValue(Objects.toString(declared.getQualifier(), ""));
    if (qualifier != null
        && StringUtils.hasText(qualifier)
        && !BeanFactoryAnnotationUtils.qualifiedBeanOfType(
                beans, TransactionManager.class, qualifier)
            .equals(beans.getBeanProvider(PlatformTransactionManager.class).getIfUnique())) {
      return Optional.of(
          "uses another transaction manager than its position, so its changes can be repeated; mark"
              + " "
              + qualifier
              + " and its DataSource as @Primary");
    }
    return declared.getIsolationLevel() == TransactionDefinition.ISOLATION_DEFAULT
        ? Optional.empty()
        : Optional.of(
            "runs with the isolation of the DataSource, not that of its annotation; set the"
                + " isolation on the DataSource");
  }

  private static @Nullable TransactionAttribute declaredBy(Object bean, Method method) {
    return new AnnotationTransactionAttributeSource(false)
        .getTransactionAttribute(method, AopProxyUtils.ultimateTargetClass(bean));
  }
}
