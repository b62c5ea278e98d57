package io.kaiku.durable.core.sites;

import io.kaiku.durable.core.rpc.DurableMessage.IdleCheck;
import io.kaiku.durable.core.rpc.DurableMessage.IdleReport;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.kernel.id.PeerId;
import java.util.Collection;
import java.util.HashSet;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Sends one request to each supplying keeper in place of the pulls of all parked feeds. It wakes a
 * feed when the keeper has news for it, has forgotten it, or is silent. {@link ParkedSessions}
 * responds.
 */
final class IdleWatch {
  private final SiteHost context;
  private final Collection<Importer> importers;

  /** When the oldest unanswered check was sent to each keeper. */
  private final Map<PeerId, Long> awaitedSinceMs = new TreeMap<>();

  private long checkDueMs = Long.MIN_VALUE;

  IdleWatch(SiteHost context, Collection<Importer> importers) {
    this.context = context;
    this.importers = importers;
  }

  void tick() {
    if (context.nowMs() < checkDueMs) {
      return;
    }
    checkDueMs = context.nowMs() + SiteFeed.IDLE_MS;
    awaitedSinceMs.forEach(
        (keeper, sinceMs) -> {
          // The report can wait behind the records of other topics.
          long heardMs = context.sites.suppliedMs.getOrDefault(keeper, sinceMs);
          if (context.nowMs() - FeedSource.PATIENCE_MS >= Math.max(sinceMs, heardMs)) {
            parkedAt(keeper).forEach(feed -> feed.wake(sinceMs));
          }
        });
    Set<PeerId> keepers =
        parked()
            .map(feed -> Objects.requireNonNull(feed.keeper()))
            .collect(Collectors.toCollection(TreeSet::new));
    awaitedSinceMs.keySet().retainAll(keepers);
    for (PeerId keeper : keepers) {
      awaitedSinceMs.putIfAbsent(keeper, context.nowMs());
      context.send(keeper, Envelope.GROUP, new IdleCheck());
    }
  }

  void onReport(PeerId from, IdleReport report) {
    if (awaitedSinceMs.remove(from) != null) {
      Set<Long> changed = new HashSet<>(report.changed());
      parkedAt(from)
          .filter(feed -> feed.hasNews(report.epoch(), changed))
          .forEach(feed -> feed.wake(Long.MAX_VALUE));
    }
  }

  private Stream<SiteFeed> parkedAt(PeerId keeper) {
    return parked().filter(feed -> keeper.equals(feed.keeper()));
  }

  private Stream<SiteFeed> parked() {
    return importers.stream()
        .flatMap(importer -> importer.feeds.values().stream())
        .filter(SiteFeed::isParked);
  }
}
