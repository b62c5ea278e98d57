package io.kaiku.app.cli;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import java.io.IOException;
import java.nio.file.Path;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.ParseResult;

/**
 * Finds the options that have no effect without another option, or beside one. Each command rejects
 * its contradictory options itself.
 *
 * <p>The commands in a node's container inherit its environment. The options with which a client
 * reaches a node are therefore reported only if they are typed.
 */
final class IneffectiveOptions {
  private final ParseResult parsed;
  private final CommandSpec command;
  private final Map<OptionSpec, String> sources;

  /** The first reason for each ineffective input, by the name under which it was given. */
  private final Map<String, String> reasons = new LinkedHashMap<>();

  private IneffectiveOptions(ParseResult parsed, Map<OptionSpec, String> sources) {
    this.parsed = parsed;
    this.command = parsed.commandSpec();
    this.sources = sources;
  }

  /**
   * Returns a sentence for each ineffective input. It begins with the option, the variable or the
   * key under which the input was given.
   *
   * @param sources the variable or the key of each option that has not been typed
   */
  static List<String> find(ParseResult parsed, Map<OptionSpec, String> sources) {
    var check = new IneffectiveOptions(parsed, sources);
    if (parsed.isUsageHelpRequested() || parsed.isVersionHelpRequested()) {
      return List.of();
    } else if (parsed.hasSubcommand()) {
      check.reportTyped(
          "(?!--verbose|--log-format).*",
          "before the subcommand " + parsed.subcommand().commandSpec().name());
      return Stream.concat(check.sentences(), find(parsed.subcommand(), sources).stream()).toList();
    }
    check.checkCommand();
    check.checkAdmin();
    check.checkPeer();
    return check.sentences().toList();
  }

  private Stream<String> sentences() {
    return reasons.entrySet().stream()
        .map(entry -> entry.getKey() + " has no effect " + entry.getValue());
  }

  private void checkCommand() {
    switch (command.qualifiedName().replaceFirst("^kaiku ", "")) {
      case "node", "relay" -> {
        needs("--nats-origin", "--nats-websocket");
        needs("--nats-.*", "--nats", "--nats-websocket");
        needs("--signature-policy|--print-events", "--topic");

        checkDefaultsOfKeeper();
        if (command.name().equals("relay")) {
          checkDefaultAddresses();
        }
      }
      case "sub" -> {
        yieldsTo("--metadata", "--exec");
        checkDefaultAddresses();
      }
      case "reply", "listen", "perf serve" -> checkDefaultAddresses();
      case "bench all" -> yieldsTo("--runs|--long-warm-up", "--quick");
      case "pub" -> yieldsTo("--wait", "--durable");
      case "bridge" -> {
        needs("--skip-rejected", "--from-kafka");
        checkDefaultAddresses();
      }
      case "doctor" -> {
        yieldsTo("--lifetime", "--proxy");
        needsUnlessSet("--lifetime", "--stun", "kaiku.reach.stun-servers");
      }
      case "peers" -> {
        if (!has("--explain")) {
          reportTyped("--admin.*", "without --explain");
        } else if (has("--admin")) {
          startsNoPeer("--wait", "with --admin");
        }
      }
      case "group found" -> {
        needs("--store", "--offline");
        if (has("--offline")) {
          startsNoPeer("--timeout|--admin.*", "with --offline");
        }
      }
      case "policy explain" -> {
        if (has("--file")) {
          startsNoPeer("", "with --file");
        }
      }
      case "policy show", "topic list" -> {
        if (parsed.hasMatchedPositional(0)) {
          startsNoPeer("--admin.*", "with a path");
        }
      }
      case "persona card", "persona offer", "persona call" ->
          needs("--channel-wait", "--durable-channel");
      default -> {}
    }
  }

  private void checkAdmin() {
    if (takes("--admin-auth")) {
      needs("--admin-.*", "--admin");
    } else if (!has("--admin")) {
      reportTyped("--admin-.*", "without --admin");
    } else if (takes("--seed") && !command.name().equals("peers")) {
      if (isTyped("--admin")
          || Stream.of("--seed", "--mdns", "--rendezvous").noneMatch(this::isTyped)) {
        startsNoPeer("", "with " + sourceOf(command.findOption("--admin")));
      } else {
        reportTyped("--admin-.*", "without --admin");
      }
    }
    if (textOf("--admin").startsWith("http://")) {
      report("--admin-ca-file", "with an http URL, which does not use TLS");
    }
  }

