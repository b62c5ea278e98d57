package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The deprecated options for a server that serves only {@code /metrics}. */
final class MetricsOptions {
  @Option(
      names = "--metrics-port",
      paramLabel = "PORT",
      description =
          "Deprecated: use --admin. Serve only /metrics on this port, without a token; 0 picks a"
              + " free port.")
  private @Nullable String port;

  @Option(
      names = "--metrics-host",
      paramLabel = "HOST",
      description = "Deprecated: the address that --metrics-port listens on (default: 127.0.0.1).")
  private String host = AdminAddress.LOOPBACK;

  /** Returns where to listen, or empty if no port is given. */
  Optional<AdminAddress> address() {
    // Kubernetes sets KAIKU_METRICS_PORT=tcp://… in all pods if a Service is named kaiku-metrics.
    if (port == null || port.startsWith("tcp://")) {
      return Optional.empty();
    }
    if (!AdminAddress.isPort(port)) {
      throw new CommandException(
          ExitCode.USAGE, "--metrics-port must be a number from 0 to 65535, not " + port);
    }
    return Optional.of(AdminAddress.parse(host + ":" + port));
  }
}
