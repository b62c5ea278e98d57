package io.kaiku.streams.overlay;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.access.Denial;
import io.kaiku.overlay.OverlayService;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.Overflow;
import io.kaiku.streams.topic.Received;
import io.kaiku.streams.topic.Topic;
import io.kaiku.streams.topic.TopicManager;
import io.kaiku.streams.topic.TopicMessage;
import io.kaiku.streams.topic.TopicRules;
import java.util.Map;
import java.util.concurrent.Flow;
import java.util.function.BiConsumer;
import java.util.function.Consumer;

/**
 * Shows the whole network from one peer: its members, their connections and topics, and how well
 * events are delivered. There is no central collector. While any peer is watching, members send it
 * status reports; otherwise monitoring causes no traffic.
 *
 * <pre>{@code
 * Registration watching =
 *     peer.overlay().watch(overlay -> System.out.println(overlay.peers().size() + " peers"));
 * }</pre>
 *
 * <p>Under a policy, a peer can watch if it may subscribe to {@code kaiku.overlay} or manage all
 * topics. With {@code kaiku.streams.overlay = off}, a peer neither reports nor watches. This class
 * is thread-safe.
 */
public final class OverlayMonitor {
  private static final Buffer INBOX =
      Buffer.of(Overflow.DROP_OLDEST).withEvents(1_024).withBytes(4 << 20).withoutOwn();

  private final OverlayService service;
  private volatile boolean enabled;

  /** Internal: creates the monitor of a peer. Applications call {@code Peer.overlay()}. */
  public OverlayMonitor(OverlayService service, TopicManager topics, StreamsConfig config) {
    this.service = service;
    this.enabled = config.overlay();
    Topic topic =
        topics.get(
            PubSub.OVERLAY_TOPIC,
            TopicRules.signed().withMaxBytes(OverlayService.MAX_MESSAGE_BYTES));
    if (enabled) {
      var unused = topic.subscribe(INBOX, new Inbox());
    }
  }

  /**
   * Returns whether this peer takes part, which {@code kaiku.streams.overlay} and {@link #stop}
   * decide.
   */
  public boolean isEnabled() {
    return enabled;
  }

  /**
   * Passes a snapshot of the network to the watcher now and then every second, until the
   * registration is closed. Other members appear within about two seconds.
   *
   * <p>The watcher runs on a virtual thread and may block; it then skips outdated snapshots. Its
   * exceptions are logged.
   *
   * @throws KaikuException.Misconfigured if {@code kaiku.streams.overlay} is off
   */
  public Registration watch(Consumer<Overlay> watcher) {
    return watchWithReportTimes((overlay, reportTimes) -> watcher.accept(overlay));
  }

  /**
   * Like {@link #watch}, but also passes the time at which each reporting member read its counters:
   * milliseconds since the epoch by that member's clock, keyed by peer ID. Compute rates from these
   * times. Members report less often than snapshots are taken, so {@link Overlay#atMs} is not the
   * age of a counter.
   *
   * @throws KaikuException.Misconfigured if {@code kaiku.streams.overlay} is off
   */
  public Registration watchWithReportTimes(BiConsumer<Overlay, Map<String, Long>> watcher) {
    requireWatchable();
    return service.watch(view -> watcher.accept(Overlay.of(view), view.reportTimes()))::close;
  }

  /**
   * Like {@link #watch}, but also passes the members' gaps and repairs, and the keys, subjects and
   * headers of the traced events.
   *
   * @throws KaikuException.Misconfigured if {@code kaiku.streams.overlay} is off
   */
  public Registration watchWithDetails(BiConsumer<Overlay, OverlayDetails> watcher) {
    requireWatchable();
    return service.watch(view -> watcher.accept(Overlay.of(view), new OverlayDetails(view)))::close;
  }

  /**
   * Notifies a listener of each traced event that this peer publishes or receives, until the
   * registration is closed. A peer with a listener traces about one of its own events per second.
   *
   * @param listener runs in the router, so it must not block or throw
   * @throws KaikuException.Misconfigured if {@code kaiku.streams.overlay} is off
   */
  public Registration listen(Consumer<Sighting> listener) {
    requireEnabled();
    return service.listen(
            trace ->
                listener.accept(
                    new Sighting(
                        trace.event(),
                        trace.topic(),
                        trace.publisher(),
                        trace.via(),
                        trace.atMs())))
        ::close;
  }

  /**
   * Notifies watchers that this peer is leaving, and stops reporting and watching for good.
   * Stopping the peer calls this method, so applications need not.
   */
  public synchronized void stop() {
    enabled = false;
    service.stop();
  }

  private void requireWatchable() {
    requireEnabled();
    Denial denial = service.ownDenial();
    if (denial != null && !denial.isTemporary()) {
      throw new KaikuException.Misconfigured(
          "overlay", "this peer may not watch the network", denial.text());
    }
  }

  private void requireEnabled() {
    if (!enabled) {
      throw new KaikuException.Misconfigured(
          "kaiku.streams.overlay", "overlay monitoring is disabled on this peer", "enable it");
    }
  }

  /** Passes the messages of other members to the service. */
  private final class Inbox implements Flow.Subscriber<Received> {
    @Override
    public void onSubscribe(Flow.Subscription subscription) {
      subscription.request(Long.MAX_VALUE);
    }

    @Override
    public void onNext(Received received) {
      if (received instanceof TopicMessage message) {
        message.author().ifPresent(author -> service.onMessage(author, message.data()));
      }
    }

    @Override
    public void onError(Throwable cause) {}

    @Override
    public void onComplete() {}
  }
}
