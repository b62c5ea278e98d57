package io.kaiku.natlab;

import java.io.IOException;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** Checks leaders, entities, replicas and timers with real processes in two closed sites. */
@Command(
    name = "owners",
    description = "Leaders, entities and timers move after a cut, a freeze, a kill and a restart.")
final class OwnersCase extends FaultCase {
  @Option(names = "--scale", description = "Instead, hold 100,000 entities and 1,000,000 timers.")
  private boolean scale;

  @Override
  public Integer call() throws IOException {
    Action<ReplicatedCluster> action =
        scale
            ? cluster -> new OwnersTrial(cluster).fill()
            : cluster -> new OwnersTrial(cluster).injectFaults();
    runAll(
        files -> new ReplicatedCluster(List.of("eu", "us"), 1, scale, files),
        List.of(Step.withHeading(scale ? "scale" : "faults", action)));
    return summarise();
  }
}
