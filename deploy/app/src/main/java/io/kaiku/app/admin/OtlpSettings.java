package io.kaiku.app.admin;

import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Turns the {@code OTEL_*} environment variables into properties of the OpenTelemetry SDK. The SDK
 * does not read the environment itself, because it takes an empty variable for a value, whereas the
 * specification treats it as unset.
 */
final class OtlpSettings {
  private static final String ALL_SIGNALS = "otel.exporter.otlp.";
  private static final String TRACES = ALL_SIGNALS + "traces.";

  private OtlpSettings() {}

  /** Returns whether the environment names a collector and does not turn the export off. */
  static boolean isEnabled(Map<String, String> environment) {
    var properties = fromEnvironment(environment);
    return !endpoint(properties).isEmpty()
        && !Boolean.parseBoolean(properties.get("otel.sdk.disabled"))
        && Stream.of(properties.getOrDefault("otel.traces.exporter", "otlp").split(","))
            .anyMatch(exporter -> exporter.strip().equalsIgnoreCase("otlp"));
  }

  /** Returns the properties from the environment, with the default protocol. */
  static Map<String, String> properties(Map<String, String> environment) {
    var properties = fromEnvironment(environment);
    // gRPC stays the default, except for an endpoint with the port or path of OTLP/HTTP.
    boolean http = endpoint(properties).matches(".*(:4318(/.*)?|/v1/traces/?)");
    properties.putIfAbsent(ALL_SIGNALS + "protocol", http ? "http/protobuf" : "grpc");
    return properties;
  }

  private static String endpoint(Map<String, String> properties) {
    return properties.getOrDefault(
        TRACES + "endpoint", properties.getOrDefault(ALL_SIGNALS + "endpoint", ""));
  }

  private static Map<String, String> fromEnvironment(Map<String, String> environment) {
    var properties = new HashMap<String, String>();
    environment.forEach(
        (name, value) -> {
          if (name.startsWith("OTEL_") && !value.isBlank()) {
            properties.put(name.toLowerCase(Locale.ROOT).replace('_', '.'), value.strip());
          }
        });
    return properties;
  }
}
