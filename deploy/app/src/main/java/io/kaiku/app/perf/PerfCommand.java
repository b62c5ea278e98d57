package io.kaiku.app.perf;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.config.NumberParser;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * Measures upload and download throughput against any libp2p peer that serves the perf protocol.
 */
@Command(
    name = "perf",
    description = {
      "Measure upload and download throughput to a peer (/perf/1.0.0).",
      "The peer must serve that protocol, as 'kaiku perf serve' does."
    },
    footer = {
      "",
      "Examples: kaiku perf serve --listen /ip4/0.0.0.0/tcp/4001",
      "          kaiku perf eu-1.example.org:4001 --upload 1GiB --download 1GiB"
    })
public final class PerfCommand implements Callable<Integer> {

  @Parameters(
      paramLabel = "ADDR",
      arity = "0..1",
      description = "The remote peer, as a multiaddr or host:port.")
  private String address = "";

  @Option(
      names = "--upload",
      paramLabel = "SIZE",
      defaultValue = "100MiB",
      description = "Bytes to upload, such as 100MiB or 0 (default: ${DEFAULT-VALUE}).")
  private String upload = "";

  @Option(
      names = "--download",
      paramLabel = "SIZE",
      defaultValue = "100MiB",
      description = "Bytes to download (default: ${DEFAULT-VALUE}).")
  private String download = "";

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    if (address.isEmpty()) {
      throw new CommandException(
          ExitCode.USAGE, "specify the address of a peer, or the subcommand serve");
    }
    long up = bytes("--upload", upload);
    long down = bytes("--download", download);
    var target = CommandPeer.checkAddress(address);
    var output = outputOptions.output();
    try (var live = CommandPeer.start(options.builder())) {
      var remote = live.connect(target);
      if (up > 0) {
        print(output, "upload", up, measure(live, remote, up, 0));
      }
      if (down > 0) {
        print(output, "download", down, measure(live, remote, 0, down));
      }
    }
    return ExitCode.OK;
  }

  @Command(name = "serve", description = "Serve the perf protocol until interrupted.")
  int serve(@Mixin PeerOptions peerOptions, @Mixin OutputOptions outputOptions)
      throws InterruptedException, ExecutionException {
    try (var live = CommandPeer.start(peerOptions.builder(CommandPeer.ALL_INTERFACES))) {
      PerfProtocol.serve(live.peer(), received -> {});
      live.announce(outputOptions.output(), true);
      return new CompletableFuture<Integer>().get();
    }
  }

  private static long measure(CommandPeer live, PeerId remote, long up, long down) {
    return PerfProtocol.run(live.open(remote, PerfProtocol.PROTOCOL), up, down);
  }

  private static void print(Output output, String direction, long bytes, long nanos) {
    double gbps = 8.0 * bytes / nanos;
    output.event(
        JsonFields.event(direction)
            .put("bytes", bytes)
            .put("seconds", nanos / 1e9)
            .put("gbps", Math.round(gbps * 100) / 100.0),
        () ->
            String.format(
                Locale.ROOT,
                "%-8s %,d bytes in %.3f s: %.2f Gbit/s",
                direction,
                bytes,
                nanos / 1e9,
                gbps));
  }

  private static long bytes(String option, String size) {
    try {
      return NumberParser.size(size);
    } catch (IllegalArgumentException e) {
      throw new CommandException(
          ExitCode.USAGE, option + " must be a size such as 100MiB or 0: " + e.getMessage(), e);
    }
  }
}
