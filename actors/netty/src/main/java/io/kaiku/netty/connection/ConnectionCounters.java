package io.kaiku.netty.connection;

import io.kaiku.kernel.net.Connection;
import java.util.concurrent.atomic.LongAdder;

/** Traffic counters of one connection. Written by its event loop; readable from any thread. */
final class ConnectionCounters {
  final LongAdder bytesIn = new LongAdder();
  final LongAdder bytesOut = new LongAdder();
  final LongAdder inbound = new LongAdder();
  final LongAdder outbound = new LongAdder();
  private volatile int open;
  private volatile long rttNanos = -1;

  void observe(int streams, long smoothedRttNanos) {
    open = streams;
    rttNanos = smoothedRttNanos == 0 ? -1 : smoothedRttNanos;
  }

  Connection.Stats stats() {
    return new Connection.Stats(
        bytesIn.sum(), bytesOut.sum(), open, inbound.sum(), outbound.sum(), rttNanos);
  }
}
