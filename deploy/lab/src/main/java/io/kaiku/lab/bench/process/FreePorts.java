package io.kaiku.lab.bench.process;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ExitCode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.concurrent.ThreadLocalRandom;

/** Finds loopback ports for servers that must know each other's addresses in advance. */
public final class FreePorts {
  /** The ports are below the ephemeral range, so that no outgoing connection takes one. */
  private static final int FIRST = 20_000;

  private static final int COUNT = 10_000;

  private static int next = ThreadLocalRandom.current().nextInt(COUNT);

  private FreePorts() {}

  /** Returns a port that is free now, and that no recent call has returned. */
  public static synchronized int next() {
    for (int attempt = 0; attempt < COUNT; attempt++) {
      next = (next + 1) % COUNT;
      try (var socket = new ServerSocket(FIRST + next, 1, InetAddress.getLoopbackAddress())) {
        return socket.getLocalPort();
      } catch (IOException ignored) {
        // The port is in use.
      }
    }
    throw new CommandException(ExitCode.FAILED, "no loopback port is free");
  }
}
