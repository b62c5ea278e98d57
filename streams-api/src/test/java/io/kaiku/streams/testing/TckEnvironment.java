package io.kaiku.streams.testing;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.reactivestreams.Publisher;
import org.reactivestreams.tck.TestEnvironment;

/**
 * A TCK environment with long timeouts and short pauses. In TCK 1.0.4, {@code expectError} gives up
 * after its first pause instead of at the timeout, so these subscribers wait for the error
 * themselves.
 */
public final class TckEnvironment extends TestEnvironment {
  public TckEnvironment() {
    super(10_000, 30, 10);
  }

  @Override
  public <T> TestEnvironment.ManualSubscriber<T> newManualSubscriber(
      Publisher<T> publisher, long timeoutMs) throws InterruptedException {
    var failed = new CountDownLatch(1);
    var subscriber =
        new ManualSubscriberWithSubscriptionSupport<T>(this) {
          @Override
          public void onError(Throwable cause) {
            try {
              super.onError(cause);
            } finally {
              failed.countDown();
            }
          }

          @Override
          public <E extends Throwable> E expectError(
              Class<E> expected, long totalMs, long pollMs, String message) throws Exception {
            var unused = failed.await(totalMs, TimeUnit.MILLISECONDS);
            return super.expectError(expected, totalMs, pollMs, message);
          }
        };
    subscribe(publisher, subscriber, timeoutMs);
    return subscriber;
  }
}
