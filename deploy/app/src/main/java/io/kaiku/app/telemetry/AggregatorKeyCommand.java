package io.kaiku.app.telemetry;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.PasswordOptions;
import io.kaiku.app.peer.CommandPeer;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.streams.KaikuException;
import io.kaiku.telemetry.AggregatorDescriptor;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Creates the key of an aggregator, and its public descriptor. */
@Command(
    name = "key",
    description =
        "Create the key of an aggregator unless FILE exists, and write its public descriptor to"
            + " FILE.pub.",
    footer = {"", "Example: kaiku telemetry key leader.key --address leader.example.org:4001"})
final class AggregatorKeyCommand implements Runnable {
  @Parameters(paramLabel = "FILE", description = "The key file, for `kaiku node --key`.")
  private Path file = Path.of("");

  @Option(
      names = "--address",
      paramLabel = "ADDR",
      required = true,
      description = "Where other hosts dial this aggregator, as a multiaddr or host:port.")
  private String address = "";

  @Mixin private final PasswordOptions password = new PasswordOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public void run() {
    var unused = CommandPeer.checkAddress(address);
    Identity key =
        Files.exists(file) ? password.load(file) : password.keys(file).create(KeyType.ED25519);
    var descriptor = AggregatorDescriptor.of(key, address);
    Path published = Path.of(file + ".pub");
    try {
      if (Files.exists(published) && !isDescriptor(published)) {
        throw new IOException("it exists and is not a descriptor");
      }
      Files.writeString(published, descriptor + "\n");
    } catch (IOException e) {
      throw new CommandException(
          ExitCode.FAILED, "cannot write " + published + ": " + Causes.reason(e), e);
    }
    outputOptions
        .output()
        .event(
            JsonFields.event("aggregator")
                .put("peerId", descriptor.peer().toString())
                .put("address", descriptor.address().toString())
                .put("file", published.toString()),
            () ->
                "wrote "
                    + published
                    + " for "
                    + descriptor.address()
                    + "; keep "
                    + file
                    + " secret");
  }

  /** Returns whether a file may be replaced, unlike the one that ssh-keygen gives the same name. */
  private static boolean isDescriptor(Path file) {
    try {
      var unused = AggregatorDescriptor.read(file);
      return true;
    } catch (KaikuException.Misconfigured other) {
      return false;
    }
  }
}
