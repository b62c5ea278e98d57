package io.kaiku.node.swarm;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Reason;
import io.kaiku.kernel.net.Connection;
import io.kaiku.node.protocol.Alarms;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.net.SocketException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** Finds the connections that a change of the local network has broken, and closes them. */
final class ConnectionCheck {
  private static final long MIN_TIMEOUT_MS = 1_000;
  private static final int TIMEOUT_ROUND_TRIPS = 4;

  private ConnectionCheck() {}

  /** Checks all direct connections. A relayed one ends with the connection to its relay. */
  static void run(ConnectionManager connections, Alarms alarms) {
    Map<InetAddress, Boolean> gone = new HashMap<>();
    for (Connection connection : connections.all()) {
      InetAddress local = connection.facts().localAddress().ip().orElse(null);
      if (connection.relayed() || local == null || local.isLoopbackAddress()) {
        continue;
      }
      if (gone.computeIfAbsent(local, ConnectionCheck::isGone)) {
        connections.close(
            connection, new Reason(ErrorCode.NO_ERROR, "its local address has been removed"));
      } else {
        ping(connection, connections, alarms);
      }
    }
  }

  static boolean isGone(InetAddress local) {
    try {
      return !local.isAnyLocalAddress() && NetworkInterface.getByInetAddress(local) == null;
    } catch (SocketException unknown) {
      return false;
    }
  }

  private static void ping(Connection connection, ConnectionManager connections, Alarms alarms) {
    Connection.Stats before = connection.stats();
    CompletableFuture<Duration> pong = connection.ping().toCompletableFuture();
    long timeoutMs =
        MIN_TIMEOUT_MS + TIMEOUT_ROUND_TRIPS * Math.max(0, before.rttNanos()) / 1_000_000;
    var unused =
        alarms.in(
            timeoutMs,
            () -> {
              if (!pong.isDone() && connection.stats().bytesIn() == before.bytesIn()) {
                connections.close(
                    connection,
                    new Reason(ErrorCode.NO_ERROR, "it is unresponsive after a change of network"));
              }
            });
  }
}
