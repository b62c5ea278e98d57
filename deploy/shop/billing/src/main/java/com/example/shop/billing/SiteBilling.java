package com.example.shop.billing;

import com.example.shop.api.Order;
import io.kaiku.spring.KaikuDurableListener;
import io.kaiku.spring.KaikuTemplate;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Profile;
import org.springframework.stereotype.Component;

/**
 * Bills the orders of this site, where several sites take orders. Every site receives all of them,
 * so a subscription of all origins would bill each order once in each site.
 */
@Component
@Profile("sites")
class SiteBilling {
  private final Billing billing;

  SiteBilling(KaikuTemplate kaiku, @Value("${kaiku.bus.data-centre}") String site) {
    billing = new Billing(kaiku, site);
  }

  @KaikuDurableListener(topic = Order.TOPIC, subscription = "billing", origins = "own")
  void bill(Order order) {
    billing.bill(order);
  }
}
