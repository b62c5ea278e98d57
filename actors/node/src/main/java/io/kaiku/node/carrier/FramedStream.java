package io.kaiku.node.carrier;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.FrameDecoder;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.machine.Direction;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.kernel.net.SubstreamResetException;
import io.kaiku.node.protocol.Alarms;
import io.kaiku.node.protocol.Registration;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A substream that begins with messages, each behind its length, and goes on as plain bytes, of
 * which none is lost: to whoever takes it over it is a {@link Substream} like any other.
 */
public final class FramedStream implements Substream {
  private static final Logger LOG = LoggerFactory.getLogger(FramedStream.class);

  private final Substream substream;
  private final Reading reading;
  private final Writing writing = new Writing();

  /**
   * Begins to read and to write.
   *
   * @param maxMessage the longest message that may come, in bytes
   */
  public FramedStream(Substream substream, int maxMessage) {
    this.substream = substream;
    this.reading = new Reading(maxMessage);
    substream.outbound().onSubscribe(writing);
    substream.inbound().subscribe(reading);
  }

  /** Resets it after so long, unless that is called off or it has ended. */
  public Registration deadline(Alarms alarms, long inMs) {
    Registration alarm = alarms.in(inMs, () -> reset(ErrorCode.NO_ERROR));
    var unused = closed().thenRun(alarm::close);
    return alarm;
  }

  /** Sends a message. */
  public void write(Bytes message) {
    writing.say(Varint.delimited(message));
  }

  /**
   * The next message; fails with {@link MalformedException} if it is too long, or with {@link
   * SubstreamResetException}. To be called again when it is there.
   */
  public CompletionStage<Bytes> read() {
    return reading.hear();
  }

  /** The same, decoded; what is malformed resets the substream. */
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

  /** Reads a message. */
  @FunctionalInterface
  public interface Decoder<M> {
    /** What the bytes say. */
    M decode(Bytes message) throws MalformedException;
  }

  @Override
  public long id() {
    return substream.id();
  }

  @Override
  public String protocol() {
    return substream.protocol();
  }

  @Override
  public Connection connection() {
    return substream.connection();
  }

  @Override
  public Direction direction() {
    return substream.direction();
  }

  /** What comes behind the messages that were heard. */
  @Override
  public Flow.Publisher<Bytes> inbound() {
    return reading;
  }

  /** Goes behind the messages that were said. */
  @Override
  public Flow.Subscriber<Bytes> outbound() {
    return writing;
  }

  @Override
  public void reset(ErrorCode code) {
    substream.reset(code);
  }

  @Override
  public CompletionStage<End> closed() {
    return substream.closed();
  }

  @Override
  public String toString() {
    return substream.toString();
  }

  /**
   * Runs steps in their order and one at a time, and lets no thread wait. Locks would not do: a
   * relay joins openings of two event loops, and each calls into the other.
   */
  private final class Turns {
    private final Queue<Runnable> steps = new ConcurrentLinkedQueue<>();
    private final AtomicInteger waiting = new AtomicInteger();

    void take(Runnable step) {
      steps.add(step);
      if (waiting.getAndIncrement() == 0) {
        runAll();
      }
    }

    /** What is thrown costs the substream, of whose end the later steps tell. */
    private void runAll() {
      do {
        try {
          steps.remove().run();
        } catch (RuntimeException | Error thrown) {
          LOG.warn("{} is reset, for who uses it has failed", substream, thrown);
          reset(ErrorCode.NO_ERROR);
        }
      } while (waiting.decrementAndGet() > 0);
    }
  }

