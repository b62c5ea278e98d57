package io.kaiku.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.zaxxer.hikari.HikariDataSource;
import io.kaiku.durable.postgres.PostgresServer;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.Inbox;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import jakarta.persistence.Entity;
import jakarta.persistence.EntityManager;
import jakarta.persistence.Id;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.LazyConnectionDataSourceProxy;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.jdbc.datasource.lookup.AbstractRoutingDataSource;
import org.springframework.jdbc.support.JdbcTransactionManager;
import org.springframework.orm.jpa.JpaTransactionManager;
import org.springframework.orm.jpa.LocalContainerEntityManagerFactoryBean;
import org.springframework.orm.jpa.SharedEntityManagerCreator;
import org.springframework.orm.jpa.persistenceunit.PersistenceManagedTypes;
import org.springframework.orm.jpa.vendor.HibernateJpaVendorAdapter;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Runs the outbox and exactly-once listeners on the data sources that applications set up. */
@Tag("system")
@ExtendWith(KaikuExtension.class)
class DataSourcesTest {
  private static final AtomicInteger SCHEMAS = new AtomicInteger();

  @AutoClose("stop")
  private static PostgresServer server;

  private final List<Runnable> cleanups = new ArrayList<>();
  private TestNetwork network;
  private EntityManager entities;
  private KaikuOutbox outbox;

  @Entity(name = "article")
  static class Article {
    @Id String id;
    int price;
  }

  /** Fails after its first write, and announces the second through the outbox. */
  record Ledger(Runnable write, Runnable announce) {
    @KaikuDurableListener(
        topic = "sales",
        subscription = "ledger",
        exactlyOnce = true,
        backoff = "0")
    void book(Message<String> sale) {
      write.run();
      announce.run();
      if (sale.attempt() == 1) {
        throw new IllegalStateException("the bank is closed");
      }
    }
  }

  @BeforeAll
  static void startServer(@TempDir Path data) throws Exception {
    server = new PostgresServer(data);
  }

  @BeforeEach
  void useNetwork(TestNetwork network) {
    this.network = network;
  }

  @AfterEach
  void closePools() {
    cleanups.reversed().forEach(Runnable::run);
  }

  @Test
  void theLastEventMatchesAnEntityThatJpaUpdatesAtTheCommit() {
    DataSource source = pool(3, true);
    PlatformTransactionManager manager = jpa(source);
    Inbox<String> published = keepOrders();
    application(source, manager)
        .run(
            context -> {
              outbox = context.getBean(KaikuOutbox.class);
              // The relay is paused, so that it finds both events at once.
              context.stop();
              inTransaction(
                  manager,
                  () -> {
                    setPrice(1);
                    inTransaction(manager, () -> setPrice(2));
                  });
              context.start();

              assertThat(price(source)).isOne();
              assertThat(take(published, 2)).containsExactly("2", "1");
            });
  }

  @ParameterizedTest
  @CsvSource({"false, true, none", "true, false, lazy", "false, false, aware"})
  void anEventIsPublishedOrRefused(boolean jpa, boolean autoCommit, String proxy) {
    DataSource pool = pool(4, autoCommit);
    DataSource source =
        switch (proxy) {
          case "lazy" -> new LazyConnectionDataSourceProxy(pool);
          case "aware" -> new TransactionAwareDataSourceProxy(pool);
          default -> pool;
        };
    PlatformTransactionManager manager = jpa ? jpa(source) : new JdbcTransactionManager(source);
    Runnable write =
        jpa
            ? () -> entities.find(Article.class, "tea").price++
            : () -> new JdbcTemplate(source).update("UPDATE article SET price = price + 1");
    var readOnly = new TransactionTemplate(manager);
    readOnly.setReadOnly(true);
    Inbox<String> published = keepOrders();
    run(
        application(source, manager)
            .withBean(Ledger.class, () -> new Ledger(write, () -> add("booked"))),
        () -> {
          assertThatThrownBy(() -> readOnly.executeWithoutResult(status -> add("read-only")))
              .hasStackTraceContaining("read-only transaction");
          new TransactionTemplate(manager)
              .executeWithoutResult(
                  status -> {
                    add("rolled back");
                    inTransaction(manager, () -> add("inner"));
                    status.setRollbackOnly();
                  });
          afterCommit(manager, () -> inTransaction(manager, () -> add("new")));
          List<String> expected = List.of("inner", "new", "booked");
          assertThatThrownBy(() -> afterCommit(manager, () -> add("late")))
              .hasMessageContaining("has ended");
          inTransaction(manager, () -> outbox.add("sales", "tea"));

          assertThat(take(published, expected.size())).isEqualTo(expected);
          assertThat(price(pool)).isOne();
        });
  }

