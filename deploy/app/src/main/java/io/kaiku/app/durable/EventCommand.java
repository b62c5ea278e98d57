package io.kaiku.app.durable;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Version;
import java.io.File;
import java.io.IOException;
import java.io.OutputStream;
import java.util.List;
import java.util.Map;

/**
 * A shell command that handles events. It gets the payload on stdin and the metadata in variables,
 * so that the shell never interprets a publisher's text.
 *
 * @param attempts how often the command runs for an event before the event becomes a dead letter
 */
public record EventCommand(String line, int attempts) {

  /** Runs the command for an event, and throws unless it succeeds. An interrupt kills it. */
  void run(Message<Bytes> event) throws IOException, InterruptedException {
    List<String> shell =
        File.separatorChar == '\\' ? List.of("cmd", "/c", line) : List.of("sh", "-c", line);
    var builder = new ProcessBuilder(shell).inheritIO().redirectInput(ProcessBuilder.Redirect.PIPE);
    variablesOf(event)
        .forEach((name, value) -> builder.environment().put(name, value.replace('\0', ' ')));
    Process process = builder.start();
    try {
      // A write to a full pipe would ignore an interrupt.
      Thread.ofPlatform().daemon().start(() -> write(event.value(), process.getOutputStream()));
      int code = process.waitFor();
      if (code != 0) {
        throw new IOException("the command has exited with " + code);
      }
    } finally {
      process.descendants().forEach(ProcessHandle::destroy);
      process.destroy();
    }
  }

  private static Map<String, String> variablesOf(Message<Bytes> event) {
    JsonFields headers = JsonFields.document();
    event.headers().forEach(headers::put);
    return Map.of(
        "EVENT_TOPIC", event.topic(),
        "EVENT_SUBJECT", event.subject(),
        "EVENT_KEY", event.key(),
        "EVENT_ID", event.eventId(),
        "EVENT_OFFSET", Long.toString(event.offset()),
        "EVENT_VERSION", event.version().map(Version::toString).orElse(""),
        "EVENT_ATTEMPT", Integer.toString(event.attempt()),
        "EVENT_SERVICE", event.service(),
        "EVENT_SITE", event.site(),
        "EVENT_HEADERS", headers.json());
  }

  private static void write(Bytes payload, OutputStream input) {
    try (input) {
      input.write(payload.array(), payload.offset(), payload.size());
    } catch (IOException closed) {
      // The command need not read its input.
    }
  }
}
