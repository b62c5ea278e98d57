package io.kaiku.app.trust;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Output;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.app.cli.ParentCommand;
import io.kaiku.app.cli.TypedOnly;
import io.kaiku.app.peer.PeerOptions;
import io.kaiku.app.peer.TrustOptions;
import io.kaiku.kernel.access.Policy;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.UnusableFileException;
import io.kaiku.trust.PolicyText;
import io.kaiku.trust.Ticket;
import io.kaiku.trust.TrustFiles;
import io.kaiku.trust.core.SignedPolicy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code kaiku policy} commands. */
@Command(
    name = "policy",
    description = "Apply, show and explain the policy that grants rights to services.",
    subcommands = ExplainCommand.class,
    footer = {
      "",
      "Example: kaiku policy apply shop.policy --service-certificates pki/admin --seed"
          + " 127.0.0.1:4001"
    })
public final class PolicyCommand extends ParentCommand {
  private static final String FILE = "The policy, with lines such as: billing may consume orders";

  /** The option that ends revocations. */
  @TypedOnly
  static final class Withdrawal {
    @Option(
        names = "--withdraw-revocations",
        description = "Admit again what the replaced policy revokes and the file does not.")
    private boolean isWanted;
  }

  @Command(
      name = "apply",
      description = "Sign a policy as an administrator, and replace the network's policy with it.")
  int apply(
      @Parameters(paramLabel = "FILE", description = FILE) Path file,
      @Mixin Withdrawal withdrawal,
      @Mixin PeerOptions options,
      @Mixin OutputOptions outputOptions) {
    Policy policy = readForSigning(file);
    Output output = outputOptions.output();
    try (var network = PolicyClient.join(options)) {
      List<String> missing =
          network.policy().map(old -> old.policy().revocationsMissingIn(policy)).orElse(List.of());
      List<String> withdrawn = withdrawal.isWanted ? missing : List.of();
      boolean isOpen =
          network.policy().map(old -> old.policy().admitsAnyone()).orElse(policy.admitsAnyone());
      if (policy.admitsAnyone() && !isOpen) {
        throw new CommandException(
            ExitCode.FAILED, "the network has been closed; remove 'admit anyone' from " + file);
      }
      // Only `kaiku close` removes that line, because it first looks for peers without a ticket.
      Policy whole = PolicyText.admitting(policy, isOpen);
      SignedPolicy signed =
          network.apply(withdrawal.isWanted ? whole : PolicyText.revoking(whole, missing));
      String note =
          withdrawal.isWanted
              ? "it no longer revokes "
              : "without --withdraw-revocations, it still revokes ";
      output.event(
          fields("applied", signed).put("noLongerRevoked", withdrawn),
          () ->
              "applied "
                  + summary(signed)
                  + (missing.isEmpty()
                      ? ""
                      : System.lineSeparator() + note + String.join(", ", missing)));
    }
    return ExitCode.OK;
  }

  @Command(
      name = "sign",
      description = "Sign a policy into a file for --policy-file, without joining the network.")
  int sign(
      @Parameters(index = "0", paramLabel = "FILE", description = FILE) Path file,
      @Parameters(index = "1", paramLabel = "SIGNED", description = "The file to write.")
          Path target,
      @Option(names = "--network", paramLabel = "NAME", description = "The network name.")
          @Nullable String network,
      @Mixin Withdrawal withdrawal,
      @Mixin TrustOptions options,
      @Mixin OutputOptions outputOptions) {
    Policy policy = readForSigning(file);
    if (Files.exists(target)) { // Nothing but an earlier result is overwritten.
      Policy earlier = InputFile.read(target, SignedPolicy::parsePem).policy();
      if (!withdrawal.isWanted) {
        policy = PolicyText.revoking(policy, earlier.revocationsMissingIn(policy));
      }
    }
    Config settings = options.settings().withFallback(ConfigFactory.load());
    try {
      String given = network != null ? network : settings.getString("kaiku.node.network");
      String name =
          Ticket.configured(settings.getConfig("kaiku.trust"))
              .map(ticket -> ticket.network(given))
              .orElse(given);
      TrustFiles files =
          TrustFiles.read(
                  settings
                      .getConfig("kaiku.trust")
                      .withValue("policy-file", ConfigValueFactory.fromAnyRef("")))
              .orElseThrow(PolicyClient::missingCertificate);
      long nowMs = System.currentTimeMillis();
      SignedPolicy signed =
          SignedPolicy.open(SignedPolicy.sign(policy, files.certificate(nowMs), name, nowMs));
      files.rules(name).checkSigner(signed);
      CaDirectory.write(target, signed.toPem(), false);
      outputOptions.output().event(fields("signed", signed), () -> "wrote " + summary(signed));
      return ExitCode.OK;
    } catch (UnusableFileException e) {
      throw new CommandException(ExitCode.USAGE, e.problem() + "; " + e.remedy(), e);
    } catch (MalformedException e) {
      throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()), e);
    }
  }

  @Command(name = "show", description = "Print the network's policy, or that in a signed file.")
  int show(
      @Parameters(
              arity = "0..1",
              paramLabel = "SIGNED",
              description = "A signed policy, such as policy.pem in a data directory.")
          @Nullable Path file,
      @Mixin PeerOptions options,
      @Mixin OutputOptions outputOptions) {
    SignedPolicy signed;
    if (file != null) {
      signed = InputFile.read(file, SignedPolicy::parsePem);
    } else {
      try (var network = PolicyClient.join(options)) {
        signed = network.requirePolicy();
      }
    }
    String text = PolicyText.of(signed.policy());
    printWarnings(signed.policy());
    Output output = outputOptions.output();
    if (!output.isJson()) {
      System.err.println(summary(signed));
    }
    output.event(fields("policy", signed).put("text", text), text::stripTrailing);
    return ExitCode.OK;
  }

  /** Reports the mistakes in a policy before the command needs a certificate or the network. */
  private static Policy readForSigning(Path file) {
    return InputFile.read(
        file,
        content -> {
          Policy policy = Policy.parse(content);
          policy.requireSignable();
          printWarnings(policy);
          return policy;
        });
  }

  static void printWarnings(Policy policy) {
    policy.warnings().forEach(warning -> System.err.println("kaiku: warning: " + warning));
  }

  private static JsonFields fields(String event, SignedPolicy signed) {
    return JsonFields.event(event)
        .put("version", signed.version())
        .put("signer", signed.signer())
        .put("network", signed.network())
        .put("mode", signed.policy().isAudit() ? "audit" : "enforce")
        .put("grants", signed.policy().grants())
        .put("revocations", signed.policy().revocations())
        .put("warnings", signed.policy().warnings());
  }

  private static String summary(SignedPolicy signed) {
    return signed
        + ": "
        + Output.count(signed.policy().grants(), "grant")
        + " and "
        + Output.count(signed.policy().revocations(), "revocation")
        + (signed.policy().isAudit() ? ", in audit mode" : "");
  }
}
