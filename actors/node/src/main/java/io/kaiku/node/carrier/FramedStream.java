package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.FrameDecoder;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.node.concurrent.DrainLoop;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Registration;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Flow;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A substream that starts with length-prefixed messages and may continue with raw bytes, as a relay
 * circuit does after its handshake. Thread-safe.
 *
 * <p>Use {@link #read} and {@link #write} for the messages. Afterwards the instance works as a
 * plain {@link Substream}: bytes that arrived together with the last message are not lost.
 */
public final class FramedStream extends ForwardingSubstream {

  private static final Logger LOG = LoggerFactory.getLogger(FramedStream.class);

  /** Decodes a message. */
  @FunctionalInterface
  public interface Decoder<M> {
    M decode(Bytes message) throws MalformedException;
  }

  private final Reader reader;
  private final Writer writer = new Writer();
  private volatile Registration deadline = () -> {};

  /** Takes over both directions of a substream. Longer inbound messages are malformed. */
  public FramedStream(Substream substream, int maxMessageBytes) {
    super(substream);
    this.reader = new Reader(maxMessageBytes);
    substream.outbound().onSubscribe(writer);
    substream.inbound().subscribe(reader);
  }

  /**
   * Resets the stream if it is still open after a timeout. Replaces any earlier deadline.
   *
   * @return a registration that cancels this deadline
   */
  public Registration deadline(Alarms alarms, long timeoutMs) {
    clearDeadline();
    Registration timer = alarms.in(timeoutMs, () -> reset(ErrorCode.NO_ERROR));
    deadline = timer;
    var unused = closed().thenRun(timer::close);
    return timer;
  }

  /** Cancels the current deadline, if there is one. */
  public void clearDeadline() {
    deadline.close();
  }

  /** Queues a message, to which it adds the length prefix. */
  public void write(Bytes message) {
    writer.write(Varint.delimited(message));
  }

  /** Closes the stream for writing after the queued messages. */
  public void closeWrite() {
    writer.onComplete();
  }

  /**
   * Reads the next message. Only one read may be outstanding.
   *
   * @return the message; fails with {@link MalformedException} if it is too long or the stream ends
   *     first, and with {@link SubstreamResetException} if the stream is reset
   */
  public CompletionStage<Bytes> read() {
    return reader.read();
  }

  /** Reads and decodes the next message, and resets the stream if the decoder rejects it. */
  public <M> CompletionStage<M> read(Decoder<M> decoder) {
    return read()
        .thenCompose(
            bytes -> {
              try {
                return CompletableFuture.completedFuture(decoder.decode(bytes));
              } catch (MalformedException malformed) {
                reset(ErrorCode.PROTOCOL_VIOLATION);
                return CompletableFuture.failedFuture(malformed);
              }
            });
  }

  /** Returns the bytes that follow the messages already read. */
  @Override
  public Flow.Publisher<Bytes> inbound() {
    return reader;
  }

  /** Returns the sink for bytes that follow the messages already written. */
  @Override
  public Flow.Subscriber<Bytes> outbound() {
    return writer;
  }

  /**
   * Runs tasks one at a time and in order, without blocking. A lock could deadlock, because a relay
   * joins two streams on different event loops and each calls into the other.
   */
  private final class TaskQueue {
    private final Queue<Runnable> tasks = new ConcurrentLinkedQueue<>();
    private final DrainLoop loop = new DrainLoop(this::runQueued);

    void execute(Runnable task) {
      tasks.add(task);
      loop.signal();
    }

    /** Resets the stream if a task throws. Later tasks still run, so that they report the reset. */
    private void runQueued() {
      for (Runnable task = tasks.poll(); task != null; task = tasks.poll()) {
        try {
          task.run();
        } catch (RuntimeException | Error e) {
          LOG.warn("resetting {} because its handler threw an exception", substream, e);
          reset(ErrorCode.NO_ERROR);
        }
      }
    }
  }

  /** Decodes messages on demand, and then forwards the remaining bytes to a subscriber. */
  private final class Reader
      implements Flow.Subscriber<Bytes>, Flow.Publisher<Bytes>, Flow.Subscription {
    private final TaskQueue serial = new TaskQueue();
    private final FrameDecoder decoder;
    private Flow.@Nullable Subscription upstream;
    private @Nullable CompletableFuture<Bytes> pendingRead;
    private Flow.@Nullable Subscriber<? super Bytes> downstream;

    /** Bytes that arrived after the last message and that the subscriber has not requested yet. */
    private Bytes leftover = Bytes.EMPTY;

    private boolean ended;
    private @Nullable Throwable failure;

    Reader(int maxMessageBytes) {
      this.decoder = new FrameDecoder(maxMessageBytes);
    }

    CompletionStage<Bytes> read() {
      CompletableFuture<Bytes> next = new CompletableFuture<>();
      serial.execute(
          () -> {
            pendingRead = next;
            poll();
          });
      return next;
    }

    private void poll() {
      CompletableFuture<Bytes> read = pendingRead;
      if (read == null) {
        return;
      }
      try {
        Bytes message = decoder.poll();
        if (message != null) {
          pendingRead = null;
          read.complete(message);
        } else if (failure != null) {
          read.completeExceptionally(failure);
        } else if (ended) {
          read.completeExceptionally(
              new MalformedException("the substream ended before the expected message"));
        } else if (upstream != null) {
          upstream.request(1);
        }
      } catch (MalformedException tooLong) {
        read.completeExceptionally(tooLong);
      }
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      serial.execute(
          () -> {
            upstream = subscription;
            if (downstream != null) {
              start(downstream);
            } else {
              poll();
            }
          });
    }

    @Override
    public void onNext(Bytes chunk) {
      serial.execute(
          () -> {
            if (downstream != null) {
              downstream.onNext(chunk);
            } else {
              decoder.feed(chunk);
              poll();
            }
          });
    }

    @Override
    public void onError(Throwable cause) {
      serial.execute(
          () -> {
            failure = cause;
            end();
          });
    }

    @Override
    public void onComplete() {
      serial.execute(this::end);
    }

    private void end() {
      ended = true;
      if (downstream == null) {
        poll();
      } else if (leftover.isEmpty()) {
        terminate(downstream);
      }
    }

    private void terminate(Flow.Subscriber<? super Bytes> subscriber) {
      if (failure == null) {
        subscriber.onComplete();
      } else {
        subscriber.onError(failure);
      }
    }

    @Override
    public void subscribe(Flow.Subscriber<? super Bytes> subscriber) {
      serial.execute(
          () -> {
            leftover = decoder.takeRest();
            downstream = subscriber;
            // Otherwise the substream's event loop has yet to subscribe, and demand would be lost.
            if (upstream != null) {
              start(subscriber);
            }
          });
    }

    private void start(Flow.Subscriber<? super Bytes> subscriber) {
      subscriber.onSubscribe(this);
      if (ended && leftover.isEmpty()) {
        terminate(subscriber);
      }
    }

    @Override
    public void request(long n) {
      serial.execute(
          () -> {
            Flow.Subscriber<? super Bytes> subscriber = downstream;
            long remaining = n;
            if (subscriber != null && !leftover.isEmpty()) {
              Bytes first = leftover;
              leftover = Bytes.EMPTY;
              subscriber.onNext(first);
              if (ended) {
                terminate(subscriber);
              }
              remaining = n == Long.MAX_VALUE ? n : n - 1;
            }
            if (remaining > 0 && upstream != null) {
              upstream.request(remaining);
            }
          });
    }

    @Override
    public void cancel() {
      serial.execute(
          () -> {
            if (upstream != null) {
              upstream.cancel();
            }
          });
    }
  }

  /** Writes the queued messages, and then passes the remaining demand to a source of raw bytes. */
  private final class Writer implements Flow.Subscription, Flow.Subscriber<Bytes> {
    private final TaskQueue serial = new TaskQueue();
    private final Queue<Bytes> messages = new ArrayDeque<>(2);
    private Flow.@Nullable Subscription source;
    private long demand;
    private boolean cancelled;
    private boolean finishing;

    void write(Bytes message) {
      serial.execute(
          () -> {
            messages.add(message);
            flush();
          });
    }

    private void flush() {
      while (demand > 0 && !messages.isEmpty()) {
        demand--;
        substream.outbound().onNext(messages.remove());
      }
      if (finishing && messages.isEmpty()) {
        substream.outbound().onComplete();
        return;
      }
      if (source != null && demand > 0) {
        long granted = demand;
        demand = 0;
        source.request(granted);
      }
    }

    @Override
    public void request(long n) {
      serial.execute(
          () -> {
            demand = Saturating.add(demand, n);
            flush();
          });
    }

    @Override
    public void cancel() {
      serial.execute(
          () -> {
            cancelled = true;
            if (source != null) {
              source.cancel();
            }
          });
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      serial.execute(
          () -> {
            source = subscription;
            if (cancelled) {
              subscription.cancel();
            }
            flush();
          });
    }

    @Override
    public void onNext(Bytes chunk) {
      substream.outbound().onNext(chunk);
    }

    @Override
    public void onError(Throwable cause) {
      substream.outbound().onError(cause);
    }

    @Override
    public void onComplete() {
      serial.execute(
          () -> {
            finishing = true;
            flush();
          });
    }
  }
}
