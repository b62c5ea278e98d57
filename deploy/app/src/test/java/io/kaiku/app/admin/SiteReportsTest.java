package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.harness.Wait;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests how real processes report the paths between their data centres. */
@Timeout(value = 5, unit = TimeUnit.MINUTES) // A split is confirmed only after 30 seconds.
class SiteReportsTest {
  @Test
  @Tag("long")
  void splitIsReportedEverywhereUntilItEnds() throws IOException {
    // The services announce a port that never responds, as if a firewall dropped the packets.
    try (var firewall = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
        var seed = node("eu-1")) {
      String dropped = "/ip4/127.0.0.1/tcp/" + firewall.getLocalPort();
      try (var eu = node("eu-2", "--seed", seed.address(), "--announce", dropped);
          var us = node("us-1", "--seed", seed.address(), "--announce", dropped)) {
        awaitMetric(eu, "kaiku_data_centres_unreachable\\{.*} 1.0");

        assertThat(eu.awaitStderrLine(line -> line.contains("the network is split")))
            .contains("data centre us", "kaiku node --border", "that announce an address", dropped);
        assertThat(top(seed))
            .anyMatch(line -> line.startsWith("THE NETWORK IS SPLIT"))
            .contains("  eu does not reach us: 1 peer cannot connect to running peers there");
        JsonNode check = awaitDoctor(seed, "none");
        assertThat(check.path("verdict").asText()).isEqualTo("warn");
        assertThat(check.path("failingPeers").asInt()).isEqualTo(1);

        us.handle().destroy();
        awaitMetric(eu, "kaiku_data_centres_unreachable\\{.*} 0.0");
        eu.awaitStderrLine(line -> line.contains("the network is no longer split"));
      }
    }
  }

  @Test
  @Tag("system")
  void borderNodesReportTheirLinks() {
    String open = "-Dkaiku.border.allow-open-network=on";
    try (var eu = node("eu-1", open, "--border");
        var us = node("us-1", open, "--border", "--seed", eu.address())) {
      awaitMetric(eu, "kaiku_border_links\\{(?=.*\"us\")(?=.*state=\"up\").*} 1.0");
      awaitMetric(eu, "kaiku_border_circuits\\{.*} 0.0");

      assertThat(awaitDoctor(eu, "border").path("finding").asText())
          .isEqualTo("eu reaches us through border nodes");

      us.handle().destroy();
      awaitMetric(eu, "kaiku_border_links\\{(?=.*\"us\")(?=.*state=\"down\").*} 1.0");
      assertThat(top(eu))
          .anyMatch(line -> line.matches("the link from the border node eu-1 to .* in us is down"))
          .anyMatch(line -> line.matches("  eu-1 .* border node, 0 circuits"));
    }
  }

  private static KaikuProcess node(String name, String... more) {
    var arguments = new ArrayList<>(List.of("node", "--name", name, "--json", "--admin", "0"));
    arguments.addAll(List.of("--admin-auth", "api", "--data-centre", name.substring(0, 2)));
    arguments.addAll(List.of("--listen", KaikuProcess.LOOPBACK));
    arguments.addAll(List.of("--log-level", "io.kaiku.sites=INFO"));
    arguments.addAll(List.of(more));
    return KaikuProcess.start(arguments.toArray(String[]::new));
  }

  private static URI admin(KaikuProcess node) {
    return URI.create(node.await("admin").path("url").asText());
  }

  private static List<String> top(KaikuProcess node) {
    return KaikuProcess.run("top", "--admin", admin(node).getAuthority()).lines();
  }

  /** Returns the check of the path from eu to us. On a busy machine, a report can come too late. */
  private static JsonNode awaitDoctor(KaikuProcess node, String how) {
    return await(
        "the path " + how,
        () ->
            KaikuProcess.run("doctor", node.address(), "--json", "--listen", KaikuProcess.LOOPBACK)
                .events(),
        check ->
            check.path("from").asText().equals("eu")
                && check.path("to").asText().equals("us")
                && check.path("how").asText().equals(how));
  }

  private static void awaitMetric(KaikuProcess node, String pattern) {
    var unused = await(pattern, () -> metrics(node), line -> line.matches(pattern));
  }

  private static List<String> metrics(KaikuProcess node) {
    try (InputStream body = admin(node).resolve("/metrics").toURL().openStream()) {
      return new String(body.readAllBytes(), UTF_8).lines().toList();
    } catch (IOException e) {
      throw new AssertionError("cannot read the metrics of " + node, e);
    }
  }

  private static <T> T await(String what, Supplier<List<T>> poll, Predicate<T> condition) {
    return Wait.present(what, () -> poll.get().stream().filter(condition).findFirst());
  }
}
