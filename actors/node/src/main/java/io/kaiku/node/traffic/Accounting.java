package io.kaiku.node.traffic;

/**
 * Receives the usage of each grant, every {@code kaiku.traffic.accounting.interval} and when the
 * service ends.
 */
@FunctionalInterface
public interface Accounting {
  /**
   * Records a report. Calls are made one at a time on virtual threads, and may block without
   * delaying any traffic; a report that is still waiting is then replaced by the next one of its
   * grant. If this method throws, the failure is logged and the report is repeated later.
   */
  void record(Usage usage) throws Exception;
}
