package com.example.shop.purchasing;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.example.shop.api.Inventory;
import com.example.shop.api.Order;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.pekko.actor.typed.ActorSystem;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(KaikuExtension.class)
class StockCheckTest {
  private static final class OneTeapotLeft implements Inventory {
    @Override
    public int available(String sku) {
      return sku.equals("teapot") ? 1 : 100;
    }

    @Override
    public long reserve(String sku, int quantity) {
      throw new UnsupportedOperationException();
    }
  }

  @Test
  void anArticleThatRunsLowIsReorderedOnce(TestNetwork network, EventBus shop) {
    network.keepOrdered(Order.TOPIC);
    shop.rpc().serve(Inventory.class, new OneTeapotLeft());
    var orders = shop.topic(Order.TOPIC, Codec.json(Order.class)).durable();
    for (String sku : List.of("tea", "teapot", "teapot")) {
      orders.publish(new Order("1", sku, 1, 450)).toCompletableFuture().join();
    }
    List<String> reordered = new CopyOnWriteArrayList<>();
    var system = ActorSystem.create(Buyer.create(reordered::add), "purchasing");
    try {
      StockCheck.run(network.bus("purchasing"), system);
      network.awaitCaughtUp(orders, StockCheck.SUBSCRIPTION);

      assertEquals(List.of("teapot"), reordered);
    } finally {
      system.terminate();
    }
  }
}
