package com.example.shop.inventory;

import com.example.shop.api.Inventory;
import io.kaiku.spring.KaikuService;
import io.kaiku.streams.CallException;
import java.util.HashMap;
import java.util.Map;

/** Keeps the stock in memory. Calls run concurrently, so the methods are synchronized. */
@KaikuService(serves = Inventory.class)
class Warehouse implements Inventory {
  private record Article(long cents, int available) {}

  private final Map<String, Article> articles =
      new HashMap<>(Map.of("tea", new Article(450, 100_000), "teapot", new Article(2_900, 5)));

  @Override
  public synchronized int available(String sku) {
    return find(sku).available();
  }

  @Override
  public synchronized long reserve(String sku, int quantity) {
    if (quantity < 1) {
      throw new CallException(
          CallException.Code.INVALID_ARGUMENT, "the quantity must be at least 1");
    }
    Article article = find(sku);
    if (article.available() < quantity) {
      throw new CallException(
          CallException.Code.FAILED_PRECONDITION, "only " + article.available() + " in stock");
    }
    articles.put(sku, new Article(article.cents(), article.available() - quantity));
    return article.cents() * quantity;
  }

  private Article find(String sku) {
    Article article = articles.get(sku);
    if (article == null) {
      throw new CallException(CallException.Code.NOT_FOUND, "no such article: " + sku);
    }
    return article;
  }
}
