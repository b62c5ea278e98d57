package io.kaiku.lab.bench;

import io.kaiku.lab.bench.Benchmark.Metric;
import io.kaiku.lab.bench.worker.DeliveryFaults;
import java.util.Map;

/** The result of one system in one {@link BusWorkload}. Only a faultless run has figures. */
sealed interface BusOutcome {

  /**
   * A run in which every subscriber received every event once and in order.
   *
   * @param cpuMicrosPerEvent the CPU time per published event, by the role of the processes
   * @param nativeSignatures whether Kaiku's publisher had loaded a native Ed25519 provider
   */
  record Measured(
      Map<Metric, Double> values, Map<String, Double> cpuMicrosPerEvent, boolean nativeSignatures)
      implements BusOutcome {}

  /** A run with delivery faults, which are summed over the subscribers. */
  record Faulty(long published, DeliveryFaults faults) implements BusOutcome {}

  /** A run that did not finish. */
  record Failed(String reason) implements BusOutcome {}
}
