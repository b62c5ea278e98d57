package io.kaiku.durable.actor;

import io.kaiku.durable.core.consume.TrialLock;
import java.util.HashSet;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/** One member's access to the lock that all members in this JVM share. */
final class ProcessTrialLock implements TrialLock {
  private static final AtomicReference<@Nullable TrialLock> HOLDER = new AtomicReference<>();

  /** The members with calls on probation. Guarded by itself. */
  private static final Set<TrialLock> CALLERS = new HashSet<>();

  @Override
  public boolean tryAcquire() {
    synchronized (CALLERS) {
      HOLDER.compareAndSet(null, this);
      return equals(HOLDER.get()) && CALLERS.stream().allMatch(this::equals);
    }
  }

  @Override
  public boolean tryBeginCall() {
    synchronized (CALLERS) {
      if (isHeldByAnother()) {
        return false;
      }
      CALLERS.add(this);
      return true;
    }
  }

  @Override
  public void endCalls() {
    synchronized (CALLERS) {
      CALLERS.remove(this);
    }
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
