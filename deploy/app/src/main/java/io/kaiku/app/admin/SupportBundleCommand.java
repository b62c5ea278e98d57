package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.VersionProvider;
import io.kaiku.kernel.error.Causes;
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

/** Collects the diagnostics of a running node into a zip file. */
@Command(
    name = "support-bundle",
    description = {
      "Write the diagnostics of a running node to a .zip file.",
      "The file contains addresses and names of peers and topics, but no keys, passwords or tokens."
    },
    footer = {"", "Example: kaiku support-bundle --admin 9100 --admin-token-file token"})
public final class SupportBundleCommand implements Callable<Integer> {
  private static final DateTimeFormatter DEFAULT_NAME =
      DateTimeFormatter.ofPattern("'kaiku-support-'yyyyMMdd-HHmmss'.zip'", Locale.ROOT)
          .withZone(ZoneOffset.UTC);

  private static final Path STDOUT = Path.of("-");
  private static final String PEER_PART = "peer.json";

  @Parameters(
      paramLabel = "FILE",
      arity = "0..1",
      description =
          "The file to write, or - for stdout (default: a timestamped name in the current"
              + " directory).")
  private @Nullable Path file;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description =
          "File with the node's admin token. Without it, settings, log and thread dump are"
              + " omitted.")
  private @Nullable Path tokenFile;

  @Mixin private final AdminClient node = new AdminClient();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  /**
   * One file of the bundle.
   *
   * @param text the content, or the reason why it could not be fetched
   */
  private record Part(boolean fetched, String text) {}

  @Override
  public Integer call() {
    var now = Instant.now();
    var target = file == null ? Path.of(DEFAULT_NAME.format(now)) : file;
    var parts = parts();
    var contents = contents(now, parts);
    var output = outputOptions.output();
    if (target.equals(STDOUT)) {
      output.stream().writeBytes(zip(contents, parts));
      output.stream().flush();
      System.err.println(contents);
    } else {
      write(target, zip(contents, parts));
      output.event(
          JsonFields.event("supportBundle")
              .put("file", target.toString())
              .put("parts", names(parts, true))
              .put("missing", names(parts, false)),
          () -> contents + "\nwritten to " + target);
    }
    return names(parts, true).contains(PEER_PART) ? ExitCode.OK : ExitCode.UNREACHABLE;
  }

  /** Fetches all parts concurrently, so that an unresponsive node costs only one timeout. */
  private Map<String, Part> parts() {
    var token = node.orOwn(new TokenFile(tokenFile), HomeTokens.ADMIN);
    node.setReadToken(token);
    Map<String, CompletableFuture<String>> pending = new LinkedHashMap<>();
    pending.put(PEER_PART, fetch(() -> node.get("/api/peer")));
    pending.put("ready.txt", fetch(this::ready));
    pending.put("peers.json", fetch(() -> node.get("/api/peers")));
    pending.put("topics.json", fetch(() -> node.get("/api/topics")));
    pending.put("overlay.json", fetch(() -> node.get("/api/overlay")));
    pending.put("groups.json", fetch(() -> node.get("/api/group")));
    pending.put("metrics.txt", fetch(() -> node.get("/metrics")));
    var diagnosis = fetch(() -> diagnosis(token)).thenApply(node::json);
    pending.put(
        "process.txt",
        diagnosis.thenApply(
            all ->
                all.properties().stream()
                    .filter(field -> field.getValue().isValueNode())
                    .map(field -> field.getKey() + " = " + field.getValue().asText())
                    .collect(Collectors.joining("\n"))));
    for (var name : List.of("jvmOptions", "settings", "log", "threads")) {
      pending.put(name + ".txt", diagnosis.thenApply(all -> lines(all.path(name))));
    }
    Map<String, Part> parts = new LinkedHashMap<>();
    pending.forEach((name, response) -> parts.put(name, part(response)));
    return parts;
  }

  private static CompletableFuture<String> fetch(Supplier<String> request) {
    return CompletableFuture.supplyAsync(request, task -> Thread.ofVirtual().start(task));
  }

  private static Part part(CompletableFuture<String> response) {
    try {
      return new Part(true, response.join());
    } catch (CompletionException e) {
      return new Part(false, Causes.describe(e));
    }
  }

  private String ready() {
    var reasons = HealthCommand.reasons(node);
    return reasons.isEmpty() ? "ready" : "not ready: " + String.join("; ", reasons);
  }

  private String diagnosis(TokenFile token) {
    if (!token.isConfigured()) {
      throw new CommandException(
          ExitCode.USAGE, "this part needs the admin token; pass its file with --admin-token-file");
    }
    token.validate();
    return node.get("/api/diagnosis", token);
  }

  private static String lines(JsonNode texts) {
    return StreamSupport.stream(texts.spliterator(), false)
        .map(JsonNode::asText)
        .collect(Collectors.joining("\n"));
  }

  private static List<String> names(Map<String, Part> parts, boolean fetched) {
    return parts.entrySet().stream()
        .filter(part -> part.getValue().fetched() == fetched)
        .map(Map.Entry::getKey)
        .toList();
  }

  private String contents(Instant now, Map<String, Part> parts) {
    var text =
        new StringBuilder(
                "Support bundle of the node at " + node.url("/") + ", collected at " + now + " by ")
            .append(new VersionProvider().getVersion()[0])
            .append(".\nIt contains addresses and names of peers and topics; share it only with")
            .append(" people you trust.\nIt contains no keys, passwords or tokens.\n");
    parts.forEach(
        (name, part) ->
            text.append(String.format(Locale.ROOT, "%n  %-15s", name))
                .append(
                    part.fetched()
                        ? part.text().length() + " characters"
                        : "MISSING: " + part.text()));
    return text.append('\n').toString();
  }

  private static byte[] zip(String contents, Map<String, Part> parts) {
    var bytes = new ByteArrayOutputStream();
    try (var zip = new ZipOutputStream(bytes, UTF_8)) {
      add(zip, "contents.txt", contents);
      for (var part : parts.entrySet()) {
        if (part.getValue().fetched()) {
          add(zip, part.getKey(), part.getValue().text());
        }
      }
    } catch (IOException e) {
      throw new UncheckedIOException("cannot create the zip file in memory", e);
    }
    return bytes.toByteArray();
  }

  private static void write(Path target, byte[] bytes) {
    try {
      Files.write(target, bytes, StandardOpenOption.CREATE_NEW);
    } catch (FileAlreadyExistsException e) {
      throw new CommandException(
          ExitCode.FAILED, target + " already exists; choose another name", e);
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.FAILED, "cannot write " + target + " (" + e + "); choose another path", e);
    }
  }

  private static void add(ZipOutputStream zip, String name, String text) throws IOException {
    zip.putNextEntry(new ZipEntry("kaiku-support/" + name));
    zip.write((text + "\n").getBytes(UTF_8));
    zip.closeEntry();
  }
}
