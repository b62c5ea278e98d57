package io.kaiku.node.carrier;

import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.LinkCodec.Frame;
import io.kaiku.node.carrier.PeerSendQueue.Pace;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.CarrierEvent;
import io.kaiku.node.protocol.CarrierEvent.Cause;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A carrier for one-way messages, with one long-lived substream for each peer and direction. The
 * message stream to one peer, which continues on a new substream when the old one ends, is called a
 * <em>link</em>. This is the stream model of libp2p pubsub (specs: pubsub/README.md).
 *
 * <p><b>Sending.</b> Each peer has a bounded priority queue, which its connection drains as flow
 * control allows. A slow peer loses its oldest messages of the lowest priority, and does not delay
 * other peers.
 *
 * <p><b>Receiving.</b> Only a bounded number of messages from each peer waits for the state
 * machine. Beyond that, flow control stops the sender. Three malformed messages disconnect a peer.
 *
 * <p><b>Recovery.</b> A substream that breaks is reopened with exponential back-off for as long as
 * the peer is connected, and the state machine receives {@code PeerDown} and {@code PeerUp}. When a
 * direct connection is added to a relayed one, the link migrates to it. The old substream is closed
 * and read to its end first, which preserves the order of messages.
 *
 * <p><b>Acknowledgements.</b> If the protocol id starts with {@code /kaiku/}, the receiver
 * acknowledges messages, and the empty message is reserved for requesting that. When a connection
 * is lost, unacknowledged messages are retransmitted on the next one, so the receiver must tolerate
 * duplicates.
 *
 * <p>An instance belongs to one actor, and must not be reused after that actor restarts. Call its
 * methods in that actor.
 *
 * @param <M> the state machine's message type
 */
public final class LinkCarrier<M> implements Carrier<M> {

  /** The number of message priorities; see {@link Frame#priority}. */
  public static final int PRIORITIES = 4;

  /**
   * The least that a message counts in {@link #queuedBytes}. With the default limits, messages of
   * this size make a queue {@linkplain #isBusy busy} by their number and their bytes at once.
   */
  public static final int MIN_FRAME_COST = 2 << 10;

  /** How long a peer may take to close a substream after we have closed it for writing. */
  static final long CLOSE_TIMEOUT_MS = 2_000;

  private static final String SLOW_PEER_WARNING =
      "the send queue to this peer is full, so messages are being dropped, which only event"
          + " streams recover; check the load on that"
          + " peer and its network";

  private static final long FLUSH_POLL_MS = 10;

  private final LinkCodec<M> codec;
  // The sender for each peer. The map is concurrent, because a metrics gauge reads it.
  private final Map<PeerId, MessageStreamSender> links = new ConcurrentHashMap<>();
  private final Set<Substream> openSubstreams = ConcurrentHashMap.newKeySet();
  private final Map<Executor, List<MessageStreamSender>> linksToWake = new HashMap<>();
  private volatile LinkConfig config;
  private volatile boolean stopped;
  private @Nullable Host<M> host;
  private @Nullable MessageStreamReceiver<M> inbound;
  private @Nullable LinkCompression<M> compression;
  private Registration handler = () -> {};
  private Runnable removeGauge = () -> {};

  // The message that was encoded last. Its encoding is reused when the same message is sent to
  // several peers.
  private @Nullable M lastMessage;
  private String lastProtocol = "";
  private @Nullable Frame lastFrame;

  /** The protocol of each peer that is up but has not been sent anything; see {@link #onDemand}. */
  private final Map<PeerId, String> unopened = new HashMap<>();

  private boolean opensOnDemand;

  /** Creates a carrier. Create a new one each time the actor starts or restarts. */
  public LinkCarrier(LinkConfig config, LinkCodec<M> codec) {
    this.config = config;
    this.codec = codec;
  }

