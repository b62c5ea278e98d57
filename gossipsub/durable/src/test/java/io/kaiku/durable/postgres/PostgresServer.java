package io.kaiku.durable.postgres;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.postgresql.ds.PGSimpleDataSource;

/**
 * A PostgreSQL server from Debian's package, on loopback and in a temporary directory. Other
 * modules get it from this module's test jar.
 */
public final class PostgresServer {
  private static final Path INSTALLATIONS = Path.of("/usr/lib/postgresql");
  private static final boolean ROOT = System.getProperty("user.name").equals("root");

  /**
   * A port must still be free after a restart. They are therefore below the ephemeral range, and
   * differ between servers and, as far as possible, between processes.
   */
  private static final AtomicInteger PORTS =
      new AtomicInteger(25_432 + 16 * (int) (ProcessHandle.current().pid() % 64));

  private final Path directory;
  private final Path binaries = newestInstallation().resolve("bin");
  private int port = PORTS.getAndIncrement();
  private CompletableFuture<String> log = new CompletableFuture<>();
  private Process server;

  /** Creates a cluster in an empty directory, and starts it. */
  public PostgresServer(Path directory) throws Exception {
    this.directory = directory;
    if (ROOT) {
      var users = directory.getFileSystem().getUserPrincipalLookupService();
      Files.setOwner(directory, users.lookupPrincipalByName("postgres"));
    }
    Process initdb =
        command("initdb", "--auth=trust", "--username=kaiku", "--no-sync", "--locale=C");
    String output = new String(initdb.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(initdb.waitFor()).as(output).isZero();
    while (!launch()) {
      assertThat(log.get()).contains("Address already in use");
      port = PORTS.getAndIncrement();
    }
  }

  /** Returns a source of connections whose application name is their schema. */
  public PGSimpleDataSource dataSource(String schema) {
    var source = new PGSimpleDataSource();
    source.setUrl("jdbc:postgresql://127.0.0.1:" + port + "/postgres?user=kaiku&sslmode=disable");
    source.setCurrentSchema(schema);
    source.setApplicationName(schema);
    return source;
  }

  /** Kills all processes of the server with SIGKILL, and starts it again. */
  public void killAndRestart() throws Exception {
    kill();
    restart();
  }

  /** Kills all processes of the server with SIGKILL. */
  public void kill() throws Exception {
    // A stopped postmaster cannot react to the death of a child, or start another.
    assertThat(new ProcessBuilder("sh", "-c", "kill -STOP " + server.pid()).start().waitFor())
        .isZero();
    server.descendants().forEach(ProcessHandle::destroyForcibly);
    server.toHandle().destroyForcibly();
    awaitExit();
  }

  /** Sends a signal, such as STOP or CONT, to all processes of the server. */
  public void signal(String name) throws Exception {
    for (ProcessHandle process :
        Stream.concat(Stream.of(server.toHandle()), server.descendants()).toList()) {
      new ProcessBuilder("sh", "-c", "kill -" + name + " " + process.pid()).start().waitFor();
    }
  }

  /** Starts the server after {@link #kill}. */
  public void restart() throws Exception {
    if (!launch()) {
      throw new AssertionError("PostgreSQL did not start: " + log.get());
    }
  }

  public void stop() throws Exception {
    command("pg_ctl", "stop", "--mode=immediate", "--silent").waitFor();
    awaitExit();
  }

  /** All processes of the server share the pipe of its log, so that ends with the last of them. */
  private void awaitExit() throws InterruptedException, ExecutionException {
    server.waitFor();
    log.get();
  }

  /** Returns whether the server has started. */
  private boolean launch() throws Exception {
    // The defaults are hostile: commits are asynchronous, and their log is written late.
    Process process =
        command(
            "postgres",
            "--port=" + port,
            "--listen_addresses=127.0.0.1",
            "--unix_socket_directories=",
            "--shared_buffers=16MB",
            "--synchronous_commit=off",
            "--wal_writer_delay=10s");
    var ready = new CompletableFuture<Boolean>();
    var ended = new CompletableFuture<String>();
    log = ended;
    Thread.ofPlatform()
        .daemon()
        .start(
            () -> {
              var text = new StringBuilder();
              try {
                process
                    .inputReader(StandardCharsets.UTF_8)
                    .lines()
                    .forEach(
                        line -> {
                          text.append(line).append('\n');
                          if (line.contains("ready to accept connections")) {
                            ready.complete(true);
                          }
                        });
              } finally {
                ended.complete(text.toString());
                ready.complete(false);
              }
            });
    server = process;
    return ready.get();
  }

  private Process command(String program, String... arguments) throws IOException {
    List<String> command = new ArrayList<>();
    if (ROOT) {
      // PostgreSQL refuses to run as root.
      command.addAll(List.of("setpriv", "--reuid=postgres", "--regid=postgres", "--init-groups"));
    }
    command.add(binaries.resolve(program).toString());
    command.addAll(List.of(arguments));
    var builder =
        new ProcessBuilder(command).directory(directory.toFile()).redirectErrorStream(true);
    builder.environment().put("PGDATA", directory.resolve("data").toString());
    builder.environment().put("LC_ALL", "C");
    return builder.start();
  }

  private static Path newestInstallation() throws IOException {
    assertThat(INSTALLATIONS).as("PostgreSQL; install the package postgresql").isDirectory();
    try (var versions = Files.list(INSTALLATIONS)) {
      return versions.max(Comparator.naturalOrder()).orElseThrow();
    }
  }
}
