package io.kaiku.natlab;

import java.io.IOException;
import java.util.List;
import java.util.Locale;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Checks a replicated topic with real processes, in sites that only border nodes connect. */
@Command(
    name = "replicated",
    description =
        "Sites with their own keepers work while they are cut off, and converge afterwards.")
final class ReplicatedCase extends FaultCase {
  private enum Part {
    /** Two sites with a group each are cut off, and lose their leaders during the catch-up. */
    CUT,
    /** One of three sites is destroyed while the others have different parts of its events. */
    DESTROYED,
    /** Latencies and the rate of a backlog, which are only reported. */
    SPEED;

    @Override
    public String toString() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  @Option(
      names = "--parts",
      split = ",",
      paramLabel = "PART",
      description = "Any of ${COMPLETION-CANDIDATES} (default: cut and destroyed).")
  private List<Part> parts = List.of(Part.CUT, Part.DESTROYED);

  @Option(
      names = "--events",
      paramLabel = "N",
      description = "The events of both sites during the cut (default: ${DEFAULT-VALUE}).")
  private int events = 1_000_000;

  @Option(
      names = "--cut",
      paramLabel = "SECONDS",
      description = "The least length of the cut (default: ${DEFAULT-VALUE}).")
  private int cutSeconds = 600;

  @Option(
      names = "--rounds",
      paramLabel = "N",
      description = "How often each speed is measured after a warm-up (default: ${DEFAULT-VALUE}).")
  private int rounds = 3;

  @Override
  public Integer call() throws IOException {
    requireOption(events >= 10_000 && events <= 2_000_000, "--events must be 10000 to 2000000");
    requireOption(cutSeconds >= 1 && rounds >= 1, "--cut and --rounds must be positive");
    for (Part part : parts) {
      Action<ReplicatedCluster> action =
          switch (part) {
            case CUT -> cluster -> new ReplicatedTrial(cluster).cut(events, cutSeconds);
            case DESTROYED -> cluster -> new ReplicatedTrial(cluster).destroy();
            case SPEED -> cluster -> new ReplicatedSpeed(cluster).measure(rounds);
          };
      runAll(layoutOf(part), List.of(Step.withHeading(part.toString(), action)));
    }
    return summarise();
  }

  private Layout<ReplicatedCluster> layoutOf(Part part) {
    List<String> sites = part == Part.DESTROYED ? List.of("eu", "us", "ap") : List.of("eu", "us");
    return files ->
        new ReplicatedCluster(sites, part == Part.CUT ? 3 : 1, part == Part.SPEED, files);
  }
}
