package io.kaiku.lab.bench.bus;

import java.io.IOException;

/** The process of a rival's server. It is killed on close and when this JVM exits. */
public class ServerProcess implements AutoCloseable {
  final Process process;
  private final Thread hook;

  /** Starts a program. */
  public ServerProcess(ProcessBuilder program) throws IOException {
    process = program.start();
    hook = new Thread(process::destroyForcibly, "kaiku-bench-end");
    Runtime.getRuntime().addShutdownHook(hook);
  }

  /** Returns whether the server is running. */
  public final boolean isAlive() {
    return process.isAlive();
  }

  /** Returns the CPU time that the server has used so far, in seconds. */
  public final double cpuSeconds() {
    return process.info().totalCpuDuration().map(used -> used.toNanos() / 1e9).orElse(Double.NaN);
  }

  @Override
  public final void close() {
    process.destroyForcibly().onExit().join();
    try {
      Runtime.getRuntime().removeShutdownHook(hook);
    } catch (IllegalStateException ignored) {
      // The JVM is shutting down.
    }
  }
}
