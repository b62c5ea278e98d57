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
 * A publisher as a Pekko source. It asks for a few elements ahead, and its actor is woken once for
 * what arrived while it was idle instead of once for each element.
 *
 * @param <T> what the publisher gives
 * @param <R> what the source emits
 */
public final class PublisherSource<T, R> extends GraphStage<SourceShape<R>> {

  private final Flow.Publisher<? extends T> publisher;
  private final int ahead;
  private final Function<? super T, ? extends R> map;
  private final Consumer<Throwable> failed;
  private final Outlet<R> out = Outlet.create("PublisherSource.out");
  private final SourceShape<R> shape = SourceShape.of(out);

  /**
   * Creates a source.
   *
   * @param ahead how many elements are asked for and not emitted yet, at most
   * @param map applied to each element in the stream
   */
  public PublisherSource(
      Flow.Publisher<? extends T> publisher, int ahead, Function<? super T, ? extends R> map) {
    this(publisher, ahead, map, cause -> {});
  }

  /**
   * Creates a source.
   *
   * @param failed told when a stage that reads has failed, which for the publisher is only a cancel
   */
  public PublisherSource(
      Flow.Publisher<? extends T> publisher,
      int ahead,
      Function<? super T, ? extends R> map,
      Consumer<Throwable> failed) {
    if (ahead < 1) {
      throw new IllegalArgumentException("a source reads at least 1 element ahead, not " + ahead);
    }
    this.publisher = publisher;
    this.ahead = ahead;
    this.map = map;
    this.failed = failed;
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
    private final ReadAhead<T> arrivals = new ReadAhead<>(ahead, this::arrived, this::ended);

    Logic() {
      super(shape);
      setHandler(
          out,
          new AbstractOutHandler() {
            @Override
            public void onPull() {
              emit();
            }

            @Override
            public void onDownstreamFinish(Throwable cause) throws Exception {
              if (!(cause instanceof SubscriptionWithCancelException.NonFailureCancellation)) {
                failed.accept(cause);
              }
              super.onDownstreamFinish(cause);
            }
          });
    }

    @Override
    public void preStart() {
      publisher.subscribe(arrivals);
    }

    @Override
    public void postStop() {
      arrivals.cancel();
    }

    /** On the thread of the publisher. */
    private void arrived() {
      if (idle.compareAndSet(true, false)) {
        wake.invoke(NotUsed.getInstance());
      }
    }

    private void ended() {
      idle.set(false);
      wake.invoke(NotUsed.getInstance());
    }

    /** Emits one element if it was asked for; ends when everything was emitted. */
    private void emit() {
      if (isClosed(out)) {
        return;
      }
      Object end = arrivals.end();
      T element = isAvailable(out) ? arrivals.poll() : null;
      if (element != null) {
        push(out, map.apply(element));
      } else if (end instanceof Throwable cause && (isAvailable(out) || arrivals.isEmpty())) {
        failStage(cause);
      } else if (end != null && (isAvailable(out) || arrivals.isEmpty())) {
        completeStage();
      } else if (isAvailable(out)) {
        idle.set(true);
        if ((!arrivals.isEmpty() || arrivals.end() != null) && idle.compareAndSet(true, false)) {
          emit();
        }
      }
    }
  }
}
