package io.kaiku.streams.overlay;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.RemotePeer;
import io.kaiku.streams.internal.flow.Serial;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicMessage;
import io.kaiku.streams.topic.TopicRules;
import io.kaiku.streams.topic.Topics;
import io.kaiku.swarm.peers.PeerInfo;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArraySet;
import java.util.concurrent.Flow;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Shows the whole overlay to who watches here, and tells those who watch elsewhere of this peer.
 * All members meet in one topic, in which nothing is sent while nobody watches ({@code
 * docs/adr/0005-the-overlay-tells-of-itself.md}). Thread-safe.
 */
public final class OverlayMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(OverlayMonitor.class);

  /** Who watches says so now and then, and is believed for longer. */
  private static final Bytes WATCHING = Bytes.fromHex("00");

  private static final long SAY_MS = 10_000;
  private static final long BELIEVE_MS = 30_000;

  /** A member stops. All other messages are a {@link MemberStatus}. */
  private static final Bytes LEAVING = Bytes.fromHex("01");

  private static final long SHOW_MS = 1_000;

  /** How often a member tells of itself, unless there are many. */
  private static final long REPORT_MS = 2_000;

  /** If each member sends once in so many milliseconds for each that there is, 50 a second come. */
  private static final long SHARE_MS = 20;

  /** In how many reports a traced event is told of: one may be lost, another too early. */
  private static final int REPEATS = 3;

  private static final Buffer INBOX =
      Buffer.of(Overflow.DROP_OLDEST).withEvents(1_024).withBytes(4 << 20).withoutOwn();

  private final PeerHandle peer;
  private final IntSupplier others;
  private final boolean enabled;
  private final EventSampler traffic;
  private final LocalStatus self;
  private final Topic topic;
  private final Set<Watch> watches = new CopyOnWriteArraySet<>();
  private volatile List<PeerInfo> hearsay = List.of();

  /** What is known while somebody watches here. */
  private @Nullable OverlayAggregator picture;

  private long saidMs;
  private long watchedUntilMs;
  private boolean reporting;
  private boolean stopped;

  /**
   * The monitor of a peer, which takes part from now on.
   *
   * @param others how many other members there are, about
   * @param enabled whether it takes part at all
   */
  public OverlayMonitor(
      PeerHandle peer,
      PubSub pubSub,
      Topics topics,
      String name,
      String dataCentre,
      String agentVersion,
      IntSupplier others,
      boolean enabled) {
    this.peer = peer;
    this.others = others;
    this.enabled = enabled;
    this.traffic = new EventSampler(peer.tools().clock());
    this.self =
        new LocalStatus(
            peer, pubSub, traffic, new RemotePeer.Labels(name, dataCentre, agentVersion));
    this.topic =
        topics.get(PubSub.OVERLAY_TOPIC, TopicRules.signed().withMaxBytes(MemberStatus.MAX_BYTES));
    if (enabled) {
      pubSub.setTracer(traffic);
      var unused = topic.subscribe(INBOX, new Inbox());
    }
  }

  /**
   * Shows the overlay, now and then every second, until the registration is closed; on a virtual
   * thread, skipping what is outdated by then. Members that are there appear within some two
   * seconds.
   *
   * @throws KaikuException.Misconfigured if {@code kaiku.streams.overlay} is off
   */
  public Registration watch(Consumer<Overlay> watcher) {
    return watchWithReportTimes((overlay, reportTimes) -> watcher.accept(overlay));
  }

  /**
   * Like {@link #watch}, but also passes the time at which each reporting member read its counters:
   * milliseconds since 1970 by that member's clock, keyed by PeerId. Compute rates from these
   * times. Members report less often than the overlay is shown, so {@link Overlay#atMs} does not
   * tell how old a counter is.
   *
   * @throws KaikuException.Misconfigured if {@code kaiku.streams.overlay} is off
   */
  public Registration watchWithReportTimes(BiConsumer<Overlay, Map<String, Long>> watcher) {
    requireEnabled();
    Watch watch = new Watch(watcher);
    watches.add(watch);
    synchronized (this) {
      if (picture == null) {
        picture = new OverlayAggregator(peer.id().toString(), mostBytes(), nowMs());
        saidMs = nowMs() - SAY_MS;
        later(0, this::show);
      }
    }
    return () -> watches.remove(watch);
  }

  /**
   * Tells of each traced event that this peer publishes or gets, until the registration is closed.
   * Each peer chooses which of its own are traced, about one a second, while somebody listens or
   * watches there.
   *
   * @param listener neither blocks nor throws: all events wait for it
   * @throws KaikuException.Misconfigured if {@code kaiku.streams.overlay} is off
   */
  public Registration listen(Consumer<Sighting> listener) {
    requireEnabled();
    return traffic.listen(listener);
  }

  private void requireEnabled() {
    if (!enabled) {
      throw new KaikuException.Misconfigured(
          "kaiku.streams.overlay",
          "this peer does not take part in what members tell one another of themselves",
          "switch it on");
    }
  }

  /** Says goodbye to those who watch. */
  public synchronized void stop() {
    if (reporting && !stopped) {
      publish(LEAVING);
    }
    stopped = true;
  }

  /** Hostile members may make a status take ten times its bytes. */
  private static long mostBytes() {
    return Math.max(1 << 20, Runtime.getRuntime().maxMemory() / 64);
  }

  private void show() {
    Snapshot snapshot;
    synchronized (this) {
      if (picture == null || watches.isEmpty() || stopped) {
        picture = null;
        return;
      }
      long nowMs = nowMs();
      if (nowMs - saidMs >= SAY_MS) {
        saidMs = nowMs;
        publish(WATCHING);
        watched(nowMs);
      }
      picture.heard(status(), 0, nowMs);
      picture.heardOf(hearsay);
      snapshot = new Snapshot(picture.at(nowMs), picture.reportTimes());
      later(SHOW_MS, this::show);
    }
    watches.forEach(watch -> watch.show(snapshot));
    askAbout(snapshot.overlay());
  }

  /** Asks the peerstore for neighbours that do not tell of themselves. */
  private void askAbout(Overlay overlay) {
    Set<String> silent =
        overlay.peers().stream()
            .filter(member -> !member.reports())
            .map(Overlay.Member::id)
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
              .thenAccept(found -> hearsay = found);
    }
  }

  /** Somebody watches, here or elsewhere. */
  private void watched(long nowMs) {
    watchedUntilMs = nowMs + BELIEVE_MS;
    if (!reporting && !stopped) {
      reporting = true;
      traffic.trace(shareMs());
      later(peer.tools().random().nextLong(shareMs()), this::report);
    }
  }

  private synchronized void report() {
    if (stopped || nowMs() - watchedUntilMs > 0) {
      reporting = false;
      traffic.rest();
      return;
    }
    traffic.trace(shareMs());
    if (!topic.peers().peers().isEmpty()) {
      publish(status().encode());
    }
    later(pauseMs(), this::report);
  }

  private MemberStatus status() {
    return self.now(pauseMs(), REPEATS * pauseMs());
  }

  private long pauseMs() {
    return Math.max(REPORT_MS, shareMs());
  }

  private long shareMs() {
    return SHARE_MS * (1 + others.getAsInt());
  }

  private synchronized void heard(PeerId author, Bytes message) {
    long nowMs = nowMs();
    if (message.equals(WATCHING)) {
      watched(nowMs);
    } else if (picture != null && message.equals(LEAVING)) {
      picture.left(author.toString(), nowMs);
    } else if (picture != null) {
      try {
        Bytes json = MemberStatus.inflate(message);
        picture.heard(MemberStatus.read(author, json), json.size(), nowMs);
      } catch (MalformedException malformed) {
        peer.tools().counters().count("overlay.malformed");
      }
    }
  }

  /** The next one says the same, so it does not matter if this one fails. */
  private void publish(Bytes message) {
    var unused = topic.publishInTurn(message).handle((handed, failure) -> handed);
  }

  private void later(long delayMs, Runnable task) {
    var unused =
        peer.tools()
            .alarms()
            .in(delayMs, () -> Thread.ofVirtual().name("kaiku-overlay").start(task));
  }

  private long nowMs() {
    return peer.tools().clock().nowMs();
  }

  /** Takes what other members send. */
  private final class Inbox implements Flow.Subscriber<Received> {
    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      subscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Received received) {
      if (received instanceof TopicMessage message) {
        message.author().ifPresent(author -> heard(author, message.data()));
      }
    }

    @Override
    public void onError(Throwable cause) {}

    @Override
    public void onComplete() {}
  }

  private record Snapshot(Overlay overlay, Map<String, Long> reportTimes) {}

  /** Shows the newest overlay to one who watches, however long that takes. */
  private static final class Watch {
    private final BiConsumer<Overlay, Map<String, Long>> watcher;
    private final LogThrottle complaints = new LogThrottle();
    private final Serial serial = Serial.onVirtualThreads("kaiku-overlay", this::tell);
    private volatile @Nullable Snapshot newest;

    Watch(BiConsumer<Overlay, Map<String, Long>> watcher) {
      this.watcher = watcher;
    }

    void show(Snapshot snapshot) {
      newest = snapshot;
      serial.wake();
    }

    private void tell() {
      Snapshot snapshot = newest;
      if (snapshot != null) {
        try {
          watcher.accept(snapshot.overlay(), snapshot.reportTimes());
        } catch (RuntimeException e) {
          long count = complaints.record(1, System.nanoTime() / 1_000_000);
          if (count > 0) {
            LOG.warn("somebody who watches the overlay threw, {} times", count, e);
          }
        }
      }
    }
  }
}
