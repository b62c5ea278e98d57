package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.streams.overlay.Overlay;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Shows the way of an event through the network. */
@Command(
    name = "trace",
    description = {
      "Publish an event through a running node and show its way: who got it from whom, and when.",
      "Without EVENT nothing is published: the newest event of the topic is shown whose way members"
          + " have noted."
    },
    footer = {
      "",
      "Example: kaiku trace orders \"is anybody there?\" --admin 9100 --admin-token-file token"
    })
public final class TraceCommand implements Callable<Integer> {
  private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(500);

  @Parameters(index = "0", paramLabel = "TOPIC", description = "The topic of the event.")
  private String topic = "";

  @Parameters(
      index = "1",
      paramLabel = "EVENT",
      arity = "0..1",
      description = "What to publish; its subscribers get it as any other event.")
  private @Nullable String event;

  @Option(
      names = "--wait",
      paramLabel = "SECONDS",
      defaultValue = "10",
      description =
          "How long to wait at most until all subscribers have it (default: ${DEFAULT-VALUE}).")
  private int waitSeconds;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description =
          "The file with the token of the node, for publishing, and for reading if the node"
              + " requires it.")
  private @Nullable Path tokenFile;

  @Mixin private final AdminClient node = new AdminClient();
  @Mixin private final OutputOptions console = new OutputOptions();

  @Override
  public Integer call() {
    if (waitSeconds < 1) {
      throw new CommandException(ExitCode.USAGE, "--wait is at least 1 second");
    }
    var token = new TokenFile(tokenFile);
    node.readWith(token);
    if (event != null) {
      if (!token.exists()) {
        throw new CommandException(
            ExitCode.USAGE,
            "only who has the token of the node can publish through it; name its file with"
                + " --admin-token-file, or leave EVENT out");
      }
      token.check();
    }
    var overlay = node.overlay(); // from now on members note the ways of events
    var way = event == null ? newest(overlay) : follow(publish(overlay, token, event));
    console.output().event(way.fields(), way::text);
    return way.isWhole() ? ExitCode.OK : ExitCode.FAILED;
  }

  /** Returns the id of the event. */
  private String publish(Overlay overlay, TokenFile token, String text) {
    var path = "/api/topics/" + URLEncoder.encode(topic, UTF_8).replace("+", "%20");
    var handed = node.json(node.post(path + "/events?traced", token, text.getBytes(UTF_8)));
    if (handed.path("received").isEmpty() && handed.path("sent").isEmpty()) {
      throw nobody(overlay);
    }
    return handed.path("id").asText();
  }

  private TraceTree newest(Overlay overlay) {
    if (!subscribed(overlay).contains(topic)) {
      throw nobody(overlay);
    }
    return follow("");
  }

  /**
   * Waits until all subscribers have an event, or it takes too long.
   *
   * @param id empty: the first that is seen
   */
  private TraceTree follow(String id) {
    long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(waitSeconds);
    TraceTree way = null;
    while ((way == null || !way.isWhole()) && System.nanoTime() - end < 0) {
      if (way != null) {
        LockSupport.parkNanos(LOOK_NANOS);
      }
      var wanted = way == null ? id : way.event().id();
      var overlay = node.overlay();
      var found =
          overlay.events().stream()
              .filter(one -> one.topic().equals(topic))
              .filter(one -> wanted.isEmpty() || one.id().equals(wanted))
              .findFirst();
      if (found.isPresent()) {
        way = new TraceTree(overlay, found.get());
      } else {
        LockSupport.parkNanos(LOOK_NANOS);
      }
    }
    if (way == null) {
      throw new CommandException(
          ExitCode.FAILED,
          id.isEmpty()
              ? "no event of "
                  + topic
                  + " came in "
                  + waitSeconds
                  + " s; publish one with `kaiku trace TOPIC EVENT`, or raise --wait"
              : "the event is published, but members note no ways in "
                  + topic
                  + ": its events are not signed, or it names who may subscribe; use another"
                  + " topic");
    }
    return way;
  }

  private static List<String> subscribed(Overlay overlay) {
    return overlay.topics().stream()
        .filter(one -> one.peers() > 0)
        .map(Overlay.Topic::name)
        .toList();
  }

  private CommandException nobody(Overlay overlay) {
    var remedy =
        Spelling.closestMatch(topic, subscribed(overlay))
            .filter(meant -> !meant.equals(topic))
            .map(meant -> "did you mean " + meant + "?")
            .orElse("start a subscriber, such as `kaiku sub`, or choose another topic");
    return new CommandException(
        ExitCode.FAILED, "nobody else subscribes to " + topic + "; " + TopView.clean(remedy, 512));
  }
}
