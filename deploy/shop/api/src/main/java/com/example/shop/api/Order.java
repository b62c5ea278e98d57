package com.example.shop.api;

/** An order whose articles have been reserved. */
public record Order(String id, String sku, int quantity, long cents) {
  /** The durable topic on which orders are published, with their ID as the key. */
  public static final String TOPIC = "orders";
}
