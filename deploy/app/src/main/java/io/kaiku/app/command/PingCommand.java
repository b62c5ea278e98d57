package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TimeConverter;
import io.kaiku.app.peer.CommandFutures;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.PingResult;
import io.kaiku.streams.PingSummary;
import java.time.Duration;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Measures the round-trip time to a peer. */
@Command(
    name = "ping",
    description = "Measure the round-trip time to a peer (/ipfs/ping/1.0.0).",
    footer = {"", "Example: kaiku ping eu-1.example.org:4001 --count 10"})
public final class PingCommand implements Callable<Integer> {
  /** The time allowed per ping, which exceeds the protocol's own timeout. */
  private static final long PING_TIMEOUT_S = 15;

  @Parameters(paramLabel = "ADDR", description = "The remote peer, as a multiaddr or host:port.")
  private String address = "";

  @Option(
      names = "--count",
      paramLabel = "N",
      defaultValue = "5",
      description = "Pings (default: ${DEFAULT-VALUE}).")
  private int count;

  @Option(
      names = "--interval",
      converter = TimeConverter.Millis.class,
      paramLabel = "MILLIS",
      defaultValue = "500",
      description = "Time between pings (default: ${DEFAULT-VALUE} ms).")
  private Duration interval = Duration.ZERO;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    if (count < 1 || interval.isNegative()) {
      throw new CommandException(
          ExitCode.USAGE, "--count must be at least 1, and --interval at least 0");
    }
    var target = CommandPeer.checkAddress(address);
    var output = outputOptions.output();
    try (var live = CommandPeer.start(options.builderForDialing(address))) {
      if (output.isJson()) {
        live.announce(output, true);
      }
      var remote = live.connect(target);
      var sequence = new AtomicInteger();
      var outputClosed = new CompletableFuture<Integer>();
      var finished =
          live.peer()
              .ping(
                  remote,
                  count,
                  interval,
                  result -> {
                    print(output, remote, sequence.incrementAndGet(), result);
                    if (output.isBroken()) {
                      outputClosed.complete(ExitCode.OK);
                    }
                  })
              .thenApply(
                  summary -> {
                    print(output, remote, summary);
                    return summary.failed() == 0 ? ExitCode.OK : ExitCode.FAILED;
                  });
      return CommandFutures.await(
          finished.applyToEither(outputClosed, exitCode -> exitCode),
          "pinging " + remote,
          count * (interval.toSeconds() + PING_TIMEOUT_S));
    }
  }

  private static void print(Output output, PeerId remote, int sequence, PingResult result) {
    switch (result) {
      case PingResult.Pong(Duration rtt) ->
          output.event(
              JsonFields.event("pong").put("seq", sequence).put("rttMillis", millis(rtt)),
              () ->
                  String.format(
                      Locale.ROOT, "pong from %s: seq %d, %.3f ms", remote, sequence, millis(rtt)));
      case PingResult.Failed(String reason) ->
          output.event(
              JsonFields.event("lost").put("seq", sequence).put("reason", reason),
              () ->
                  String.format(
                      Locale.ROOT, "no pong from %s: seq %d, %s", remote, sequence, reason));
    }
  }

  private static void print(Output output, PeerId remote, PingSummary summary) {
    long sent = summary.answered() + summary.failed();
    double min = millis(summary.times().min());
    double mean = millis(summary.times().mean());
    double p50 = millis(summary.times().p50());
    double p99 = millis(summary.times().p99());
    output.event(
        JsonFields.event("ping")
            .put("peerId", remote.toString())
            .put("sent", sent)
            .put("received", summary.answered())
            .put("minMillis", min)
            .put("meanMillis", mean)
            .put("p50Millis", p50)
            .put("p99Millis", p99),
        () ->
            String.format(
                Locale.ROOT,
                "%d sent, %d received; min %.3f, mean %.3f, p50 %.3f, p99 %.3f ms",
                sent,
                summary.answered(),
                min,
                mean,
                p50,
                p99));
  }

  private static double millis(Duration time) {
    return time.toNanos() / 1e6;
  }
}
