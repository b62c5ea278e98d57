package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.rpc.OriginEnd;
import io.kaiku.durable.core.rpc.OriginVector;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Decides where the records of a replicated topic come from when their own site does not send them:
 * which site forwards them, or that they are given up.
 */
final class FeedRouting {
  /** How long an origin may make no progress before another site is asked for it. */
  private static final long FORWARD_MS = 2_000;

  /**
   * How long nothing is given up after a site has begun or ceased to answer, while any is silent.
   * That one may only be changing its leader, or be slower to return from the same outage.
   */
  private static final long GRACE_MS = 30_000;

  private final Map<String, SiteFeed> feeds;
  private final Progress progress;

  /** The origins of which a live site has more than this one. */
  private final Map<Long, Lacking> lacking = new HashMap<>();

  /** What this site has, including the imports that are on their way through its log. */
  interface Progress {
    boolean has(OriginEnd end);

    long lastOf(long origin);
  }

  private record Lacking(long last, long sinceMs) {}

  FeedRouting(Map<String, SiteFeed> feeds, Progress progress) {
    this.feeds = feeds;
    this.progress = progress;
  }

  /**
   * Adds and removes forwarding sites. Normally there are none, and one copy of a record enters the
   * site.
   */
  void tick(long nowMs) {
    Map<Long, OriginEnd> offered = new TreeMap<>();
    for (SiteFeed feed : feeds.values()) {
      if (feed.isLive()) {
        feed.held().ends().stream()
            .filter(end -> !progress.has(end))
            .forEach(end -> offered.put(end.origin(), end));
        feed.forwarded.removeIf(origin -> !needsForwarding(feed, origin));
      }
    }
    lacking.keySet().retainAll(offered.keySet());
    for (OriginEnd end : offered.values()) {
      long last = progress.lastOf(end.origin());
      Lacking known = lacking.get(end.origin());
      if (known == null || known.last != last) {
        lacking.put(end.origin(), new Lacking(last, nowMs));
      } else if (nowMs - known.sinceMs >= FORWARD_MS && !comesDirectly(end, last)) {
        lacking.remove(end.origin());
        addForwarder(end, last);
      }
    }
  }

  private boolean comesDirectly(OriginEnd end, long last) {
    SiteFeed direct = feeds.get(end.site());
    return direct != null && direct.mayContinue(end.origin(), last) && direct.isDelivering();
  }

  private boolean needsForwarding(SiteFeed forwarder, long origin) {
    OriginEnd end = forwarder.held().endOf(origin);
    if (end == null) {
      return false;
    }
    SiteFeed direct = feeds.get(end.site());
    return direct == null
        || !direct.isLive()
        || !direct.isDelivering()
        || direct.held().lastOf(origin) < end.last()
        || direct.queue.goneUpTo(origin) > progress.lastOf(origin);
  }

  /**
   * Asks one more site for an origin. If another already forwards it, only a site whose feed waits
   * for it is asked, because two forwarding sites can otherwise wait for each other.
   */
  private void addForwarder(OriginEnd end, long last) {
    long origin = end.origin();
    List<SiteFeed> holders =
        feeds.values().stream()
            .filter(feed -> !feed.site.equals(end.site()) && feed.mayContinue(origin, last))
            .toList();
    boolean hasForwarder =
        holders.stream().anyMatch(feed -> feed.forwarded.contains(origin) && !feed.queue.isAtGap());
    Predicate<SiteFeed> waits =
        feed -> {
          FeedQueue.Item head = feed.queue.head();
          return head != null && head.record() == null && head.end().origin() == origin;
        };
    holders.stream()
        .filter(feed -> !feed.forwarded.contains(origin) && (!hasForwarder || waits.test(feed)))
        .filter(feed -> feed.forwarded.size() < OriginVector.MAX_ORIGINS)
        .max(
            Comparator.comparing(waits::test).thenComparingLong(feed -> feed.held().lastOf(origin)))
        .ifPresent(
            feed -> {
              feed.forwarded.add(origin);
              feed.restart(); // Its session may have passed over those records.
            });
  }

  /**
   * Returns events to give up, or null while a site may still send them. If each site that has some
   * has them only behind a gap of its own, one of those gaps must be taken to reach them.
   */
  FeedQueue.@Nullable Item nextGap(long nowMs) {
    if (!feeds.values().stream().allMatch(SiteFeed::isLive)
        && feeds.values().stream().anyMatch(feed -> nowMs - feed.changedMs() < GRACE_MS)) {
      return null;
    }
    List<FeedQueue.Item> gaps =
        feeds.values().stream()
            .flatMap(feed -> feed.queue.leadingGaps())
            .filter(gap -> !progress.has(gap.end()))
            .sorted(Comparator.comparingLong(gap -> gap.end().last()))
            .toList();
    boolean isDeadlock = !gaps.isEmpty();
    for (FeedQueue.Item gap : gaps) {
      long origin = gap.end().origin();
      List<SiteFeed> holders =
          feeds.values().stream()
              .filter(feed -> feed.mayContinue(origin, progress.lastOf(origin)))
              .toList();
      if (holders.isEmpty()) {
        return gap;
      }
      isDeadlock &= holders.stream().allMatch(feed -> feed.queue.isAtGap());
    }
    return isDeadlock ? gaps.getFirst() : null;
  }
}
