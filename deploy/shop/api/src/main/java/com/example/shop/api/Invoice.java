package com.example.shop.api;

/** The invoice for an order, with the data centre of the billing replica that issued it. */
public record Invoice(String orderId, long cents, String issuedIn) {
  /** The topic on which invoices are published. */
  public static final String TOPIC = "invoices";
}
