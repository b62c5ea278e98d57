package io.kaiku.app.peer;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.streams.CallException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.bus.Version;
import io.kaiku.streams.rpc.CallOptions;
import java.time.Instant;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** The external form of events and their metadata, which the CLI and the HTTP API share. */
public final class EventFormat {
  private EventFormat() {}

  /**
   * Returns the metadata that a user has given. An empty key or subject means none.
   *
   * @param headers each as {@code NAME=VALUE}
   * @throws KaikuException.Misconfigured if a value is malformed or too long
   */
  public static Meta parseMeta(String key, String subject, List<String> headers) {
    var meta = subject.isEmpty() ? Meta.key(key) : Meta.key(key).subject(subject);
    for (var header : headers) {
      var parts = header.split("=", 2);
      if (parts.length < 2) {
        throw new KaikuException.Misconfigured(
            "header", "a header has no equals sign", "write it as NAME=VALUE");
      }
      meta = meta.header(parts[0], parts[1]);
    }
    return meta;
  }

  /** Returns the JSON of an event, with null for what the event does not have. */
  public static JsonFields message(Message<Bytes> message) {
    var fields =
        JsonFields.event("message")
            .put("topic", message.topic())
            .put("from", emptyToNull(message.from()))
            .put("service", emptyToNull(message.service()))
            .put("dataCentre", message.dataCentre());
    if (!message.site().isEmpty()) {
      fields.put("site", message.site());
    }
    return withData(fields, message.value())
        .put("id", message.id().hex())
        .put("key", emptyToNull(message.key()))
        .put("subject", emptyToNull(message.subject()))
        .put("headers", message.headers())
        .put("epoch", message.ordered() ? message.epoch() : null)
        .put("sequence", message.ordered() ? message.sequence() : null)
        .put("offset", zeroToNull(message.offset()))
        .put("version", message.version().map(Version::toString).orElse(null))
        .put("eventId", emptyToNull(message.eventId()));
  }

  /** Adds a payload: as text, or in Base64 if it is not UTF-8. */
  public static JsonFields withData(JsonFields fields, Bytes data) {
    var text = text(data);
    fields.put("bytes", data.size()).put("data", text == null ? base64(data) : text);
    return text == null ? fields.put("encoding", "base64") : fields;
  }

  /** Adds the failure of a request. */
  public static JsonFields withFailure(JsonFields fields, CallException failure) {
    return fields
        .put("code", failure.code().name())
        .put("description", failure.description())
        .put("details", failure.details())
        .put("mayHaveRun", failure.mayHaveRun());
  }

  /**
   * Returns the options of a request with the headers that a user has given, each as {@code
   * NAME=VALUE}.
   */
  public static CallOptions callOptions(List<String> headers) {
    CallOptions options = CallOptions.defaults();
    for (var header : parseMeta("", "", headers).headers().entrySet()) {
      options = options.withHeader(header.getKey(), header.getValue());
    }
    return options;
  }

  /** Returns the JSON of a gap. */
  public static JsonFields missed(String topic, long count) {
    return JsonFields.event("missed").put("topic", topic).put("count", count);
  }

  /** Returns a payload as text, or in Base64 if it is not UTF-8. */
  public static String payload(Bytes data) {
    var text = text(data);
    return text == null ? base64(data) : text;
  }

  /**
   * Prints an event as JSON or as text.
   *
   * @param metadata whether text includes the metadata, as JSON always does
   */
  public static void print(Message<Bytes> message, boolean metadata, Output output) {
    if (output.isJson()) {
      output.event(message(message).put("publishedMs", millis(message.publishedAt())), () -> "");
    } else {
      output.event(
          JsonFields.document(), () -> metadata ? withMetadata(message) : payload(message.value()));
    }
  }

  /** Prints a stored event like {@link #print}, but an empty one as an empty line. */
  public static void printStored(Message<Bytes> message, boolean metadata, Output output) {
    if (message.value().isEmpty() && !metadata && !output.isJson()) {
      output.stream().println();
      output.stream().flush();
    } else {
      print(message, metadata, output);
    }
  }

  /** Returns the lines of metadata, and a payload in which no line can pass for one of them. */
  private static String withMetadata(Message<Bytes> message) {
    var lines = new StringBuilder();
    appendLine(
        lines,
        message.topic()
            + (message.from().isEmpty() ? "" : " from " + message.from())
            + (message.service().isEmpty() ? "" : " (" + message.service() + ")")
            + (message.ordered()
                ? ", epoch " + message.epoch() + ", sequence " + message.sequence()
                : ", not ordered")
            + (message.offset() > 0 ? ", offset " + message.offset() : "")
            + (message.site().isEmpty() ? "" : ", site " + message.site()));
    if (!message.key().isEmpty()) {
      appendLine(lines, "key " + message.key());
    }
    if (!message.subject().isEmpty()) {
      appendLine(lines, "subject " + message.subject());
    }
    message.headers().forEach((name, value) -> appendLine(lines, "header " + name + "=" + value));
    return lines + payload(message.value()).replaceAll("(?m)^#", "\\\\u0023");
  }

  /** Appends remote text, which must not be able to start a line of its own. */
  private static void appendLine(StringBuilder lines, String text) {
    lines.append("# ").append(Output.escapeLine(text)).append(System.lineSeparator());
  }

  private static @Nullable String text(Bytes data) {
    try {
      return data.strictUtf8();
    } catch (MalformedException e) {
      return null;
    }
  }

  private static String base64(Bytes data) {
    return Base64.getEncoder().encodeToString(data.toArray());
  }

  /** Returns the JSON value of a time. */
  public static @Nullable Long millis(Optional<Instant> time) {
    return time.map(Instant::toEpochMilli).orElse(null);
  }

  /** Returns the JSON value of a number that is 0 if absent. */
  public static @Nullable Long zeroToNull(long number) {
    return number == 0 ? null : number;
  }

  /** Returns the JSON value of a text that is empty if absent. */
  public static @Nullable String emptyToNull(String text) {
    return text.isEmpty() ? null : text;
  }
}
