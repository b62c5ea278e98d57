package com.example.shop.billing;

import com.example.shop.api.Invoice;
import com.example.shop.api.Order;
import io.kaiku.spring.KaikuListener;
import io.kaiku.spring.KaikuTemplate;
import io.kaiku.streams.bus.Meta;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Profile;
import org.springframework.stereotype.Component;

/** Issues an invoice for each order. The replicas of this service share the orders. */
@Component
@Profile("!sites")
class Billing {
  private static final Logger log = LoggerFactory.getLogger(Billing.class);

  private final KaikuTemplate kaiku;
  private final String dataCentre;

  Billing(KaikuTemplate kaiku, @Value("${kaiku.bus.data-centre}") String dataCentre) {
    this.kaiku = kaiku;
    this.dataCentre = dataCentre;
  }

  @KaikuListener(topic = Order.TOPIC, group = "billing")
  void bill(Order order) {
    Invoice invoice = new Invoice(order.id(), order.cents(), dataCentre);
    // The order counts as handled when this method returns, so wait until the invoice has left.
    kaiku.publish(Invoice.TOPIC, invoice, Meta.key(order.id())).toCompletableFuture().join();
    log.info("Billed {}", order);
  }
}
