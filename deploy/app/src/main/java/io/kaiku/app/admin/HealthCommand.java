package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.kernel.error.Causes;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/**
 * Queries a node's readiness probe. It starts no peer, so it is cheap enough for container health
 * checks.
 */
@Command(
    name = "health",
    description = "Check whether a node is ready, and print the reason if it is not.",
    footer = {"", "Example: kaiku health --admin 9100"})
public final class HealthCommand implements Callable<Integer> {
  private static final int TIMEOUT_MS = 3_000;

  @Mixin private final AdminClient node = new AdminClient();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    var reasons = reasons(node);
    boolean ready = reasons.isEmpty();
    outputOptions
        .output()
        .event(
            JsonFields.event("health").put("ready", ready).put("reasons", reasons),
            () -> ready ? "ready" : "not ready: " + String.join("; ", reasons));
    return ready ? ExitCode.OK : ExitCode.FAILED;
  }

  /** Returns the reasons why the node is not ready, or an empty list if it is ready. */
  static List<String> reasons(AdminClient node) {
    String url = node.url("/readyz");
    try {
      var connection = node.connectionTo(url);
      connection.setConnectTimeout(TIMEOUT_MS);
      connection.setReadTimeout(TIMEOUT_MS);
      boolean ready = connection.getResponseCode() == HttpURLConnection.HTTP_OK;
      try (var body = ready ? connection.getInputStream() : connection.getErrorStream()) {
        return ready ? List.of() : reasons(url, body);
      }
    } catch (IOException e) {
      return List.of("cannot reach a node at " + url + " (" + Causes.describe(e) + ")");
    }
  }

  private static List<String> reasons(String url, @Nullable InputStream body) throws IOException {
    var reasons = new ArrayList<String>();
    if (body != null) {
      new JsonMapper()
          .readTree(body)
          .path("reasons")
          .forEach(reason -> reasons.add(reason.asText()));
    }
    return reasons.isEmpty()
        ? List.of("a server other than a Kaiku node responded at " + url)
        : reasons;
  }
}
