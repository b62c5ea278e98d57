package com.example.shop.orders;

import com.example.shop.api.Invoice;
import io.kaiku.spring.KaikuListener;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** Lists the invoices that have arrived since the start. A real shop would store them. */
@RestController
class InvoiceController {
  private final Queue<Invoice> invoices = new ConcurrentLinkedQueue<>();

  @KaikuListener(topic = Invoice.TOPIC)
  void add(Invoice invoice) {
    invoices.add(invoice);
  }

  @GetMapping("/invoices")
  List<Invoice> list() {
    return List.copyOf(invoices);
  }
}
