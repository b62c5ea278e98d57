package io.kaiku.natlab;

import io.kaiku.natlab.SiteCluster.Nodes;
import io.kaiku.natlab.SiteCluster.Setup;
import java.io.IOException;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/**
 * Checks that services in sites behind firewalls reach each other through border nodes. Each layout
 * has a cluster of its own, and faults share one if they can. Times are only reported.
 */
@Command(
    name = "sites",
    description = {
      "All modes work between sites behind firewalls, also while border nodes and links fail.",
      "Without --layout and --faults, it runs all of both."
    })
final class SitesCase extends FaultCase {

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

  @Override
  public Integer call() throws IOException {
    requireOption(rate >= 1 && rate <= 10_000, "--rate must be 1 to 10000");
    requireOption(
        !withoutBorders || (!layouts.isEmpty() && faults.isEmpty()),
        "--without-borders needs --layout, and allows no --faults");
    boolean runsAll = layouts.isEmpty() && faults.isEmpty();
    for (SiteLayout layout : runsAll ? List.of(SiteLayout.values()) : layouts) {
      var setup =
          new Setup(layout, layout.sites(), withoutBorders ? Nodes.SEEDS : Nodes.BORDERS, false);
      runAll(layoutOf(setup), List.of(Step.withHeading("layout " + layout, this::checkLayout)));
    }
    Map<Setup, List<Step<SiteTrial>>> steps = new LinkedHashMap<>();
    for (SiteFault fault : runsAll ? List.of(SiteFault.values()) : faults) {
      steps
          .computeIfAbsent(fault.setup(), setup -> new ArrayList<>())
          .add(Step.withHeading(fault.toString(), fault::run));
    }
    for (var each : steps.entrySet()) {
      runAll(layoutOf(each.getKey()), each.getValue());
    }
    return summarise();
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

  /** Returns a layout that creates new sites for each cluster. */
  private Layout<SiteTrial> layoutOf(Setup setup) {
    return files -> new SiteTrial(new SiteCluster(setup, files), rate);
  }
}
