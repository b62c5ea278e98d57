package io.kaiku.webrtc.core;

import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.SplittableRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;

/** Two authenticated sessions on a simulated path with a delay of 10 ms. */
final class SessionPair {
  static final long SECOND = TimeUnit.SECONDS.toNanos(1);

  private static final long DELAY = TimeUnit.MILLISECONDS.toNanos(10);

  /** Starts just before the clock overflows, which {@link System#nanoTime} may do. */
  private static final long START = Long.MAX_VALUE - 2 * SECOND;

  final RecordingSession dialer;
  final RecordingSession listener;

  /** The virtual time since the start. */
  long elapsed;

  /**
   * The probability with which a packet is lost, and that with which it is delayed and repeated.
   */
  double loss;

  /** Selects further packets to drop, by their sender. */
  BiPredicate<RecordingSession, byte[]> drop = (from, packet) -> false;

  private final SplittableRandom random;
  private final PriorityQueue<InFlight> path =
      new PriorityQueue<>(
          Comparator.comparingLong(InFlight::at).thenComparingLong(InFlight::order));
  private long sent;

  @SuppressWarnings("ArrayRecordComponent") // never compared
  private record InFlight(long at, long order, RecordingSession to, byte[] packet) {}

  SessionPair(long seed, double loss) {
    SctpLog.quiet();
    this.random = new SplittableRandom(seed);
    this.loss = loss;
    this.dialer = new RecordingSession(true, 128 << 20, this::now);
    this.listener = new RecordingSession(false, 128 << 20, this::now);
    runUntil(() -> dialer.handshake != null && listener.handshake != null);
    dialer.session.onAuthenticated();
    listener.session.onAuthenticated();
  }

  long now() {
    return START + elapsed;
  }

  void runFor(long nanos) {
    long until = elapsed + nanos;
    while (elapsed < until) {
      step(until);
    }
  }

  /** Runs until a condition holds, and fails after an hour of virtual time. */
  void runUntil(BooleanSupplier condition) {
    long limit = elapsed + 3_600 * SECOND;
    while (!condition.getAsBoolean()) {
      if (elapsed >= limit) {
        throw new AssertionError("no result; incidents: " + dialer.incidents + listener.incidents);
      }
      step(limit);
    }
  }

  private void step(long limit) {
    long next = Math.min(limit, Math.min(flush(dialer, listener), flush(listener, dialer)));
    elapsed = path.isEmpty() ? next : Math.min(next, path.element().at);
    while (!path.isEmpty() && path.element().at <= elapsed) {
      InFlight arrived = path.remove();
      arrived.to.session.receive(arrived.packet, now());
    }
  }

  /** Flushes a session as its owner would, and returns the time of its next timeout. */
  private long flush(RecordingSession from, RecordingSession to) {
    int flushes = 0;
    do {
      from.session.flush(now());
      if (++flushes > 100) {
        throw new AssertionError("the session keeps requesting a flush");
      }
    } while (!from.closed && from.session.nanosUntilTimeout() == 0);
    for (byte[] packet = from.packets.poll(); packet != null; packet = from.packets.poll()) {
      if (random.nextDouble() < loss) {
        path.add(new InFlight(elapsed + random.nextLong(5 * DELAY), sent++, to, packet.clone()));
      }
      if (random.nextDouble() >= loss && !drop.test(from, packet)) {
        path.add(new InFlight(elapsed + DELAY, sent++, to, packet));
      }
    }
    return from.closed ? Long.MAX_VALUE : elapsed + from.session.nanosUntilTimeout();
  }
}
