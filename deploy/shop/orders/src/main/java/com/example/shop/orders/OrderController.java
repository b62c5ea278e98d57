package com.example.shop.orders;

import com.example.shop.api.Inventory;
import com.example.shop.api.Order;
import io.kaiku.spring.KaikuTemplate;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.bus.Meta;
import java.util.Optional;
import java.util.UUID;
import org.springframework.http.HttpStatus;
import org.springframework.http.ProblemDetail;
import org.springframework.web.bind.annotation.ExceptionHandler;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RequestBody;
import org.springframework.web.bind.annotation.ResponseStatus;
import org.springframework.web.bind.annotation.RestController;

/**
 * Reserves the articles of an order at the inventory service, and confirms the order once the
 * keepers have stored it.
 */
@RestController
class OrderController {
  record OrderForm(String sku, int quantity) {}

  private final Inventory inventory;
  private final KaikuTemplate kaiku;
  private final Optional<CheckoutController> checkout;

  OrderController(Inventory inventory, KaikuTemplate kaiku, Optional<CheckoutController> checkout) {
    this.checkout = checkout;
    this.inventory = inventory;
    this.kaiku = kaiku;
  }

  @PostMapping("/orders")
  @ResponseStatus(HttpStatus.CREATED)
  Order place(@RequestBody OrderForm form) {
    long cents = inventory.reserve(form.sku(), form.quantity());
    Order order = new Order(UUID.randomUUID().toString(), form.sku(), form.quantity(), cents);
    checkout.ifPresent(payments -> payments.awaitPayment(order));
    kaiku.publishDurably(Order.TOPIC, order, Meta.key(order.id())).toCompletableFuture().join();
    return order;
  }

  @GetMapping("/stock/{sku}")
  int stock(@PathVariable String sku) {
    return inventory.available(sku);
  }

  @ExceptionHandler
  ProblemDetail keepersFailed(DurableException failure) {
    return ProblemDetail.forStatusAndDetail(
        HttpStatus.SERVICE_UNAVAILABLE,
        failure instanceof DurableException.NotStored
            ? "the order was not placed"
            : "the order may or may not have been placed");
  }
}
