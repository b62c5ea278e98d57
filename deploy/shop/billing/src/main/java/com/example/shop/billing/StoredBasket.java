package com.example.shop.billing;

import com.example.shop.api.Basket;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.Table;
import java.util.Map;
import java.util.TreeMap;

/** The basket of one customer. It gets one call at a time, so it needs no lock. */
final class StoredBasket implements Basket {
  private final String customer;
  private final Table<Contents> table;
  private Contents contents;

  StoredBasket(String customer, Table<Contents> table) {
    this.customer = customer;
    this.table = table;
    contents =
        table
            .get(customer)
            .toCompletableFuture()
            .join()
            .map(Row::value)
            .orElse(new Contents(Map.of()));
  }

  @Override
  public Contents add(String sku, int quantity) {
    if (quantity < 1 || quantity > 1_000) {
      throw new CallException(
          CallException.Code.INVALID_ARGUMENT, "the quantity must be 1 to 1000");
    }
    var units = new TreeMap<>(contents.units());
    units.merge(sku, quantity, Math::addExact);
    // If the write fails, the entity is dropped, and the next call reads the table again.
    table.put(customer, new Contents(units)).toCompletableFuture().join();
    contents = new Contents(units);
    return contents;
  }

  @Override
  public Contents contents() {
    return contents;
  }
}
