package com.example.shop.billing;

import com.example.shop.api.Basket;
import com.example.shop.api.Order;
import com.example.shop.api.Outcome;
import com.example.shop.api.Report;
import io.kaiku.spring.KaikuEntityFactory;
import io.kaiku.spring.KaikuLeader;
import io.kaiku.spring.KaikuTemplate;
import io.kaiku.spring.KaikuTimerListener;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.TableView;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.cluster.Term;
import java.time.Duration;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;

/** The work that the replicas divide among themselves: baskets, timers and the report. */
@Configuration(proxyBeanMethods = false)
@ConditionalOnProperty(name = "shop.checkout", matchIfMissing = true)
class Checkout {
  private static final String BASKETS = "baskets";
  private static final Duration REPORT_PERIOD = Duration.ofSeconds(2);

  private final KaikuTemplate kaiku;
  private final String dataCentre;

  Checkout(KaikuTemplate kaiku, @Value("${kaiku.bus.data-centre}") String dataCentre) {
    this.kaiku = kaiku;
    this.dataCentre = dataCentre;
  }

  @Bean
  static TopicDefinition baskets() {
    return TopicDefinition.table(BASKETS);
  }

  @Bean
  static TopicDefinition unpaid() {
    return TopicDefinition.table(Outcome.TIMERS);
  }

  @Bean
  static TopicDefinition outcomes() {
    return TopicDefinition.table(Outcome.TABLE);
  }

  @Bean
  static TopicDefinition reports() {
    return TopicDefinition.table(Report.TABLE);
  }

  @KaikuEntityFactory(decidedIn = "${shop.decided-in}")
  Basket basketOf(String customer, Term term) {
    return new StoredBasket(customer, kaiku.table(BASKETS, Basket.Contents.class).guardedBy(term));
  }

  /** A timer can fire twice, or while the customer pays, so only the first outcome is stored. */
  @KaikuTimerListener(Outcome.TIMERS)
  void cancel(Order order) {
    Table<Outcome> outcomes = kaiku.table(Outcome.TABLE, Outcome.class);
    outcomes.putIfAbsent(order.id(), Outcome.CANCELLED).toCompletableFuture().join();
  }

  @KaikuLeader(value = "billing.report", decidedIn = "${shop.decided-in}")
  void report(Term term) {
    Table<Report> reports = kaiku.table(Report.TABLE, Report.class).guardedBy(term);
    try (TableView<Outcome> outcomes =
        kaiku.table(Outcome.TABLE, Outcome.class).view().toCompletableFuture().join()) {
      do {
        var report =
            new Report(
                count(outcomes, Outcome.PAID), count(outcomes, Outcome.CANCELLED), dataCentre);
        reports.put(Report.LATEST, report).toCompletableFuture().join();
      } while (!term.awaitEnd(REPORT_PERIOD));
    }
  }

  private static long count(TableView<Outcome> outcomes, Outcome outcome) {
    return outcomes.asMap().values().stream().filter(row -> row.value() == outcome).count();
  }
}
