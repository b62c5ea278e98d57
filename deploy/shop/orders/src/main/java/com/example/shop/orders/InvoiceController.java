package com.example.shop.orders;

import com.example.shop.api.Invoice;
import io.kaiku.spring.KaikuListener;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/**
 * Books the invoices that have arrived since the start. A real shop would store them.
 *
 * <p>A queue group repeats an order if a billing replica crashes, pauses or is cut off. Only the
 * first invoice of an order is therefore booked, which makes billing idempotent.
 */
@RestController
class InvoiceController {
  private final Map<String, Invoice> booked = new LinkedHashMap<>();
  private final List<Invoice> repeated = new ArrayList<>();

  @KaikuListener(topic = Invoice.TOPIC)
  synchronized void book(Invoice invoice) {
    if (booked.putIfAbsent(invoice.orderId(), invoice) != null) {
      repeated.add(invoice);
    }
  }

  @GetMapping("/invoices")
  synchronized List<Invoice> booked() {
    return List.copyOf(booked.values());
  }

  @GetMapping("/invoices/repeated")
  synchronized List<Invoice> repeated() {
    return List.copyOf(repeated);
  }
}
