package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.TrialLock;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** One member's access to the lock that all members in this JVM share. */
final class ProcessTrialLock implements TrialLock {
  private static final AtomicReference<@Nullable TrialLock> HOLDER = new AtomicReference<>();

  @Override
  public boolean tryAcquire() {
    return HOLDER.compareAndSet(null, this) || equals(HOLDER.get());
  }

  @Override
  public boolean isHeldByAnother() {
    TrialLock holder = HOLDER.get();
    return holder != null && !equals(holder);
  }

  @Override
  public void release() {
    HOLDER.compareAndSet(this, null);
  }
}
