package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.streams.overlay.Overlay;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Shows in a terminal what the page of a node shows. */
@Command(
    name = "top",
    description = "Show live how all peers and topics are doing, as a running node sees them.",
    footer = {"", "Example: kaiku top --admin 9100"})
public final class TopCommand implements Callable<Integer> {
  /** Until members have told of themselves a few times, and so how fast their counts grow. */
  private static final long SETTLED_NANOS = TimeUnit.SECONDS.toNanos(6);

  @Option(
      names = "--once",
      description = "Print one report and end, as it is also done where no terminal is.")
  private boolean once;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description = "The file with a token of the node, if it requires one for reading.")
  private @Nullable Path tokenFile;

  @Mixin private final AdminClient node = new AdminClient();
  @Mixin private final OutputOptions console = new OutputOptions();

  @Override
  public Integer call() {
    node.readWith(new TokenFile(tokenFile));
    var output = console.output();
    if (output.isJson()) {
      var fields = JsonFields.event("overlay");
      node.json(node.get("/api/overlay"))
          .properties()
          .forEach(one -> fields.put(one.getKey(), one.getValue()));
      output.event(fields.put("reach", reach()), () -> "");
    } else if (once || !OutputOptions.isTerminal()) {
      print(output);
    } else {
      var unused = node.overlay(); // complains, if it must, where it can be read afterwards
      watch(output);
    }
    return ExitCode.OK;
  }

  private void print(Output output) {
    var board = new TopView();
    long end = System.nanoTime() + SETTLED_NANOS;
    node.follow(
        (overlay, reportTimes) -> {
          board.reach(reach());
          var lines = board.lines(overlay, reportTimes, Integer.MAX_VALUE);
          if (System.nanoTime() - end < 0) {
            return false;
          }
          lines.forEach(line -> output.stream().println(line.text()));
          output.stream().flush();
          return true;
        });
  }

  private void watch(Output output) {
    var board = new TopView();
    try (var screen = new AlternateScreen(output.stream())) {
      node.follow(
          (overlay, reportTimes) -> {
            board.reach(reach());
            show(screen, board, overlay, reportTimes);
            return output.isBroken();
          });
    }
  }

  private JsonNode reach() {
    return node.json(node.get("/api/reach"));
  }

  private static void show(
      AlternateScreen screen, TopView board, Overlay overlay, Map<String, Long> reportTimes) {
    var size = AlternateScreen.Size.now();
    screen.show(
        board.lines(overlay, reportTimes, size.lines()).stream()
            .map(line -> coloured(line.tone(), TopView.clean(line.text(), size.columns())))
            .toList());
  }

  private static String coloured(TopView.Tone tone, String text) {
    return switch (tone) {
      case PLAIN -> text;
      case TITLE -> "\033[1m" + text + "\033[0m";
      case SERIOUS -> "\033[31m" + text + "\033[0m";
    };
  }
}
