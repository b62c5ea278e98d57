package io.kaiku.app.admin;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigFactory;
import io.kaiku.node.metrics.Metrics;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.Pattern;
import kamon.Kamon;
import kamon.metric.Metric;
import kamon.metric.PeriodSnapshot;
import kamon.prometheus.PrometheusReporter;
import org.junit.jupiter.api.Test;
import scala.collection.immutable.Seq;
import scala.jdk.javaapi.CollectionConverters;

/** Names chosen by users and remote peers, as Kamon's own Prometheus reporter renders them. */
class MetricLabelsTest {
  /** A sample with one label, in the Prometheus text exposition format. */
  private static final Pattern SAMPLE =
      Pattern.compile("\\w+\\{name=\"((?:[^\"\\\\\n]|\\\\[\\\\\"n])*)\"} [0-9.]+");

  private final PrometheusReporter reporter =
      new PrometheusReporter(
          "kamon.prometheus",
          ConfigFactory.parseString("kamon.prometheus.start-embedded-http-server = no")
              .withFallback(ConfigFactory.load()));

  @Test
  void quotesAndLineBreaksAreEncodedAndOtherNamesAreUnchanged() {
    var counters = Metrics.countsBy("name", "test.encoded", Map.of());
    List.of("e\"u", "a\r\nb", "e%22u", "50%", "a%20b", "Zürich", "a\\b").forEach(counters::count);

    assertThat(scrape(Kamon.counter("test.encoded")))
        .containsExactlyInAnyOrder(
            "e%22u", "a%0D%0Ab", "e%2522u", "50%", "a%20b", "Zürich", "a\\\\b");
  }

  @Test
  void distinctNamesGiveDistinctValidLabels() {
    var random = new Random(25);
    var alphabet = "\"\n\\%%2250A";
    var names = new HashSet<String>();
    while (names.size() < 2_000) {
      var name = new StringBuilder();
      random
          .ints(random.nextInt(1, 6), 0, alphabet.length())
          .forEach(i -> name.append(alphabet.charAt(i)));
      names.add(name.toString());
    }
    names.forEach(name -> Metrics.countsBy("name", "test.distinct", Map.of()).count(name));

    assertThat(new HashSet<>(scrape(Kamon.counter("test.distinct")))).hasSameSizeAs(names);
  }

  @Test
  void fixedTagsAndGaugeTagsAreEncoded() {
    var remove = Metrics.gauge("test.gauges", Map.of("name", "a\"b"), () -> 1);
    Metrics.gauges("test.gauges", Map.of(), "name").accept(Map.of("c\nd", 1.0));

    assertThat(scrape(Kamon.gauge("test.gauges"))).containsExactlyInAnyOrder("a%22b", "c%0Ad");
    remove.run();
  }

  /** The reporter keeps a series after its gauge has been removed. */
  @Test
  void changingNamesCreateABoundedNumberOfSeries() {
    var gauges = Metrics.gauges("test.churn", Map.of(), "name");
    for (int i = 0; i < 100; i++) {
      gauges.accept(Map.of("name-" + i, 1.0));
      scrape(Kamon.gauge("test.churn"));
    }
    gauges.accept(Map.of("europe", 1.0));

    assertThat(scrape(Kamon.gauge("test.churn"))).hasSize(33).contains("europe");
  }

  /** Reports one period and returns the label values of all samples, which must be well-formed. */
  private List<String> scrape(Metric<?, ?> metric) {
    var now = Instant.now();
    reporter.reportPeriodSnapshot(
        metric instanceof Metric.Counter
            ? new PeriodSnapshot(now, now, snapshot(metric), none(), none(), none(), none())
            : new PeriodSnapshot(now, now, none(), snapshot(metric), none(), none(), none()));
    var values = new ArrayList<String>();
    for (var line : reporter.scrapeData().split("\n")) {
      if (!line.startsWith("# ")) {
        var sample = SAMPLE.matcher(line);
        assertThat(sample.matches()).as(line).isTrue();
        values.add(sample.group(1));
      }
    }
    return values;
  }

  @SuppressWarnings("unchecked") // Kamon's Java view of a metric omits the snapshot's type
  private static <T> Seq<T> snapshot(Metric<?, ?> metric) {
    var snapshot = (T) ((Metric.BaseMetric<?, ?, ?>) metric).snapshot(false);
    return CollectionConverters.asScala(List.of(snapshot)).toSeq();
  }

  private static <T> Seq<T> none() {
    return CollectionConverters.asScala(List.<T>of()).toSeq();
  }
}
