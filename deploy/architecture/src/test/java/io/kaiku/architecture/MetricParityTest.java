package io.kaiku.architecture;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.sun.net.httpserver.HttpServer;
import com.typesafe.config.ConfigFactory;
import io.kaiku.harness.ChildProcess;
import io.kaiku.harness.Wait;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.spring.KaikuAutoConfiguration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmThreadMetrics;
import io.micrometer.core.instrument.binder.system.ProcessorMetrics;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import kamon.Kamon;
import kamon.prometheus.PrometheusReporter;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

/** Has Prometheus scrape one Spring service through Kamon and through Micrometer. */
@Tag("system")
@Isolated
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class MetricParityTest {
  private static final Path COMPOSE = Path.of("../compose");
  private static final ObjectMapper JSON = new ObjectMapper();

  private final PrometheusMeterRegistry micrometer =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final JvmGcMetrics garbage = new JvmGcMetrics();
  private final AnnotationConfigApplicationContext spring =
      new AnnotationConfigApplicationContext();
  private HttpServer server;
  private ChildProcess prometheus;
  private String address;
  private EventBus service;
  private EventBus other;

  @BeforeAll
  void start(@TempDir Path directory) throws IOException {
    var config =
        ConfigFactory.parseString(
                """
                kamon.metric { tick-interval = 1s, optimistic-tick-alignment = no }
                kamon.prometheus.start-embedded-http-server = no
                kamon.modules {
                  prometheus-reporter.enabled = no
                  host-metrics.enabled = no
                  process-metrics.enabled = no
                }
                """)
            .withFallback(ConfigFactory.load());
    Kamon.initWithoutAttaching(config);
    var kamon = new PrometheusReporter("kamon.prometheus", config);
    var unused = Kamon.addReporter("parity", kamon);
    List.of(garbage, new JvmMemoryMetrics(), new JvmThreadMetrics(), new ProcessorMetrics())
        .forEach(binder -> binder.bindTo(micrometer));
    service =
        EventBus.builder()
            .dataCentre("eu")
            .listen("127.0.0.1:0")
            .dataFolder(directory.resolve("keeper"))
            .keepOrdered("orders")
            .startBlocking();
    spring.registerBean(EventBus.class, () -> service);
    spring.registerBean(ObservationRegistry.class, ObservationRegistry::create);
    spring.register(KaikuAutoConfiguration.class);
    spring.refresh();
    spring.getBean(MeterBinder.class).bindTo(micrometer);
    work();

    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    serve("/kamon", kamon::scrapeData);
    serve("/micrometer", micrometer::scrape);
    server.start();
    startPrometheus(directory);
  }

  private void work() {
    other =
        EventBus.builder()
            .dataCentre("us")
            .seeds(service.peer().addresses().getFirst().toString())
            .listen("127.0.0.1:0")
            .startBlocking();
    other.topic("a \"quoted\" name", Codec.utf8()).subscribe(event -> {});
    other.requests("prices", Codec.utf8(), Codec.utf8()).respond(request -> "7");
    var news = service.topic("a \"quoted\" name", Codec.utf8());
    news.subscribe(event -> {});
    Wait.value(news.ready().thenCompose(peers -> news.publish("tea")));
    var prices = service.requests("prices", Codec.utf8(), Codec.utf8());
    Wait.value(prices.ready().thenCompose(peers -> prices.request("tea")));
    var orders = service.topic("orders", Codec.utf8()).durable();
    var handled = new CompletableFuture<String>();
    orders.consumer("billing").start(message -> handled.complete(message.value()));
    Wait.value(orders.publish("tea").thenCompose(stored -> handled));
  }

  private void serve(String path, Supplier<String> metrics) {
    server.createContext(
        path,
        exchange -> {
          byte[] body = metrics.get().getBytes(UTF_8);
          exchange.getResponseHeaders().set("Content-Type", "text/plain; version=0.0.4");
          exchange.sendResponseHeaders(200, body.length);
          exchange.getResponseBody().write(body);
          exchange.close();
        });
  }

  private void startPrometheus(Path directory) throws IOException {
    String job =
        "- {job_name: J, metrics_path: /J, static_configs: [targets: ['127.0.0.1:PORT']]}\n";
    String settings =
        ("global: {scrape_interval: 1s}\nscrape_configs:\n"
                + job.replace("J", "kamon")
                + job.replace("J", "micrometer"))
            .replace("PORT", "" + server.getAddress().getPort());
    prometheus =
        new ChildProcess(
            new ProcessBuilder(
                "prometheus",
                "--config.file=" + Files.writeString(directory.resolve("settings.yml"), settings),
                "--storage.tsdb.path=" + directory.resolve("data"),
                "--web.listen-address=127.0.0.1:0"));
    var listening = new CompletableFuture<String>();
    var ready = new CompletableFuture<String>();
    var unused =
        prometheus.readErrors(
            line -> {
              Matcher matcher = Pattern.compile("Listening on.*address=(\\S+)").matcher(line);
              if (matcher.find()) {
                listening.complete(matcher.group(1));
              } else if (line.contains("Server is ready")) {
                ready.complete(line);
              }
            });
    address = Wait.value(ready.thenCompose(line -> listening));
  }

  @AfterAll
  void stop() {
    prometheus.close();
    server.stop(0);
    other.close();
    spring.close();
    garbage.close();
    var unused = Kamon.stop();
  }

  @Test
  void bothExportTheSameSeries() {
    // The two are scraped at different times, and series appear with their first event.
    Wait.untilAsserted(
        () -> {
          Set<Map<String, String>> kamon = seriesOf("kamon");
          assertThat(kamon)
              .map(labels -> labels.get("__name__"))
              .contains(
                  "kaiku_topic_events_total",
                  "kaiku_topic_peers",
                  "kaiku_data_centres",
                  "kaiku_traffic_bytes_total",
                  "kaiku_subscription_lag",
                  "kaiku_keeper_sync_seconds_bucket",
                  "kaiku_operation_seconds_bucket",
                  "kaiku_operation_errors_total");
          assertThat(seriesOf("micrometer")).containsExactlyInAnyOrderElementsOf(kamon);
        });
  }

  @Test
  void bothCountTheSameOperations() {
    Wait.untilAsserted(
        () ->
            assertThat(
                    query(
                        "kaiku_operations_total{"
                            + ownPeer()
                            + "} == kaiku_operation_seconds_count == 1"))
                .as("two publishes, two handlers and a request, in two jobs")
                .hasSize(10));
  }

  @Test
  void theAlertsAndDashboardsUseNoMetricWhoseNameDiffers() throws IOException {
    try (var files = Files.walk(COMPOSE.resolve("grafana/dashboards"))) {
      for (Path file : files.filter(Files::isRegularFile).toList()) {
        assertThat(Files.readString(file)).doesNotContainPattern("gossipsub_(mesh_)?peers_total");
      }
    }
    assertThat(Files.readString(COMPOSE.resolve("alerts.yml")))
        .doesNotContainPattern("gossipsub_(mesh_)?peers_total");
  }

  @Test
  void everyMetricOfTheAlertsAndDashboardsHasDataFromBothOrFromNeither() throws IOException {
    var shipped = new StringBuilder(Files.readString(COMPOSE.resolve("alerts.yml")));
    try (var files = Files.list(COMPOSE.resolve("grafana/dashboards"))) {
      for (Path file : files.filter(it -> it.toString().endsWith(".json")).toList()) {
        JSON.readTree(file.toFile())
            .findValuesAsText("expr")
            .forEach(it -> shipped.append('\n').append(it));
      }
    }
    List<String> selectors =
        Pattern.compile("\\b((?:kaiku|gossipsub)_\\w+)(?:\\{([^}]*)})?")
            .matcher(shipped.toString().replaceAll("\\$\\w+", ".+"))
            .results()
            .map(
                it ->
                    it.group(1) + "{" + ownPeer() + ", " + Objects.toString(it.group(2), "") + "}")
            .distinct()
            .toList();

    Wait.untilAsserted(
        () -> {
          Map<Integer, List<String>> byJobs =
              selectors.stream()
                  .collect(
                      Collectors.groupingBy(it -> query("count by (job) (" + it + ")").size()));
          assertThat(byJobs.get(1)).as("the selectors with data from one job").isNull();
          assertThat(byJobs.get(2)).hasSizeGreaterThan(selectors.size() / 2);
        });
  }

  @Test
  void theDashboardOfTheJvmHasDataFromMicrometer() throws IOException {
    JsonNode dashboard = JSON.readTree(COMPOSE.resolve("grafana/dashboards/jvm.json").toFile());
    System.gc();

    assertThat(dashboard.findValuesAsText("expr"))
        .isNotEmpty()
        .map(expression -> expression.replace("$__rate_interval", "1m").replace("$node", ".+"))
        .allSatisfy(
            expression -> {
              String ofMicrometer =
                  expression.replace("instance=~", "job=\"micrometer\", instance=~");
              Wait.until(ofMicrometer, () -> !query(ofMicrometer).isEmpty());
            });
  }

  private String ownPeer() {
    return "peer=~\"|" + Metrics.peerTag(service.peer().id()) + "\"";
  }

  /** Omits the maxima of timers and the gauge of listeners, which only Micrometer has. */
  private Set<Map<String, String>> seriesOf(String job) {
    Set<Map<String, String>> series = new TreeSet<>((a, b) -> a.toString().compareTo(b.toString()));
    for (JsonNode result :
        query(
            "{__name__=~\"(kaiku|gossipsub)_.*\", job=\""
                + job
                + "\", "
                + ownPeer()
                + ", __name__!~\".*_seconds_max|kaiku_listeners_stalled\"}")) {
      Map<String, String> labels = new TreeMap<>();
      result
          .get("metric")
          .properties()
          .forEach(it -> labels.put(it.getKey(), it.getValue().asText()));
      labels.remove("job");
      // Prometheus's client drops this suffix from the name of a gauge.
      labels.compute("__name__", (key, name) -> name.replaceAll("(?<=_peers)_total$", ""));
      series.add(labels);
    }
    return series;
  }

  private JsonNode query(String expression) {
    var url =
        URI.create(
            "http://" + address + "/api/v1/query?query=" + URLEncoder.encode(expression, UTF_8));
    try (var body = url.toURL().openStream()) {
      return JSON.readTree(body).at("/data/result");
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
