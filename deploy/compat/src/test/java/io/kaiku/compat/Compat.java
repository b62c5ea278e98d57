package io.kaiku.compat;

import com.typesafe.config.ConfigUtil;
import io.kaiku.compat.probe.StoredFiles;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;

/** The program behind {@code deploy/compat/run}, which documents and validates its arguments. */
public final class Compat {
  private final Release release;
  private final Build current;
  private final UpgradeSteps steps;
  private final PrintStream out;
  private boolean failed;

  Compat(Release release, Build current, UpgradeSteps steps, PrintStream out) {
    this.release = release;
    this.current = current;
    this.steps = steps;
    this.out = out;
  }

  /**
   * Takes the directory {@code deploy/compat}, then the arguments of the script. For {@code
   * --record}, the script adds the JDBC URL of an empty database.
   */
  public static void main(String[] args) throws Exception {
    Path home = Path.of(args[0]).toAbsolutePath();
    String mode = args.length > 1 ? args[1] : "";
    Release release = Release.newest(home);
    if (mode.equals("--record")) {
      record(release, args[2]);
      return;
    }
    Build current = Build.current(home.resolve("../..").normalize());
    if (mode.equals("--mark")) {
      for (var file : ApiDocGenerator.outdated(current).entrySet()) {
        Files.writeString(file.getKey(), file.getValue());
      }
      return;
    }
    var check = new Compat(release, current, release.upgradeSteps(), System.out);
    for (Surface surface : Surface.all()) {
      check.compare(surface);
    }
    if (!mode.equals("--quick")) {
      Build released = release.build();
      check.compileExamples(released.source().resolve("deploy/examples/src/main/java"));
      check.runMixed(released);
      if (mode.equals("--full")) {
        check.runMixedInFull(released);
        check.report("snapshots", staleSnapshots(release, released));
      } else {
        MixedGroup.run(current, released, MixedGroup.Variant.SHORT);
        check.report("mixed keeper group", List.of());
      }
      SampleProgramRunner.runModule(
          home.resolve("module-path"), current, home.resolve("target/programs/module"));
      System.out.println("ok      module path");
    }
    if (check.failed) {
      System.out.println(
          "Undo each break, or give it an upgrade step in CHANGELOG.md: see"
              + " deploy/compat/README.md.");
    }
    System.exit(check.failed ? 1 : 0);
  }

  private static void record(Release release, String database) throws Exception {
    Build build = release.build();
    UserDocs docs = UserDocs.of(build);
    for (Surface surface : Surface.all()) {
      List<String> offered = surface.describe(build);
      write(release.offeredFile(surface), offered);
      write(release.documentedFile(surface), surface.shown(offered, docs));
    }
    // Keys are random, so the files are written only once.
    if (!Files.exists(release.files())) {
      try (ProbeProcess child =
          ProbeProcess.probe(build, StoredFiles.class, release.files().toString())) {
        child.finish();
      }
    }
    if (!release.samples().exist()) {
      try (var work = new WorkDirectory()) {
        release.samples().record(build, database, work.path());
      }
    }
  }

  private static void write(Path file, List<String> lines) throws IOException {
    Files.createDirectories(file.getParent());
    Files.write(file, lines);
  }

  /**
   * Reports each break of a documented item that has no upgrade step, and returns whether all
   * checks so far passed.
   */
  boolean compare(Surface surface) throws Exception {
    Set<String> documented = Set.copyOf(release.documented(surface));
    return report(
        surface.name(),
        surface.breaks(release.offered(surface), current).stream()
            .filter(change -> documented.contains(change.item()) && !steps.cover(change.names()))
            .map(
                change ->
                    change.description()
                        + "; no upgrade step names `"
                        + change.names().getFirst()
                        + "`")
            .toList());
  }

  /**
   * Compiles the release's examples against the working tree, and returns whether all checks so far
   * passed. An error is accepted if it concerns a Java type or member that an upgrade step names.
   */
  boolean compileExamples(Path sources) throws IOException {
    List<String> announced =
        steps.names().stream()
            .filter(name -> name.matches("[A-Z]\\w*(\\.\\w+)*"))
            .map(name -> name.substring(name.lastIndexOf('.') + 1))
            .toList();
    return report(
        "examples",
        SampleProgramRunner.compileErrors(SourceTree.files(sources), current).stream()
            .filter(error -> Collections.disjoint(announced, List.of(error.split("\\W+"))))
            .toList());
  }

  private void runMixed(Build released) throws Exception {
    report("mixed bus", MixedBus.faults(current, released, ""));
    report("mixed keepers, groups and calls", MixedFleet.faults(current, released, false));
    report("upgraded lone keeper", MixedFleet.faultsOfLoneKeeper(current, released));
  }

  private void runMixedInFull(Build released) throws Exception {
    MixedGroup.run(current, released, MixedGroup.Variant.SNAPSHOTS);
    report("mixed keeper group with snapshots", List.of());
    MixedGroup.run(current, released, MixedGroup.Variant.POLICY);
    report("mixed keeper group with a policy", List.of());
    MixedTrust.run(released, current);
    MixedTrust.run(current, released);
    report("mixed certificates and policies", List.of());
    report("mixed bus with a policy", MixedBus.faultsWithPolicy(current, released));
    report(
        "mixed keepers, groups and calls with a policy",
        MixedFleet.faults(current, released, true));
    report("missed conversion", MixedFleet.faultsAfterMissedConversion(current, released));
    report("mixed sites", MixedSites.faults(current, released));
    report(
        "mixed keepers and consumers with failing events", MixedFailures.faults(current, released));
    String networkKey = ConfigUtil.quoteString(release.files().resolve("network.key").toString());
    report(
        "private mixed bus",
        MixedBus.faults(current, released, "kaiku.node.network-key-file = " + networkKey));
  }

  private static List<String> staleSnapshots(Release release, Build build) throws Exception {
    UserDocs docs = UserDocs.of(build);
    List<String> stale = new ArrayList<>();
    for (Surface surface : Surface.all()) {
      List<String> offered = surface.describe(build);
      if (!offered.equals(release.offered(surface))) {
        stale.add(release.offeredFile(surface) + " differs from what the release contains");
      }
      if (!surface.shown(offered, docs).equals(release.documented(surface))) {
        stale.add(release.documentedFile(surface) + " differs from what the release documents");
      }
    }
    return stale;
  }

  private boolean report(String check, List<String> faults) {
    out.println((faults.isEmpty() ? "ok      " : "FAILED  ") + release.version() + "  " + check);
    faults.forEach(fault -> out.println("  " + fault));
    failed |= !faults.isEmpty();
    return !failed;
  }
}
