package io.kaiku.lab.bench.bus;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.peer.CommandFutures;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * A NATS server process that requires TLS and listens on a free loopback port. It is terminated on
 * close and when this JVM exits.
 */
public final class NatsServer implements AutoCloseable {
  public static final String VERSION = "v2.15.3";

  private static final String MODULE = "github.com/nats-io/nats-server/v2";
  private static final String PROGRAM = "nats-server";
  private static final long TIMEOUT_S = 60;
  private static final Pattern LISTENING =
      Pattern.compile("Listening for client connections on (\\S+)");

  /** The limits for slow consumers are raised, so that only the credit window applies. */
  private static final String SETTINGS =
      """
      host: 127.0.0.1
      port: -1
      max_pending: 512MB
      write_deadline: "60s"
      tls { cert_file: "certificate.pem", key_file: "key.pem", timeout: 30 }
      """;

  private final Process process;
  private final Thread hook;
  private final CompletableFuture<String> address = new CompletableFuture<>();

  /** Starts the server, and builds it first if necessary. */
  public NatsServer(TlsCredentials credentials) throws IOException {
    Path settings = Files.writeString(credentials.directory().resolve("nats.conf"), SETTINGS);
    process =
        new ProcessBuilder(build().toString(), "--config", settings.toString())
            .directory(credentials.directory().toFile())
            .redirectErrorStream(true)
            .start();
    hook = new Thread(process::destroyForcibly, "kaiku-bench-end");
    Runtime.getRuntime().addShutdownHook(hook);
    Thread.ofPlatform().daemon().start(this::readLog);
  }

  /** Builds the server with Go unless the user's cache has it, and returns its file. */
  public static Path build() throws IOException {
    String configured = System.getenv().getOrDefault("XDG_CACHE_HOME", "");
    Path cache =
        configured.isEmpty()
            ? Path.of(System.getProperty("user.home"), ".cache")
            : Path.of(configured).toAbsolutePath();
    Path directory = cache.resolve("kaiku").resolve(PROGRAM + "-" + VERSION);
    Path program = directory.resolve(PROGRAM);
    if (Files.isExecutable(program)) {
      return program;
    }
    System.err.println("kaiku: building NATS " + VERSION + ", which takes minutes the first time");
    // An interrupted or concurrent build must not leave a partial program in the cache.
    Path staging = Files.createTempDirectory(Files.createDirectories(directory), "build");
    try {
      var go = new ProcessBuilder("go", "install", MODULE + "@" + VERSION);
      go.directory(staging.toFile()).environment().put("GOBIN", staging.toString());
      ExternalTool.run(go, "build the NATS server", "install Go from https://go.dev/dl");
      Files.move(staging.resolve(PROGRAM), program, StandardCopyOption.ATOMIC_MOVE);
    } finally {
      Files.deleteIfExists(staging.resolve(PROGRAM));
      Files.delete(staging);
    }
    return program;
  }

  /** Waits until the server listens, and returns its URL. */
  public String url() {
    return "tls://" + CommandFutures.await(address, "starting the NATS server", TIMEOUT_S);
  }

  /** Returns the CPU time that the server has used so far, in seconds. */
  public double cpuSeconds() {
    return process.info().totalCpuDuration().map(used -> used.toNanos() / 1e9).orElse(Double.NaN);
  }

  /** Finds the address in the log, and copies warnings and errors to stderr. */
  private void readLog() {
    try (var log = process.inputReader(StandardCharsets.UTF_8)) {
      for (String line = log.readLine(); line != null; line = log.readLine()) {
        Matcher listening = LISTENING.matcher(line);
        if (listening.find()) {
          address.complete(listening.group(1));
        } else if (!line.contains("[INF]")) {
          System.err.println(line);
        }
      }
      address.completeExceptionally(
          new CommandException(ExitCode.FAILED, "the NATS server exited; see its output above"));
    } catch (IOException e) {
      address.completeExceptionally(e);
    }
  }

  @Override
  public void close() {
    process.destroyForcibly().onExit().join();
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException ignored) {
      // The JVM is shutting down.
    }
  }
}
