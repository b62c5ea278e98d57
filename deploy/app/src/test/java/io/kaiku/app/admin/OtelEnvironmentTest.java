package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.harness.Wait;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.Peer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The {@code OTEL_*} environment variables, with mock collectors on loopback. */
class OtelEnvironmentTest {
  private static final String ENDPOINT = "OTEL_EXPORTER_OTLP_ENDPOINT";
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  private static Peer publisher;
  private static Peer subscriber;

  private record Export(String authorization, String body) {}

  @BeforeAll
  static void start() {
    subscriber = Peer.builder().listen(CommandPeer.LOOPBACK).startBlocking();
    subscriber.topic("orders").join();
    publisher =
        Peer.builder()
            .listen(CommandPeer.LOOPBACK)
            .seeds(subscriber.addresses().getFirst().toString())
            .startBlocking();
    Wait.value(publisher.topic("orders").ready(1, TIMEOUT));
  }

  @AfterAll
  static void stop() {
    publisher.close();
    subscriber.close();
  }

  @ParameterizedTest
  @CsvSource({
    "OTEL_EXPORTER_OTLP_ENDPOINT, '', false",
    "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT, '', true",
    "OTEL_SDK_DISABLED, TRUE, false",
    "OTEL_SDK_DISABLED, false, true",
    "OTEL_TRACES_EXPORTER, none, false",
    "OTEL_TRACES_EXPORTER, '', true",
    "OTEL_TRACES_EXPORTER, 'console, otlp', true"
  })
  void variablesTurnTheExportOff(String name, String value, boolean enabled) {
    var environment = new HashMap<>(Map.of(ENDPOINT, "http://127.0.0.1:4317"));
    environment.put(name, value);

    assertThat(OtlpSettings.isEnabled(environment)).isEqualTo(enabled);
  }

  @ParameterizedTest
  @CsvSource({
    "http://127.0.0.1:4317, '', grpc",
    "http://127.0.0.1:43180, '', grpc",
    "http://127.0.0.1:4318, '', http/protobuf",
    "http://127.0.0.1:4318/prefix, '', http/protobuf",
    "http://127.0.0.1:4318, grpc, grpc"
  })
  void theDefaultProtocolFollowsTheEndpoint(String endpoint, String given, String protocol) {
    var environment = Map.of(ENDPOINT, endpoint, "OTEL_EXPORTER_OTLP_PROTOCOL", given);

    assertThat(OtlpSettings.properties(environment))
        .containsEntry("otel.exporter.otlp.protocol", protocol);
  }

  @Test
  void headersAreDecodedAndTheServiceIsNamed() throws IOException {
    var received = new CompletableFuture<Export>();
    var collector =
        HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    collector.createContext(
        "/v1/traces",
        exchange -> {
          var body = new String(exchange.getRequestBody().readAllBytes(), ISO_8859_1);
          exchange.sendResponseHeaders(200, -1);
          exchange.close();
          received.complete(
              new Export(exchange.getRequestHeaders().getFirst("Authorization"), body));
        });
    collector.start();
    var environment =
        Map.of(
            "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT",
            "http://127.0.0.1:" + collector.getAddress().getPort() + "/v1/traces",
            "OTEL_EXPORTER_OTLP_HEADERS",
            "Authorization=Basic%20YTpi",
            "OTEL_EXPORTER_OTLP_TRACES_HEADERS",
            "",
            "OTEL_EXPORTER_OTLP_CERTIFICATE",
            "",
            "OTEL_SERVICE_NAME",
            "checkout-bus",
            "OTEL_RESOURCE_ATTRIBUTES",
            "team=payments");
    var traces = traces(environment);
    try (traces) {
      publish();

      assertThat(received).succeedsWithin(TIMEOUT);
      assertThat(received.join().authorization()).isEqualTo("Basic YTpi");
      assertThat(received.join().body()).contains("checkout-bus", "payments", "send orders");
    } finally {
      collector.stop(0);
    }
  }

  @Test
  void otherEndpointsAreSentGrpc() throws IOException {
    try (var collector = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      collector.setSoTimeout((int) TIMEOUT.toMillis());
      var traces =
          traces(
              Map.of(
                  ENDPOINT,
                  "http://127.0.0.1:" + collector.getLocalPort(),
                  "OTEL_JAVA_EXPORTER_OTLP_RETRY_DISABLED",
                  "true"));
      publish();

      try (traces;
          var connection = collector.accept()) {
        assertThat(new String(connection.getInputStream().readNBytes(14), ISO_8859_1))
            .isEqualTo("PRI * HTTP/2.0");
      }
    }
  }

  @Test
  void invalidValuesAreNamed() {
    assertThatThrownBy(() -> traces(Map.of(ENDPOINT, "127.0.0.1:4317")))
        .isInstanceOf(CommandException.class)
        .hasMessageContainingAll("endpoint", "OTEL_*");
    assertThatThrownBy(
            () ->
                traces(
                    Map.of(
                        ENDPOINT,
                        "https://127.0.0.1:1",
                        "OTEL_EXPORTER_OTLP_CERTIFICATE",
                        "no.pem")))
        .isInstanceOf(CommandException.class)
        .hasMessageContaining("no.pem");
  }

  private static TraceExporter traces(Map<String, String> environment) {
    return new TraceExporter(publisher, environment);
  }

  private static void publish() {
    Wait.value(publisher.topic("orders").publishTraced(Bytes.utf8("event")));
  }
}
