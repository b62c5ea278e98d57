package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.json.JsonMapper;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

/** Asks a node whether it is ready; for the health check of a container, so it starts no peer. */
@Command(
    name = "health",
    description = "Say whether a node is ready, and if not, why.",
    footer = {"", "Example: kaiku health --admin 9100"})
public final class HealthCommand implements Callable<Integer> {
  private static final int PATIENCE_MS = 3_000;

  @Mixin private final AdminClient node = new AdminClient();
  @Mixin private final OutputOptions console = new OutputOptions();

  @Override
  public Integer call() {
    var reasons = reasons(node.url("/readyz"));
    boolean ready = reasons.isEmpty();
    console
        .output()
        .event(
            JsonFields.event("health").put("ready", ready).put("reasons", reasons),
            () -> ready ? "ready" : "not ready: " + String.join("; ", reasons));
    return ready ? ExitCode.OK : ExitCode.FAILED;
  }

  /** Why the node is not ready; none if it is. */
  static List<String> reasons(String url) {
    try {
      var connection = (HttpURLConnection) URI.create(url).toURL().openConnection();
      connection.setConnectTimeout(PATIENCE_MS);
      connection.setReadTimeout(PATIENCE_MS);
      boolean ready = connection.getResponseCode() == HttpURLConnection.HTTP_OK;
      try (var body = ready ? connection.getInputStream() : connection.getErrorStream()) {
        return ready ? List.of() : reasons(url, body);
      }
    } catch (IOException e) {
      return List.of("no node answers at " + url + " (" + e.getMessage() + ")");
    }
  }

  private static List<String> reasons(String url, @Nullable InputStream body) throws IOException {
    var reasons = new ArrayList<String>();
    if (body != null) {
      new JsonMapper().readTree(body).path("reasons").forEach(one -> reasons.add(one.asText()));
    }
    return reasons.isEmpty() ? List.of("no node, but something else answers at " + url) : reasons;
  }
}
