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
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.error.Spelling;
import io.kaiku.lab.stats.Extrapolation;
import io.kaiku.lab.stats.LinearFit;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.ToDoubleFunction;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * The options of {@code kaiku sim SCENARIO}. Loads a gossipsub scenario, runs it and prints the
 * report.
 */
public final class ScenarioOptions {
  static final String NAMES =
      "steady, streams, streams-churn, data-centres, churn, partition, loss, mixed-bandwidth,"
          + " slow-consumers, large-messages, eclipse-one, eclipse-network, eclipse-publishers,"
          + " censorship, degradation, cold-boot, covert-flash, attack-at-dawn, ip-colocation,"
          + " score-laundering, ihave-flood, iwant-flood, idontwant-flood, graft-flood,"
          + " poisoned-peer-exchange, false-bridges";

  @Parameters(
      arity = "0..1",
      paramLabel = "SCENARIO",
      description = "A gossipsub scenario: a file, or one of " + NAMES + ".")
  private @Nullable String scenario;

  @Option(
      names = "--peers",
      paramLabel = "N",
      split = ",",
      description =
          "Number of honest peers. With several values, also fit the time of the last delivery to"
              + " the network size. With four or more, extrapolate to a billion peers.")
  private List<Integer> peers = new ArrayList<>();

  @Option(names = "--messages", paramLabel = "N", description = "Number of messages to publish.")
  private @Nullable Integer messages;

  @Option(
      names = "--seed",
      paramLabel = "S",
      defaultValue = "1",
      description = "The random seed (default: ${DEFAULT-VALUE}).")
  private long seed;

  @Option(
      names = "--set",
      paramLabel = "KEY=VALUE",
      description =
          "Override a key of the scenario, such as loss=0.05 or gossipsub.mesh.d-eager=3.")
  private List<String> overrides = new ArrayList<>();

  @Option(names = "--svg", paramLabel = "FILE", description = "Write a plot to this SVG file.")
  private @Nullable Path svg;

  @Option(
      names = "--cluster",
      paramLabel = "HOST:PORT",
      split = ",",
      description =
          "Distribute the run over processes at these addresses, each started with the same"
              + " arguments and its own --member. Connections are not authenticated, so use a"
              + " trusted network.")
  private List<String> cluster = new ArrayList<>();

  @Option(
      names = "--member",
      paramLabel = "I",
      description = "The zero-based index of this process in --cluster.")
  private int member;

  @Mixin private final OutputOptions outputOptions = new OutputOptions();

  /**
   * Runs the scenario and returns the exit code, which indicates failure unless all deliveries were
   * made with a p99 of at most 6 s.
   */
  public int run() throws IOException {
    if (scenario == null) {
      throw new CommandException(
          ExitCode.USAGE, "specify what to simulate: dht, a scenario file, or one of " + NAMES);
    }
    Logging.initialize();
    try {
      return run(scenario);
    } catch (ConfigException | IllegalArgumentException e) {
      throw new CommandException(ExitCode.USAGE, Causes.describe(e), e);
    } catch (IllegalStateException e) {
      throw new CommandException(ExitCode.FAILED, String.valueOf(e.getMessage()), e);
    }
  }

  private int run(String name) throws IOException {
    Config file =
        read(
            name,
            String.join("\n", overrides) + (messages == null ? "" : "\nmessages = " + messages));
    List<Scenario> sizes =
        (peers.isEmpty() ? List.of(file.getInt("peers")) : peers)
            .stream()
                .map(size -> file.withValue("peers", ConfigValueFactory.fromAnyRef(size)))
                .map(sized -> new Scenario(name, sized, seed))
                .toList();
    List<ScenarioReport> reports = new ArrayList<>();
    try (SimCluster processes = cluster.isEmpty() ? null : new SimCluster(cluster, member)) {
      var runner = new ScenarioRunner(processes);
      runner.requireRoom(Collections.max(sizes, Comparator.comparingInt(Scenario::peers)));
      for (Scenario sized : sizes) {
        ScenarioReport report = runner.run(sized);
        outputOptions.output().event(report.document(), report::text);
        reports.add(report);
      }
    }
    if (reports.size() > 1) {
      printScaling(reports);
    }
    if (svg != null) {
      Files.writeString(svg, reports.getLast().svg());
    }
    return reports.stream().allMatch(ScenarioReport::passed) ? ExitCode.OK : ExitCode.FAILED;
  }

  private void printScaling(List<ScenarioReport> reports) {
    LinearFit fit =
        LinearFit.of(
            reports.stream().mapToDouble(report -> depth(report.scenario())).toArray(),
            reports.stream().mapToDouble(report -> report.latencyMs(1)).toArray());
    JsonFields document = JsonFields.document().put("lastDeliveryMsByLogNOverLogD", fit.document());
    List<String> lines = new ArrayList<>();
    lines.add("ms to the last delivery = " + fit.in("log N / log D"));
    extrapolate(reports, report -> report.latencyMs(0.99))
        .ifPresent(
            p99 -> {
              document.put("p99", p99.document());
              lines.add(p99.text("time to reach 99 %"));
            });
    extrapolate(reports, ScenarioReport::allReachedMs)
        .ifPresent(
            all -> {
              document.put("allReached", all.document());
              lines.add(all.text("time to reach all"));
            });
    outputOptions.output().event(document, () -> String.join("\n", lines));
  }

  private static Optional<Extrapolation> extrapolate(
      List<ScenarioReport> reports, ToDoubleFunction<ScenarioReport> figure) {
    SortedMap<Integer, Double> bySize = new TreeMap<>();
    reports.forEach(report -> bySize.put(report.scenario().honest, figure.applyAsDouble(report)));
    return Extrapolation.of(bySize);
  }

  private static double depth(Scenario scenario) {
    return StrictMath.log(scenario.honest) / StrictMath.log(scenario.router.mesh().d());
  }

  /**
   * Loads a scenario and applies overrides. Keys that it does not set are taken from {@code
   * steady}.
   */
  static Config read(String name, String overrides) {
    boolean isBuiltIn = List.of(NAMES.split(", ")).contains(name);
    Scenario.require(
        isBuiltIn || Files.isRegularFile(Path.of(name)),
        name + " is neither a file nor one of dht, " + NAMES);
    Config given =
        ConfigFactory.parseString(overrides)
            .withFallback(isBuiltIn ? builtIn(name) : fromFile(Path.of(name)));
    Config defaults =
        builtIn("steady")
            .withFallback(
                ConfigFactory.defaultReference().getConfig("kaiku").withOnlyPath("gossipsub"));
    Config all = given.withFallback(defaults).resolve();
    List<String> keys =
        defaults.resolve().entrySet().stream().map(Map.Entry::getKey).sorted().toList();
    for (var setting : all.entrySet()) {
      if (!keys.contains(setting.getKey())) {
        throw new IllegalArgumentException(
            "unknown scenario key "
                + setting.getKey()
                + Spelling.closestMatch(setting.getKey(), keys)
                    .map(suggestion -> "; did you mean " + suggestion + "?")
                    .orElse("; steady.conf lists all keys"));
      }
    }
    return all;
  }

  private static Config fromFile(Path file) {
    try {
      return ConfigFile.parse(file);
    } catch (IOException e) {
      throw new IllegalArgumentException("cannot load " + file + ": " + Causes.reason(e), e);
    }
  }

  private static Config builtIn(String name) {
    return ConfigFactory.parseResources(
        "scenarios/" + name + ".conf", ConfigParseOptions.defaults().setAllowMissing(false));
  }
}
