package io.kaiku.app.peer;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that name a service's certificate, and the services that may sign the policy. */
public final class TrustOptions {
  @Option(
      names = "--ticket-file",
      paramLabel = "FILE",
      description =
          "Join the closed network of the ticket in this file, from `kaiku ticket` (default: the"
              + " ticket in KAIKU_TICKET, if that is set).")
  private @Nullable Path ticketFile;

  @Option(
      names = "--service-certificates",
      paramLabel = "DIR",
      description =
          "Be the service whose certificate is in this directory, from `kaiku ca`, cert-manager or"
              + " SPIRE. The peer then admits only services, and follows the network's policy.")
  private @Nullable Path directory;

  @Option(
      names = "--policy-signer",
      paramLabel = "SERVICE",
      description = "A service that may sign the policy. It can be repeated (default: admin).")
  private List<String> administrators = new ArrayList<>();

  /** Returns the settings that the options stand for. */
  public Config settings() {
    Map<String, Object> settings = new HashMap<>();
    if (ticketFile != null) {
      settings.put("kaiku.trust.ticket-file", ticketFile.toAbsolutePath().toString());
    }
    if (directory != null) {
      settings.put("kaiku.trust.directory", directory.toAbsolutePath().toString());
    }
    if (!administrators.isEmpty()) {
      settings.put("kaiku.trust.administrators", administrators);
    }
    return ConfigFactory.parseMap(settings);
  }
}
