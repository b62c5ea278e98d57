package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.Version;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.StreamSupport;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Writes what a node tells of itself into one file, for somebody who helps. */
@Command(
    name = "support-bundle",
    description = {
      "Write all that somebody who helps needs to know of a running node into one .zip file.",
      "It holds addresses and names of peers and topics, but no keys, passwords or tokens."
    },
    footer = {"", "Example: kaiku support-bundle --admin 9100 --admin-token-file token"})
public final class SupportBundleCommand implements Callable<Integer> {
  private static final DateTimeFormatter NAME =
      DateTimeFormatter.ofPattern("'kaiku-support-'yyyyMMdd-HHmmss'.zip'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  private static final Path STDOUT = Path.of("-");
  private static final String FIRST = "peer.json";

  @Parameters(
      paramLabel = "FILE",
      arity = "0..1",
      description = "The file to write; - is stdout (default: one here, named by the time).")
  private @Nullable Path file;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description =
          "The file with the token of the node, without which its settings, log and threads are"
              + " left out.")
  private @Nullable Path tokenFile;

  @Mixin private final AdminClient node = new AdminClient();
  @Mixin private final OutputOptions console = new OutputOptions();

  /**
   * A file of the bundle.
   *
   * @param text what it says, or why there is nothing to say
   */
  private record Part(boolean had, String text) {}

  @Override
  public Integer call() {
    var now = Instant.now();
    var target = file == null ? Path.of(NAME.format(now)) : file;
    var parts = parts();
    var contents = contents(now, parts);
    var output = console.output();
    if (target.equals(STDOUT)) {
      output.stream().writeBytes(zipped(contents, parts));
      output.stream().flush();
      System.err.println(contents);
    } else {
      write(target, zipped(contents, parts));
      output.event(
          JsonFields.event("supportBundle")
              .put("file", target.toString())
              .put("parts", names(parts, true))
              .put("missing", names(parts, false)),
          () -> contents + "\nwritten to " + target);
    }
    return names(parts, true).contains(FIRST) ? ExitCode.OK : ExitCode.UNREACHABLE;
  }

  /** Asks for all at once, so that a node that hangs delays them only once. */
  private Map<String, Part> parts() {
    var token = new TokenFile(tokenFile);
    node.readWith(token);
    Map<String, CompletableFuture<String>> asked = new LinkedHashMap<>();
    asked.put(FIRST, ask(() -> node.get("/api/peer")));
    asked.put("ready.txt", ask(this::ready));
    asked.put("peers.json", ask(() -> node.get("/api/peers")));
    asked.put("topics.json", ask(() -> node.get("/api/topics")));
    asked.put("overlay.json", ask(() -> node.get("/api/overlay")));
    asked.put("metrics.txt", ask(() -> node.get("/metrics")));
    var diagnosis = ask(() -> diagnosis(token)).thenApply(node::json);
    asked.put(
        "process.txt",
        diagnosis.thenApply(
            all ->
                all.properties().stream()
                    .filter(one -> one.getValue().isValueNode())
                    .map(one -> one.getKey() + " = " + one.getValue().asText())
                    .collect(Collectors.joining("\n"))));
    for (var name : List.of("jvmOptions", "settings", "log", "threads")) {
      asked.put(name + ".txt", diagnosis.thenApply(all -> lines(all.path(name))));
    }
    Map<String, Part> parts = new LinkedHashMap<>();
    asked.forEach((name, answer) -> parts.put(name, part(answer)));
    return parts;
  }

  private static CompletableFuture<String> ask(Supplier<String> question) {
    return CompletableFuture.supplyAsync(question, task -> Thread.ofVirtual().start(task));
  }

  private static Part part(CompletableFuture<String> answer) {
    try {
      return new Part(true, answer.join());
    } catch (CompletionException e) {
      return new Part(false, String.valueOf(ErrorReporter.cause(e).getMessage()));
    }
  }

  private String ready() {
    var reasons = HealthCommand.reasons(node.url("/readyz"));
    return reasons.isEmpty() ? "ready" : "not ready: " + String.join("; ", reasons);
  }

  private String diagnosis(TokenFile token) {
    if (!token.exists()) {
      throw new CommandException(
          ExitCode.USAGE, "only who has the token is told; name its file with --admin-token-file");
    }
    token.check();
    return node.get("/api/diagnosis", token);
  }

  private static String lines(JsonNode texts) {
    return StreamSupport.stream(texts.spliterator(), false)
        .map(JsonNode::asText)
        .collect(Collectors.joining("\n"));
  }

  private static List<String> names(Map<String, Part> parts, boolean had) {
    return parts.entrySet().stream()
        .filter(part -> part.getValue().had() == had)
        .map(Map.Entry::getKey)
        .toList();
  }

  private String contents(Instant now, Map<String, Part> parts) {
    var text =
        new StringBuilder("The node at " + node.url("/") + " at " + now + ", asked by ")
            .append(new Version().getVersion()[0])
            .append(".\nThis holds addresses and names of peers and topics: give it only to whom")
            .append(" you trust with them.\nKeys, passwords and tokens are not in it.\n");
    parts.forEach(
        (name, part) ->
            text.append(String.format(Locale.ROOT, "%n  %-15s", name))
                .append(
                    part.had() ? part.text().length() + " characters" : "MISSING: " + part.text()));
    return text.append('\n').toString();
  }

  private static byte[] zipped(String contents, Map<String, Part> parts) {
    var bytes = new ByteArrayOutputStream();
    try (var zip = new ZipOutputStream(bytes, UTF_8)) {
      add(zip, "contents.txt", contents);
      for (var part : parts.entrySet()) {
        if (part.getValue().had()) {
          add(zip, part.getKey(), part.getValue().text());
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException("memory cannot be written", e);
    }
    return bytes.toByteArray();
  }

  private static void write(Path target, byte[] bytes) {
    try {
      Files.write(target, bytes, StandardOpenOption.CREATE_NEW);
    } catch (FileAlreadyExistsException e) {
      throw new CommandException(
          ExitCode.FAILED, target + " exists already; choose another name", e);
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.FAILED, "cannot write " + target + " (" + e + "); choose another place", e);
    }
  }

  private static void add(ZipOutputStream zip, String name, String text) throws IOException {
    zip.putNextEntry(new ZipEntry("kaiku-support/" + name));
    zip.write((text + "\n").getBytes(UTF_8));
    zip.closeEntry();
  }
}
