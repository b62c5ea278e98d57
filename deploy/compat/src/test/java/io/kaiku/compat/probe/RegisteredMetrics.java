package io.kaiku.compat.probe;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigUtil;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import kamon.Kamon;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Runs a small bus, and prints {@code metric NAME TYPE UNIT} once for each metric that is
 * registered. The argument is an empty directory. The end of input stops it.
 */
public final class RegisteredMetrics {
  private RegisteredMetrics() {}

  public static void main(String[] args) throws IOException {
    Config config = ConfigFactory.load();
    for (String module : config.getObject("kamon.modules").keySet()) {
      String enabled = ConfigUtil.joinPath("kamon", "modules", module, "enabled");
      config = config.withValue(enabled, ConfigValueFactory.fromAnyRef(false));
    }
    Kamon.initWithoutAttaching(config);
    String settings = "kaiku.dht.mode = server";
    Set<String> printed = new HashSet<>();
    try (EventBus first = start(settings, "eu");
        EventBus second = start(settings, "us", first.peer().addresses().getFirst().toString());
        EventBus keeper = startKeeper(Path.of(args[0]));
        var timer = Executors.newSingleThreadScheduledExecutor()) {
      first.topic("orders", Codec.utf8()).subscribe(event -> {});
      var topic = second.topic("orders", Codec.utf8());
      topic.ready().thenCompose(peers -> topic.publish("1")).toCompletableFuture().join();
      use(keeper);
      System.out.println("ready");
      var unused =
          timer.scheduleWithFixedDelay(() -> printNew(printed), 0, 100, TimeUnit.MILLISECONDS);
      System.in.transferTo(OutputStream.nullOutputStream());
    }
    var unusedStop = Kamon.stop();
  }

  private static EventBus startKeeper(Path data) {
    return EventBus.builder()
        .listen(Probes.LOOPBACK)
        .dataFolder(data)
        .keep("payments")
        .startBlocking();
  }

  private static void use(EventBus bus) {
    var payments = bus.topic("payments", Codec.utf8()).durable();
    Probes.await(payments.consumer("billing").start(message -> {}).ready());
    Probes.await(payments.publish("1"));
    var prices = bus.requests("prices", Codec.utf8(), Codec.utf8());
    prices.respond(request -> "1");
    Probes.await(prices.request("tea"));
  }

  private static EventBus start(String settings, String dataCentre, String... seeds) {
    return EventBus.builder()
        .config(settings)
        .dataCentre(dataCentre)
        .listen("/ip4/127.0.0.1/tcp/0")
        .seeds(seeds)
        .startBlocking();
  }

  private static void printNew(Set<String> printed) {
    for (var metric : CollectionConverters.asJava(Kamon.status().metricRegistry().metrics())) {
      if (!metric.name().startsWith("kamon.") && printed.add(metric.name())) {
        String unit = metric.unit().magnitude().name();
        System.out.println(
            String.join(" ", "metric", metric.name(), metric.instrumentType().name(), unit));
      }
    }
  }
}
