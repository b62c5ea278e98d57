package io.kaiku.wire.yamux;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.net.Role;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.function.BooleanSupplier;

/** Two sessions that are connected by a link with fixed delay and bandwidth, in virtual time. */
final class SessionPair {
  static final long MILLISECOND = 1_000_000L;
  static final long SECOND = 1_000 * MILLISECOND;

  /** The application on one side, which handles its session's events. */
  interface App {
    void on(YamuxEvent event, Side side);
  }

  /** The one-way delay and the bandwidth of each direction. */
  record Link(long delayNanos, long bytesPerSecond) {
    /** The size of the socket's send buffer. */
    private static final long SOCKET_BYTES = 256 * 1024;

    long nanosFor(long bytes) {
      return bytes * SECOND / bytesPerSecond;
    }
  }

  private record Task(long atNanos, long order, Runnable action) {}

  final Side client;
  final Side server;
  long nowNanos;

  private final Link link;
  private final PriorityQueue<Task> tasks =
      new PriorityQueue<>(Comparator.comparingLong(Task::atNanos).thenComparingLong(Task::order));
  private long order;

  SessionPair(YamuxConfig config, Link link, App clientApp, App serverApp) {
    this.link = link;
    client = new Side(Role.INITIATOR, config, clientApp);
    server = new Side(Role.RESPONDER, config, serverApp);
    client.other = server;
    server.other = client;
  }

  /** Schedules a task. */
  void after(long delayNanos, Runnable action) {
    tasks.add(new Task(nowNanos + delayNanos, order++, action));
  }

  /** Runs until the condition is true. Fails on timeout, or if no tasks remain. */
  void runUntil(BooleanSupplier condition, long withinNanos) {
    long deadlineNanos = nowNanos + withinNanos;
    client.turn();
    server.turn();
    while (!condition.getAsBoolean()) {
      Task next = tasks.poll();
      if (next == null || next.atNanos > deadlineNanos) {
        throw new AssertionError(
            "after " + nowNanos / MILLISECOND + " ms the condition is still false");
      }
      nowNanos = next.atNanos;
      next.action.run();
    }
  }

  /** Runs for a duration of virtual time. */
  void runFor(long nanos) {
    long untilNanos = nowNanos + nanos;
    client.turn();
    server.turn();
    while (!tasks.isEmpty() && tasks.peek().atNanos <= untilNanos) {
      Task next = tasks.remove();
      nowNanos = next.atNanos;
      next.action.run();
    }
    nowNanos = untilNanos;
  }

  /** Writes the block repeatedly until the substream is no longer writable. */
  static void fill(YamuxStream stream, Bytes block) {
    while (stream.isWritable()) {
      stream.write(block);
    }
  }

  /** One side of the link: its session, application and socket. */
  final class Side {
    final YamuxSession session;
    private final App app;
    private Side other;
    private long socketFreeNanos;
    private boolean wakeScheduled;

    Side(Role role, YamuxConfig config, App app) {
      this.session = new YamuxSession(role, config, SessionDriver.UNLIMITED);
      this.app = app;
    }

    YamuxStream open() {
      return Objects.requireNonNull(session.open(nowNanos));
    }

    long nowNanos() {
      return nowNanos;
    }

    /** Passes events to the application, and transmits while the socket has space. */
    void turn() {
      pollEvents();
      while (session.wantsTransmit() && hasRoom()) {
        List<Bytes> parts = new ArrayList<>();
        int size = session.transmit(2 * 65_519, parts, nowNanos);
        if (size > 0) {
          send(parts, size);
        }
        pollEvents();
      }
      if (session.wantsTransmit() && !wakeScheduled) {
        wakeScheduled = true;
        after(link.nanosFor(Link.SOCKET_BYTES / 2), this::wake);
      }
    }

    private void wake() {
      wakeScheduled = false;
      turn();
    }

    private boolean hasRoom() {
      return socketFreeNanos - nowNanos <= link.nanosFor(Link.SOCKET_BYTES);
    }

    private void send(List<Bytes> parts, int size) {
      socketFreeNanos = Math.max(socketFreeNanos, nowNanos) + link.nanosFor(size);
      after(socketFreeNanos - nowNanos + link.delayNanos(), () -> other.arrive(parts));
    }

    private void arrive(List<Bytes> parts) {
      for (Bytes part : parts) {
        session.receive(part, nowNanos);
      }
      turn();
    }

    private void pollEvents() {
      for (YamuxEvent event = session.pollEvent(); event != null; event = session.pollEvent()) {
        app.on(event, this);
      }
    }
  }
}
