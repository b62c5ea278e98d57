package io.kaiku.leaf;

import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.leaf.core.LeafSession;
import io.kaiku.leaf.core.SecureLayer;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.Selector;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.SequencedMap;
import org.jspecify.annotations.Nullable;

/**
 * The connections of one sync, which its thread drives by calling {@link #poll}. An uplink server
 * is dialed when its session is first needed.
 */
final class SyncSockets implements AutoCloseable {
  /** How long the uplink servers have to close their side, so that no packet follows the sync. */
  private static final long CLOSE_MS = 2_000;

  /** A slow handler can outlast a connection, and its event must then be committed on another. */
  private static final int MAX_DIALS_PER_SERVER = 3;

  private static final long ORIGIN_NANOS = System.nanoTime();

  private final SecureLayer.Credentials credentials;
  private final long handshakeMs;
  private final Selector selector = Selector.open();
  private final SequencedMap<UplinkAddress, UplinkSocket> open = new LinkedHashMap<>();
  private final Map<PeerId, Integer> dials = new HashMap<>();

  /** Why each uplink server has been given up for this sync. */
  private final Map<UplinkAddress, String> failures = new HashMap<>();

  private final Queue<Event> lost = new ArrayDeque<>();

  /** What has happened on a connection. */
  sealed interface Event {}

  record Received(UplinkAddress from, LeafSession.Input input) implements Event {}

  record Lost(UplinkAddress server, String reason) implements Event {}

  SyncSockets(SecureLayer.Credentials credentials, long handshakeMs) throws IOException {
    this.credentials = credentials;
    this.handshakeMs = handshakeMs;
  }

  /** Returns the time of a monotonic clock. */
  static long nowMs() {
    return (System.nanoTime() - ORIGIN_NANOS) / 1_000_000;
  }

  /**
   * Returns the session with an uplink server, in which the substream of a protocol is open.
   *
   * @throws IOException if the uplink server has been given up
   */
  LeafSession open(UplinkAddress server, String protocol) throws IOException {
    String failure = failures.get(server);
    if (failure != null) {
      throw new IOException(failure);
    }
    try {
      UplinkSocket socket = open.get(server);
      if (socket == null) {
        socket = dial(server);
        open.put(server, socket);
      }
      socket.session.open(protocol, nowMs());
      return socket.session;
    } catch (IOException e) {
      giveUp(server, Causes.describe(e));
      throw e;
    }
  }

  /** Resets the substream of a protocol, if there is one. */
  void reset(UplinkAddress server, String protocol) {
    UplinkSocket socket = open.get(server);
    if (socket != null) {
      socket.session.reset(protocol);
    }
  }

  /** Returns why an uplink server has been given up, or null. */
  @Nullable String failureOf(UplinkAddress server) {
    return failures.get(server);
  }

  /** Closes the connection to an uplink server, which is not dialed again in this sync. */
  void giveUp(UplinkAddress server, String reason) {
    failures.putIfAbsent(server, reason);
    disconnect(server, reason);
  }

  /** Returns the next event, or null if there is none by a deadline. */
  @Nullable Event poll(long deadlineMs) throws IOException {
    while (true) {
      if (Thread.currentThread().isInterrupted()) {
        throw new InterruptedIOException("the sync was interrupted");
      }
      Event event = lost.isEmpty() ? pollSockets() : lost.remove();
      if (event != null) {
        return event;
      }
      flush();
      if (lost.isEmpty()) {
        if (nowMs() >= deadlineMs) {
          return null;
        }
        await(open.values().stream().map(UplinkSocket::deadlineMs).reduce(deadlineMs, Math::min));
      }
    }
  }

  /** Writes what the sessions have queued. */
  void flush() {
    for (var entry : List.copyOf(open.entrySet())) {
      try {
        entry.getValue().flush();
      } catch (IOException e) {
        // What the uplink server has sent before it closed, such as its reason, can still be read.
        if (!entry.getValue().session.isEstablished()) {
          onFailure(entry.getKey(), entry.getValue(), e);
        }
      }
    }
  }

  @Override
  public void close() throws IOException {
    try (selector) {
      List<UplinkSocket> closing = new ArrayList<>(open.values());
      closing.removeIf(socket -> !succeeds(socket::beginClose));
      long deadlineMs = nowMs() + Math.min(CLOSE_MS, handshakeMs);
      while (!closing.isEmpty()
          && nowMs() < deadlineMs
          && !Thread.currentThread().isInterrupted()) {
        await(deadlineMs);
        for (UplinkSocket socket : List.copyOf(closing)) {
          if (!succeeds(() -> !socket.isClosedByServer())) {
            closing.remove(socket);
            socket.close();
          }
        }
      }
    } finally {
      open.values().forEach(UplinkSocket::close);
    }
  }

  private interface Check {
    boolean run() throws IOException;
  }

  private static boolean succeeds(Check check) {
    try {
      return check.run();
    } catch (IOException e) {
      return false;
    }
  }

  private UplinkSocket dial(UplinkAddress server) throws IOException {
    long deadlineMs = nowMs() + handshakeMs;
    dials.merge(server.id(), 1, Integer::sum);
    var session = new LeafSession(new SecureLayer(credentials, server.id()));
    return new UplinkSocket(session, selector, server.resolve(handshakeMs), deadlineMs);
  }

  private @Nullable Event pollSockets() {
    for (var entry : List.copyOf(open.entrySet())) {
      UplinkAddress server = entry.getKey();
      UplinkSocket socket = entry.getValue();
      try {
        LeafSession.Input input = socket.poll();
        if (input != null) {
          open.putLast(server, socket); // so that a flood does not starve the others
          return new Received(server, input);
        }
      } catch (IOException e) {
        onFailure(server, socket, e);
      }
    }
    return null;
  }

  private void onFailure(UplinkAddress server, UplinkSocket socket, IOException cause) {
    String reason = Causes.describe(cause);
    if (socket.hasResponded() && dials.getOrDefault(server.id(), 0) < MAX_DIALS_PER_SERVER) {
      disconnect(server, reason);
    } else {
      giveUp(server, reason);
    }
  }

  private void disconnect(UplinkAddress server, String reason) {
    UplinkSocket socket = open.remove(server);
    if (socket != null) {
      socket.close();
      lost.add(new Lost(server, reason));
    }
  }

  private void await(long deadlineMs) throws IOException {
    var unused = selector.select(Math.max(1, deadlineMs - nowMs()));
    selector.selectedKeys().clear();
  }
}
