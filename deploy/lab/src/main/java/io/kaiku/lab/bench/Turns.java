package io.kaiku.lab.bench;

import java.util.List;
import java.util.stream.IntStream;

/**
 * The schedule of systems that are all warm and are measured in turn. The speed of a shared machine
 * can change by a factor of two within a minute, which short slices spread over all of them.
 */
final class Turns {
  /** The start of a flood's slice, in which the link fills, is not measured. */
  static final int SETTLING_S = 1;

  private static final int SLICE_S = 3;

  /** The rivals reach their rates within ten seconds. */
  private static final int MAX_RIVAL_WARM_UP_S = 24;

  private Turns() {}

  /** Returns the seconds of each slice of a measurement. */
  static List<Integer> slices(int seconds) {
    return IntStream.iterate(seconds, left -> left > 0, left -> left - SLICE_S)
        .mapToObj(left -> Math.min(left, SLICE_S))
        .toList();
  }

  static int warmUpOf(String system, int warmUpS) {
    return system.equals(Contender.KAIKU) ? warmUpS : Math.min(warmUpS, MAX_RIVAL_WARM_UP_S);
  }
}
