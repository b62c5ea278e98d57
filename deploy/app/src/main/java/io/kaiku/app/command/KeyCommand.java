package io.kaiku.app.command;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.PasswordOptions;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.streams.Keys;
import java.nio.file.Path;
import java.util.Locale;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/**
 * The {@code kaiku key} commands, which create and inspect peer keys and create pre-shared network
 * keys.
 */
@Command(
    name = "key",
    description = {
      "Create and inspect the key file that determines a PeerId,"
          + " or create the pre-shared key of a private network."
    },
    footer = {"", "Examples: kaiku key new eu-1.key", "          kaiku key network swarm.key"})
public final class KeyCommand implements Runnable {
  @Spec private CommandSpec spec = CommandSpec.create();

  @Override
  public void run() {
    throw new CommandLine.ParameterException(
        spec.commandLine(), "specify a subcommand: new, show or network");
  }

  @Command(
      name = "new",
      description = "Generate a key and write it to a file that only its owner can read.")
  int create(
      @Parameters(paramLabel = "FILE", description = "The file to write; it must not exist.")
          Path file,
      @Option(
              names = "--type",
              paramLabel = "TYPE",
              defaultValue = "ed25519",
              description = "ed25519, secp256k1, ecdsa or rsa (default: ${DEFAULT-VALUE}).")
          String type,
      @Mixin PasswordOptions password,
      @Mixin OutputOptions outputOptions) {
    show(file, password.keys(file).create(keyType(type)), outputOptions);
    return ExitCode.OK;
  }

  @Command(name = "show", description = "Show the PeerId of a key file.")
  int show(
      @Parameters(paramLabel = "FILE", description = "The key file.") Path file,
      @Mixin PasswordOptions password,
      @Mixin OutputOptions outputOptions) {
    show(file, password.load(file), outputOptions);
    return ExitCode.OK;
  }

  @Command(
      name = "network",
      description =
          "Generate the pre-shared key of a private network. Start each member with a copy and"
              + " --network-key FILE.")
  int network(
      @Parameters(paramLabel = "FILE", description = "The file to write; it must not exist.")
          Path file,
      @Mixin OutputOptions outputOptions) {
    Keys.createNetworkKey(file);
    outputOptions
        .output()
        .event(
            JsonFields.event("networkKey").put("file", file.toString()),
            () -> "network key  " + file + "  (keep it secret: it grants access to the network)");
    return ExitCode.OK;
  }

  private static void show(Path file, Identity identity, OutputOptions outputOptions) {
    var peerId = identity.peerId();
    var type = identity.publicKey().type().name().toLowerCase(Locale.ROOT);
    outputOptions
        .output()
        .event(
            JsonFields.event("key")
                .put("peerId", peerId.toString())
                .put("cid", peerId.toCid())
                .put("type", type)
                .put("file", file.toString()),
            () -> peerId + "  " + type + "  " + file);
  }

  private static KeyType keyType(String name) {
    try {
      return KeyType.valueOf(name.toUpperCase(Locale.ROOT));
    } catch (IllegalArgumentException e) {
      throw new CommandException(
          ExitCode.USAGE,
          "unknown key type " + name + "; use --type ed25519, secp256k1, ecdsa or rsa",
          e);
    }
  }
}
