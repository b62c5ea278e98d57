package com.example.shop.purchasing;

import java.util.HashSet;
import java.util.Set;
import java.util.function.Consumer;
import org.apache.pekko.Done;
import org.apache.pekko.actor.typed.ActorRef;
import org.apache.pekko.actor.typed.Behavior;
import org.apache.pekko.actor.typed.javadsl.Behaviors;

/** The actor that reorders an article once each time that it runs low. */
final class Buyer {
  private static final int LOW_STOCK = 3;

  record Stock(String sku, int available, ActorRef<Done> replyTo) {}

  private Buyer() {}

  static Behavior<Stock> create(Consumer<String> supplier) {
    return Behaviors.setup(
        context -> {
          Set<String> reordered = new HashSet<>();
          return Behaviors.receiveMessage(
              stock -> {
                if (stock.available() > LOW_STOCK) {
                  reordered.remove(stock.sku());
                } else if (reordered.add(stock.sku())) {
                  supplier.accept(stock.sku());
                }
                stock.replyTo().tell(Done.done());
                return Behaviors.same();
              });
        });
  }
}
