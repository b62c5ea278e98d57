package io.kaiku.natlab;

import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.natlab.SiteCluster.Nodes;
import io.kaiku.natlab.SiteCluster.Setup;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/**
 * Checks that services in sites behind firewalls reach each other through border nodes. Each layout
 * has a cluster of its own, and consecutive faults share one if they can. Times are only reported.
 */
@Command(
    name = "sites",
    description = {
      "All modes work between sites behind firewalls, also while border nodes and links fail.",
      "Without --layout and --faults, it runs all of both."
    })
final class SitesCase implements Callable<Integer> {
  @Spec private CommandSpec spec = CommandSpec.create();

  @Option(
      names = "--layout",
      split = ",",
      paramLabel = "LAYOUT",
      description = "Any of ${COMPLETION-CANDIDATES}.")
  private List<SiteLayout> layouts = List.of();

  @Option(
      names = "--faults",
      split = ",",
      paramLabel = "FAULT",
      description = "Any of ${COMPLETION-CANDIDATES}. Each has a layout of its own.")
  private List<SiteFault> faults = List.of();

  @Option(
      names = "--without-borders",
      description =
          "Run ordinary seeds instead of border nodes. All modes must then work in the open layout,"
              + " and the services must report the split in the others.")
  private boolean withoutBorders;

  @Option(
      names = "--rate",
      paramLabel = "N",
      description =
          "Messages a second from each site in each mode, divided by the other sites (default:"
              + " ${DEFAULT-VALUE}).")
  private int rate = 10;

  @Option(
      names = "--directory",
      paramLabel = "DIR",
      description = "Keep all histories and logs here. Default: keep only those of failures.")
  private @Nullable Path directory;

  private final List<String> failed = new ArrayList<>();
  private int passed;
  private int nextSiteNumber = 1;

  private record Check(String name, Setup setup, Consumer<SiteTrial> action) {}

  @Override
  public Integer call() throws IOException, MalformedException {
    if (rate < 1 || rate > 10_000) {
      throw new ParameterException(spec.commandLine(), "--rate must be 1 to 10000");
    }
    if (withoutBorders && (layouts.isEmpty() || !faults.isEmpty())) {
      throw new ParameterException(
          spec.commandLine(), "--without-borders needs --layout, and allows no --faults");
    }
    boolean runsAll = layouts.isEmpty() && faults.isEmpty();
    for (SiteLayout layout : runsAll ? List.of(SiteLayout.values()) : layouts) {
      var setup =
          new Setup(layout, layout.sites(), withoutBorders ? Nodes.SEEDS : Nodes.BORDERS, false);
      runUntilFailure(
          new ArrayList<>(List.of(new Check("layout " + layout, setup, this::checkLayout))));
    }
    List<Check> remaining = new ArrayList<>();
    for (SiteFault fault : runsAll ? List.of(SiteFault.values()) : faults) {
      remaining.add(new Check(fault.toString(), fault.setup(), fault::run));
    }
    while (!remaining.isEmpty()) {
      runUntilFailure(remaining);
    }
    System.out.printf(Locale.ROOT, "%n%d passed, %d failed%n", passed, failed.size());
    failed.forEach(name -> System.out.println("FAILED: " + name));
    return failed.isEmpty() ? 0 : 1;
  }

  private void checkLayout(SiteTrial trial) {
    if (withoutBorders && trial.network.layout != SiteLayout.OPEN) {
      trial.checkSplitIsReported();
      return;
    }
    trial.prepare();
    trial.checkAllModes();
    trial.checkCopies("eu");
    trial.checkCopies("us");
    trial.checkRestart("us");
    if (!withoutBorders) {
      trial.requireNoStrayPackets();
    }
  }

  /** Starts a cluster, and takes checks from the list while they pass and have its setup. */
  private void runUntilFailure(List<Check> remaining) throws IOException, MalformedException {
    Check check = remaining.removeFirst();
    Setup setup = check.setup;
    String prefix = "kaiku-sites-" + check.name.replace(' ', '-') + "-";
    Path files =
        directory == null
            ? Files.createTempDirectory(prefix)
            : Files.createTempDirectory(Files.createDirectories(directory), prefix);
    System.out.println("\n" + check.name);
    int firstSiteNumber = nextSiteNumber;
    nextSiteNumber += setup.sites().size();
    try (var cluster = new SiteCluster(setup, firstSiteNumber, files.toAbsolutePath())) {
      var trial = new SiteTrial(cluster, rate);
      while (true) {
        check.action.accept(trial);
        passed++;
        if (remaining.isEmpty() || !remaining.getFirst().setup.equals(setup)) {
          break;
        }
        check = remaining.removeFirst();
        System.out.println("\n" + check.name);
      }
    } catch (RuntimeException e) {
      System.out.println("  FAILED: " + Objects.requireNonNullElse(e.getMessage(), e.toString()));
      System.out.println("  The history and the logs are in " + files);
      failed.add(check.name);
      return;
    }
    if (directory == null) {
      Lab.delete(files);
    }
  }
}