  private void checkPeer() {
    if (takes("--settings")) {
      if (!has("--key")) {
        report(
            "--password-file|--ask-password",
            "without --key; a key in the data directory is not encrypted");
      }
      needs("--certificate-key", "--certificate");
      needsUnlessSet("--policy-signer", "--service-certificates", "kaiku.trust.directory");
      if (has("--certificate")
          && !textOf("--listen").matches(".*/(tls|wss)\\b.*")
          && (has("--listen") || !isSet("kaiku.node.listen"))) {
        report("--certificate", "without a --listen address that ends in /tls/ws");
      }
      if (has("--listen") && !textOf("--listen").contains("/udp/")) {
        report("--stun-service", "without a QUIC address in --listen");
      }
      if (!command.qualifiedName().matches("kaiku (dht .*|records .*|discover)")) {
        needsUnlessSet("--dht-open-namespace", "--dht", "kaiku.dht.mode");
      }
      if (!textOf("--settings").equals(textOf("--config"))) {
        reportSetting("--settings", "kaiku.options", "there; only --config sets options");
      }
    }
    yieldsTo("--ask-password", "--password-file");
  }

  /** A keeper's defaults yield to the file of {@code --config}, but not to that of the settings. */
  private void checkDefaultsOfKeeper() {
    if (!(has("--keeper") || has("--await-group") || has("--keep")) || has("--config")) {
      return;
    }
    String reason = "on a keeper; name the file with --config instead";
    if (!has("--data-dir")) {
      reportSetting("--settings", "kaiku.node.data-folder", reason);
    }
    if (!has("--listen") && !has("--proxy")) {
      reportSetting("--settings", "kaiku.node.listen", reason);
    }
  }

  private void checkDefaultAddresses() {
    if (!has("--listen") && !has("--proxy")) {
      for (String file : List.of("--settings", "--config")) {
        reportSetting(file, "kaiku.node.listen", "on this command; use --listen");
      }
    }
  }

  /** Reports the options that match a pattern, unless one of some others is given. */
  private void needs(String pattern, String... anyOf) {
    if (Stream.of(anyOf).noneMatch(this::has)) {
      report(pattern, "without " + String.join(" or ", anyOf));
    }
  }

  private void needsUnlessSet(String option, String needed, String equivalentSetting) {
    if (has(option) && !isSet(equivalentSetting)) {
      needs(option, needed);
    }
  }

  private void yieldsTo(String option, String stronger) {
    if (has(stronger)) {
      report(option, "with " + sourceOf(command.findOption(stronger)));
    }
  }

  /** Reports the options of a peer, and those that match a pattern. */
  private void startsNoPeer(String pattern, String condition) {
    reportTyped(pattern, condition);
    for (OptionSpec option : peerOptionsOf(command).options()) {
      // A proxy also forbids direct admin requests.
      reportTyped(
          "(?!--proxy)" + option.longestName(),
          condition + ", because the command then starts no peer");
    }
  }

  private static CommandSpec peerOptionsOf(CommandSpec outer) {
    return outer.mixins().values().stream()
        .filter(mixin -> mixin.findOption("--settings") != null)
        .findFirst()
        .map(IneffectiveOptions::peerOptionsOf)
        .orElse(outer);
  }

  private void report(String pattern, String reason) {
    given(pattern).forEach(option -> reasons.putIfAbsent(sourceOf(option), reason));
  }

  private void reportTyped(String pattern, String reason) {
    given(pattern)
        .map(OptionSpec::longestName)
        .filter(this::isTyped)
        .forEach(name -> reasons.putIfAbsent(name, reason));
  }

  private void reportSetting(String fileOption, String key, String reason) {
    if (settingsIn(fileOption).hasPath(key)) {
      reasons.putIfAbsent(key + " in " + textOf(fileOption), reason);
    }
  }

  private Stream<OptionSpec> given(String pattern) {
    return command.options().stream()
        .filter(
            option ->
                !option.hidden()
                    && has(option.longestName())
                    && option.longestName().matches(pattern));
  }

  private boolean takes(String name) {
    return command.findOption(name) != null;
  }

  private boolean has(String name) {
    OptionSpec option = command.findOption(name);
    return option != null
        && (isTyped(name) || sources.containsKey(option))
        && !textOf(name).matches(option.typeInfo().isBoolean() ? "false" : "\\[]");
  }

  /** Picocli does not count an option with its own consumer as matched. */
  private boolean isTyped(String name) {
    return command.findOption(name).parameterConsumer() == null
        ? parsed.hasMatchedOption(name)
        : OptionDefaults.isTyped(command, name);
  }

  private String sourceOf(OptionSpec option) {
    String name = option.longestName();
    return isTyped(name) ? name : sources.getOrDefault(option, name);
  }

  private String textOf(String name) {
    return takes(name)
        ? Objects.toString(command.findOption(name).<@Nullable Object>getValue(), "")
        : "";
  }

  private boolean isSet(String key) {
    try {
      return settingsIn("--settings").hasPath(key)
          || !ConfigFactory.load()
              .getValue(key)
              .equals(ConfigFactory.defaultReferenceUnresolved().getValue(key));
    } catch (ConfigException reportedWhenThePeerStarts) {
      return true;
    }
  }

  private Config settingsIn(String fileOption) {
    try {
      return has(fileOption)
          ? ConfigFile.resolve(Path.of(textOf(fileOption)))
          : ConfigFactory.empty();
    } catch (IOException reportedWhenThePeerStarts) {
      return ConfigFactory.empty();
    }
  }
}
