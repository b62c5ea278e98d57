package com.example.shop.orders;

import com.example.shop.api.Inventory;
import io.kaiku.spring.KaikuTemplate;
import io.opentelemetry.exporter.logging.otlp.OtlpJsonLoggingSpanExporter;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** The orders service. */
@SpringBootApplication
public class OrdersApplication {
  /** Starts the service. */
  public static void main(String[] args) {
    SpringApplication.run(OrdersApplication.class, args);
  }

  /** Logs the spans, so that the shop needs no collector. */
  @Bean
  SpanExporter spanExporter() {
    return OtlpJsonLoggingSpanExporter.create();
  }

  @Bean
  Inventory inventory(KaikuTemplate kaiku) {
    return kaiku.client(Inventory.class);
  }
}
