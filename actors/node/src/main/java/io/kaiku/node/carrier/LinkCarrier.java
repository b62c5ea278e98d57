package io.kaiku.node.carrier;

import io.kaiku.kernel.addr.AddressScope;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.Varint;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.End;
import io.kaiku.kernel.net.Substream;
import io.kaiku.node.carrier.LinkCodec.Frame;
import io.kaiku.node.carrier.LinkQueue.Pace;
import io.kaiku.node.metrics.Counters;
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
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Carries messages over one long-lived substream per peer and direction, as gossipsub does
 * (pubsub/README.md: "the protocol uses two unidirectional substreams").
 *
 * <p>Out: a bounded queue per peer, from which the connection takes when it can write; a slow peer
 * loses its least important and oldest messages, and slows nobody else. In: messages are handed to
 * the machine under credit. A substream that breaks is reopened with exponential back-off for as
 * long as the peer is connected.
 *
 * <p>A link moves from a relayed connection to a direct one: the old substream is ended and read
 * before the new one begins, so order is kept. When a connection to another host is lost, messages
 * that a Kaiku peer has not acknowledged are retransmitted on the next one (docs/receipts.md).
 *
 * @param <M> the machine's messages
 */
public final class LinkCarrier<M> implements Carrier<M> {

  /** Classes of messages; see {@link Frame#priority}. */
  public static final int PRIORITIES = 4;

  /** The empty message, which asks for a receipt of everything before it. */
  static final Bytes QUESTION = Varint.delimited(Bytes.EMPTY);

  private static final long FLUSH_POLL_MS = 10;
  private static final long DEFAULT_MIN_ACK_TIMEOUT_MS = 200;

  /** How long peers may take to read the last of what was written, in milliseconds. */
  private static final long READ_MS = 2_000;

  /** A quarter of what relays let through a circuit, so that most of it is confirmed in time. */
  private static final int LIMITED_WINDOW = 32 << 10;

  private volatile LinkConfig config;
  private final LinkCodec<M> codec;
  private final Map<PeerId, OutboundLink> links = new ConcurrentHashMap<>(); // metrics read it, too
  private final Set<Substream> opened = ConcurrentHashMap.newKeySet();
  private final Map<Executor, List<OutboundLink>> due = new HashMap<>();
  private volatile boolean stopped;

  @SuppressWarnings("NullAway.Init") // start comes first
  private Host<M> host;

  @SuppressWarnings("NullAway.Init") // start comes first
  private InboundLinks<M> inbound;

  @SuppressWarnings("NullAway.Init") // start comes first
  private Registration registration;

  private Runnable gauge = () -> {};

  private @Nullable M encodedMessage;
  private String encodedProtocol = "";
  private @Nullable Frame encoded;

  /** Creates a carrier for one incarnation of an actor. */
  public LinkCarrier(LinkConfig config, LinkCodec<M> codec) {
    this.config = config;
    this.codec = codec;
  }

  /** Whether peers confirm what they take on substreams of this protocol: ours do on our own. */
  static boolean confirms(String protocol) {
    return protocol.startsWith("/kaiku/");
  }

  @Override
  public void start(Host<M> newHost) {
    host = newHost;
    inbound = new InboundLinks<>(config, codec, newHost, this::inboundOpened);
    ProtocolContext context = newHost.context();
    registration = context.swarm().handle(config.protocols(), inbound);
    gauge =
        Metrics.gaugeOfBytes(
            MetricNames.QUEUED,
            Map.of("peer", Metrics.peerTag(context.localPeer()), "module", context.name()),
            () -> links.values().stream().mapToLong(link -> link.queue.bytes()).sum());
  }

  @Override
  public void peerUp(PeerId peer, PeerLink way) {
    LinkQueue queue =
        new LinkQueue(
            config.maxQueueBytes(), config.maxQueueFrames(), (what, why) -> lost(peer, what, why));
    OutboundLink link = new OutboundLink(peer, way.protocol(), queue);
    links.put(peer, link);
    open(link);
  }

  @Override
  public void peerDown(PeerId peer) {
    OutboundLink link = links.remove(peer);
    if (link != null) {
      link.close();
      link.queue.clear(Cause.DISCONNECTED);
      abandon(link);
    }
    inbound.forget(peer);
  }

