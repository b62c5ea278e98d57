package io.kaiku.gossipsub.core.ordering;

import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.gossipsub.core.rpc.StreamControl.Fetch;
import io.kaiku.gossipsub.core.rpc.StreamControl.Head;
import io.kaiku.gossipsub.core.rpc.StreamControl.Heads;
import io.kaiku.gossipsub.core.rpc.StreamControl.PlainSubscriber;
import io.kaiku.gossipsub.core.rpc.StreamControl.Repair;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * The stage between the router and the local subscribers that delivers each publisher's events in
 * order and once, or reports how many are missing. It is a pure state machine that the router
 * drives.
 *
 * <p>The router spreads {@link Batch}es like any message. {@link StreamAssembler} puts them in
 * order and caches them in the {@link StreamTable}. {@link HeadAnnouncer} reveals lost last
 * batches, and {@link RepairClient} fetches what is missing from a neighbour's {@link
 * RepairServer}. {@link CopyDemand} and {@link CopyFilter} let peers without streams share the
 * topic.
 */
public final class StreamDelivery {

  /** The interval of {@link #tick} while there is work for it. */
  public static final long TICK_MS = 50;

  /** Allows for the transit of the last batches of a stream when that stream is forgotten. */
  private static final long FORGET_SLACK_MS = 5_000;

  private final OrderingContext context;
  private final CopyFilter copies;
  private final CopyDemand demand;
  private final StreamAssembler sequencer;
  private final HeadAnnouncer announcer;
  private final RepairClient client;
  private final RepairServer server;
  private @Nullable CloseBarrier closing;

  /** The positions and the cache, which a router passes to its successor after a crash. */
  public static final class State {
    private final StreamTable streams;
    private final TimeSlots slots;
    private final CopyFilter.State copies = new CopyFilter.State();
    private final Map<String, Long> joinedMs = new LinkedHashMap<>();
    private StreamTable.ForgetListener onForget = (stream, withSource) -> {};

    /** Creates the state of a peer without streams. */
    public State(PeerId self, OrderingConfig config) {
      this.slots = new TimeSlots(config.maxStreams());
      this.streams =
          new StreamTable(
              config, self, (stream, withSource) -> onForget.onForget(stream, withSource));
    }

    /** Returns the cached form of a batch that has been delivered, or null. */
    public @Nullable CachedBatch find(Batch batch) {
      NumberedStream stream = streams.get(batch.stream());
      CachedBatch cached =
          stream == null || batch.first() >= stream.next ? null : stream.cachedFrom(batch.first());
      return cached != null
              && cached.first == batch.first()
              && cached.size == batch.message().encodedSize()
          ? cached
          : null;
    }
  }

  /**
   * The size of the state.
   *
   * @param streams the streams whose position is kept
   * @param cacheBytes the estimated memory of the cached batches
   * @param behind the streams that are being repaired, or that a neighbour is ahead in
   */
  public record Usage(int streams, long cacheBytes, int behind) {}

  /** Creates the stage of one router, which continues from a state. */
  public StreamDelivery(PeerId self, OrderingConfig config, State state, RouterView router) {
    this.context =
        new OrderingContext(self, config, state.streams, state.slots, state.joinedMs, router);
    this.copies = new CopyFilter(context, state.copies);
    this.demand = new CopyDemand(context);
    this.sequencer = new StreamAssembler(context, copies);
    this.announcer = new HeadAnnouncer(context);
    this.client = new RepairClient(context, sequencer, this::onRepaired);
    this.server = new RepairServer(context);
    state.onForget = this::onForget;
  }

  /** Starts to follow the streams of a topic, or continues after a crash of the router. */
  public void join(String topic) {
    if (context.joinedMs.putIfAbsent(topic, context.nowMs()) != null) {
      context.streams.streamsOf(topic).stream()
          .filter(NumberedStream::hasGap)
          .forEach(client::resume);
    }
  }

  /** Delivers what waits in a topic, reports its gaps, and forgets its remote streams. */
  public void leave(String topic) {
    if (context.isJoined(topic)) {
      copies.leave(topic);
      client.leave(topic);
      for (NumberedStream stream : context.streams.streamsOf(topic)) {
        if (!stream.id.author().equals(context.self)) {
          skipGaps(stream);
          context.streams.release(stream);
        }
      }
      context.joinedMs.remove(topic);
    }
  }

  /** Leaves the topics that the router has not joined again after a crash. */
  public void retainTopics(Predicate<String> joined) {
    context.joinedMs.keySet().stream().filter(joined.negate()).toList().forEach(this::leave);
  }

  /** Handles an authenticated batch that gossip has brought. */
  public void onBatch(Batch batch, PeerId from) {
    client.onBatch(batch, from);
  }

  /** Handles a batch in which the topic's validator has accepted an event. */
  public void onAccepted(Batch batch) {
    NumberedStream stream = context.streams.get(batch.stream());
    if (stream != null) {
      stream.accept(batch, context.nowMs());
    }
  }

