package io.kaiku.lab.faults;

import java.util.List;

/** What a {@link Worker} does for one test: its buses, its traffic and its commands. */
public interface Workload {
  /** Starts a workload from the record that the test has passed to {@link WorkerCluster#launch}. */
  interface Factory<S> {
    Workload start(Worker worker, S setup) throws Exception;
  }

  /** Executes a command. It may block, which delays later commands, but not the reports. */
  void execute(String command, List<String> arguments) throws Exception;

  /** Brings the worker's state up to date before each report. It must not wait for a bus. */
  default void updateState() {}

  /** Ends the work gracefully, before the process exits. */
  default void stop() throws InterruptedException {}
}
