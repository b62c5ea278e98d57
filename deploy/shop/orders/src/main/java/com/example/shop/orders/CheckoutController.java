package com.example.shop.orders;

import com.example.shop.api.Basket;
import com.example.shop.api.Order;
import com.example.shop.api.Outcome;
import com.example.shop.api.Report;
import io.kaiku.spring.KaikuTemplate;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.Timers;
import java.time.Duration;
import java.util.Optional;
import java.util.function.Function;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.http.ResponseEntity;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.RestController;

/** Baskets, payments and the report. The billing service declares their tables. */
@RestController
@ConditionalOnProperty(name = "shop.checkout", matchIfMissing = true)
class CheckoutController {
  private final Function<String, Basket> baskets;
  private final Timers<Order> unpaid;
  private final Table<Outcome> outcomes;
  private final Table<Report> reports;
  private final Duration paymentTime;

  CheckoutController(KaikuTemplate kaiku, @Value("${shop.payment-time}") Duration paymentTime) {
    baskets = kaiku.clientByKey(Basket.class);
    unpaid = kaiku.timers(Outcome.TIMERS, Order.class);
    outcomes = kaiku.table(Outcome.TABLE, Outcome.class);
    reports = kaiku.table(Report.TABLE, Report.class);
    this.paymentTime = paymentTime;
  }

  @PostMapping("/baskets/{customer}")
  Basket.Contents add(@PathVariable String customer, @RequestBody OrderController.OrderForm form) {
    return baskets.apply(customer).add(form.sku(), form.quantity());
  }

  @GetMapping("/baskets/{customer}")
  Basket.Contents contents(@PathVariable String customer) {
    return baskets.apply(customer).contents();
  }

  /** Has an order cancelled unless it is paid in time. */
  void awaitPayment(Order order) {
    unpaid.schedule(order.id(), paymentTime, order).toCompletableFuture().join();
  }

  /** Responds with {@code CANCELLED} if the payment is too late. */
  @PostMapping("/orders/{id}/payment")
  ResponseEntity<Outcome> pay(@PathVariable String id) {
    if (unpaid.get(id).toCompletableFuture().join().isPresent()) {
      outcomes.putIfAbsent(id, Outcome.PAID).toCompletableFuture().join();
      unpaid.cancel(id).toCompletableFuture().join();
    }
    return ResponseEntity.of(read(outcomes, id));
  }

  @GetMapping("/report")
  ResponseEntity<Report> report() {
    return ResponseEntity.of(read(reports, Report.LATEST));
  }

  private static <T> Optional<T> read(Table<T> table, String key) {
    return table.get(key).toCompletableFuture().join().map(Row::value);
  }
}