  @Override
  public boolean resumes(PeerId peer) {
    OutboundLink link = links.get(peer);
    return !stopped && link != null && link.window > 0;
  }

  @Override
  public void connectedAgain(PeerId peer) {
    OutboundLink link = links.get(peer);
    if (link != null && link.resuming) {
      signOfLife(peer);
    } else if (link != null) {
      moveIfDirect(link);
    }
  }

  @Override
  public void drained(PeerId peer, Runnable then) {
    inbound.whenRead(peer, () -> host.step(then));
  }

  @Override
  public void heard(PeerId peer) {
    signOfLife(peer);
  }

  @Override
  public void send(PeerId to, M message) {
    OutboundLink link = links.get(to);
    if (link == null) { // it is going, and the machine has still to hear of it
      lost(to, encode(message, config.protocols().getFirst()), Cause.DISCONNECTED);
      return;
    }
    link.queue.offer(encode(message, link.protocol), nowMs());
    Executor loop = link.loop();
    if (loop != null && !link.due) {
      link.due = true;
      due.computeIfAbsent(loop, first -> new ArrayList<>()).add(link);
    }
  }

  /** One task for each event loop, however many of its links have something to write. */
  @Override
  public void handOver() {
    if (!due.isEmpty()) {
      due.forEach(LinkCarrier::wake);
      due.clear();
    }
  }

  private static void wake(Executor loop, List<OutboundLink> links) {
    Runnable all =
        () -> {
          for (OutboundLink link : links) {
            link.due = false;
            link.wake();
          }
        };
    try {
      loop.execute(all);
    } catch (RejectedExecutionException closed) {
      all.run();
    }
  }

  /**
   * Raises the size limits of all links to the byte limits of {@code larger}, without reopening
   * their substreams. Call it in the actor, after {@link #start}.
   */
  public void resize(LinkConfig larger) {
    config = larger;
    inbound.resize(larger);
    links.values().forEach(link -> link.queue.resize(larger.maxQueueBytes()));
  }

  /** Drops what waits for a peer under a key. */
  public void cancel(PeerId peer, Object key) {
    OutboundLink link = links.get(peer);
    if (link != null) {
      link.queue.cancel(key);
    }
  }

  /** Whether a peer has stood still for a second, or its queue overflows. */
  public boolean isSlow(PeerId peer) {
    OutboundLink link = links.get(peer);
    return link != null && link.isSlow(nowMs());
  }

  /** Whether a peer is full, and will have room in a moment. */
  public boolean isBusy(PeerId peer) {
    OutboundLink link = links.get(peer);
    return link != null && link.pace(nowMs()) == Pace.BUSY;
  }

  /** The round trip to a peer; 0 while it is being measured. */
  public long roundTripMs(PeerId peer) {
    OutboundLink link = links.get(peer);
    return link != null ? link.roundTripMs() : 0;
  }

  /**
   * How long the receipt of what is sent to a peer now may take; see {@link
   * OutboundLink#patienceMs}.
   */
  public long patienceMs(PeerId peer) {
    return patienceMs(peer, DEFAULT_MIN_ACK_TIMEOUT_MS);
  }

  /** Like {@link #patienceMs(PeerId)}, with the given minimum acknowledgement timeout. */
  public long patienceMs(PeerId peer, long minAckTimeoutMs) {
    OutboundLink link = links.get(peer);
    return link == null ? 0 : link.patienceMs(minAckTimeoutMs, nowMs());
  }

  /**
   * Whether more may be sent to all of these peers. A peer that is full for a moment is waited for,
   * so that a burst is not lost; one that is slow, or going, or takes nothing is not, unless there
   * is no other that takes anything: so it slows nobody else down.
   */
  public boolean hasRoom(Iterable<PeerId> peers) {
    long nowMs = nowMs();
    boolean room = false;
    boolean slow = false;
    for (PeerId peer : peers) {
      OutboundLink link = links.get(peer);
      switch (link == null ? Pace.SLOW : link.pace(nowMs)) {
        case READY -> room = true;
        case BUSY -> {
          return false;
        }
        case SLOW -> slow = true;
        case STUCK -> {}
      }
    }
    return room || !slow;
  }

