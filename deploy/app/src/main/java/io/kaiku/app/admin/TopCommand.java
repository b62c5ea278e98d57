package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Shows the web console's view of the overlay in a terminal. */
@Command(
    name = "top",
    description = "Show a live view of all peers and topics, as seen from a running node.",
    footer = {"", "Example: kaiku top --admin 9100"})
public final class TopCommand implements Callable<Integer> {
  /** How long to collect reports before printing once; a rate needs several reports. */
  private static final long SAMPLING_NANOS = TimeUnit.SECONDS.toNanos(6);

  @Option(
      names = "--once",
      description = "Print one report and exit. This is the default if stdout is not a terminal.")
  private boolean once;

  @Option(
      names = "--admin-token-file",
      paramLabel = "FILE",
      description = "File with a token of the node, if it requires one for reading.")
  private @Nullable Path tokenFile;

  @Mixin private final AdminClient node = new AdminClient();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    node.setReadToken(new TokenFile(tokenFile));
    var output = outputOptions.output();
    if (output.isJson()) {
      var fields = JsonFields.event("overlay");
      node.json(node.get("/api/overlay"))
          .properties()
          .forEach(field -> fields.put(field.getKey(), field.getValue()));
      output.event(fields.put("reach", reach()), () -> "");
    } else if (once || !OutputOptions.isTerminal()) {
      print(output);
    } else {
      var unused = node.overlay(); // fail before switching screens, so that the error stays visible
      watch(output);
    }
    return ExitCode.OK;
  }

  private void print(Output output) {
    var view = new TopView();
    long end = System.nanoTime() + SAMPLING_NANOS;
    node.streamOverlay(
        snapshot -> {
          view.updateReachability(reach());
          var lines = view.render(snapshot, Integer.MAX_VALUE);
          if (System.nanoTime() - end < 0) {
            return false;
          }
          lines.forEach(line -> output.stream().println(line.text()));
          output.stream().flush();
          return true;
        });
  }

  private void watch(Output output) {
    var view = new TopView();
    try (var screen = new AlternateScreen(output.stream())) {
      node.streamOverlay(
          snapshot -> {
            view.updateReachability(reach());
            show(screen, view, snapshot);
            return output.isBroken();
          });
    }
  }

  private JsonNode reach() {
    return node.json(node.get("/api/reach"));
  }

  private static void show(AlternateScreen screen, TopView view, AdminClient.Snapshot snapshot) {
    var size = AlternateScreen.Size.now();
    screen.show(
        view.render(snapshot, size.lines()).stream()
            .map(line -> coloured(line.tone(), TopView.sanitize(line.text(), size.columns())))
            .toList());
  }

  private static String coloured(TopView.Tone tone, String text) {
    return switch (tone) {
      case PLAIN -> text;
      case TITLE -> "\033[1m" + text + "\033[0m";
      case ALERT -> "\033[31m" + text + "\033[0m";
    };
  }
}
