package io.kaiku.lab.sim.gossip;

import com.typesafe.config.Config;
import com.typesafe.config.ConfigException;
import com.typesafe.config.ConfigFactory;
import com.typesafe.config.ConfigParseOptions;
import com.typesafe.config.ConfigValueFactory;
import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ConfigFile;
import io.kaiku.app.cli.ExitCode;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.cli.Logging;
import io.kaiku.app.cli.OutputOptions;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.kernel.text.TextReader;
import io.kaiku.lab.stats.LinearFit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code kaiku sim SCENARIO}. */
public final class ScenarioOptions {
  static final String NAMES =
      "steady, data-centres, churn, partition, loss, mixed-bandwidth, slow-consumers,"
          + " large-messages, eclipse-one, eclipse-network, eclipse-publishers, censorship,"
          + " degradation, cold-boot, covert-flash, attack-at-dawn, ip-colocation,"
          + " score-laundering, ihave-flood, iwant-flood, idontwant-flood, graft-flood,"
          + " poisoned-peer-exchange, false-bridges";

  @Parameters(
      arity = "0..1",
      paramLabel = "SCENARIO",
      description = "Of gossipsub: a file, or one of " + NAMES + ".")
  private @Nullable String scenario;

  @Option(
      names = "--peers",
      paramLabel = "N",
      split = ",",
      description = "Honest peers; with several numbers, the time to the last delivery is fitted.")
  private List<Integer> peers = new ArrayList<>();

  @Option(names = "--messages", paramLabel = "N", description = "How many are published.")
  private @Nullable Integer messages;

  @Option(
      names = "--seed",
      paramLabel = "S",
      defaultValue = "1",
      description = "All choices follow from it (default: ${DEFAULT-VALUE}).")
  private long seed;

  @Option(
      names = "--set",
      paramLabel = "KEY=VALUE",
      description = "Change the scenario, such as loss=0.05 or gossipsub.mesh.d-eager=3.")
  private List<String> changes = new ArrayList<>();

  @Option(names = "--svg", paramLabel = "FILE", description = "Write a plot there.")
  private @Nullable Path svg;

  @Option(
      names = "--cluster",
      paramLabel = "HOST:PORT",
      split = ",",
      description =
          "Spread the run over processes at these addresses, each started with the same arguments"
              + " and its own --member. They trust whoever reaches them.")
  private List<String> cluster = new ArrayList<>();

  @Option(names = "--member", paramLabel = "I", description = "Which of them this is, from 0.")
  private int member;

  @Mixin private final OutputOptions console = new OutputOptions();

  /** Runs it; fails unless every delivery was made, 99 of 100 within 6 s. */
  public int run() throws IOException {
    if (scenario == null) {
      throw new CommandException(
          ExitCode.USAGE, "say what to simulate: dht, a file, or one of " + NAMES);
    }
    Logging.begin();
    try {
      return run(scenario);
    } catch (ConfigException | IllegalArgumentException e) {
      throw new CommandException(ExitCode.USAGE, String.valueOf(e.getMessage()));
    } catch (IllegalStateException e) {
      throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()));
    }
  }

  private int run(String name) throws IOException {
    Config file =
        read(
            name,
            String.join("\n", changes) + (messages == null ? "" : "\nmessages = " + messages));
    List<ScenarioReport> reports = new ArrayList<>();
    try (SimCluster crew = cluster.isEmpty() ? null : new SimCluster(cluster, member)) {
      for (int size : peers.isEmpty() ? List.of(file.getInt("peers")) : peers) {
        var sized =
            new Scenario(name, file.withValue("peers", ConfigValueFactory.fromAnyRef(size)), seed);
        var report =
            new ScenarioReport(
                sized,
                new GossipSimulation(sized, Runtime.getRuntime().availableProcessors(), crew)
                    .run());
        console.output().event(report.document(), report::text);
        reports.add(report);
      }
    }
    if (reports.size() > 1) {
      LinearFit fit =
          LinearFit.of(
              reports.stream().mapToDouble(report -> depth(report.scenario())).toArray(),
              reports.stream().mapToDouble(report -> report.latencyMs(1)).toArray());
      console
          .output()
          .event(
              JsonFields.document().put("lastDeliveryMsByLogNOverLogD", fit.document()),
              () -> "ms to the last delivery = " + fit.in("log N / log D"));
    }
    if (svg != null) {
      Files.writeString(svg, reports.getLast().svg());
    }
    return reports.stream().allMatch(ScenarioReport::passed) ? ExitCode.OK : ExitCode.FAILED;
  }

  private static double depth(Scenario scenario) {
    return StrictMath.log(scenario.honest) / StrictMath.log(scenario.router.mesh().d());
  }

  /** What a scenario does not say is as in {@code steady}. */
  static Config read(String name, String changes) {
    boolean ours = List.of(NAMES.split(", ")).contains(name);
    Scenario.require(
        ours || Files.isRegularFile(Path.of(name)),
        name + " is no file, and none of dht, " + NAMES);
    Config said =
        ConfigFactory.parseString(changes)
            .withFallback(ours ? builtIn(name) : fromFile(Path.of(name)));
    Config defaults =
        builtIn("steady")
            .withFallback(
                ConfigFactory.defaultReference().getConfig("kaiku").withOnlyPath("gossipsub"));
    Config all = said.withFallback(defaults).resolve();
    List<String> keys = defaults.entrySet().stream().map(Map.Entry::getKey).sorted().toList();
    for (var setting : all.entrySet()) {
      if (!keys.contains(setting.getKey())) {
        throw new IllegalArgumentException(
            "a scenario has no "
                + setting.getKey()
                + Spelling.closestMatch(setting.getKey(), keys)
                    .map(meant -> "; did you mean " + meant + "?")
                    .orElse("; steady.conf has all keys"));
      }
    }
    return all;
  }

  private static Config fromFile(Path file) {
    try {
      return ConfigFile.parse(file);
    } catch (IOException e) {
      throw new IllegalArgumentException(
          "the file " + file + " cannot be used: " + TextReader.describe(e), e);
    }
  }

  private static Config builtIn(String name) {
    return ConfigFactory.parseResources(
        "scenarios/" + name + ".conf", ConfigParseOptions.defaults().setAllowMissing(false));
  }
}
