package io.kaiku.compat;

import io.kaiku.compat.probe.SiteKeeper;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/**
 * Upgrades the two sites of a replicated topic one after the other. In each phase, both sites
 * publish, and each must then have every event exactly once.
 */
final class MixedSites {
  private static final int EVENTS = 10;
  private static final String KEEPER = "kaiku.durable.catalogue { enabled = on, managers = all }\n";

  private final Replicas sites;
  private final List<String> faults = new ArrayList<>();
  private int published;

  private MixedSites(Replicas sites) {
    this.sites = sites;
  }

  /** Returns one line for each fault. */
  static List<String> faults(Build current, Build release) throws Exception {
    try (var replicas = new Replicas(SiteKeeper.class, List.of())) {
      var check = new MixedSites(replicas);
      check.start("eu", release);
      check.start("us", release).execute("replicate eu us");
      check.exchange("released");
      check.start("eu", current);
      check.exchange("mixed");
      check.start("us", current);
      check.exchange("upgraded");
      return check.faults;
    }
  }

  private ProbeProcess start(String site, Build build) throws Exception {
    return sites.start(site, build, KEEPER + "kaiku.peers.data-centre = " + site);
  }

  private void exchange(String phase) throws Exception {
    for (ProbeProcess site : sites.running().values()) {
      site.execute("publish " + published + " " + (published + EVENTS));
      published += EVENTS;
    }
    List<String> expected = IntStream.range(0, published).mapToObj(String::valueOf).toList();
    for (var site : sites.running().entrySet()) {
      List<String> stored = site.getValue().execute("replay " + published, "replayed");
      MixedBus.differences(expected, stored)
          .forEach(fault -> faults.add(phase + ", " + site.getKey() + ": " + fault));
    }
  }
}
