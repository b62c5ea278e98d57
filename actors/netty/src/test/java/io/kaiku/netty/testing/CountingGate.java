package io.kaiku.netty.testing;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.net.Inbound;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/** A gate with a number of places, which counts. */
public final class CountingGate implements AdmissionGate {
  private final int places;
  private final AtomicInteger taken = new AtomicInteger();
  private final AtomicInteger admitted = new AtomicInteger();
  private final AtomicInteger refused = new AtomicInteger();

  /** Without limit. */
  public CountingGate() {
    this(Integer.MAX_VALUE);
  }

  /** With so many places. */
  public CountingGate(int places) {
    this.places = places;
  }

  @Override
  public Optional<Inbound.Permit> admit(Multiaddr remote, Runnable giveWay) {
    if (taken.incrementAndGet() > places) {
      taken.decrementAndGet();
      refused.incrementAndGet();
      return Optional.empty();
    }
    admitted.incrementAndGet();
    return Optional.of(new Place());
  }

  /** Whether all permits were given back. */
  public boolean isEven() {
    return taken.get() == 0;
  }

  /** Permits that are out. */
  public int taken() {
    return taken.get();
  }

  /** Permits that were granted. */
  public int admitted() {
    return admitted.get();
  }

  /** Connections that were refused. */
  public int refused() {
    return refused.get();
  }

  private final class Place implements Inbound.Permit {
    private final AtomicBoolean back = new AtomicBoolean();

    @Override
    public void release() {
      if (back.compareAndSet(false, true)) {
        taken.decrementAndGet();
      }
    }
  }
}