  /** Handles a batch that this peer publishes. */
  public void onLocalBatch(Batch batch) {
    NumberedStream stream = sequencer.addLocal(batch);
    demand.onLocalBatch(stream, batch);
    if (closing != null) {
      closing.onLocalBatch(stream);
    }
  }

  /** Handles a valid plain message of a remote author. */
  public void onPlainMessage(Bytes id, GossipMessage message, PeerId from) {
    copies.onMessage(id, message, from);
  }

  /** Returns whether a plain message repeats an event that its stream will account for. */
  public boolean isCopy(GossipMessage message) {
    return copies.isCopy(message);
  }

  /** Handles a neighbour that has sent a batch of its own, before that batch is verified. */
  public void onPublisher(String topic, PeerId publisher) {
    demand.onPublisher(topic, publisher);
  }

  /** Handles a control message of a neighbour that supports streams. */
  public void onControl(PeerId from, StreamControl message) {
    switch (message) {
      case Heads heads -> onHeads(from, heads);
      case StreamControl.Digests digests -> announcer.onDigests(from, digests);
      case StreamControl.Mismatch mismatch -> announcer.onMismatch(from, mismatch);
      case Fetch request -> {
        if (server.serve(from, request) && closing != null) {
          closing.onRepair();
        }
      }
      case Repair response -> client.onResponse(from, response);
      case PlainSubscriber notice -> demand.onNotice(from, notice);
    }
  }

  private void onHeads(PeerId from, Heads message) {
    String topic = message.topic();
    if (!context.router.isMember(topic, from)) {
      return;
    }
    List<Head> reply = new ArrayList<>(0);
    for (Head head : message.heads()) {
      PeerId author = head.stream().author();
      if (author.equals(context.self)) {
        if (closing != null) {
          closing.onHead(from, head);
        }
      } else if (context.isJoined(topic)) {
        boolean wanted = client.onHead(from, head);
        if (author.equals(from)) {
          demand.onPublisher(topic, from);
          NumberedStream stream = context.streams.get(head.stream());
          reply.add(wanted ? new Head(head.stream(), stream == null ? 0 : stream.head(), 0) : head);
        }
      }
    }
    if (message.wantsReply() && !reply.isEmpty()) {
      context.router.send(from, new Heads(topic, reply, false));
    }
  }

  /** Handles the result of an {@link OrderingEvent.Verify}. */
  public void onVerified(long ticket, boolean authentic) {
    client.onVerified(ticket, authentic);
  }

  /** Handles a subscription of a neighbour that supports streams; it may be a repeated one. */
  public void onSubscribed(String topic, PeerId peer) {
    announcer.onSubscribed(topic, peer);
    demand.onSubscribed(topic, peer);
  }

  /**
   * Handles a change of a topic's subscribers.
   *
   * @param heldMs how long local messages have waited for the topic's first subscriber
   */
  public void onSubscribersChanged(String topic, long heldMs) {
    demand.onSubscribersChanged(topic, heldMs);
  }

  public void removePeer(PeerId peer) {
    client.removePeer(peer);
    server.removePeer(peer);
    demand.removePeer(peer);
  }

  /** Runs the work for which {@link RouterView#scheduleTick} was called. */
  public void tick() {
    client.tick();
    announcer.tick();
    if (closing != null) {
      closing.tick();
    }
  }

  /** Sends the repairs that have waited for room in a send queue. */
  public void sendRepairs() {
    if (server.serveWaiting() && closing != null) {
      closing.onRepair();
    }
  }

  public void heartbeat() {
    context.streams.expire(context.nowMs(), context.router::isValidated);
    copies.heartbeat();
    demand.heartbeat();
    client.heartbeat();
    announcer.heartbeat();
  }

  /**
   * Returns whether the peer may leave its topics: the subscribers have its events and its own gaps
   * are closed, or that has taken too long. The first call starts the wait, and a tick follows each
   * call that returns false.
   */
  public boolean isReadyToClose() {
    if (closing == null) {
      closing = new CloseBarrier(context);
    }
    return closing.isConfirmed() && (closing.isExpired() || !client.hasGaps());
  }

  public Usage usage() {
    return new Usage(context.streams.size(), context.streams.bytes(), client.size());
  }

  private void onRepaired(NumberedStream stream) {
    announcer.onRepaired(stream);
    if (closing != null) {
      closing.onRepair();
    }
  }

  /** Ensures that the events of a stream are not delivered again if it reappears. */
  private void onForget(NumberedStream stream, boolean withSource) {
    String topic = stream.id.topic();
    client.cancel(stream.id);
    skipGaps(stream);
    long forgottenMs = Math.max(stream.source.forgottenMs, stream.receivedMs + FORGET_SLACK_MS);
    stream.source.forgottenMs = forgottenMs;
    if (withSource) {
      context.joinedMs.computeIfPresent(topic, (same, joinedMs) -> Math.max(joinedMs, forgottenMs));
    }
    context.count(topic, OrderingEvent.Counter.FORGOTTEN, 1);
  }

  private void skipGaps(NumberedStream stream) {
    while (stream.hasGap()) {
      client.skipGap(stream);
    }
  }
}
