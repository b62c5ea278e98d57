package io.kaiku.netty.link;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.net.ByteLink;
import io.kaiku.kernel.net.Line;
import io.kaiku.netty.connection.TransportObserver;
import io.kaiku.wire.quic.LineFrames;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends and receives the packets of a line on two threads, and opens it again after a failure. Like
 * a router, it drops packets while the line is down or its queue is full. QUIC then repeats them,
 * and adapts to the line's rate. Thread-safe.
 */
final class LineDriver {

  private static final long REOPEN_NANOS = TimeUnit.SECONDS.toNanos(1);

  /**
   * The queue holds half a second of the line, and at least this much. A longer one would delay
   * every substream.
   */
  private static final int MIN_QUEUE_BYTES = 3_000;

  /** Acknowledgements and other packets up to this size may fill the queue to twice its limit. */
  private static final int SMALL_FRAME_BYTES = 200;

  /** How far writing may run ahead of the line, so that a late thread leaves no gap. */
  private static final long LEAD_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

  private final Line line;
  private final TransportObserver observer;
  private final Consumer<Bytes> receiver;
  private final int maxQueuedBytes;
  private final BlockingQueue<Bytes> queue = new LinkedBlockingQueue<>();
  private final AtomicInteger queuedBytes = new AtomicInteger();
  private final AtomicReference<ByteLink.@Nullable Streams> open = new AtomicReference<>();
  private final Thread reader;
  private final Thread writer;
  private volatile boolean isClosed;

  LineDriver(Line line, TransportObserver observer, Consumer<Bytes> receiver) {
    this.line = line;
    this.observer = observer;
    this.receiver = receiver;
    this.maxQueuedBytes = Math.max(MIN_QUEUE_BYTES, line.bitsPerSecond() / 20);
    // Reads of a device block in native code, which would pin a virtual thread.
    this.reader = Thread.ofPlatform().daemon().name("kaiku-link-in").unstarted(this::read);
    this.writer = Thread.ofPlatform().daemon().name("kaiku-link-out").unstarted(this::write);
  }

  void start() {
    reader.start();
    writer.start();
  }

  void send(Bytes packet) {
    Bytes frame = LineFrames.encode(packet);
    if (queuedBytes.get() < (frame.size() <= SMALL_FRAME_BYTES ? 2 : 1) * maxQueuedBytes) {
      queuedBytes.addAndGet(frame.size());
      queue.add(frame);
    }
  }

  /** Closes the line after the queued packets, which include the end of a connection. */
  void close() {
    isClosed = true;
    queue.add(Bytes.EMPTY);
    if (open.get() == null) {
      reader.interrupt();
    }
  }

  private void read() {
    while (!isClosed) {
      ByteLink.Streams streams = null;
      try {
        streams = Objects.requireNonNull(line.link().open(), "the link has returned no streams");
        open.set(streams);
        LockSupport.unpark(writer);
        if (!isClosed) {
          read(streams.in());
        }
      } catch (IOException | RuntimeException e) {
        if (!isClosed) {
          observer.onWarning(
              "the link "
                  + line.name()
                  + " is down, and is opened again each second: "
                  + Causes.describe(e));
        }
      } finally {
        release(streams);
      }
      if (!isClosed) {
        LockSupport.parkNanos(REOPEN_NANOS);
      }
    }
  }

  private void read(InputStream in) throws IOException {
    var frames = new LineFrames();
    byte[] buffer = new byte[LineFrames.MAX_PACKET_BYTES];
    for (int size = in.read(buffer); size >= 0; size = in.read(buffer)) {
      long before = frames.damaged();
      frames.decode(Bytes.wrap(buffer).slice(0, size), receiver);
      if (frames.damaged() > before) {
        observer.onIncidents(
            "link.damaged_frame",
            line.address(),
            frames.damaged() - before,
            "check the line, and that both ends have the same rate");
      }
    }
    throw new EOFException("its input has ended");
  }

  private void write() {
    try {
      long freeNanos = System.nanoTime();
      for (Bytes frame = queue.take(); !frame.isEmpty(); frame = queue.take()) {
        if (open.get() == null && !isClosed) {
          LockSupport.parkNanos(REOPEN_NANOS); // The first packet is ready before the line is.
        }
        write(frame);
        queuedBytes.addAndGet(-frame.size());
        // The buffers of the system would otherwise hide a long queue.
        freeNanos = Math.max(freeNanos, System.nanoTime()) + line.nanosFor(frame.size());
        while (freeNanos - System.nanoTime() > LEAD_NANOS) {
          LockSupport.parkNanos(freeNanos - System.nanoTime() - LEAD_NANOS);
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      release(open.get());
    }
  }

  private void write(Bytes frame) {
    ByteLink.Streams streams = open.get();
    try {
      if (streams != null) {
        streams.out().write(frame.array(), frame.offset(), frame.size());
        streams.out().flush();
      }
    } catch (IOException | RuntimeException e) {
      release(streams); // The reader then reports the failure, and opens the line again.
    }
  }

  private void release(ByteLink.@Nullable Streams streams) {
    if (streams != null && open.compareAndSet(streams, null)) {
      for (Closeable stream : List.of(streams.in(), streams.out())) {
        try {
          stream.close();
        } catch (IOException | RuntimeException e) {
          observer.onIncident("link.close_failed", line.address(), Causes.describe(e));
        }
      }
    }
  }
}
