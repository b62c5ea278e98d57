package io.kaiku.overlay;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.concurrent.SerialExecutor;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.protocol.Registration;
import io.kaiku.overlay.actor.ReportRouterModule;
import io.kaiku.overlay.core.MemberStatus;
import io.kaiku.overlay.core.MemberStatus.Member;
import io.kaiku.overlay.core.MemberStatus.TraceEvent;
import io.kaiku.overlay.core.OverlayAggregator;
import io.kaiku.overlay.core.OverlayView;
import io.kaiku.overlay.core.ReportRouter;
import io.kaiku.overlay.core.SignedStatus;
import io.kaiku.overlay.core.SiteStatus;
import io.kaiku.swarm.peers.PeerInfo;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.Semaphore;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs both roles of the overlay protocol for one peer: it sends status reports while any peer is
 * watching, and aggregates reports while there is a local watcher. The owner subscribes to {@link
 * PubSub#OVERLAY_TOPIC} and passes its messages to {@link #onMessage}. Thread-safe.
 */
public final class OverlayService {
  /** The maximum size of a message on the overlay topic. */
  public static final int MAX_MESSAGE_BYTES = SignedStatus.MAX_STATUS_BYTES;

  private static final Logger LOG = LoggerFactory.getLogger(OverlayService.class);

  /** The message with which a watcher requests reports. */
  private static final Bytes WATCHING = Bytes.fromHex("00");

  /** The message of a member that stops. All other messages are status reports. */
  private static final Bytes LEAVING = Bytes.fromHex("01");

  private static final long ANNOUNCE_INTERVAL_MS = 10_000;

  /** The limit for the routed reports that await their verification. */
  private static final int MAX_INBOX_BYTES = 4 << 20;

  private static final long VIEW_INTERVAL_MS = 1_000;
  private static final long MIN_REPORT_INTERVAL_MS = 2_000;

  /**
   * The time that each member adds to the report interval, so that all members together send 50
   * messages a second.
   */
  private static final long INTERVAL_PER_MEMBER_MS = 20;

  /**
   * The number of reports that repeat a traced event. One report may be lost, and another may
   * arrive before the publisher's report of that event.
   */
  private static final int TRACE_REPEATS = 3;

  /** The labels under which this peer reports itself. */
  public record LocalLabels(String name, String dataCentre, String agentVersion) {}

  private final PeerHandle peer;
  private final PubSub pubSub;
  private final ReportRouterModule router;
  private final IntSupplier otherMembers;
  private final EventSampler sampler;
  private final RecentOperations operations = new RecentOperations();
  private final LocalStatus localStatus;
  private final Set<Watcher> watchers = new CopyOnWriteArraySet<>();
  private final Queue<SignedStatus> inbox = new ConcurrentLinkedQueue<>();
  private final Semaphore inboxBytes = new Semaphore(MAX_INBOX_BYTES);
  private final SerialExecutor inboxReader =
      SerialExecutor.onVirtualThreads("kaiku-overlay", this::readInbox);

  /** The peerstore's entries for neighbours that do not report. */
  private volatile List<PeerInfo> silentNeighbours = List.of();

  /** The aggregator of the members' reports; null while there is no local watcher. */
  private @Nullable OverlayAggregator aggregator;

  private long announcedMs;
  private long watchedUntilMs;
  private boolean reporting;
  private boolean stopped;

  /**
   * Creates an idle service.
   *
   * @param router must be among the modules of the peer, unless this service stays idle
   * @param site describes how this peer reaches other data centres
   * @param delays returns how long the events of each topic wait for its slowest subscriber
   * @param otherMembers estimates the number of other peers in the network
   */
  public OverlayService(
      PeerHandle peer,
      PubSub pubSub,
      ReportRouterModule router,
      LocalLabels labels,
      Supplier<SiteStatus> site,
      Supplier<Map<String, Long>> delays,
      IntSupplier otherMembers) {
    this.peer = peer;
    this.pubSub = pubSub;
    this.router = router;
    this.otherMembers = otherMembers;
    this.sampler = new EventSampler(peer.id(), peer.tools().clock()::nowMs, pubSub::setTracer);
    this.localStatus = new LocalStatus(peer, pubSub, sampler, labels, site, delays, operations);
    router.setListener(this::onRouterEvent);
  }

  /** Returns where this peer counts the operations that it reports. */
  public RecentOperations operations() {
    return operations;
  }

  /**
   * Returns why a peer may not watch, or null. The reports name the topics and services of all
   * members, so it must be allowed to subscribe to the overlay topic, or to manage everything.
   */
  private @Nullable Denial denialOf(PeerId watcher) {
    Authorizer authorizer = pubSub.authorizer();
    return authorizer.allows(watcher, new Permission(Right.MANAGE, Permission.ALL))
        ? null
        : authorizer.check(watcher, new Permission(Right.SUBSCRIBE, PubSub.OVERLAY_TOPIC));
  }

  /** Returns why this peer may not watch, or null. */
  public @Nullable Denial ownDenial() {
    return denialOf(peer.id());
  }

  /** Passes a new view to the consumer every second, on a virtual thread. */
  public Registration watch(Consumer<OverlayView> consumer) {
    Watcher watcher = new Watcher(consumer);
    watchers.add(watcher);
    synchronized (this) {
      if (aggregator == null) {
        aggregator = new OverlayAggregator(peer.id().toString(), maxReportBytes(), nowMs());
        announcedMs = nowMs() - ANNOUNCE_INTERVAL_MS;
        schedule(0, this::updateView);
      }
    }
    return () -> watchers.remove(watcher);
  }

  /** Passes each traced event of this peer to the listener, in the router's actor. */
  public Registration listen(Consumer<TraceEvent> listener) {
    return sampler.listen(listener);
  }

  /** Handles a message of the overlay topic, whose signature has been verified. */
  public synchronized void onMessage(PeerId author, Bytes message) {
    long nowMs = nowMs();
    if (message.equals(WATCHING)) {
      if (denialOf(author) == null) {
        onWatched(author, nowMs);
      }
    } else if (message.equals(LEAVING)) {
      peer.protocol(router).tell(new ReportRouter.Left(author));
      if (aggregator != null) {
        aggregator.onLeft(author.toString(), nowMs);
      }
    } else {
      onReport(author, message);
    }
  }

  private synchronized void onReport(PeerId author, Bytes status) {
    if (aggregator != null) {
      try {
        Bytes json = StatusCodec.inflate(status);
        aggregator.onReport(StatusCodec.parse(author, json), json.size(), nowMs());
      } catch (MalformedException e) {
        peer.tools().counters().count("overlay.malformed");
      }
    }
  }

  /** Runs in the router's actor, which must neither wait for the lock nor verify reports. */
  private void onRouterEvent(ReportRouter.Event event) {
    switch (event) {
      case ReportRouter.Publish(Bytes status) -> publish(status);
      case ReportRouter.Arrived(SignedStatus status) when watchers.isEmpty() -> {}
      case ReportRouter.Arrived(SignedStatus status) -> {
        if (inboxBytes.tryAcquire(status.size())) {
          inbox.add(status);
          inboxReader.wake();
        } else {
          peer.tools().counters().count("overlay.dropped");
        }
      }
      case ReportRouter.Dropped() -> peer.tools().counters().count("overlay.dropped");
    }
  }

  private void readInbox() {
    for (SignedStatus next = inbox.poll(); next != null; next = inbox.poll()) {
      inboxBytes.release(next.size());
      try {
        onReport(next.verify(), next.status());
      } catch (MalformedException e) {
        peer.tools().counters().count("overlay.malformed");
      }
      inboxReader.afterCallback();
    }
  }

  /** Notifies watchers that this peer is leaving, and stops reporting and watching. */
  public synchronized void stop() {
    if (reporting && !stopped) {
      publish(LEAVING);
    }
    stopped = true;
  }

  /** Returns the budget for all reports. A hostile report can take ten times its size in memory. */
  private static long maxReportBytes() {
    return Math.max(1 << 20, Runtime.getRuntime().maxMemory() / 64);
  }

  private void updateView() {
    OverlayView view;
    synchronized (this) {
      if (aggregator == null || watchers.isEmpty() || stopped) {
        aggregator = null;
        return;
      }
      long nowMs = nowMs();
      if (nowMs - announcedMs >= ANNOUNCE_INTERVAL_MS) {
        announcedMs = nowMs;
        publish(WATCHING);
        onMessage(peer.id(), WATCHING);
      }
      aggregator.onReport(createReport(/* forRemotePeers= */ false), 0, nowMs);
      aggregator.setPeerstoreEntries(silentNeighbours);
      view = aggregator.view(nowMs);
      schedule(VIEW_INTERVAL_MS, this::updateView);
    }
    watchers.forEach(watcher -> watcher.offer(view));
    lookUpSilentNeighbours(view);
  }

  private void lookUpSilentNeighbours(OverlayView view) {
    Set<String> silent =
        view.peers().stream()
            .filter(member -> !member.reports())
            .map(Member::id)
            .collect(Collectors.toSet());
    List<PeerId> neighbours =
        peer.swarm().peers().stream()
            .map(PeerState::peer)
            .filter(id -> silent.contains(id.toString()))
            .toList();
    if (!neighbours.isEmpty()) {
      var unused =
          peer.peerstore()
              .ask(
                  (peerstore, nowMs) ->
                      neighbours.stream()
                          .flatMap(id -> peerstore.info(id, nowMs).stream())
                          .toList())
              .thenAccept(found -> silentNeighbours = found);
    }
  }

  /** Starts or extends reporting. A random first delay spreads the reports of all members. */
  private void onWatched(PeerId watcher, long nowMs) {
    peer.protocol(router).tell(new ReportRouter.Watching(watcher));
    watchedUntilMs = nowMs + ReportRouter.ANNOUNCEMENT_TTL_MS;
    if (!reporting && !stopped) {
      reporting = true;
      operations.setRecording(true, nowMs);
      sampler.start(scaledIntervalMs());
      schedule(peer.tools().random().nextLong(scaledIntervalMs()), this::report);
    }
  }

  private synchronized void report() {
    if (stopped || nowMs() - watchedUntilMs > 0) {
      reporting = false;
      operations.setRecording(false, nowMs());
      sampler.stop();
      return;
    }
    sampler.start(scaledIntervalMs());
    if (!pubSub.state(PubSub.OVERLAY_TOPIC).peers().isEmpty()) {
      Bytes status = StatusCodec.encode(createReport(/* forRemotePeers= */ true));
      if (status.size() <= MAX_MESSAGE_BYTES) {
        var signed = SignedStatus.sign(peer.self().identity(), status);
        peer.protocol(router).tell(new ReportRouter.Send(signed));
      }
    }
    schedule(reportIntervalMs(), this::report);
  }

  private MemberStatus createReport(boolean forRemotePeers) {
    return localStatus.report(
        reportIntervalMs(), TRACE_REPEATS * reportIntervalMs(), forRemotePeers);
  }

  private long reportIntervalMs() {
    return Math.max(MIN_REPORT_INTERVAL_MS, scaledIntervalMs());
  }

  private long scaledIntervalMs() {
    return INTERVAL_PER_MEMBER_MS * (1 + otherMembers.getAsInt());
  }

  /**
   * Publishes without blocking. Failures are ignored, because the next message supersedes this one.
   */
  private void publish(Bytes message) {
    var unused = pubSub.publish(PubSub.OVERLAY_TOPIC, message, -1);
  }

  private void schedule(long delayMs, Runnable task) {
    var unused =
        peer.tools()
            .alarms()
            .in(delayMs, () -> Thread.ofVirtual().name("kaiku-overlay").start(task));
  }

  private long nowMs() {
    return peer.tools().clock().nowMs();
  }

  /** Passes the latest view to one consumer, and skips those that a slow consumer has missed. */
  private static final class Watcher {
    private final Consumer<OverlayView> consumer;
    private final LogThrottle failureLog = new LogThrottle();
    private final SerialExecutor executor =
        SerialExecutor.onVirtualThreads("kaiku-overlay", this::deliver);
    private volatile @Nullable OverlayView latest;

    Watcher(Consumer<OverlayView> consumer) {
      this.consumer = consumer;
    }

    void offer(OverlayView view) {
      latest = view;
      executor.wake();
    }

    private void deliver() {
      OverlayView view = latest;
      if (view != null) {
        try {
          consumer.accept(view);
        } catch (RuntimeException e) {
          long count = failureLog.record(1, System.nanoTime() / 1_000_000);
          if (count > 0) {
            LOG.warn("an overlay watcher threw {} times", count, e);
          }
        }
      }
    }
  }
}
