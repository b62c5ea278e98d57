package io.kaiku.streams.internal.flow;

import io.kaiku.kernel.limit.Saturating;
import java.util.concurrent.Flow;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import org.apache.pekko.stream.Attributes;
import org.apache.pekko.stream.Inlet;
import org.apache.pekko.stream.SinkShape;
import org.apache.pekko.stream.stage.AbstractInHandler;
import org.apache.pekko.stream.stage.AsyncCallback;
import org.apache.pekko.stream.stage.GraphStage;
import org.apache.pekko.stream.stage.GraphStageLogic;

/**
 * Adapts a {@link Flow.Subscriber} to a Pekko sink. It pulls one element for each that the
 * subscriber requests, and delivers it on the stream's thread. The stream's actor is woken only
 * when demand rises from zero, not for every request.
 *
 * @param <T> the sink's element type
 * @param <R> the subscriber's element type
 */
public final class SubscriberSink<T, R> extends GraphStage<SinkShape<T>> {

  private final Flow.Subscriber<? super R> subscriber;
  private final Function<? super T, ? extends R> map;
  private final Inlet<T> in = Inlet.create("SubscriberSink.in");
  private final SinkShape<T> shape = SinkShape.of(in);

  /** Creates a sink that can be run once. */
  public SubscriberSink(
      Flow.Subscriber<? super R> subscriber, Function<? super T, ? extends R> map) {
    this.subscriber = subscriber;
    this.map = map;
  }

  @Override
  public SinkShape<T> shape() {
    return shape;
  }

  @Override
  public GraphStageLogic createLogic(Attributes attributes) {
    return new Logic();
  }

  private final class Logic extends GraphStageLogic {
    private final AtomicLong demand = new AtomicLong();
    private final AtomicBoolean idle = new AtomicBoolean();
    private final AtomicBoolean cancelled = new AtomicBoolean();
    private final AsyncCallback<Runnable> runInStage = createAsyncCallback(Runnable::run);
    private boolean terminated;

    Logic() {
      super(shape);
      setHandler(
          in,
          new AbstractInHandler() {
            @Override
            public void onPush() {
              R element = map.apply(grab(in));
              demand.getAndUpdate(left -> left == Long.MAX_VALUE ? left : left - 1);
              subscriber.onNext(element);
              pullIfRequested();
            }

            @Override
            public void onUpstreamFinish() {
              terminated = true;
              subscriber.onComplete();
              completeStage();
            }

            @Override
            public void onUpstreamFailure(Throwable cause) {
              terminated = true;
              subscriber.onError(cause);
              failStage(cause);
            }
          });
    }

    @Override
    public void preStart() {
      subscriber.onSubscribe(new Demand());
      pullIfRequested();
    }

    @Override
    public void postStop() {
      if (!terminated) {
        terminated = true;
        subscriber.onError(new IllegalStateException("the stream was stopped before it completed"));
      }
    }

    private void pullIfRequested() {
      if (terminated || isClosed(in) || hasBeenPulled(in)) {
        return;
      }
      if (demand.get() > 0) {
        pull(in);
        return;
      }
      idle.set(true);
      if (demand.get() > 0 && idle.compareAndSet(true, false)) {
        pull(in);
      }
    }

    private void onCancel() {
      terminated = true;
      completeStage();
    }

    private void onInvalidDemand(long requested) {
      if (!terminated) {
        terminated = true;
        var cause =
            new IllegalArgumentException("rule 3.9: demand must be positive, not " + requested);
        subscriber.onError(cause);
        failStage(cause);
      }
    }

    private final class Demand implements Flow.Subscription {
      @Override
      public void request(long n) {
        if (cancelled.get()) {
          return;
        }
        if (n <= 0) {
          runInStage.invoke(() -> onInvalidDemand(n));
          return;
        }
        demand.getAndAccumulate(n, Saturating::add);
        if (idle.compareAndSet(true, false)) {
          runInStage.invoke(Logic.this::pullIfRequested);
        }
      }

      @Override
      public void cancel() {
        cancelled.set(true);
        runInStage.invoke(Logic.this::onCancel);
      }
    }
  }
}
