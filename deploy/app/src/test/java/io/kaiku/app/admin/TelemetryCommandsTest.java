package io.kaiku.app.admin;

import static io.kaiku.app.testing.KaikuProcess.LOOPBACK;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.testing.KaikuProcess;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Follows an operator through the commands of private telemetry, each in a process of its own. */
@Tag("long")
class TelemetryCommandsTest {
  private final List<KaikuProcess> nodes = new ArrayList<>();
  @TempDir Path directory;

  @AfterEach
  void stop() {
    nodes.forEach(KaikuProcess::close);
    nodes.forEach(KaikuProcess::exitCode);
  }

  @Test
  void resultsArriveAndSurviveAKilledLeader() throws Exception {
    for (String role : List.of("leader", "helper")) {
      run("telemetry key @" + role + ".key --address 127.0.0.1:1 --json").event("aggregator");
    }
    String create =
        "telemetry task @nat.task --metric nat-type --leader @leader.key.pub --helper"
            + " @helper.key.pub --period 2s --min-batch 2 --json";
    String id = run(create).event("task").path("id").asText();
    assertThat(run(create).event("error").path("message").asText()).contains("already exists");
    KaikuProcess withoutDirectory =
        run("node --open --listen " + LOOPBACK + " --aggregate @nat.task");
    assertThat(withoutDirectory.exitCode()).isEqualTo(ExitCode.USAGE);
    assertThat(withoutDirectory.stderr()).contains("--data-dir");

    aggregator("helper");
    KaikuProcess leader = aggregator("leader");
    JsonNode pinned = node("--telemetry @nat.task").await("telemetry");
    assertThat(pinned.path("epsilon").asDouble()).isEqualTo(1);
    assertThat(pinned.path("periodMs").asLong()).isEqualTo(2_000);
    node("--telemetry @nat.task --data-dir @reporter");
    JsonNode result = awaitReleased(leader);
    assertThat(result.path("reports").asInt()).isEqualTo(2);
    assertThat(result.path("counts")).hasSize(5);

    leader.close();
    leader.exitCode();
    String url = aggregator("leader").await("admin").path("url").asText();
    JsonNode task = run("telemetry results --periods 400 --json --admin " + url).event("results");
    assertThat(task.path("id").asText()).isEqualTo(id);
    assertThat(run("top --json --admin " + url).event("error").path("message").asText())
        .contains("overlay monitoring is disabled");
    assertThat(task.path("results")).contains(result);
    assertThat(String.join("\n", run("telemetry results --periods 400 --admin " + url).lines()))
        .contains("2 reports, 0 rejected; each count is within 12", "  symmetric");
  }

  /** Polls the leader's admin API, whose responses must match their description. */
  private static JsonNode awaitReleased(KaikuProcess leader) throws Exception {
    var uri = URI.create(leader.await("admin").path("url").asText() + "api/telemetry");
    var later = CompletableFuture.delayedExecutor(200, TimeUnit.MILLISECONDS);
    try (var http = HttpClient.newHttpClient()) {
      while (true) {
        var response =
            http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
        OpenApi.check(response);
        for (JsonNode result : KaikuProcess.json(response.body()).at("/tasks/0/results")) {
          if (result.path("withheld").isNull()) {
            return result;
          }
        }
        CompletableFuture.runAsync(() -> {}, later).get();
      }
    }
  }

  /** Starts an aggregator on a free port, and writes its address into the task. */
  private KaikuProcess aggregator(String role) throws IOException {
    KaikuProcess node =
        node("--aggregate @nat.task --admin 0 --key @" + role + ".key --data-dir @" + role);
    assertThat(node.await("telemetry").path("role").asText()).isEqualTo(role);
    Path task = directory.resolve("nat.task");
    Files.writeString(
        task,
        Files.readString(task).replaceFirst("(?m)^(" + role + " = )\\S+", "$1" + node.address()));
    return node;
  }

  private KaikuProcess node(String options) {
    nodes.add(
        KaikuProcess.start(arguments("node --open --json --listen " + LOOPBACK + " " + options)));
    return nodes.getLast();
  }

  private KaikuProcess run(String command) {
    return KaikuProcess.run(arguments(command));
  }

  /** Splits a command, in which {@code @name} stands for a file in the test's directory. */
  private String[] arguments(String command) {
    return Stream.of(command.split(" "))
        .map(word -> word.startsWith("@") ? directory.resolve(word.substring(1)).toString() : word)
        .toArray(String[]::new);
  }
}
