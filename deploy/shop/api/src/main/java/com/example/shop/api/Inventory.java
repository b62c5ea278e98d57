package com.example.shop.api;

/** The RPC interface of the inventory service. An unknown article fails with {@code NOT_FOUND}. */
public interface Inventory {
  /** Returns the number of units in stock. */
  int available(String sku);

  /**
   * Takes units from the stock, and returns their total price in cents. Fails with {@code
   * FAILED_PRECONDITION} if too few are left.
   */
  long reserve(String sku, int quantity);
}
