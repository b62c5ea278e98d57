package io.kaiku.app.cli;

import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** The names that options and loggers had in earlier releases, which keep working as aliases. */
public final class DeprecatedNames {
  /**
   * Maps the current name of an option to its old one. The environment variable and the key below
   * {@code kaiku.options} are derived from each name, so they have aliases too.
   */
  private static final Map<String, String> OPTIONS =
      Map.of(
          "--data-dir", "--folder",
          "--dht-open-namespace", "--dht-open",
          "--explain", "--why",
          "--mdns", "--lan",
          "--relay-service", "--relay",
          "--signature-policy", "--policy",
          "--static-relay", "--via",
          "--transport", "--over",
          "--trusted-peer", "--trust");

  /** Maps a package to the one that its classes, and thus its loggers, have moved to. */
  private static final Map<String, String> PACKAGES =
      Map.ofEntries(
          Map.entry("io.kaiku.node.consumer", "io.kaiku.consumer"),
          Map.entry("io.kaiku.node.resume", "io.kaiku.resume"),
          Map.entry("io.kaiku.node.shaping", "io.kaiku.shaping"),
          Map.entry("io.kaiku.node.trust", "io.kaiku.trust"),
          Map.entry("io.kaiku.peers", "io.kaiku.discovery"),
          Map.entry("io.kaiku.peers.actor", "io.kaiku.discovery.pex"),
          Map.entry("io.kaiku.peers.mdns", "io.kaiku.discovery.mdns"),
          Map.entry("io.kaiku.peers.rendezvous", "io.kaiku.discovery.rendezvous"),
          Map.entry("io.kaiku.reach", "io.kaiku.nat"),
          Map.entry("io.kaiku.streams.flow", "io.kaiku.streams.internal.flow"),
          Map.entry("io.kaiku.streams.internal.json", "io.kaiku.json"),
          Map.entry("io.kaiku.streams.overlay", "io.kaiku.overlay"),
          Map.entry("io.kaiku.traversal", "io.kaiku.nat"),
          Map.entry("io.kaiku.traversal.address", "io.kaiku.nat.address"),
          Map.entry("io.kaiku.traversal.autonat", "io.kaiku.nat.autonat"),
          Map.entry("io.kaiku.traversal.dcutr", "io.kaiku.nat.dcutr"),
          Map.entry("io.kaiku.traversal.mapping", "io.kaiku.nat.portmap"),
          Map.entry("io.kaiku.traversal.relay", "io.kaiku.nat.relay"),
          Map.entry("io.kaiku.traversal.udp", "io.kaiku.nat.udp"));

  /** The package that contained the overlay protocol, and still contains the rest of the API. */
  static final String STREAMS = "io.kaiku.streams";

  private DeprecatedNames() {}

  /** Returns the old name of an option, if it has one. */
  static Optional<String> of(OptionSpec option) {
    return Optional.ofNullable(OPTIONS.get(option.longestName()));
  }

  /**
   * Adds the old names to a command and its subcommands. Picocli cannot hide one name of an option,
   * so each alias is a hidden option that replaces itself with the current name during parsing.
   */
  public static void addAliases(CommandLine commandLine) {
    var command = commandLine.getCommandSpec();
    for (var option : List.copyOf(command.options())) {
      of(option)
          .filter(oldName -> command.findOption(oldName) == null)
          .ifPresent(oldName -> command.addOption(alias(oldName, option)));
    }
    commandLine.getSubcommands().values().forEach(DeprecatedNames::addAliases);
  }

  private static OptionSpec alias(String oldName, OptionSpec option) {
    return OptionSpec.builder(oldName)
        .hidden(true)
        .type(option.type())
        .arity(option.arity())
        .preprocessor(
            (arguments, command, alias, info) -> {
              // Picocli has split --name=value and pushed the value back.
              boolean hasAttachedValue = "=".equals(info.get("separator"));
              arguments.push(
                  option.longestName() + (hasAttachedValue ? "=" + arguments.pop() : ""));
              return true;
            })
        .build();
  }

  /**
   * Returns the current logger for a name in a package that has moved. The name of a class maps to
   * the whole new package, because the class may have been renamed too. {@link #STREAMS} maps to
   * the part that has left it.
   */
  static Optional<String> currentLogger(String name) {
    if (name.equals(STREAMS)) {
      return currentLogger(STREAMS + ".overlay");
    }
    return PACKAGES.keySet().stream()
        .filter(oldPackage -> (name + ".").startsWith(oldPackage + "."))
        .max(Comparator.comparingInt(String::length))
        .map(PACKAGES::get);
  }
}
