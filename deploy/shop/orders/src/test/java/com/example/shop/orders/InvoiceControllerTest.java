package com.example.shop.orders;

import static org.assertj.core.api.Assertions.assertThat;

import com.example.shop.api.Invoice;
import org.junit.jupiter.api.Test;

class InvoiceControllerTest {
  @Test
  void anOrderThatTwoReplicasHaveBilledIsBookedOnce() {
    var invoices = new InvoiceController();
    var first = new Invoice("1", 450, "eu");
    var other = new Invoice("2", 450, "eu");
    var repeat = new Invoice("1", 450, "us");

    invoices.book(first);
    invoices.book(other);
    invoices.book(repeat);

    assertThat(invoices.booked()).containsExactly(first, other);
    assertThat(invoices.repeated()).containsExactly(repeat);
  }
}
