package io.kaiku.durable.actor;

import io.kaiku.durable.core.client.ClientConfig;
import io.kaiku.durable.core.client.Tick;
import io.kaiku.durable.core.consume.Replay;
import io.kaiku.durable.core.rpc.StartPoint;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.random.RandomGenerator;

/** A replay from the keepers. */
public final class TopicReplay extends TopicClient<Replay.Demand, Tick, Replay.Event>
    implements TopicBackend.Reader {
  private static final long READ_AHEAD_BYTES = 2 << 20;

  private final StartPoint start;
  private final boolean follows;
  private final BlockingQueue<Replay.Event> events = new LinkedBlockingQueue<>();

  /** What has been taken since the last demand. */
  private long takenBytes;

  TopicReplay(DurableModule module, String topic, StartPoint start, boolean follows) {
    super(module, topic, "replay");
    this.start = start;
    this.follows = follows;
  }

  @Override
  public Replay.Event take() throws InterruptedException {
    Replay.Event event = events.take();
    takenBytes += event instanceof Replay.Events taken ? taken.batch().size() : 0;
    if (takenBytes >= READ_AHEAD_BYTES / 8) {
      var demand = new Replay.Demand(takenBytes);
      takenBytes = 0;
      actor().execute(() -> command(demand));
    }
    return event;
  }

  @Override
  public void close() {
    end(new Replay.Completed());
  }

  @Override
  Replay createMachine(ClientConfig config, RandomGenerator random) {
    return new Replay(config, start, follows);
  }

  @Override
  void onStart() {
    command(new Replay.Demand(READ_AHEAD_BYTES));
  }

  @Override
  void onEvent(Replay.Event event) {
    if (event instanceof Replay.Completed || event instanceof Replay.Failed) {
      end(event);
    } else {
      events.add(event);
    }
  }

  @Override
  void onInterrupted() {
    end(new Replay.Failed("the peer is stopping, or its actor has failed"));
  }

  @Override
  void abort() {
    end(new Replay.Failed("the peer has stopped"));
  }

  private void end(Replay.Event last) {
    finish();
    events.add(last);
  }
}
