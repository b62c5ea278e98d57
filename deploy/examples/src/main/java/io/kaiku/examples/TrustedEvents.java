package io.kaiku.examples;

import io.kaiku.streams.codec.Codec;
import java.util.ArrayList;
import java.util.List;

/**
 * Kryo serialization between services that trust each other. Only registered classes are
 * deserialized.
 */
final class TrustedEvents {
  /** The event type: a list of the items in stock. */
  static final class Stock {
    List<Item> items = new ArrayList<>();
  }

  record Item(String name, int pieces) {}

  private TrustedEvents() {}

  /** Returns the codec. Every service must register the same classes in the same order. */
  static Codec<Stock> codec() {
    return Codec.kryo(Stock.class)
        .register(Stock.class, Item.class, ArrayList.class)
        .maxBytes(64 << 10)
        .build();
  }
}
