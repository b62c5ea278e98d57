package com.example.shop.inventory;

import com.example.shop.api.Inventory;
import io.kaiku.spring.KaikuService;
import io.kaiku.streams.CallException;
import java.util.HashMap;
import java.util.Map;

/** Keeps the stock in memory. Calls run concurrently, so the methods are synchronized. */
@KaikuService(serves = Inventory.class)
class Warehouse implements Inventory {
  private final Map<String, Integer> stock = new HashMap<>(Map.of("tea", 100_000, "teapot", 5));
  private final PriceList prices;

  Warehouse(PriceList prices) {
    this.prices = prices;
  }

  @Override
  public synchronized int available(String sku) {
    Integer units = stock.get(sku);
    if (units == null) {
      throw new CallException(CallException.Code.NOT_FOUND, "no such article: " + sku);
    }
    return units;
  }

  @Override
  public synchronized long reserve(String sku, int quantity) {
    if (quantity < 1) {
      throw new CallException(
          CallException.Code.INVALID_ARGUMENT, "the quantity must be at least 1");
    }
    int units = available(sku);
    if (units < quantity) {
      throw new CallException(
          CallException.Code.FAILED_PRECONDITION, "only " + units + " in stock");
    }
    long cents = prices.of(sku) * quantity;
    stock.put(sku, units - quantity);
    return cents;
  }
}
