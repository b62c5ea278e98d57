package io.kaiku.app.durable;

import static org.assertj.core.api.Assertions.assertThat;

import io.kaiku.app.testing.KaikuProcess;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.streams.Keys;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import org.assertj.core.api.AbstractStringAssert;

/** Runs keepers and commands as real processes, with their files in one directory. */
public final class Operator implements AutoCloseable {
  public static final String TOKEN = "0123456789abcdef";

  private final Path directory;
  private final Path token;
  private final Map<String, KaikuProcess> running = new HashMap<>();
  private final Map<String, String> ids = new HashMap<>();

  public Operator(Path directory) throws IOException {
    this.directory = directory;
    this.token = Files.writeString(directory.resolve("token"), TOKEN);
  }

  String path(String name) {
    return directory.resolve(name).toString();
  }

  /** Returns the PeerId of a keeper, whose key is created on first use. */
  public String id(String name) {
    return ids.computeIfAbsent(
        name,
        key ->
            Keys.plain(directory.resolve(key + ".key"))
                .create(KeyType.ED25519)
                .peerId()
                .toString());
  }

  /** Starts a node in the data centre of its name, with all running nodes as seeds. */
  public void start(String name, String options, String... listed) {
    var unused = id(name);
    var line =
        new StringJoiner(" ")
            .add("node --json --admin 0 --admin-token-file " + token)
            .add(options)
            .add("--listen " + KaikuProcess.LOOPBACK)
            .add("--key " + path(name + ".key"))
            .add("--data-dir " + path(name))
            .add("--data-centre " + name);
    running.values().forEach(other -> line.add("--seed " + other.address()));
    for (String keeper : listed) {
      line.add("-Dkaiku.durable.topic.keepers." + keeper + ".0=" + id(keeper));
    }
    var node = KaikuProcess.start(line.toString().split(" "));
    running.put(name, node);
    node.await("admin");
  }

  public void kill(String name) {
    var node = running.remove(name);
    node.close();
    node.exitCode();
  }

  /** Sends a signal such as STOP or CONT to a node. */
  public void signal(String name, String signal) throws IOException, InterruptedException {
    running.get(name).signal(signal);
  }

  /** Moves the data directory of a stopped keeper away. */
  void wipe(String name) throws IOException {
    Files.move(directory.resolve(name), Files.createTempDirectory(directory, "lost").resolve(name));
  }

  String seed(String name) {
    return " --seed " + running.get(name).address();
  }

  public String admin(String name) {
    return " --admin " + url(name) + " --admin-token-file " + token;
  }

  public String url(String name) {
    return running.get(name).await("admin").path("url").asText();
  }

  /** Posts an event to a node, and returns the response. */
  public String post(String name, String path) {
    var request =
        HttpRequest.newBuilder(URI.create(url(name)).resolve(path))
            .header("Authorization", "Bearer " + TOKEN)
            .POST(HttpRequest.BodyPublishers.ofString("event"));
    try (var client = HttpClient.newHttpClient()) {
      return client.sendAsync(request.build(), HttpResponse.BodyHandlers.ofString()).join().body();
    }
  }

  /** Runs a command that must have an exit code, and returns an assertion on all its output. */
  public AbstractStringAssert<?> run(int exitCode, String line) {
    try (var command = KaikuProcess.run(line.split(" "))) {
      String output = (command.stderr() + "\n" + String.join("\n", command.lines())).strip();

      assertThat(command.exitCode())
          .as("%s%n%s%n%s", line, output, running.values())
          .isEqualTo(exitCode);
      return assertThat(output).as(line);
    }
  }

  @Override
  public void close() {
    List.copyOf(running.keySet()).forEach(this::kill);
  }
}
