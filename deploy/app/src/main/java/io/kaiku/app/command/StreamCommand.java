package io.kaiku.app.command;

import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.app.peer.PeerOptions;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Opens a substream to a peer and connects it to stdin and stdout. */
@Command(
    name = "stream",
    description = "Connect stdin and stdout to a substream of a peer: netcat over libp2p.",
    footer = {"", "Example: tar c . | kaiku stream eu-1.example.org:4001 /backup/1.0.0"})
public final class StreamCommand implements Callable<Integer>, ErrorReporter.BytesOnStdout {
  @Parameters(
      index = "0",
      paramLabel = "ADDR",
      description = "The remote peer, as a multiaddr or host:port.")
  private String address = "";

  @Parameters(
      index = "1",
      paramLabel = "PROTOCOL",
      description = "The protocol id, such as /echo/1.0.0.")
  private String protocol = "";

  @Option(
      names = "--limited",
      description =
          "Allow a relayed connection with duration and data limits (usually 2 minutes and 128"
              + " KiB).")
  private boolean limited;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    var target = CommandPeer.checkAddress(address);
    StdioPipe.checkProtocol(protocol);
    var output = outputOptions.output();
    try (var live = CommandPeer.start(options.builderForDialing(address))) {
      if (output.isJson()) {
        live.announce(output, false);
      }
      var remote = live.connect(target);
      var substream = limited ? live.openLimited(remote, protocol) : live.open(remote, protocol);
      return StdioPipe.run(live.peer(), substream);
    }
  }
}