  /**
   * Returns a carrier that opens the substream to a peer only for the first message to it. That
   * suits a protocol that uses few of the connected peers.
   */
  public static <M> LinkCarrier<M> onDemand(LinkConfig config, LinkCodec<M> codec) {
    var carrier = new LinkCarrier<>(config, codec);
    carrier.opensOnDemand = true;
    return carrier;
  }

  @Override
  public void start(Host<M> newHost) {
    host = newHost;
    compression = LinkCompression.of(codec, newHost.context());
    inbound =
        new MessageStreamReceiver<>(
            config, codec, compression != null, newHost, this::onInboundOpened);
    ProtocolContext context = newHost.context();
    handler = context.swarm().handle(config.protocols(), inbound);
    removeGauge =
        Metrics.gaugeOfBytes(
            MetricNames.QUEUED,
            Map.of("peer", Metrics.peerTag(context.localPeer()), "module", context.name()),
            () -> links.values().stream().mapToLong(link -> link.queue.bytes()).sum());
  }

  @Override
  public void peerUp(PeerId peer, PeerLink peerLink) {
    if (opensOnDemand) {
      unopened.put(peer, peerLink.protocol());
    } else {
      open(peer, peerLink.protocol());
    }
  }

  private void open(PeerId peer, String protocol) {
    MessageStreamSender link = new MessageStreamSender(this, peer, protocol);
    links.put(peer, link);
    link.start();
  }

  @Override
  public void peerDown(PeerId peer) {
    unopened.remove(peer);
    MessageStreamSender link = links.remove(peer);
    if (link != null) {
      link.close();
    }
    inbound().forget(peer);
  }

  @Override
  public boolean resumes(PeerId peer) {
    MessageStreamSender link = links.get(peer);
    return !stopped && link != null && link.isResumable();
  }

  @Override
  public void connectedAgain(PeerId peer) {
    ifRunning(peer, MessageStreamSender::onConnectionAdded);
  }

  @Override
  public void heard(PeerId peer) {
    ifRunning(peer, MessageStreamSender::onPeerActive);
  }

  private void onInboundOpened(Connection connection) {
    ifRunning(connection.remotePeer(), link -> link.onInboundOpened(connection));
  }

  private void ifRunning(PeerId peer, Consumer<MessageStreamSender> action) {
    MessageStreamSender link = links.get(peer);
    if (!stopped && link != null) {
      action.accept(link);
    }
  }

  @Override
  public void drained(PeerId peer, Runnable then) {
    inbound().whenDrained(peer, () -> host().step(then));
  }

  @Override
  public void send(PeerId to, M message) {
    String protocol = opensOnDemand && !stopped ? unopened.remove(to) : null;
    if (protocol != null) {
      open(to, protocol);
    }
    MessageStreamSender link = links.get(to);
    if (link == null) { // the peer is down, but the state machine has not received PeerDown yet
      onDropped(to, encode(message, config.protocols().getFirst()), Cause.DISCONNECTED);
      return;
    }
    Frame frame = encode(message, link.protocol);
    link.queue.offer(
        frame,
        codec.flowOf(message),
        compression == null ? null : compression.encodingOf(message, frame.framed(), to),
        nowMs());
    Executor eventLoop = link.eventLoop();
    if (eventLoop != null && !link.wakePending) {
      link.wakePending = true;
      linksToWake.computeIfAbsent(eventLoop, key -> new ArrayList<>()).add(link);
    }
  }

  // Messages are compared by identity: a message for several peers is the same instance each time,
  // and equals would be slower.
  @SuppressWarnings("ReferenceEquality")
  private Frame encode(M message, String protocol) {
    if (lastFrame == null || message != lastMessage || !protocol.equals(lastProtocol)) {
      lastFrame = codec.encode(message, protocol);
      lastMessage = message;
      lastProtocol = protocol;
    }
    return lastFrame;
  }

  /** Starts writing to the peers that have new messages, with one task for each event loop. */
  @Override
  public void handOver() {
    if (!linksToWake.isEmpty()) {
      linksToWake.forEach(LinkCarrier::wake);
      linksToWake.clear();
    }
  }

