package io.kaiku.netty.testing;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.Inbound;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/** An admission gate with a fixed number of permits, which counts its decisions. */
public final class CountingGate implements AdmissionGate {
  private final int maxPermits;
  private final AtomicInteger inUse = new AtomicInteger();
  private final AtomicInteger admitted = new AtomicInteger();
  private final AtomicInteger refused = new AtomicInteger();

  /** Creates a gate without a limit. */
  public CountingGate() {
    this(Integer.MAX_VALUE);
  }

  /** Creates a gate with this many permits. */
  public CountingGate(int maxPermits) {
    this.maxPermits = maxPermits;
  }

  @Override
  public Optional<Inbound.Permit> admit(Multiaddr remote, Runnable onEvicted) {
    if (inUse.incrementAndGet() > maxPermits) {
      inUse.decrementAndGet();
      refused.incrementAndGet();
      return Optional.empty();
    }
    admitted.incrementAndGet();
    return Optional.of(new CountedPermit());
  }

  /** Returns whether every permit has been released. */
  public boolean allReleased() {
    return inUse.get() == 0;
  }

  /** Returns the number of unreleased permits. */
  public int inUse() {
    return inUse.get();
  }

  /** Returns the number of admitted connections. */
  public int admitted() {
    return admitted.get();
  }

  /** Returns the number of refused connections. */
  public int refused() {
    return refused.get();
  }

  private final class CountedPermit implements Inbound.Permit {
    private final AtomicBoolean released = new AtomicBoolean();

    @Override
    public void release() {
      if (released.compareAndSet(false, true)) {
        inUse.decrementAndGet();
      }
    }
  }
}
