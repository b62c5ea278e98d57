package com.example.shop.inventory;

import io.kaiku.spring.KaikuTemplate;
import io.kaiku.streams.bus.TopicDefinition;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.stereotype.Component;

/** The prices in cents. They are read from memory, also while the keepers are unreachable. */
@Component
class PriceList {
  static final String TABLE = "prices";

  private static final Map<String, Long> LIST_PRICES = Map.of("tea", 450L, "teapot", 2_900L);

  private final Function<String, Long> source;

  /** A shop without keepers has no table, and sells at its list prices. */
  PriceList(KaikuTemplate kaiku, @Value("${shop.price-table:true}") boolean hasTable) {
    source = hasTable ? kaiku.view(TopicDefinition.table(TABLE), Long.class)::get : sku -> null;
  }

  /** Returns the price in the table, or else the list price. */
  long of(String sku) {
    return Objects.requireNonNullElse(source.apply(sku), LIST_PRICES.get(sku));
  }
}
