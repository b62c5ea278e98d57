package io.kaiku.lab.bench.rival;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.harness.ChildProcess;
import io.kaiku.lab.bench.process.ExternalTool;
import io.kaiku.lab.bench.process.ToolCache;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** A NATS server process that requires TLS and listens on a free loopback port. */
public final class NatsServer implements AutoCloseable {
  public static final String VERSION = "v2.15.3";

  private static final String MODULE = "github.com/nats-io/nats-server/v2";
  private static final String PROGRAM = "nats-server";
  private static final long TIMEOUT_S = 60;
  private static final Pattern LISTENING =
      Pattern.compile("Listening for client connections on (\\S+)");

  /** The log lines that are no sign of a problem, which include those of a cluster that starts. */
  private static final Pattern ROUTINE =
      Pattern.compile("\\[INF]|connect to route|Waiting for routing|contact with a meta leader");

  /** The limits for slow consumers are raised, so that only the credit window applies. */
  private static final String SETTINGS =
      """
      host: 127.0.0.1
      port: -1
      max_pending: 512MB
      write_deadline: "60s"
      tls { cert_file: "certificate.pem", key_file: "key.pem", timeout: 30 }
      """;

  private final ChildProcess child;
  private final CompletableFuture<String> address = new CompletableFuture<>();

  /** Starts the server, and builds it first if necessary. */
  public NatsServer(TlsCredentials credentials) throws IOException {
    this(credentials, "");
  }

  /** Starts the server with further settings, whose paths are relative to the credentials. */
  public NatsServer(TlsCredentials credentials, String settings) throws IOException {
    child =
        new ChildProcess(command(credentials.directory(), SETTINGS + settings)).killOnShutdown();
    var unused =
        child
            .readOutput(this::onLogLine)
            .whenComplete(
                (done, failure) ->
                    address.completeExceptionally(
                        new CommandException(
                            ExitCode.FAILED,
                            "the NATS server exited; see its output above",
                            failure)));
  }

  /**
   * Returns the settings of a server whose gateway connects over TLS to those with a lower index.
   *
   * @param ports the ports at which the gateways dial each other, which may be those of proxies
   */
  public static String gateway(int index, int listenPort, List<Integer> ports) {
    String others =
        IntStream.range(0, index)
            .mapToObj(
                other ->
                    "{ name: dc" + other + ", url: \"tls://127.0.0.1:" + ports.get(other) + "\" }")
            .collect(Collectors.joining(", "));
    return String.format(
        Locale.ROOT,
        """
        gateway {
          name: dc%d, listen: "127.0.0.1:%d", advertise: "127.0.0.1:%d", gateways: [%s]
          tls { cert_file: "certificate.pem", key_file: "key.pem", ca_file: "certificate.pem", timeout: 30 }
        }
        """,
        index,
        listenPort,
        ports.get(index),
        others);
  }

  private static ProcessBuilder command(Path directory, String settings) throws IOException {
    Path file = Files.writeString(Files.createTempFile(directory, "nats", ".conf"), settings);
    return new ProcessBuilder(build().toString(), "--config", file.toString())
        .directory(directory.toFile())
        .redirectErrorStream(true);
  }

  /** Builds the server with Go unless the user's cache has it, and returns its file. */
  public static Path build() throws IOException {
    return ToolCache.get(
        PROGRAM,
        VERSION,
        program -> {
          Path staging = Objects.requireNonNull(program.getParent());
          var go = new ProcessBuilder("go", "install", MODULE + "@" + VERSION);
          go.directory(staging.toFile()).environment().put("GOBIN", staging.toString());
          ExternalTool.run(go, "build the NATS server", "install Go from https://go.dev/dl");
        });
  }

  /** Returns the process. Closing it closes this server. */
  public ChildProcess child() {
    return child;
  }

  /** Waits until the server listens, and returns its URL. */
  public String url() {
    return "tls://" + CommandFutures.await(address, "starting the NATS server", TIMEOUT_S);
  }

  @Override
  public void close() {
    child.kill();
  }

  /** Finds the address in the log, and copies warnings and errors to stderr. */
  private void onLogLine(String line) {
    Matcher listening = LISTENING.matcher(line);
    if (listening.find()) {
      address.complete(listening.group(1));
    } else if (!ROUTINE.matcher(line).find()) {
      System.err.println(line);
    }
  }
}
