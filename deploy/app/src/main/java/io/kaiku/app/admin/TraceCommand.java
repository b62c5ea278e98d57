package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.streams.overlay.Overlay;
import java.math.BigDecimal;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Shows the path that an event takes through the network. */
@Command(
    name = "trace",
    description = {
      "Publish an event through a running node, and show which peer received it from which, and"
          + " when.",
      "Without EVENT, publish nothing and show the topic's most recently traced event."
    },
    footer = {
      "",
      "Example: kaiku trace orders \"test event\" --admin 9100 --admin-token-file token"
    })
public final class TraceCommand implements Callable<Integer> {
  private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  @Parameters(index = "0", paramLabel = "TOPIC", description = "The topic of the event.")
  private String topic = "";

  @Parameters(
      index = "1",
      paramLabel = "EVENT",
      arity = "0..1",
      description = "The event to publish. Subscribers receive it like any other event.")
  private @Nullable String event;

  @Option(
      names = "--wait",
      converter = TimeConverter.Seconds.class,
      paramLabel = "SECONDS",
      defaultValue = "10",
      description =
          "Maximum time to wait for all subscribers to receive it (default: ${DEFAULT-VALUE}).")
  private Duration wait = Duration.ZERO;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description =
          "File with the node's token. Needed for publishing, and for reading if the node requires"
              + " it.")
  private @Nullable Path tokenFile;

  @Mixin private final AdminClient node = new AdminClient();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    if (wait.toMillis() < 1) {
      throw new CommandException(ExitCode.USAGE, "--wait must be at least 1ms");
    }
    var token = node.orOwn(new TokenFile(tokenFile), HomeTokens.ADMIN);
    node.setReadToken(token);
    if (event != null) {
      if (!token.isConfigured()) {
        throw new CommandException(
            ExitCode.USAGE,
            "publishing through the node needs its admin token; pass its file with"
                + " --admin-token-file, or omit EVENT");
      }
      token.validate();
    }
    var overlay = node.overlay(); // this request makes the members start tracing events
    var trace = event == null ? latest(overlay) : awaitTrace(publish(overlay, token, event));
    outputOptions.output().event(trace.fields(), trace::text);
    return trace.isComplete() ? ExitCode.OK : ExitCode.FAILED;
  }

  /** Publishes a traced event and returns its id. */
  private String publish(Overlay overlay, TokenFile token, String text) {
    var path = "/api/topics/" + URLEncoder.encode(topic, UTF_8).replace("+", "%20");
    var result = node.json(node.post(path + "/events?traced&live", token, text.getBytes(UTF_8)));
    if (result.path("received").isEmpty() && result.path("sent").isEmpty()) {
      throw noSubscribers(overlay);
    }
    return result.path("id").asText();
  }

  private TraceTree latest(Overlay overlay) {
    if (!subscribed(overlay).contains(topic)) {
      throw noSubscribers(overlay);
    }
    return awaitTrace("");
  }

  /**
   * Polls the overlay until all subscribers have received an event, or {@code --wait} expires.
   *
   * @param id the id of the event, or empty for the first traced event of the topic
   */
  private TraceTree awaitTrace(String id) {
    long end = System.nanoTime() + TimeUnit.NANOSECONDS.convert(wait);
    TraceTree trace = null;
    while ((trace == null || !trace.isComplete()) && System.nanoTime() - end < 0) {
      if (trace != null) {
        LockSupport.parkNanos(POLL_NANOS);
      }
      var wanted = trace == null ? id : trace.event().id();
      var overlay = node.overlay();
      var found =
          overlay.events().stream()
              .filter(candidate -> candidate.topic().equals(topic))
              .filter(candidate -> wanted.isEmpty() || candidate.id().equals(wanted))
              .findFirst();
      if (found.isPresent()) {
        trace = new TraceTree(overlay, found.get());
      } else {
        LockSupport.parkNanos(POLL_NANOS);
      }
    }
    if (trace == null) {
      throw new CommandException(
          ExitCode.FAILED,
          id.isEmpty()
              ? "no event of "
                  + topic
                  + " was traced within "
                  + BigDecimal.valueOf(wait.toMillis(), 3).stripTrailingZeros().toPlainString()
                  + " s; publish one with `kaiku trace TOPIC EVENT`, or raise --wait"
              : "the event was published, but events of "
                  + topic
                  + " cannot be traced because they are unsigned or the topic restricts its"
                  + " subscribers; use another topic");
    }
    return trace;
  }

  private static List<String> subscribed(Overlay overlay) {
    return overlay.topics().stream()
        .filter(candidate -> candidate.peers() > 0)
        .map(Overlay.Topic::name)
        .toList();
  }

  private CommandException noSubscribers(Overlay overlay) {
    var remedy =
        Spelling.closestMatch(topic, subscribed(overlay))
            .filter(meant -> !meant.equals(topic))
            .map(meant -> "did you mean " + meant + "?")
            .orElse("start a subscriber, such as `kaiku sub`, or choose another topic");
    return new CommandException(
        ExitCode.FAILED,
        "no other peer subscribes to " + topic + "; " + TopView.sanitize(remedy, 512));
  }
}
