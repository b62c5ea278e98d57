package io.kaiku.streams.internal.flow;

import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A future that is completed together with many others, on one thread. Its callbacks get a thread
 * of their own, which is not started if there are none.
 */
public class IsolatedFuture<T> extends ObservedFuture<T> {
  private volatile @Nullable Runnable settlement;
  private volatile boolean isIsolated;

  /** Makes the future complete on a thread of its own, as if it had a callback. */
  public final void isolate() {
    isIsolated = true;
  }

  /** Completes the future with a value. */
  public final void succeed(T value) {
    settle(() -> complete(value));
  }

  /** Fails the future like {@link #fail}. */
  public final void reject(Throwable failure, Consumer<Throwable> onUnobserved) {
    settle(
        () -> {
          if (!isDone()) {
            fail(failure, onUnobserved);
          }
        });
  }

  private void settle(Runnable action) {
    settlement = action;
    if (isIsolated || mayHaveCallbacks()) {
      ApiFutures.runCallback(action);
    } else {
      action.run();
    }
  }

  /** Completes first, so that a callback that is being attached runs on the caller's thread. */
  @Override
  protected final void onObserved() {
    Runnable action = settlement;
    if (action != null) {
      action.run();
    }
  }
}