  @Tag("long")
  @ParameterizedTest
  @CsvSource({
    "false, false, lazy",
    "true, false, none",
    "true, false, aware",
    "false, false, none",
    "false, true, lazy",
    "false, true, aware",
    "true, true, none",
    "true, true, lazy",
    "true, true, aware"
  })
  void theSameHoldsForTheOtherCombinations(boolean jpa, boolean autoCommit, String proxy) {
    anEventIsPublishedOrRefused(jpa, autoCommit, proxy);
  }

  @Test
  void theTransactionOfAnotherDataSourceIsRefused() {
    DataSource source = pool(3, false);
    var manager = new JdbcTransactionManager(source);
    var other = new JdbcTransactionManager(pool(1, false));
    Inbox<String> published = keepOrders();
    run(
        application(source, manager).withBean("other", JdbcTransactionManager.class, () -> other),
        () -> {
          // The query binds a connection to the thread, which no transaction manager commits.
          assertThatThrownBy(() -> inTransaction(other, () -> add("price " + price(source))))
              .hasMessageContaining("outside a transaction");
          assertThatThrownBy(
                  () -> afterCommit(manager, () -> inTransaction(other, () -> add("late"))))
              .hasMessageContaining("has ended");
          inTransaction(manager, () -> inTransaction(other, () -> add("enclosed")));
          assertThatThrownBy(
                  () -> inTransaction(new JdbcTransactionManager(source), () -> add("no bean")))
              .hasMessageContaining("cannot observe");
          inTransaction(manager, () -> add("last"));

          assertThat(take(published, 2)).containsExactly("enclosed", "last");
        });
  }

  @Test
  void aRouteThatNoRelayReadsIsRefused() {
    DataSource second = pool(2, true);
    run(application(second, new JdbcTransactionManager(second)), () -> {});
    List<Thread> routed = new CopyOnWriteArrayList<>();
    var routing =
        new AbstractRoutingDataSource() {
          @Override
          protected Object determineCurrentLookupKey() {
            return routed.contains(Thread.currentThread());
          }
        };
    routing.setTargetDataSources(Map.of(false, pool(2, true), true, second));
    var manager = new JdbcTransactionManager(routing);
    run(
        application(routing, manager),
        () -> {
          routed.add(Thread.currentThread());

          assertThatThrownBy(() -> inTransaction(manager, () -> add("tea")))
              .hasMessageContaining("its outbox publisher reads");
        });
  }

  @Test
  void manyTopicsNeedOneConnection() {
    String[] topics = IntStream.range(0, 12).mapToObj(i -> "topic" + i).toArray(String[]::new);
    network.keep(topics);
    DataSource source = pool(2, true);
    var manager = new JdbcTransactionManager(source);
    EventBus audit = network.bus("audit");
    var published = new Inbox<String>();
    run(
        application(source, manager)
            .withPropertyValues("kaiku.bus.durable.outbox=" + String.join(",", topics)),
        () -> {
          for (String topic : topics) {
            audit.topic(topic, Codec.utf8()).durable().consumer("audit").start(published);
            inTransaction(manager, () -> outbox.add(topic, topic));
          }

          assertThat(take(published, topics.length)).containsExactlyInAnyOrder(topics);
        });
  }

