package com.example.shop.audit;

import static org.assertj.core.api.Assertions.assertThat;

import com.example.shop.api.Order;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.testkit.KaikuExtension;
import io.kaiku.testkit.TestNetwork;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.builder.SpringApplicationBuilder;
import org.springframework.context.ConfigurableApplicationContext;

@ExtendWith(KaikuExtension.class)
class AuditTest {
  private static final Order TEA = new Order("1", "tea", 1, 450);
  private static final Order TEAPOT = new Order("2", "teapot", 1, 2_900);

  @TempDir private Path data;

  @Test
  void ordersFromBeforeTheStartAreListedOnce(TestNetwork network, EventBus shop)
      throws IOException {
    network.keepOrdered(Order.TOPIC);
    DurableTopic<Order> orders = shop.topic(Order.TOPIC, Codec.json(Order.class)).durable();
    orders.publish(TEA).toCompletableFuture().join();
    orders.publish(TEA).toCompletableFuture().join();

    try (var audit = start(network.bus("audit"))) {
      network.awaitCaughtUp(orders, "audit");

      assertThat(audit.getBean(Audit.class).list()).containsExactly(TEA);
    }
  }

  @Test
  void aLineThatACrashHasCutOffIsOverwritten() throws IOException {
    try (var log = new AuditLog(data.toString())) {
      log.append(TEA);
    }
    Files.writeString(data.resolve("audit.jsonl"), "{\"id\":", StandardOpenOption.APPEND);

    try (var log = new AuditLog(data.toString())) {
      log.append(TEAPOT);

      assertThat(log.read()).containsExactly(TEA, TEAPOT);
    }
  }

  private ConfigurableApplicationContext start(EventBus bus) {
    return new SpringApplicationBuilder(AuditApplication.class)
        .web(WebApplicationType.NONE)
        .initializers(context -> context.getBeanFactory().registerSingleton("bus", bus))
        .run("--shop.data=" + data);
  }
}
