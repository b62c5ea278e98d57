package com.example.shop.inventory;

import io.opentelemetry.exporter.logging.otlp.OtlpJsonLoggingSpanExporter;
import io.opentelemetry.sdk.trace.export.SpanExporter;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** The inventory service. */
@SpringBootApplication
public class InventoryApplication {
  /** Starts the service. */
  public static void main(String[] args) {
    SpringApplication.run(InventoryApplication.class, args);
  }

  /** Logs the spans, so that the shop needs no collector. */
  @Bean
  SpanExporter spanExporter() {
    return OtlpJsonLoggingSpanExporter.create();
  }
}