  /**
   * Waits until everything is written and confirmed, then ends every substream without a reset,
   * which could overtake what the peer has not read yet, and waits until the peer has ended it too:
   * most do when they have read all, js-libp2p does not.
   */
  @Override
  public void flush(Runnable flushed) {
    if (links.values().stream().anyMatch(link -> link.isBusy(nowMs()))) {
      host.stepLater(FLUSH_POLL_MS, () -> flush(flushed));
    } else {
      CompletableFuture<Void> read = finish();
      var unused = read.thenRun(() -> host.step(flushed));
      host.stepLater(READ_MS, () -> read.complete(null));
    }
  }

  private CompletableFuture<Void> finish() {
    stopped = true;
    CompletableFuture<?>[] read =
        opened.stream()
            .filter(substream -> !isStuck(substream.connection().remotePeer()))
            .map(substream -> substream.closed().toCompletableFuture())
            .toArray(CompletableFuture[]::new);
    opened.clear();
    links.values().forEach(OutboundLink::finish);
    return CompletableFuture.allOf(read);
  }

  private boolean isStuck(PeerId peer) {
    OutboundLink link = links.get(peer);
    return link == null || link.pace(nowMs()) == Pace.STUCK;
  }

  @Override
  public void stop() {
    links.values().forEach(this::abandon);
    stopped = true;
    registration.close();
    gauge.run();
    inbound.stop();
    opened.forEach(substream -> substream.reset(ErrorCode.NO_ERROR));
    links.values().forEach(link -> link.queue.clear(Cause.DISCONNECTED));
  }

  @SuppressWarnings(
      "ReferenceEquality") // the same instance is what fan-out sends; comparing content would cost
  // more
  private Frame encode(M message, String protocol) {
    if (encoded == null || message != encodedMessage || !protocol.equals(encodedProtocol)) {
      encoded = codec.encode(message, protocol);
      encodedMessage = message;
      encodedProtocol = protocol;
    }
    return encoded;
  }

  private void open(OutboundLink link) {
    int attempt = link.begin();
    var unused =
        host.context()
            .swarm()
            .openConnected(link.peer, config.protocols())
            .whenComplete((substream, cause) -> answered(link, attempt, substream, cause));
  }

  /** On any thread: a substream that arrives too late must not stay open unnoticed. */
  private void answered(
      OutboundLink link, int attempt, @Nullable Substream substream, @Nullable Throwable cause) {
    if (substream == null) {
      host.step(() -> failed(link, attempt, cause));
      return;
    }
    opened.add(substream);
    if (stopped) {
      substream.reset(ErrorCode.NO_ERROR);
    }
    substream
        .closed()
        .thenAccept(
            end -> {
              opened.remove(substream);
              Runnable dismissal = inbound.dismissal(link.peer);
              host.step(() -> ended(link, attempt, substream.connection(), end, dismissal));
            });
    host.step(() -> use(link, attempt, substream));
  }

  private void use(OutboundLink link, int attempt, Substream substream) {
    if (stopped || !isCurrent(link, attempt)) {
      substream.reset(ErrorCode.NO_ERROR);
      return;
    }
    counters().count("link.opened");
    link.dismissalOnReopen.run();
    link.dismissalOnReopen = () -> {};
    Connection way = substream.connection();
    // A loopback connection is lost only with its process, so there is nothing to resume.
    boolean keeps =
        confirms(substream.protocol()) && way.remoteAddress().scope() != AddressScope.LOOPBACK;
    link.window = !keeps ? 0 : way.limited() ? LIMITED_WINDOW : config.maxQueueBytes() / 2;
    if (confirms(substream.protocol())) {
      AckTracker receipts = new AckTracker();
      link.receipts = receipts;
      substream.inbound().subscribe(new ChunkSubscriber(bytes -> answered(link, receipts, bytes)));
    } else {
      substream.inbound().subscribe(ChunkSubscriber.none(substream));
    }
    host.mended(link.peer);
    if (link.resuming) {
      link.resuming = false;
      link.queue.again(List.of(), nowMs());
      host.rerouted(link.peer);
    }
    link.opened(substream, codec.preamble(substream.protocol()), () -> next(link), nowMs());
    moveIfDirect(link);
  }

  /** js-libp2p does not end a substream that it has read. */
  private void moveIfDirect(OutboundLink link) {
    if (link.isRelayed()
        && !link.moving
        && preferred(link).filter(way -> !way.relayed()).isPresent()) {
      link.moving = true;
      link.finish();
      host.stepLater(
          READ_MS,
          () -> {
            if (link.moving) {
              link.reset();
            }
          });
    }
  }

