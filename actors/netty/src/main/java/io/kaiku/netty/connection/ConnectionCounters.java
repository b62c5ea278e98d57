package io.kaiku.netty.connection;

import io.kaiku.kernel.net.Connection;
import java.util.concurrent.atomic.LongAdder;

/** Traffic counters of one connection. Written by its event loop; readable from any thread. */
public final class ConnectionCounters {
  public final LongAdder bytesIn = new LongAdder();
  public final LongAdder bytesOut = new LongAdder();
  final LongAdder inbound = new LongAdder();
  final LongAdder outbound = new LongAdder();
  private volatile int open;
  private volatile long rttNanos = -1;

  /**
   * Records the number of open streams, and the round-trip time, which is 0 while it is unknown.
   */
  public void observe(int streams, long smoothedRttNanos) {
    open = streams;
    rttNanos = smoothedRttNanos == 0 ? -1 : smoothedRttNanos;
  }

  Connection.Stats stats() {
    return new Connection.Stats(
        bytesIn.sum(), bytesOut.sum(), open, inbound.sum(), outbound.sum(), rttNanos);
  }
}
