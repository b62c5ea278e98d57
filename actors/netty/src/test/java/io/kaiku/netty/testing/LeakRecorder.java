package io.kaiku.netty.testing;

import static org.assertj.core.api.Assertions.assertThat;

import io.netty.buffer.ByteBufAllocator;
import io.netty.util.ResourceLeakDetector;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/**
 * Records the buffer leaks that Netty detects. Netty instantiates it through the system property
 * {@code io.netty.customResourceLeakDetector}.
 */
public final class LeakRecorder<T> extends ResourceLeakDetector<T> {
  private static final Queue<String> LEAKS = new ConcurrentLinkedQueue<>();

  /** Called reflectively by Netty. */
  public LeakRecorder(Class<?> resourceType, int samplingInterval) {
    super(resourceType, samplingInterval);
  }

  /** Called reflectively by Netty's deprecated factory method. */
  public LeakRecorder(Class<?> resourceType, int samplingInterval, long maxActive) {
    this(resourceType, samplingInterval);
  }

  /** Fails a test class after which a buffer has leaked. */
  public static final class Check implements AfterAllCallback {
    @Override
    public void afterAll(ExtensionContext context) {
      assertThat(leaks()).isEmpty();
    }
  }

  /** Forces leak detection, and returns all leaks so far with their access records. */
  public static Queue<String> leaks() {
    for (int i = 0; i < 3; i++) {
      System.gc();
      for (int k = 0; k < 100; k++) {
        ByteBufAllocator.DEFAULT.ioBuffer(16).release();
      }
    }
    return LEAKS;
  }

  @Override
  protected boolean needReport() {
    return true;
  }

  @Override
  protected void reportTracedLeak(String resourceType, String records) {
    LEAKS.add(resourceType + " " + records);
  }

  @Override
  protected void reportUntracedLeak(String resourceType) {
    LEAKS.add(resourceType);
  }
}
