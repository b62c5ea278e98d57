package io.kaiku.lab.bench.bus;

import java.io.IOException;
import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * The position of each subscriber, in a file that all processes of a run map into memory. It is the
 * credit channel from the subscribers to the publisher, and the source of the measured rate. It
 * does not use the system that is measured, and so costs every contender the same.
 *
 * <p>A position is one more than the number of events that the subscriber has handled or skipped.
 * It is 0 until the subscriber has received a probe in every stream.
 */
public final class SharedProgress {
  private static final VarHandle LONGS =
      MethodHandles.byteBufferViewVarHandle(long[].class, ByteOrder.nativeOrder());

  /** The distance between two values, which keeps them in separate cache lines. */
  private static final int STRIDE = 128;

  /** The offset of the flag that stops the publisher. The positions follow it. */
  private static final int STOP = 0;

  private final ByteBuffer memory;
  private final int subscribers;

  /** Maps a file, and creates it if necessary. */
  public SharedProgress(Path file, int subscribers) throws IOException {
    this.subscribers = subscribers;
    try (var channel =
        FileChannel.open(
            file, StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      this.memory = channel.map(FileChannel.MapMode.READ_WRITE, 0, offset(subscribers));
    }
  }

  private static int offset(int subscriber) {
    return (subscriber + 1) * STRIDE;
  }

  void advance(int subscriber, long events) {
    var unused = (long) LONGS.getAndAdd(memory, offset(subscriber), events);
  }

  long position(int subscriber) {
    return (long) LONGS.getAcquire(memory, offset(subscriber));
  }

  /** Returns the position of the slowest subscriber. */
  public long slowest() {
    long slowest = Long.MAX_VALUE;
    for (int i = 0; i < subscribers; i++) {
      slowest = Math.min(slowest, position(i));
    }
    return slowest;
  }

  /** Requests that the publisher stops. */
  public void stop() {
    LONGS.setRelease(memory, STOP, 1L);
  }

  /** Lets the publisher flood again. */
  public void resume() {
    LONGS.setRelease(memory, STOP, 0L);
  }

  boolean isStopped() {
    return (long) LONGS.getAcquire(memory, STOP) != 0;
  }
}
