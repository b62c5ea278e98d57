package io.kaiku.overlay.core;

import static io.kaiku.overlay.core.RouterMessage.MAX_DISTANCE;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.TokenBucket;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.overlay.core.RouterMessage.RoutedReport;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The state machine that carries status reports to the watchers over existing connections, by
 * distance-vector routing as in RIP (RFC 2453).
 *
 * <p>A watcher announces itself on the overlay topic. While that announcement is valid, each member
 * sends its neighbours its distance from the watcher, and passes each report to a random neighbour
 * that is nearer. A report therefore costs a few hops instead of a delivery to every member.
 *
 * <p>A member publishes its report on the topic instead if some watcher has no route.
 */
public final class ReportRouter
    implements Machine<
        ReportRouter.Command, RouterMessage, ReportRouter.Timer, ReportRouter.Event> {
  /** The protocol ID. */
  public static final String PROTOCOL = "/kaiku/overlay/1.0.0";

  /** How long the announcement of a watcher is valid. */
  public static final long ANNOUNCEMENT_TTL_MS = 30_000;

  /** How long a report waits for the route to a watcher that has just announced itself. */
  private static final long ROUTE_WAIT_MS = 1_000;

  /** The delay before changed distances are sent, which bounds the rate of such messages. */
  private static final long ADVERTISE_DELAY_MS = 50;

  private static final long TICK_MS = 500;

  /** The length of a link that reports should avoid: a relay limits it, or a message has failed. */
  private static final int POOR_LINK_LENGTH = 4;

  /** The limit for the reports in the queues of all neighbours. */
  private static final int MAX_QUEUED_BYTES = 4 << 20;

  /**
   * The rate limit on the reports from one neighbour, each of which a watcher has to verify. All
   * members together send each watcher 50 a second.
   */
  static final int REPORT_BURST = 1_024;

  private static final double REPORTS_PER_SECOND = 500;

  /** An input from the local peer. */
  public sealed interface Command {}

  /** Reports a verified announcement of a watcher, which may be the local peer. */
  public record Watching(PeerId watcher) implements Command {}

  /** Reports that a peer has announced that it stops. */
  public record Left(PeerId peer) implements Command {}

  /** Sends the local peer's status to all remote watchers. */
  public record Send(SignedStatus status) implements Command {}

  /** An output for the local peer. */
  public sealed interface Event {}

  /** Passes on an unverified status for the local watcher. */
  public record Arrived(SignedStatus status) implements Event {}

  /** Requests that the local peer's encoded status be published on the overlay topic. */
  public record Publish(Bytes status) implements Event {}

  /** Reports that a status was dropped, for lack of a route or because of a limit. */
  public record Dropped() implements Event {}

  /** The timers, which run only while there is a watcher. */
  public enum Timer {
    TICK,
    ADVERTISE
  }

  private static final class Watcher {
    final long firstAnnouncedMs;
    long announcedMs;

    /**
     * Whether there has been a route since the last announcement. If it is lost, so is the watcher.
     */
    boolean wasRouted;

    Watcher(long nowMs) {
      this.firstAnnouncedMs = nowMs;
    }
  }

  private static final class Neighbour {
    final PeerId id;
    final boolean limited;
    final List<RoutedReport> queue = new ArrayList<>(0);
    final TokenBucket reports = new TokenBucket(REPORT_BURST, REPORTS_PER_SECOND, 0);
    Map<PeerId, Integer> distances = Collections.emptyMap();
    int queuedBytes;

    /** Whether it has yet to be sent the current distances. */
    boolean outdated;

    /** Whether a message to it is in flight. */
    boolean busy;

    /** Whether a message to it has failed, and it has shown no sign of life since. */
    boolean failing;

    Neighbour(PeerId id, boolean limited) {
      this.id = id;
      this.limited = limited;
    }

    int distanceTo(PeerId watcher) {
      int length = limited || failing ? POOR_LINK_LENGTH : 1;
      return Math.min(MAX_DISTANCE, distances.getOrDefault(watcher, MAX_DISTANCE) + length);
    }
  }

  private record InFlight(Neighbour to, List<RoutedReport> reports) {}

  private final PeerId self;
  private final RandomGenerator random;
  private final Map<PeerId, Watcher> watchers = new LinkedHashMap<>();
  private final Map<PeerId, Neighbour> neighbours = new LinkedHashMap<>();
  private final Map<Long, InFlight> inFlight = new HashMap<>();

  /** The distances in the messages that this peer sends. */
  private Map<PeerId, Integer> advertised = Collections.emptyMap();

  /** The local status that waits for a route. */
  private @Nullable SignedStatus unsent;

  /** When a watcher last found no room among the others, if that was recently. */
  private @Nullable Long overflowedMs;

  private long lastRequest;
  private boolean ticking;
  private boolean advertising;
  private long nowMs;
  private Outbox<RouterMessage, Timer, Event> out = new Outbox<>();

  /** Creates the router of a peer that knows no watchers. */
  public ReportRouter(PeerId self, RandomGenerator random) {
    this.self = self;
    this.random = random;
  }

  @Override
  public void handle(
      In<Command, RouterMessage, Timer> in, long now, Outbox<RouterMessage, Timer, Event> outbox) {
    nowMs = now;
    out = outbox;
    switch (in) {
      case In.Do(Watching(PeerId watcher)) -> onAnnouncement(watcher);
      case In.Do(Left(PeerId peer)) -> watchers.remove(peer);
      case In.Do(Send(SignedStatus status)) -> unsent = status;
      case In.PeerUp(var peer, var link) -> {
        var neighbour = new Neighbour(peer, link.limited());
        neighbour.outdated = !advertised.isEmpty();
        neighbours.put(peer, neighbour);
      }
      case In.PeerDown(var peer) -> reroute(neighbours.remove(peer), List.of());
      case In.Asked(var from, long id, var message) -> {
        onMessage(from, message);
        out.reply(id, RouterMessage.ACK);
      }
      case In.Answered(long id, var ack) -> onCompleted(id, true);
      case In.Failed(long id, var reason) -> onCompleted(id, false);
      case In.Fired(Timer timer) -> onTimer(timer);
      default -> throw in.unexpected();
    }
    Map<PeerId, Integer> distances = distances();
    watchers.forEach((id, watcher) -> watcher.wasRouted |= distances.containsKey(id));
    sendOwnStatus();
    neighbours.values().forEach(this::flush);
    if (!advertising && !distances.equals(advertised)) {
      advertising = true;
      out.after(ADVERTISE_DELAY_MS, Timer.ADVERTISE);
    }
    if (!ticking && (!watchers.isEmpty() || overflowedMs != null)) {
      ticking = true;
      out.after(TICK_MS, Timer.TICK);
    }
  }

  private void onAnnouncement(PeerId id) {
    if (!watchers.containsKey(id) && watchers.size() == RouterMessage.MAX_WATCHERS) {
      overflowedMs = nowMs;
      return;
    }
    Watcher watcher = watchers.computeIfAbsent(id, unused -> new Watcher(nowMs));
    watcher.announcedMs = nowMs;
    watcher.wasRouted = false;
    // The repetition restores the routes of a neighbour that has missed a message or has restarted.
    neighbours.values().forEach(neighbour -> neighbour.outdated |= advertised.containsKey(id));
  }

  private void onTimer(Timer timer) {
    switch (timer) {
      case TICK -> {
        ticking = false;
        watchers.values().removeIf(watcher -> nowMs - watcher.announcedMs > ANNOUNCEMENT_TTL_MS);
        if (overflowedMs != null && nowMs - overflowedMs > ANNOUNCEMENT_TTL_MS) {
          overflowedMs = null;
        }
      }
      case ADVERTISE -> {
        advertising = false;
        advertised = distances();
        neighbours.values().forEach(neighbour -> neighbour.outdated = true);
      }
    }
  }

  private void onMessage(PeerId from, RouterMessage message) {
    Neighbour sender = neighbours.get(from);
    if (sender == null) {
      return;
    }
    sender.distances = message.distances();
    sender.failing = false;
    for (RoutedReport report : message.reports()) {
      if (!sender.reports.take(nowMs)) {
        out.emit(new Dropped());
      } else if (report.watcher().equals(self)) {
        out.emit(new Arrived(report.status()));
      } else {
        route(new RoutedReport(report.watcher(), report.hops() + 1, report.status()));
      }
    }
  }

  private void onCompleted(long id, boolean delivered) {
    InFlight request = inFlight.remove(id);
    if (request != null) {
      request.to.busy = false;
      request.to.failing = !delivered;
      if (!delivered) {
        reroute(request.to, request.reports);
      }
    }
  }

  /** Routes the reports of a neighbour that has failed or disconnected again. */
  private void reroute(@Nullable Neighbour failed, List<RoutedReport> undelivered) {
    if (failed != null) {
      List<RoutedReport> reports = new ArrayList<>(undelivered);
      reports.addAll(failed.queue);
      failed.queue.clear();
      failed.queuedBytes = 0;
      // The attempt counts as a hop, so that neighbours that keep failing cannot hold a report.
      reports.forEach(
          report -> route(new RoutedReport(report.watcher(), report.hops() + 1, report.status())));
    }
  }

  private void sendOwnStatus() {
    SignedStatus status = unsent;
    if (status == null) {
      return;
    }
    List<Watcher> unrouted = watchers.values().stream().filter(each -> !each.wasRouted).toList();
    if (!unrouted.isEmpty()
        && unrouted.stream().allMatch(each -> nowMs - each.firstAnnouncedMs < ROUTE_WAIT_MS)
        && overflowedMs == null) {
      return;
    }
    unsent = null;
    if (!unrouted.isEmpty() || overflowedMs != null) {
      out.emit(new Publish(status.status()));
    } else {
      watchers.keySet().stream()
          .filter(watcher -> !watcher.equals(self))
          .forEach(watcher -> route(new RoutedReport(watcher, 0, status)));
    }
  }

  private void route(RoutedReport report) {
    Neighbour next = report.hops() < MAX_DISTANCE ? nextHop(report.watcher()) : null;
    int size = report.status().size();
    if (next == null
        || next.queue.size() == RouterMessage.MAX_REPORTS
        || next.queuedBytes + size > RouterMessage.MAX_REPORT_BYTES
        || queuedBytes() + size > MAX_QUEUED_BYTES) {
      out.emit(new Dropped());
    } else {
      next.queue.add(report);
      next.queuedBytes += size;
    }
  }

  private int queuedBytes() {
    return neighbours.values().stream().mapToInt(neighbour -> neighbour.queuedBytes).sum();
  }

  /** Returns a random one of the neighbours that are nearest to a watcher, or null. */
  private @Nullable Neighbour nextHop(PeerId watcher) {
    int distance = distanceTo(watcher);
    if (distance == MAX_DISTANCE || !watchers.containsKey(watcher)) {
      return null;
    }
    List<Neighbour> nearest =
        neighbours.values().stream().filter(each -> each.distanceTo(watcher) == distance).toList();
    return nearest.get(random.nextInt(nearest.size()));
  }

  private int distanceTo(PeerId watcher) {
    return watcher.equals(self)
        ? 0
        : neighbours.values().stream()
            .mapToInt(neighbour -> neighbour.distanceTo(watcher))
            .min()
            .orElse(MAX_DISTANCE);
  }

  private Map<PeerId, Integer> distances() {
    Map<PeerId, Integer> distances = new LinkedHashMap<>();
    watchers.keySet().forEach(watcher -> distances.put(watcher, distanceTo(watcher)));
    distances.values().removeIf(distance -> distance == MAX_DISTANCE);
    return distances;
  }

  /** Sends a neighbour its queued reports and the distances, one message at a time. */
  private void flush(Neighbour to) {
    if (!to.busy && (!to.queue.isEmpty() || to.outdated)) {
      List<RoutedReport> reports = List.copyOf(to.queue);
      to.queue.clear();
      to.queuedBytes = 0;
      to.outdated = false;
      to.busy = true;
      inFlight.put(++lastRequest, new InFlight(to, reports));
      out.ask(to.id, lastRequest, new RouterMessage(advertised, reports));
    }
  }
}
