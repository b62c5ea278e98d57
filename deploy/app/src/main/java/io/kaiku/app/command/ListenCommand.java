package io.kaiku.app.command;

import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.streams.PeerSubstream;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** Accepts one substream of a protocol and connects it to stdin and stdout. */
@Command(
    name = "listen",
    description =
        "Connect stdin and stdout to the first inbound substream, and exit when it closes.",
    footer = {"", "Example: kaiku listen /backup/1.0.0 --listen /ip4/0.0.0.0/tcp/4001 | tar x"})
public final class ListenCommand implements Callable<Integer>, ErrorReporter.BytesOnStdout {
  @Parameters(paramLabel = "PROTOCOL", description = "The protocol id, such as /chat/1.0.0.")
  private String protocol = "";

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() throws Exception {
    StdioPipe.checkProtocol(protocol);
    var output = outputOptions.output();
    var first = new CompletableFuture<PeerSubstream>();
    try (var live = CommandPeer.start(options.builder(CommandPeer.ALL_INTERFACES))) {
      var registration = live.peer().accept(substream -> acceptFirst(first, substream), protocol);
      live.announce(output, false);
      var substream = first.get();
      registration.close();
      return StdioPipe.run(live.peer(), substream);
    }
  }

  private static void acceptFirst(CompletableFuture<PeerSubstream> first, PeerSubstream substream) {
    if (!first.complete(substream)) {
      substream.reset(ErrorCode.RESOURCE_LIMIT_EXCEEDED);
    }
  }
}