  private static void wake(Executor eventLoop, List<MessageStreamSender> links) {
    Runnable wakeAll =
        () -> {
          for (MessageStreamSender link : links) {
            link.wakePending = false;
            link.wake();
          }
        };
    try {
      eventLoop.execute(wakeAll);
    } catch (RejectedExecutionException shutDown) {
      wakeAll.run();
    }
  }

  /**
   * Raises the size limits for all peers to the byte limits of {@code larger}, without reopening
   * their substreams. Call it after {@link #start}.
   */
  public void resize(LinkConfig larger) {
    config = larger;
    inbound().resize(larger);
    links.values().forEach(link -> link.queue.resize(larger.maxQueueBytes()));
  }

  /** Drops the messages with the given key that are still queued for a peer. */
  public void cancel(PeerId peer, Object key) {
    MessageStreamSender link = links.get(peer);
    if (link != null) {
      link.queue.cancel(key);
    }
  }

  /** Returns the size of the messages with the given key that are still queued for a peer. */
  public long queuedBytes(PeerId peer, Object key) {
    MessageStreamSender link = links.get(peer);
    return link == null ? 0 : link.queue.bytes(key);
  }

  /**
   * Returns whether a peer has made no progress for a second, has lost messages to a full queue
   * within the last second, or is waiting to be reconnected.
   */
  public boolean isSlow(PeerId peer) {
    MessageStreamSender link = links.get(peer);
    return link != null && link.isSlow(nowMs());
  }

  /** Returns whether the queue of a peer is filling up, but draining fast enough to wait for it. */
  public boolean isBusy(PeerId peer) {
    MessageStreamSender link = links.get(peer);
    return link != null && link.pace(nowMs()) == Pace.BUSY;
  }

  /** Returns whether a peer is up, and speaks a protocol without acknowledgements. */
  public boolean sendsNoAcks(PeerId peer) {
    MessageStreamSender link = links.get(peer);
    return link != null && !hasAcks(link.protocol);
  }

  /** Returns whether the latest substream to a peer uses a limited relay circuit. */
  public boolean isLimited(PeerId peer) {
    MessageStreamSender link = links.get(peer);
    return link != null && link.isLimited();
  }

  /** Returns the event loop that writes the messages to a peer, or null. Thread-safe. */
  public @Nullable Executor eventLoopOf(PeerId peer) {
    MessageStreamSender link = links.get(peer);
    return link == null ? null : link.eventLoop();
  }

  /** Returns the round-trip time to a peer in milliseconds, or 0 if it is not known yet. */
  public long roundTripMs(PeerId peer) {
    MessageStreamSender link = links.get(peer);
    return link != null ? link.roundTripMs() : 0;
  }

  /**
   * Returns the acknowledgement timeout, in milliseconds, for a message that is sent to a peer now:
   * the minimum plus two round trips, limited to the larger of the minimum and one second.
   *
   * @return 0 if the peer is down or if its earlier messages have already waited longer than that
   *     timeout, so that waiting is pointless
   */
  public long patienceMs(PeerId peer, long minAckTimeoutMs) {
    MessageStreamSender link = links.get(peer);
    return link == null ? 0 : link.ackTimeoutMs(minAckTimeoutMs, nowMs());
  }

  /**
   * Returns whether a publisher should send more to the given peers now, or apply back-pressure.
   *
   * <p>The result is false while any peer {@linkplain #isBusy is busy}, so that a burst is not
   * lost. If the only peers without room are slow or disconnecting, the result is false only when
   * no other peer has room. Stalled peers are ignored. Unhealthy peers therefore do not hold back
   * healthy ones.
   */
  public boolean hasRoom(Iterable<PeerId> peers) {
    long nowMs = nowMs();
    boolean anyReady = false;
    boolean anySlow = false;
    for (PeerId peer : peers) {
      MessageStreamSender link = links.get(peer);
      switch (link == null ? Pace.SLOW : link.pace(nowMs)) {
        case READY -> anyReady = true;
        case BUSY -> {
          return false;
        }
        case SLOW -> anySlow = true;
        case STUCK -> {}
      }
    }
    return anyReady || !anySlow;
  }

