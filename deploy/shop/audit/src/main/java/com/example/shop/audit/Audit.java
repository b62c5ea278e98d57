package com.example.shop.audit;

import com.example.shop.api.Order;
import io.kaiku.spring.KaikuDeadLetterListener;
import io.kaiku.spring.KaikuDurableListener;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DeadLetter;
import java.io.IOException;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Records every order, also those that were placed while this service was down. */
@RestController
class Audit {
  private static final Logger log = LoggerFactory.getLogger(Audit.class);

  private final AuditLog orders;

  Audit(AuditLog orders) {
    this.orders = orders;
  }

  /** Gives up only unreadable events, so a full disk delays orders but skips none. */
  @KaikuDurableListener(
      topic = Order.TOPIC,
      subscription = "audit",
      origins = "${shop.origins:}",
      giveUpOn = KaikuException.CodecFailed.class)
  void add(Order order) throws IOException {
    orders.append(order);
  }

  @KaikuDeadLetterListener(topic = Order.TOPIC, subscription = "audit")
  void report(DeadLetter letter) {
    log.error("Event {} from {} is not an order", letter.sequence(), letter.from());
  }

  /** A crash makes the keepers deliver the latest orders again, so the log can repeat them. */
  @GetMapping("/audit")
  List<Order> list() throws IOException {
    return orders.read().stream().distinct().toList();
  }
}
