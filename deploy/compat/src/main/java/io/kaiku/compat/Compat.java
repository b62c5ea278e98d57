package io.kaiku.compat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.compat.probe.StoredFiles;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The program behind {@code deploy/compat/run}, which documents and validates its arguments. */
public final class Compat {
  private final Path home;
  private final Build current;
  private final List<Release> releases;
  private final PrintStream out;
  private boolean failed;

  Compat(Path home, Build current, PrintStream out) throws Exception {
    this.home = home;
    this.current = current;
    this.releases = Release.all(home);
    this.out = out;
  }

  /**
   * Takes the directory {@code deploy/compat}, then the arguments of the script. For {@code
   * --record}, the script adds the JDBC URL of an empty database.
   */
  public static void main(String[] args) throws Exception {
    Path home = Path.of(args[0]).toAbsolutePath();
    String mode = args.length > 1 ? args[1] : "";
    if (mode.equals("--record")) {
      record(new Release(home, args[2]), args[3]);
      return;
    }
    Build current = Build.current(home.resolve("../..").normalize());
    if (mode.equals("--mark")) {
      for (var file : ApiDocGenerator.outdated(current).entrySet()) {
        Files.writeString(file.getKey(), file.getValue());
      }
      return;
    }
    var check = new Compat(home, current, System.out);
    for (Surface surface : Surface.all()) {
      check.compare(surface);
    }
    if (!mode.equals("--quick")) {
      check.runReleases(mode.equals("--full"));
      SampleProgramRunner.runModule(
          home.resolve("module-path"), current, home.resolve("target/programs/module"));
      System.out.println("ok      module path");
    }
    if (check.failed) {
      System.out.println("Restore and deprecate what is listed: see deploy/compat/README.md.");
    }
    System.exit(check.failed ? 1 : 0);
  }

  private static void record(Release release, String database) throws Exception {
    Build build = release.build();
    Files.createDirectories(release.directory());
    if (!Files.exists(build.apiList())) {
      Files.copy(build.source().resolve(Build.API_LIST), build.apiList());
    }
    for (Surface surface : Surface.all()) {
      Files.write(release.snapshotFile(surface), surface.describe(build));
    }
    // Keys are random, so the files are written only once.
    if (!Files.exists(release.files())) {
      try (ProbeProcess child =
          ProbeProcess.probe(build, StoredFiles.class, release.files().toString())) {
        child.finish();
      }
    }
    boolean hasKeepers = ApiTypes.listed(build).contains("io/kaiku/streams/bus/DurableTopic");
    if (hasKeepers && !release.samples().exist()) {
      try (var work = new WorkDirectory()) {
        release.samples().record(build, database, work.path());
      }
    }
  }

  /** Compares one surface with every release, and returns whether all checks so far passed. */
  boolean compare(Surface surface) throws Exception {
    Surface.Comparison comparison = surface.compare(current);
    String prefix = surface.name() + " ";
    for (Release release : releases) {
      List<String> changes =
          comparison.incompatibleWith(release.snapshot(surface)).stream()
              .map(change -> prefix + change)
              .toList();
      List<String> accepted = release.accepted();
      List<String> faults = new ArrayList<>(changes);
      faults.removeAll(accepted);
      for (String line : accepted) {
        if (line.startsWith(prefix) && !changes.contains(line)) {
          faults.add("no longer occurs; remove it from accepted.txt: " + line);
        }
      }
      report(release, surface.name(), faults);
    }
    return !failed;
  }

  private void runReleases(boolean full) throws Exception {
    for (Release release : releases) {
      Path program = release.directory().resolve("Program.java");
      if (Files.exists(program)) {
        Path work = home.resolve("target/programs").resolve(release.commit());
        SampleProgramRunner.runReleased(program, current, release.build(), work);
        report(release, "program", List.of());
      }
      if (full || release.equals(releases.getFirst())) {
        report(release, "mixed bus", MixedBus.faults(current, release.build(), ""));
        if (release.samples().exist()) {
          report(
              release,
              "mixed keepers, groups and calls",
              MixedFleet.faults(current, release.build(), false));
        }
      }
      if (release.hasGroups() && (full || release.equals(releases.getFirst()))) {
        runGroups(release, full);
      }
      if (full && release.samples().exist()) {
        report(
            release,
            "mixed bus with a policy",
            MixedBus.faultsWithPolicy(current, release.build()));
        report(
            release,
            "mixed keepers, groups and calls with a policy",
            MixedFleet.faults(current, release.build(), true));
        report(release, "client of a replicated topic", MixedSites.faults(current, release));
        report(
            release,
            "mixed keepers and consumers with failing events",
            MixedFailures.faults(current, release.build()));
      }
      // These expect a release that cannot use an ordered topic.
      if (full && release.samples().exist() && !release.hasGroups()) {
        report(
            release,
            "conversion of one keeper",
            ConvertedTopic.faults(current, release.build(), List.of("a")));
        report(
            release,
            "conversion of three keepers",
            ConvertedTopic.faults(current, release.build(), List.of("a", "b", "c")));
      }
      Path networkKey = release.files().resolve("network.key");
      if (full && Files.exists(networkKey)) {
        String settings =
            "kaiku.node.network-key-file = " + ConfigUtil.quoteString(networkKey.toString());
        report(release, "private mixed bus", MixedBus.faults(current, release.build(), settings));
      }
      if (full) {
        report(release, "snapshots", staleSnapshots(release));
      }
    }
  }

  private void runGroups(Release release, boolean full) throws Exception {
    Build build = release.build();
    if (!full) {
      MixedGroup.run(current, build, MixedGroup.Variant.SHORT);
      report(release, "mixed keeper group", List.of());
      return;
    }
    MixedGroup.run(current, build, MixedGroup.Variant.SNAPSHOTS);
    report(release, "mixed keeper group with snapshots", List.of());
    MixedGroup.run(current, build, MixedGroup.Variant.POLICY);
    report(release, "mixed keeper group with a policy", List.of());
    MixedTrust.run(build, current, release.ineffectivePolicyLines());
    MixedTrust.run(current, build, "");
    report(release, "mixed certificates and policies", List.of());
  }

  private static List<String> staleSnapshots(Release release) throws Exception {
    Build build = release.build();
    List<String> stale = new ArrayList<>();
    for (Surface surface : Surface.all()) {
      if (!surface.describe(build).equals(release.snapshot(surface))) {
        stale.add(release.snapshotFile(surface) + " differs from what the release contains");
      }
    }
    return stale;
  }

  private void report(Release release, String check, List<String> faults) {
    out.println((faults.isEmpty() ? "ok      " : "FAILED  ") + release.commit() + "  " + check);
    faults.forEach(fault -> out.println("  " + fault));
    failed |= !faults.isEmpty();
  }
}
