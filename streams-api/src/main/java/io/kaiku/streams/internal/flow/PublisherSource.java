package io.kaiku.streams.internal.flow;

import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Function;
import org.apache.pekko.NotUsed;
import org.apache.pekko.stream.Attributes;
import org.apache.pekko.stream.Outlet;
import org.apache.pekko.stream.SourceShape;
import org.apache.pekko.stream.SubscriptionWithCancelException;
import org.apache.pekko.stream.stage.AbstractOutHandler;
import org.apache.pekko.stream.stage.AsyncCallback;
import org.apache.pekko.stream.stage.GraphStage;
import org.apache.pekko.stream.stage.GraphStageLogic;

/**
 * Adapts a {@link Flow.Publisher} to a Pekko source. Pekko's {@code JavaFlowSupport} sends every
 * element through the mailbox of the stream's actor. This stage prefetches into a ring buffer, and
 * wakes the actor only when it is idle, so a burst costs one message.
 *
 * @param <T> the publisher's element type
 * @param <R> the source's element type
 */
public final class PublisherSource<T, R> extends GraphStage<SourceShape<R>> {

  private final Flow.Publisher<? extends T> publisher;
  private final int prefetch;

  private final Function<? super T, ? extends R> map;
  private final Consumer<Throwable> onDownstreamFailure;
  private final Outlet<R> out = Outlet.create("PublisherSource.out");
  private final SourceShape<R> shape = SourceShape.of(out);

  /**
   * Creates a source.
   *
   * @param prefetch the maximum number of elements that are requested but not yet emitted
   * @param map applied to each element, on the stream's thread
   */
  public PublisherSource(
      Flow.Publisher<? extends T> publisher, int prefetch, Function<? super T, ? extends R> map) {
    this(publisher, prefetch, map, cause -> {});
  }

  /**
   * Creates a source that reports downstream failures.
   *
   * @param onDownstreamFailure called when a downstream stage fails, which the publisher sees only
   *     as a cancellation
   */
  public PublisherSource(
      Flow.Publisher<? extends T> publisher,
      int prefetch,
      Function<? super T, ? extends R> map,
      Consumer<Throwable> onDownstreamFailure) {
    this(publisher, map, onDownstreamFailure, prefetch);
    if (prefetch < 1) {
      throw new IllegalArgumentException("prefetch must be at least 1, but is " + prefetch);
    }
  }

  /** Also accepts a prefetch of 0. */
  private PublisherSource(
      Flow.Publisher<? extends T> publisher,
      Function<? super T, ? extends R> map,
      Consumer<Throwable> onDownstreamFailure,
      int prefetch) {
    this.publisher = publisher;
    this.prefetch = prefetch;
    this.map = map;
    this.onDownstreamFailure = onDownstreamFailure;
  }

  /**
   * Returns a source that requests an element only when it is pulled. The publisher must call
   * {@code onSubscribe} within {@code subscribe}.
   */
  public static <T> PublisherSource<T, T> withoutPrefetch(Flow.Publisher<T> publisher) {
    return new PublisherSource<>(publisher, element -> element, cause -> {}, 0);
  }

  @Override
  public SourceShape<R> shape() {
    return shape;
  }

  @Override
  public GraphStageLogic createLogic(Attributes attributes) {
    return new Logic();
  }

  private final class Logic extends GraphStageLogic {
    private final AtomicBoolean idle = new AtomicBoolean();
    private final AsyncCallback<NotUsed> wake = createAsyncCallback(unused -> emit());
    private final ReadAhead<T> upstream =
        new ReadAhead<>(prefetch, this::onElement, this::onTerminal);

    Logic() {
      super(shape);
      setHandler(
          out,
          new AbstractOutHandler() {
            @Override
            public void onPull() {
              if (prefetch == 0) {
                upstream.requestOne();
              }
              emit();
            }

            @Override
            public void onDownstreamFinish(Throwable cause) throws Exception {
              if (!(cause instanceof SubscriptionWithCancelException.NonFailureCancellation)) {
                onDownstreamFailure.accept(cause);
              }
              super.onDownstreamFinish(cause);
            }
          });
    }

    @Override
    public void preStart() {
      publisher.subscribe(upstream);
    }

    @Override
    public void postStop() {
      upstream.cancel();
    }

    /** Wakes the stage if it is idle. Runs on the publisher's thread. */
    private void onElement() {
      if (idle.compareAndSet(true, false)) {
        wake.invoke(NotUsed.getInstance());
      }
    }

    private void onTerminal() {
      idle.set(false);
      wake.invoke(NotUsed.getInstance());
    }

    /** Emits one element if there is demand, or the terminal signal after the last element. */
    private void emit() {
      if (isClosed(out)) {
        return;
      }
      Object terminal = upstream.terminal();
      T element = isAvailable(out) ? upstream.poll() : null;
      if (element != null) {
        push(out, map.apply(element));
      } else if (terminal instanceof Throwable cause && (isAvailable(out) || upstream.isEmpty())) {
        failStage(cause);
      } else if (terminal != null && (isAvailable(out) || upstream.isEmpty())) {
        completeStage();
      } else if (isAvailable(out)) {
        idle.set(true);
        if ((!upstream.isEmpty() || upstream.terminal() != null)
            && idle.compareAndSet(true, false)) {
          emit();
        }
      }
    }
  }
}