  @Test
  void anApplicationThatOnlyRelaysNeedsOneConnection() {
    Inbox<String> published = keepOrders();
    HikariDataSource source = pool(1, true);
    source.setConnectionTimeout(2_000);
    source.setInitializationFailTimeout(60_000);

    run(
        application(source, new JdbcTransactionManager(source)),
        () -> {
          new JdbcTemplate(source.getDataSource())
              .execute(
                  "INSERT INTO kaiku_outbox (topic, key, subject, headers, payload) VALUES"
                      + " ('orders', '', '', '{}', 'tea')");

          assertThat(take(published, 1)).containsExactly("tea");
        });
  }

  private HikariDataSource pool(int size, boolean autoCommit) {
    String schema = "shop" + SCHEMAS.incrementAndGet();
    new JdbcTemplate(server.dataSource(schema))
        .execute(
            "CREATE SCHEMA " + schema + "; CREATE TABLE article AS SELECT 'tea' AS id, 0 AS price");
    var pool = new HikariDataSource();
    pool.setDataSource(server.dataSource(schema));
    pool.setMaximumPoolSize(size);
    pool.setAutoCommit(autoCommit);
    cleanups.add(pool::close);
    return pool;
  }

  private PlatformTransactionManager jpa(DataSource source) {
    var factory = new LocalContainerEntityManagerFactoryBean();
    factory.setDataSource(source);
    factory.setJpaVendorAdapter(new HibernateJpaVendorAdapter());
    factory.setManagedTypes(PersistenceManagedTypes.of(Article.class.getName()));
    factory.afterPropertiesSet();
    cleanups.add(factory::destroy);
    entities = SharedEntityManagerCreator.createSharedEntityManager(factory.getObject());
    return new JpaTransactionManager(factory.getObject());
  }

  private ApplicationContextRunner application(
      DataSource source, PlatformTransactionManager manager) {
    return Sources.application()
        .withPropertyValues("kaiku.bus.durable.outbox=orders,sales")
        .withBean(EventBus.class, () -> network.bus("shop"))
        .withBean(DataSource.class, () -> source, definition -> definition.setDestroyMethodName(""))
        .withBean(PlatformTransactionManager.class, () -> manager);
  }

  private void run(ApplicationContextRunner application, Runnable test) {
    application.run(
        context -> {
          outbox = context.getBean(KaikuOutbox.class);
          test.run();
        });
  }

  private Inbox<String> keepOrders() {
    network.keep("orders", "sales");
    var inbox = new Inbox<String>();
    network.bus("audit").topic("orders", Codec.utf8()).durable().consumer("audit").start(inbox);
    return inbox;
  }

  private void setPrice(int price) {
    entities.find(Article.class, "tea").price = price;
    add(String.valueOf(price));
  }

  private void add(String event) {
    outbox.add("orders", event, Meta.key("tea"));
  }

  private static int price(DataSource source) {
    return new JdbcTemplate(source).queryForObject("SELECT price FROM article", Integer.class);
  }

  private static List<String> take(Inbox<String> inbox, int count) {
    return IntStream.range(0, count).mapToObj(i -> inbox.take().value()).toList();
  }

  private static void inTransaction(PlatformTransactionManager manager, Runnable work) {
    var template = new TransactionTemplate(manager);
    template.setPropagationBehavior(TransactionDefinition.PROPAGATION_REQUIRES_NEW);
    template.executeWithoutResult(status -> work.run());
  }

  private static void afterCommit(PlatformTransactionManager manager, Runnable work) {
    var callback =
        new TransactionSynchronization() {
          @Override
          public void afterCommit() {
            work.run();
          }
        };
    inTransaction(
        manager, () -> TransactionSynchronizationManager.registerSynchronization(callback));
  }
}
