package io.kaiku.app.trust;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.kernel.access.Explanation;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.trust.core.SignedPolicy;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Explains one decision of a policy. */
@Command(
    name = "explain",
    description =
        "Show the line that grants a right, or what is missing. The exit code is 1 if the policy"
            + " lacks the right.",
    footer = {"", "Example: kaiku policy explain billing publish orders --file shop.policy"})
final class ExplainCommand implements Callable<Integer> {
  @Parameters(
      index = "0",
      paramLabel = "SERVICE",
      description = "A service name, or the PeerId of a listed member without a certificate.")
  private String subject = "";

  @Parameters(
      index = "1",
      paramLabel = "RIGHT",
      description = "publish, subscribe, consume, keep, create, manage, call, serve or act-for.")
  private String right = "";

  @Parameters(index = "2", paramLabel = "TARGET", description = "A topic or a service.")
  private String target = "";

  @TypedOnly
  @Option(
      names = "--as",
      paramLabel = "SUBSCRIPTION",
      description = "For consume, the subscription or queue group (default: at least one).")
  private String subscription = "";

  @TypedOnly
  @Option(
      names = "--file",
      paramLabel = "FILE",
      description = "Ask this policy file, signed or not, instead of the network's policy.")
  private @Nullable Path file;

  @Mixin private final PeerOptions options = new PeerOptions();
  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  @Override
  public Integer call() {
    Right wanted =
        Right.of(right)
            .orElseThrow(
                () -> usage(right + " is not one of " + String.join(", ", Right.keywords())));
    if (wanted != Right.CONSUME && !subscription.isEmpty()) {
      throw usage("--as applies only to the right consume");
    }
    Policy policy = policy();
    PolicyCommand.printWarnings(policy);
    try {
      var explanation =
          Explanation.of(policy, subject, new Permission(wanted, target, subscription));
      outputOptions
          .output()
          .event(
              JsonFields.event("decision")
                  .put("granted", explanation.isGranted())
                  .put("reason", explanation.text())
                  .put("warnings", policy.warnings()),
              explanation::text);
      return explanation.isGranted() ? ExitCode.OK : ExitCode.FAILED;
    } catch (MalformedException e) {
      throw new CommandException(ExitCode.USAGE, String.valueOf(e.getMessage()), e);
    }
  }

  private Policy policy() {
    if (file != null) {
      return InputFile.read(file, ExplainCommand::parse);
    }
    if (!options.hasSeeds()) {
      throw usage("name a policy with --file, or a peer of the network with --seed");
    }
    try (var network = PolicyClient.join(options)) {
      return network.requirePolicy().policy();
    }
  }

  private static Policy parse(Bytes content) throws MalformedException {
    return content.utf8().startsWith("-----BEGIN ")
        ? SignedPolicy.parsePem(content).policy()
        : Policy.parse(content);
  }

  private static CommandException usage(String message) {
    return new CommandException(ExitCode.USAGE, message);
  }
}
