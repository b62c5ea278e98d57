package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.context.support.GenericApplicationContext;
import org.springframework.jdbc.datasource.DriverManagerDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.transaction.annotation.Isolation;
import org.springframework.transaction.annotation.Propagation;
import org.springframework.transaction.annotation.Transactional;

class ListenerTransactionsTest {
  @Transactional("archive")
  static class Ledger {
    void inherited() {}

    @Transactional("main")
    void joins() {}

    @Transactional(propagation = Propagation.REQUIRES_NEW)
    void separate() {}

    @Transactional(isolation = Isolation.SERIALIZABLE)
    void isolated() {}
  }

  @ParameterizedTest
  @CsvSource({
    "joins, no conflict",
    "inherited, uses another",
    "separate, suspends",
    "isolated, runs with the isolation"
  })
  void aTransactionThatTheListenerDoesNotShareWithItsPositionIsReported(
      String method, String conflict) throws NoSuchMethodException {
    try (var context = new GenericApplicationContext()) {
      for (String name : new String[] {"main", "archive"}) {
        context.registerBean(
            name,
            JdbcTransactionManager.class,
            () -> new JdbcTransactionManager(new DriverManagerDataSource()),
            definition -> definition.setPrimary(name.equals("main")));
      }
      context.refresh();

      assertThat(
              ListenerTransactions.conflictOf(
                      new Ledger(),
                      Ledger.class.getDeclaredMethod(method),
                      context.getBeanFactory())
                  .orElse("no conflict"))
          .startsWith(conflict);
    }
  }
}
