package com.example.shop.api;

import java.util.Map;

/** The RPC interface of one customer's basket. It is called with the customer's name as the key. */
public interface Basket {
  /** Adds units of an article, and returns the new contents. */
  Contents add(String sku, int quantity);

  /** Returns what has been added. */
  Contents contents();

  /** The units of each article. */
  record Contents(Map<String, Integer> units) {}
}
