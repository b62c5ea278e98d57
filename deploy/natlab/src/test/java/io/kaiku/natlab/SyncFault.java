package io.kaiku.natlab;

import io.kaiku.interop.PeerProcess;
import io.kaiku.lab.faults.WorkerHandle;
import java.nio.file.Path;
import java.util.List;

/**
 * Alters each {@code fsync} and {@code fdatasync} of a running keeper with strace, until it is
 * closed.
 */
final class SyncFault implements AutoCloseable {
  private final Path trace;
  private final PeerProcess strace;

  private SyncFault(WorkerHandle keeper, String injection) {
    trace = keeper.log.resolveSibling(keeper.name + "." + injection + ".trace");
    String calls = "fsync,fdatasync";
    strace =
        PeerProcess.start(
            "strace",
            List.of("strace", "--follow-forks", "--signal=none", "--output=" + trace),
            "--trace=" + calls,
            "--inject=" + calls + ":" + injection,
            "--attach=" + keeper.pid());
  }

  static SyncFault delay(WorkerHandle keeper, int delayMs) {
    return new SyncFault(keeper, "delay_exit=" + delayMs + "ms");
  }

  static SyncFault fail(WorkerHandle keeper) {
    return new SyncFault(keeper, "error=EIO");
  }

  /** Lets each call succeed without syncing. */
  static SyncFault skip(WorkerHandle keeper) {
    return new SyncFault(keeper, "retval=0");
  }

  /** Returns whether a call has been altered. */
  boolean hasStruck() {
    return Lab.contains(trace, "(INJECTED)") || Lab.contains(trace, "(DELAYED)");
  }

  @Override
  public void close() {
    strace.close();
  }
}