  /** Takes messages off, and hands over the rest. */
  private final class Reading
      implements Flow.Subscriber<Bytes>, Flow.Publisher<Bytes>, Flow.Subscription {
    private final Turns turns = new Turns();
    private final FrameDecoder decoder;
    private Flow.@Nullable Subscription source;
    private @Nullable CompletableFuture<Bytes> wanted;
    private Flow.@Nullable Subscriber<? super Bytes> successor;
    private Bytes rest = Bytes.EMPTY;
    private boolean ended;
    private @Nullable Throwable failure;

    Reading(int maxMessage) {
      this.decoder = new FrameDecoder(maxMessage);
    }

    CompletionStage<Bytes> hear() {
      CompletableFuture<Bytes> next = new CompletableFuture<>();
      turns.take(
          () -> {
            wanted = next;
            poll();
          });
      return next;
    }

    private void poll() {
      CompletableFuture<Bytes> waiting = wanted;
      if (waiting == null) {
        return;
      }
      try {
        Bytes message = decoder.poll();
        if (message != null) {
          wanted = null;
          waiting.complete(message);
        } else if (failure != null) {
          waiting.completeExceptionally(failure);
        } else if (ended) {
          waiting.completeExceptionally(new MalformedException("it ended before its message"));
        } else if (source != null) {
          source.request(1);
        }
      } catch (MalformedException tooLong) {
        waiting.completeExceptionally(tooLong);
      }
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      turns.take(
          () -> {
            source = subscription;
            poll();
          });
    }

    @Override
    public void onNext(Bytes chunk) {
      turns.take(
          () -> {
            if (successor != null) {
              successor.onNext(chunk);
            } else {
              decoder.feed(chunk);
              poll();
            }
          });
    }

    @Override
    public void onError(Throwable cause) {
      turns.take(
          () -> {
            failure = cause;
            end();
          });
    }

    @Override
    public void onComplete() {
      turns.take(
          () -> {
            end();
          });
    }

    private void end() {
      ended = true;
      if (successor == null) {
        poll();
      } else if (rest.isEmpty()) {
        tellEnd(successor);
      }
    }

    private void tellEnd(Flow.Subscriber<? super Bytes> to) {
      if (failure == null) {
        to.onComplete();
      } else {
        to.onError(failure);
      }
    }

    @Override
    public void subscribe(Flow.Subscriber<? super Bytes> subscriber) {
      turns.take(
          () -> {
            rest = decoder.takeRest();
            successor = subscriber;
            subscriber.onSubscribe(this);
            if (ended && rest.isEmpty()) {
              tellEnd(subscriber);
            }
          });
    }

    @Override
    public void request(long n) {
      turns.take(
          () -> {
            Flow.Subscriber<? super Bytes> to = successor;
            long more = n;
            if (to != null && !rest.isEmpty()) {
              Bytes first = rest;
              rest = Bytes.EMPTY;
              to.onNext(first);
              if (ended) {
                tellEnd(to);
              }
              more = n == Long.MAX_VALUE ? n : n - 1;
            }
            if (more > 0 && source != null) {
              source.request(more);
            }
          });
    }

    @Override
    public void cancel() {
      turns.take(
          () -> {
            if (source != null) {
              source.cancel();
            }
          });
    }
  }

  /** Sends messages, and then what its successor has. */
  private final class Writing implements Flow.Subscription, Flow.Subscriber<Bytes> {
    private final Turns turns = new Turns();
    private final Queue<Bytes> messages = new ArrayDeque<>(2);
    private Flow.@Nullable Subscription successor;
    private long demand;
    private boolean cancelled;
    private boolean finishing;

    void say(Bytes message) {
      turns.take(
          () -> {
            messages.add(message);
            write();
          });
    }

    private void write() {
      while (demand > 0 && !messages.isEmpty()) {
        demand--;
        substream.outbound().onNext(messages.remove());
      }
      if (finishing && messages.isEmpty()) {
        substream.outbound().onComplete();
        return;
      }
      if (successor != null && demand > 0) {
        long granted = demand;
        demand = 0;
        successor.request(granted);
      }
    }

    @Override
    public void request(long n) {
      turns.take(
          () -> {
            demand = demand + n < 0 ? Long.MAX_VALUE : demand + n;
            write();
          });
    }

    @Override
    public void cancel() {
      turns.take(
          () -> {
            cancelled = true;
            if (successor != null) {
              successor.cancel();
            }
          });
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      turns.take(
          () -> {
            successor = subscription;
            if (cancelled) {
              subscription.cancel();
            }
            write();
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
      turns.take(
          () -> {
            finishing = true;
            write();
          });
    }
  }
}
