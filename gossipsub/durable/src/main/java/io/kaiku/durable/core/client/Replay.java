package io.kaiku.durable.core.client;

import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Locate;
import io.kaiku.durable.core.rpc.DurableMessage.Located;
import io.kaiku.durable.core.rpc.DurableMessage.Page;
import io.kaiku.durable.core.rpc.DurableMessage.Refused;
import io.kaiku.durable.core.rpc.Refusal;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.random.RandomGenerator;

/**
 * Reads a topic from a time onwards, and then follows it. It needs only one keeper, and leaves no
 * state there.
 */
public final class Replay
    implements Machine<Replay.Demand, DurableMessage, Replay.Timer, Replay.Event> {
  private static final long TICK_MS = 250;

  private final KeeperView view;
  private final StreamReader reader;
  private final long startMs;
  private final Map<StreamId, Long> position = new HashMap<>();
  private final Set<PeerId> denying = new HashSet<>();
  private final List<Event> events = new ArrayList<>();
  private long demand;
  private boolean started;
  private boolean located;
  private boolean ended;

  /**
   * Allows this many more events, and starts the replay the first time. A page from each keeper can
   * exceed it.
   */
  public record Demand(long events) {}

  /** The only timer. */
  public enum Timer {
    TICK
  }

  /** An output, in the order of its stream. */
  public sealed interface Event {}

  /** The events of a batch, from an index on. */
  public record Events(Batch batch, int fromIndex) implements Event {}

  /**
   * Events that have expired or were given up. Those that expired before the replay found its start
   * are not reported.
   */
  public record Missed(StreamId stream, long first, long last) implements Event {}

  /** The replay has ended, because it cannot work. */
  public record Failed(String cause) implements Event {}

  /**
   * Creates a replay.
   *
   * @param startMs see {@link SubscriptionChange.Request}
   */
  public Replay(ClientConfig config, long startMs, RandomGenerator random) {
    this.view = new KeeperView(config, random);
    this.reader = new StreamReader(config, view, new Output());
    this.startMs = Math.clamp(startMs, SubscriptionChange.BEGINNING, SubscriptionChange.NOW);
  }

  @Override
  public void handle(
      In<Demand, DurableMessage, Timer> in, long nowMs, Outbox<DurableMessage, Timer, Event> out) {
    if (ended) {
      return;
    }
    switch (in) {
      case In.Do(Demand more) ->
          demand += Math.min(more.events, Long.MAX_VALUE - Math.max(0, demand));
      case In.Received(PeerId from, Description response) ->
          view.onDescription(from, response, nowMs, out);
      case In.Received(PeerId from, Page page) -> reader.onPage(from, page, nowMs);
      case In.Received(PeerId from, Located response)
          when !located && response.client() == view.client && view.keepers().contains(from) -> {
        located = true;
        position.putAll(response.position());
      }
      case In.Received(PeerId from, Refused response)
          when response.client() == view.client && response.refusal() == Refusal.DENIED ->
          denying.add(from);
      case In.PeerUp(PeerId peer, PeerLink link) -> view.onConnected(peer, nowMs, out);
      case In.PeerDown(PeerId peer) -> {
        view.onDisconnected(peer);
        reader.onDisconnected(peer);
      }
      default -> {}
    }
    if (in instanceof In.Fired || (in instanceof In.Do && !started)) {
      started = true;
      out.after(TICK_MS, Timer.TICK);
      view.tick(nowMs, out);
      reader.tick(nowMs, position::remove);
      PeerId nearest = view.nearest(nowMs);
      if (!located && nearest != null) {
        out.send(nearest, new Locate(view.client, 0, "", startMs));
      }
    }
    if (located) {
      reader.request(nowMs, out);
    }
    events.forEach(out::emit);
    events.clear();
    if (!denying.isEmpty() && denying.containsAll(located ? view.reachable(nowMs) : List.of())) {
      ended = true;
      out.emit(new Failed("the keepers refuse, because " + Refusal.DENIED.text()));
    }
  }

  private final class Output implements StreamReader.Destination {
    @Override
    public long next(StreamId stream) {
      return position.getOrDefault(stream, 0L) + 1;
    }

    @Override
    public boolean hasRoom() {
      return demand > 0;
    }

    @Override
    public void onBatch(Batch batch) {
      long first = next(batch.stream());
      events.add(new Events(batch, (int) (first - batch.first())));
      demand -= batch.last() - first + 1;
      position.put(batch.stream(), batch.last());
    }

    @Override
    public void onMissed(StreamId stream, long last) {
      events.add(new Missed(stream, next(stream), last));
      position.put(stream, last);
    }
  }
}