  /**
   * Waits until all messages to responsive peers are written and acknowledged, and then closes the
   * outbound substreams for good. It does not reset them, because a reset could overtake unread
   * data. Finally it waits up to two seconds for the peers to close their side, which most do once
   * they have read everything; js-libp2p does not.
   */
  @Override
  public void flush(Runnable flushed) {
    links.values().forEach(MessageStreamSender::stopDeferring);
    if (links.values().stream().anyMatch(link -> link.isFlushing(nowMs()))) {
      host().stepLater(FLUSH_POLL_MS, () -> flush(flushed));
    } else {
      CompletableFuture<Void> closed = closeSubstreams();
      var unused = closed.thenRun(() -> host().step(flushed));
      host().stepLater(CLOSE_TIMEOUT_MS, () -> closed.complete(null));
    }
  }

  private CompletableFuture<Void> closeSubstreams() {
    stopped = true;
    CompletableFuture<?>[] closed =
        openSubstreams.stream()
            .filter(substream -> !isStuck(substream.connection().remotePeer()))
            .map(substream -> substream.closed().toCompletableFuture())
            .toArray(CompletableFuture[]::new);
    openSubstreams.clear();
    links.values().forEach(MessageStreamSender::finish);
    return CompletableFuture.allOf(closed);
  }

  private boolean isStuck(PeerId peer) {
    MessageStreamSender link = links.get(peer);
    return link == null || link.pace(nowMs()) == Pace.STUCK;
  }

  @Override
  public void stop() {
    links.values().forEach(MessageStreamSender::abandonAcks);
    stopped = true;
    handler.close();
    removeGauge.run();
    if (compression != null) {
      compression.close();
    }
    inbound().stop();
    openSubstreams.forEach(substream -> substream.reset(ErrorCode.NO_ERROR));
    links.values().forEach(link -> link.queue.clear(Cause.DISCONNECTED));
  }

  // The methods below are thread-safe. MessageStreamSender and MessageStreamReceiver call them.

  /** Returns whether substreams of a protocol carry acknowledgements. */
  static boolean hasAcks(String protocol) {
    return protocol.startsWith("/kaiku/");
  }

  /**
   * Registers an outbound substream to be reset when the carrier stops, or now if it has stopped.
   */
  void track(Substream substream) {
    openSubstreams.add(substream);
    if (stopped) {
      substream.reset(ErrorCode.NO_ERROR);
    }
    var unused = substream.closed().thenRun(() -> openSubstreams.remove(substream));
  }

  void report(PeerId peer, List<? extends CarrierEvent> events) {
    if (!events.isEmpty() && !stopped) {
      host().carried(peer, events);
    }
  }

  void onDropped(PeerId peer, Frame frame, Cause cause) {
    ProtocolContext context = host().context();
    context.tools().counters().count("link.lost." + cause.name().toLowerCase(Locale.ROOT));
    if (cause == Cause.OVERFLOW && frame.key() != null) {
      context.tools().log().warn(context.name() + ".slow_peer", peer, () -> SLOW_PEER_WARNING);
    }
    if (frame.confirmed() && frame.key() != null) {
      report(peer, List.of(new CarrierEvent.Lost(frame.key(), cause)));
    }
  }

  boolean isStopped() {
    return stopped;
  }

  LinkConfig config() {
    return config;
  }

  LinkCodec<M> codec() {
    return codec;
  }

  Host<M> host() {
    return Objects.requireNonNull(host, "LinkCarrier.start has not been called");
  }

  MessageStreamReceiver<M> inbound() {
    return Objects.requireNonNull(inbound, "LinkCarrier.start has not been called");
  }

  private long nowMs() {
    return host().context().tools().clock().nowMs();
  }
}