  /** The machine hears nothing of it. What is too large for two circuits in a row is given up. */
  private void resume(OutboundLink link) {
    counters().count(link.moving ? "link.moved" : "link.resumed");
    AckTracker receipts = link.receipts;
    List<Frame> unconfirmed = new ArrayList<>(receipts == null ? List.of() : receipts.kept());
    if (link.suspect != null && unconfirmed.remove(link.suspect)) {
      lost(link.peer, link.suspect, Cause.OVERFLOW);
    }
    link.suspect =
        unconfirmed.stream()
            .filter(what -> what.framed().size() > link.window)
            .findFirst()
            .orElse(null);
    link.receipts = null;
    link.moving = false;
    link.resuming = true;
    link.queue.again(unconfirmed, nowMs());
    open(link);
  }

  private Optional<Connection> preferred(OutboundLink link) {
    return host.context().swarm().peer(link.peer).map(state -> state.connections().getFirst());
  }

  private void failed(OutboundLink link, int attempt, @Nullable Throwable cause) {
    if (stopped || !isCurrent(link, attempt)) {
      return;
    }
    if (link.resuming && preferred(link).isEmpty()) {
      link.park();
      return;
    }
    counters().count("link.open_failed");
    host.context().tools().log().note("link.open_failed", link.peer, () -> String.valueOf(cause));
    retry(link);
  }

  private void ended(
      OutboundLink link, int attempt, Connection connection, End end, Runnable dismissal) {
    if (stopped || !isCurrent(link, attempt)) {
      return;
    }
    link.ended(nowMs());
    boolean supplanted = end.code().equals(ErrorCode.SUPPLANTED);
    boolean resumable = link.window > 0 && (end.by() == End.By.NETWORK || supplanted);
    if (!link.moving && !resumable) {
      broken(link, end, dismissal);
    } else if (!link.moving && end.by() == End.By.PEER) {
      resumeIfClosed(link, attempt, connection, end);
    } else {
      resume(link);
    }
  }

  /**
   * A peer sends SUPPLANTED both when it closes a redundant connection and when it resets only the
   * substream, in favour of another process with our key. A ping tells the two apart; {@link
   * Connection#isClosed} does not, because the socket closes later than the substream.
   */
  private void resumeIfClosed(OutboundLink link, int attempt, Connection connection, End end) {
    var unused =
        connection
            .ping()
            .whenComplete(
                (roundTrip, failure) ->
                    host.step(() -> pinged(link, attempt, end, failure == null)));
  }

  private void pinged(OutboundLink link, int attempt, End end, boolean answered) {
    if (stopped || !isCurrent(link, attempt)) {
      return;
    }
    if (answered) {
      broken(link, end, inbound.dismissal(link.peer));
    } else {
      resume(link);
    }
  }

  /**
   * Perhaps the peer is going altogether, which is about to be seen. If it is not, the machine
   * forgets what the peer has said when the next attempt begins, so the peer has to say it again:
   * it does when the substream on which it said it ends.
   */
  private void broken(OutboundLink link, End end, Runnable dismissal) {
    counters().count("link.broken");
    if (link.duplicates.substreamEnded(end, nowMs())) {
      warnOfDuplicate(
          host.context().localPeer(),
          "another process is using the key of this peer and is also connected to " + link.peer);
    }
    abandon(link);
    link.dismissal = dismissal;
    retry(link);
  }

  private void retry(OutboundLink link) {
    int attempt = link.begin();
    boolean wasUnreachable = link.isUnreachable();
    long delayMs = link.failed();
    if (link.isUnreachable()) {
      if (!wasUnreachable) {
        counters().count("link.given_up");
      }
      if (link.dismissal == null) {
        link.dismissalOnReopen = inbound.dismissal(link.peer);
        down(link);
      } else {
        reportDown(link);
      }
    }
    host.stepLater(
        delayMs,
        () -> {
          if (!stopped && isCurrent(link, attempt)) {
            reportDown(link);
            open(link);
          }
        });
  }

  /** Delivers the pending PeerDown of a broken link, and makes the peer send its state again. */
  private void reportDown(OutboundLink link) {
    Runnable dismissal = link.dismissal;
    if (dismissal != null) {
      link.dismissal = null;
      dismissal.run();
      down(link);
    }
  }

