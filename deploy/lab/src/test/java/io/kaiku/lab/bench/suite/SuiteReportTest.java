package io.kaiku.lab.bench.suite;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import io.kaiku.lab.bench.compare.Runner;
import io.kaiku.lab.bench.suite.RowResult.Status;
import java.io.StringReader;
import java.nio.file.Path;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.w3c.dom.Element;
import org.xml.sax.InputSource;

class SuiteReportTest {
  private static final SuiteConditions CONDITIONS =
      new SuiteConditions(
          LocalDate.of(2027, 1, 2), 2, "Linux amd64", "25", "ext4", 30, false, List.of());

  @ParameterizedTest
  @CsvSource({
    // Rates and times are compared with the better rival.
    "handshake-tcp, 400, 200, 400, 1.00, 1, MET",
    "handshake-tcp, 399.9, 200, 400, 0.99, 1, MISSED",
    "request-p99, 100, 200, 400, 2.00, 1, MET",
    "request-p99, 4000, 400, 200, 0.050, 1, MISSED",
    // The memory target does not depend on the rivals.
    "memory, 150, 75, 90, 0.50, 0.5, MET",
    "memory, 151, 302, 400, 2.00, 2.013, MISSED",
    // The bus needs four times the rate of NATS and twice that of Pekko.
    "bus-128, 400, 100, 50, 4.00, 4, MET",
    "bus-128, 450, 100, 250, 1.80, 2, MISSED",
    "bus-p99, 600, 300, 1800, 0.50, 0.5, MET",
    "bus-p99, 600, 300, 1000, 0.50, 0.6, MISSED"
  })
  void comparesWithTheBestRivalAndTheTarget(
      String row, double kaiku, double one, double other, String ratio, double target, Status is) {
    RowResult result = result(row, kaiku, one, other);

    assertThat(SuiteReport.ratio(result.ratio())).isEqualTo(ratio);
    assertThat(result.targetRatio()).isCloseTo(target, within(0.001));
    assertThat(result.status()).isEqualTo(is);
  }

  @ParameterizedTest
  @ValueSource(doubles = {0, -1, Double.NaN, Double.POSITIVE_INFINITY})
  void aRowFailsUnlessEveryRivalHasAFigure(double rust) {
    RowResult result = result("handshake-tcp", 400, 200, rust);

    assertThat(result.status()).isEqualTo(Status.FAILED);
    assertThat(result.error()).isEqualTo("no usable figure from rust");
  }

  @Test
  void eachSectionHasATableWithItsRivals() {
    var report =
        new SuiteReport(
            CONDITIONS,
            List.of(
                result("memory", 297, 62, 45.25), result("bus-128", 1_256_400, 303_000, 102_000)));

    assertThat(report.markdown())
        .isEqualTo(
            """
            Measured on 2027-01-02 with 2 cores, Linux amd64, JDK 25 and ext4, after at most 30 s of warm-up.

            Kaiku meets 1 of 2 targets. The ratio is to the best rival, and above 1 if Kaiku is better.

            | Substreams and connections              | unit | Kaiku | go-libp2p | rust-libp2p | ratio | target  | result |
            | --------------------------------------- | ---- | ----: | --------: | ----------: | ----: | ------- | ------ |
            | Resident memory, 1,000 idle connections | MiB  |   297 |        62 |        45.3 |  0.15 | 150 MiB | missed |

            | Event bus       | unit       |     Kaiku |    NATS |   Pekko | ratio | target              | result |
            | --------------- | ---------- | --------: | ------: | ------: | ----: | ------------------- | ------ |
            | Events of 128 B | per second | 1,260,000 | 303,000 | 102,000 |  4.14 | 4 × NATS, 2 × Pekko | met    |\
            """);
  }

  @Test
  void aTunedEnvironmentIsReported() throws Exception {
    var environment = Map.of("SSL_CERT_FILE", "/dev/null", "GOGC", "", "HOME", "/home/ada");

    assertThat(SuiteConditions.current(Path.of("."), 30, false, environment).describe())
        .endsWith("The environment is not the default: it sets SSL_CERT_FILE.");
  }

  @ParameterizedTest
  @ValueSource(doubles = {1.01, 4, 10, 1e6})
  void thePlotIsLogarithmicAndContainsEveryRatio(double factor) throws Exception {
    var report =
        new SuiteReport(
            CONDITIONS,
            List.of(
                result("handshake-quic", factor, 1, 1),
                result("handshake-tcp", 1 / factor, 1, 1),
                result("memory", 0, 1, 1)));
    Element svg =
        DocumentBuilderFactory.newInstance()
            .newDocumentBuilder()
            .parse(new InputSource(new StringReader(RatioPlot.of(report))))
            .getDocumentElement();

    double parity = lineEnds(svg, "parity").getFirst();
    double ahead = lineEnds(svg, "met").getFirst();
    double behind = lineEnds(svg, "missed").getFirst();
    List<Double> grid = lineEnds(svg, "grid");
    assertThat(ahead - parity).isPositive().isCloseTo(parity - behind, within(0.2));
    assertThat(grid.getFirst()).isLessThanOrEqualTo(behind);
    assertThat(grid.getLast()).isGreaterThanOrEqualTo(ahead);
    assertThat(svg.getElementsByTagName("desc").item(0).getTextContent())
        .contains("QUIC handshakes: " + SuiteReport.ratio(factor) + ", target met.");
  }

  private static List<Double> lineEnds(Element svg, String style) {
    var ends = new ArrayList<Double>();
    var lines = svg.getElementsByTagName("line");
    for (int i = 0; i < lines.getLength(); i++) {
      if (lines.item(i) instanceof Element line && line.getAttribute("class").equals(style)) {
        ends.add(Double.valueOf(line.getAttribute("x2")));
      }
    }
    return ends;
  }

  private static RowResult result(String name, double kaiku, double one, double other) {
    Suite.Run run =
        new Suite(false, Path.of("."), new Runner())
            .runs().stream()
                .map(all -> all.select(row -> row.name().equals(name), rival -> true))
                .filter(selected -> !selected.rows().isEmpty())
                .findFirst()
                .orElseThrow();
    var values =
        Map.of(
            "kaiku",
            List.of(kaiku),
            run.rivals().getFirst().label(),
            List.of(one),
            run.rivals().getLast().label(),
            List.of(other));
    return RowResult.of(run, run.rows().getFirst(), SuiteCommandTest.tableOf(run, values));
  }
}
