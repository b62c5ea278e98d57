package com.example.shop.purchasing;

import com.typesafe.config.Config;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.EventBusBuilder;
import io.kaiku.streams.observe.OpenTelemetryObserver;
import io.opentelemetry.exporter.logging.otlp.OtlpJsonLoggingSpanExporter;
import io.opentelemetry.sdk.OpenTelemetrySdk;
import io.opentelemetry.sdk.resources.Resource;
import io.opentelemetry.sdk.trace.SdkTracerProvider;
import io.opentelemetry.sdk.trace.export.BatchSpanProcessor;
import org.apache.pekko.actor.typed.ActorSystem;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The purchasing service. Its bus runs in its actor system, and stops with that. */
public final class PurchasingApplication {
  private static final Logger log = LoggerFactory.getLogger(PurchasingApplication.class);

  private PurchasingApplication() {}

  /** Starts the service. */
  public static void main(String[] args) {
    var system =
        ActorSystem.create(Buyer.create(sku -> log.info("Reordered {}", sku)), "purchasing");
    try (OpenTelemetrySdk telemetry = telemetry()) {
      Config shop = system.settings().config().getConfig("shop");
      EventBusBuilder builder =
          EventBus.builder()
              .dataCentre(shop.getString("data-centre"))
              .listen(shop.getString("listen"))
              .seeds(shop.getString("seeds").split(",", -1))
              .observer(OpenTelemetryObserver.create(telemetry));
      builder.peer().system(system);
      StockCheck.run(builder.startBlocking(), system).toCompletableFuture().join();
    } finally {
      system.terminate();
    }
  }

  /** Logs the spans, so that the shop needs no collector. */
  private static OpenTelemetrySdk telemetry() {
    return OpenTelemetrySdk.builder()
        .setTracerProvider(
            SdkTracerProvider.builder()
                .setResource(Resource.builder().put("service.name", "purchasing").build())
                .addSpanProcessor(
                    BatchSpanProcessor.builder(OtlpJsonLoggingSpanExporter.create()).build())
                .build())
        .build();
  }
}
