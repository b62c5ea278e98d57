package io.kaiku.streams.testing;

import java.io.IOException;
import java.net.ServerSocket;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Provides ports for tests that must know a port before they bind it. A port that was bound to 0
 * and released can be given to any other socket, so these are below the ephemeral range (from 32768
 * on Linux, 49152 elsewhere). Each process starts at its own offset.
 */
public final class FixedPorts {
  private static final int FIRST = 20_000;
  private static final int PER_PROCESS = 100;
  private static final AtomicInteger NEXT =
      new AtomicInteger(FIRST + (int) (ProcessHandle.current().pid() % 120) * PER_PROCESS);

  private FixedPorts() {}

  /** Returns a TCP port that is free, and that no earlier call has returned. */
  public static int reserved() {
    while (true) {
      int port = NEXT.getAndIncrement();
      try (ServerSocket probe = new ServerSocket(port)) {
        return probe.getLocalPort();
      } catch (IOException inUse) {
        // Try the next port.
      }
    }
  }
}
