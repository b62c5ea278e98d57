package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.consume.TableFollower;
import io.kaiku.durable.core.rpc.CatalogueReply;
import java.util.Objects;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The output of a {@link TableFollower}, which one thread takes at its own pace. */
public final class TableFeed extends TopicClient<Replay.Demand, Tick, TableFollower.Event>
    implements AutoCloseable {

  private static final long READ_AHEAD_BYTES = 4 << 20;

  private final BlockingQueue<TableFollower.Event> events = new LinkedBlockingQueue<>();
  private final boolean isAtWriter;
  private volatile @Nullable DurableFailure failure;

  /** What has been taken since the last demand. */
  private long takenBytes;

  TableFeed(DurableModule module, String topic, boolean isAtWriter) {
    super(module, topic, "view");
    this.isAtWriter = isAtWriter;
  }

  /**
   * Waits for the next output, which is never {@link TableFollower.Failed}.
   *
   * @throws DurableFailure if the feed has ended, and is of the kind {@code STOPPED} after {@link
   *     #close}
   */
  public TableFollower.Event take() throws InterruptedException {
    TableFollower.Event event = events.take();
    if (event instanceof TableFollower.Failed) {
      throw Objects.requireNonNull(failure);
    }
    takenBytes += event instanceof TableFollower.Rows rows ? rows.record().size() : 0;
    if (takenBytes >= READ_AHEAD_BYTES / 8) {
      var demand = new Replay.Demand(takenBytes);
      takenBytes = 0;
      actor().execute(() -> command(demand));
    }
    return event;
  }

  /** Ends the feed, and a waiting {@link #take}. Thread-safe. */
  @Override
  public void close() {
    end(DurableFailure.stopped());
  }

  @Override
  TableFollower createMachine(ClientConfig config, RandomGenerator random) {
    return new TableFollower(config, isAtWriter);
  }

  @Override
  void onStart() {
    command(new Replay.Demand(READ_AHEAD_BYTES));
  }

  @Override
  void onEvent(TableFollower.Event event) {
    if (event instanceof TableFollower.Failed(CatalogueReply.Outcome outcome, String cause)) {
      end(DurableFailure.of(outcome, cause));
    } else {
      events.add(event);
    }
  }

  /** The next incarnation loads the table again. */
  @Override
  void onInterrupted() {
    events.add(new TableFollower.CutOff("the peer is stopping, or its actor has failed"));
  }

  @Override
  void abort() {
    close();
  }

  private synchronized void end(DurableFailure cause) {
    if (failure == null) {
      failure = cause;
      finish();
      events.add(new TableFollower.Failed(CatalogueReply.Outcome.UNAVAILABLE, ""));
    }
  }
}
