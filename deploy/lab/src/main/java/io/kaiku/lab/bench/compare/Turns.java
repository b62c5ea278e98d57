package io.kaiku.lab.bench.compare;

import java.util.List;
import java.util.stream.IntStream;

/**
 * The schedule of systems that are all warm and are measured in turn. The speed of a shared machine
 * can change by a factor of two within minutes, which the slices spread over all of them.
 */
public final class Turns {
  /**
   * The start of a flood's slice that is not measured. Until its queues have settled, NATS delivers
   * less than it carries.
   */
  public static final int SETTLING_S = 6;

  private static final int SLICE_S = 10;

  /** By then, the rivals' clients have been compiled, and their heaps have grown. */
  private static final int MAX_RIVAL_WARM_UP_S = 45;

  private Turns() {}

  /** Returns the slices of a measurement. */
  public static List<BenchTrial.Round> slices(BenchCase workload, int seconds) {
    return IntStream.iterate(seconds, left -> left > 0, left -> left - SLICE_S)
        .mapToObj(left -> new BenchTrial.Round(workload, Math.min(left, SLICE_S)))
        .toList();
  }

  public static int warmUpOf(String system, int warmUpS) {
    return system.equals(ResultTable.KAIKU) ? warmUpS : Math.min(warmUpS, MAX_RIVAL_WARM_UP_S);
  }
}