  private void down(OutboundLink link) {
    link.queue.clear(Cause.DISCONNECTED);
    host.broken(link.peer);
  }

  /**
   * Runs before the first message of an inbound substream. A pending PeerDown must precede that
   * message, because the peer sends its state only once per substream.
   */
  private void inboundOpened(Connection connection) {
    OutboundLink link = links.get(connection.remotePeer());
    if (!stopped && link != null) {
      link.duplicates
          .substreamOpened(connection, nowMs())
          .ifPresent(other -> warnOfDuplicate(connection, other));
      reportDown(link);
      signOfLife(link.peer);
    }
  }

  private void warnOfDuplicate(Connection one, Connection other) {
    warnOfDuplicate(
        one.remotePeer(),
        "two processes are using the same key, at "
            + one.remoteAddress()
            + " and "
            + other.remoteAddress());
  }

  private void warnOfDuplicate(PeerId peer, String evidence) {
    counters().count("link.duplicate_key");
    String text =
        "duplicate PeerId "
            + peer
            + ": "
            + evidence
            + ". Events are lost while both run; give each process its own key file and data"
            + " directory";
    host.context().tools().log().warn("link.duplicate_key", peer, () -> text);
  }

  private boolean isCurrent(OutboundLink link, int attempt) {
    return links.get(link.peer) == link && link.isCurrent(attempt);
  }

  /** The peer has opened a substream to us, so it may take one from us again. */
  private void signOfLife(PeerId peer) {
    OutboundLink link = links.get(peer);
    if (!stopped && link != null && link.revives()) {
      open(link);
    }
  }

  /** Called by the thread that writes, when it can write. */
  private @Nullable Bytes next(OutboundLink link) {
    link.taking = true;
    try {
      long nowMs = nowMs();
      AckTracker receipts = link.receipts;
      if (receipts != null && receipts.asks(false, nowMs)) {
        return QUESTION;
      }
      int window = link.window;
      boolean full = window > 0 && receipts != null && receipts.keptBytes() >= window;
      Frame what = full || link.moving ? null : link.queue.poll(nowMs);
      if (what == null) {
        return receipts != null && receipts.asks(true, nowMs) ? QUESTION : null;
      }
      if (what.confirmed() && what.key() != null) {
        if (receipts == null) {
          tell(link.peer, List.of(new CarrierEvent.Written(what.key())));
        } else {
          receipts.wrote(what.key());
        }
      } else if (receipts != null && what.key() != null) {
        receipts.wrote();
      }
      if (window > 0 && receipts != null) {
        receipts.keep(what);
      }
      return what.framed();
    } finally {
      link.taking = false;
    }
  }

  /** What was written on a substream that has ended is not confirmed any more. */
  private void abandon(OutboundLink link) {
    AckTracker receipts = link.receipts;
    link.receipts = null;
    if (receipts != null) {
      tell(link.peer, receipts.abandon().stream().map(CarrierEvent.Written::new).toList());
    }
  }

  private void tell(PeerId peer, List<? extends CarrierEvent> events) {
    if (!events.isEmpty() && !stopped) {
      host.carried(peer, events);
    }
  }

  /** The peer answers each of our questions with a byte. */
  private void answered(OutboundLink link, AckTracker receipts, Bytes bytes) {
    List<Object> taken = receipts.answered(bytes.size(), nowMs());
    tell(link.peer, taken.stream().map(CarrierEvent.Received::new).toList());
    if (link.window > 0) {
      link.wake();
    }
  }

  private void lost(PeerId peer, Frame what, Cause why) {
    counters().count("link.lost." + why.name().toLowerCase(Locale.ROOT));
    if (why == Cause.OVERFLOW && what.key() != null) {
      host.context()
          .tools()
          .log()
          .warn(
              host.context().name() + ".slow_peer",
              peer,
              () ->
                  "it takes what it is sent too slowly, so it misses events: see what keeps it or"
                      + " its network busy");
    }
    if (what.confirmed() && what.key() != null) {
      tell(peer, List.of(new CarrierEvent.Lost(what.key(), why)));
    }
  }

  private Counters counters() {
    return host.context().tools().counters();
  }

  private long nowMs() {
    return host.context().tools().clock().nowMs();
  }
}
