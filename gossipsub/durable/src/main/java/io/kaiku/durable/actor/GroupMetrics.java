package io.kaiku.durable.actor;

import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.Leadership;
import io.kaiku.durable.core.rpc.Limit;
import io.kaiku.durable.core.rpc.Roster;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.MetricNames;
import io.kaiku.node.metrics.Metrics;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/** Exports the state of a keeper's catalogue and group. Thread-safe. */
final class GroupMetrics {
  private final PeerId self;
  private final String peerTag;
  private final boolean isExported;
  private final Map<Series, Consumer<Map<String, Double>>> gauges = new HashMap<>();
  private long losses;
  private long term;

  private record Series(String name, Map<String, String> tags) {}

  GroupMetrics(PeerId self) {
    this.self = self;
    this.peerTag = Metrics.peerTag(self);
    this.isExported = Metrics.isEnabled();
  }

  synchronized void onLoss() {
    losses++;
  }

  /** Corrects the gauges that a keeper cannot update while it hangs. */
  synchronized void onHang() {
    if (isExported) {
      set(MetricNames.KEEPER_HALTED, Map.of(), 1);
      set(MetricNames.KEEPER_GROUP_IS_LEADER, Map.of(), 0);
    }
  }

  synchronized void update(GroupStatus status, boolean isHalted) {
    if (!isExported) {
      return;
    }
    Leadership leader = status.leader();
    Roster roster = status.roster();
    Set<PeerId> members = roster == null ? Set.of() : roster.members().keySet();
    List<GroupStatus.Member> present =
        status.members().stream()
            .filter(member -> members.contains(member.peer()) && member.problem().isEmpty())
            .toList();
    GroupStatus.Member own = status.members().getFirst();
    term = leader == null ? term : leader.term();
    Map<String, String> tags = Map.of();
    set(MetricNames.KEEPER_LOSSES, tags, losses);
    set(MetricNames.KEEPER_HALTED, tags, isHalted ? 1 : 0);
    set(MetricNames.KEEPER_GROUP_HAS_LEADER, tags, leader != null ? 1 : 0);
    set(
        MetricNames.KEEPER_GROUP_IS_LEADER,
        tags,
        leader != null && leader.peer().equals(self) ? 1 : 0);
    set(MetricNames.KEEPER_GROUP_TERM, tags, term);
    set(MetricNames.KEEPER_GROUP_MEMBERS, tags, members.size());
    set(MetricNames.KEEPER_GROUP_PRESENT, tags, present.size());
    set(
        MetricNames.KEEPER_GROUP_PLANNED,
        tags,
        roster == null ? 0 : roster.plan().keepers().size());
    set(
        MetricNames.KEEPER_GROUP_LAG,
        tags,
        present.stream()
            .mapToLong(member -> member.mark().index() - own.mark().index())
            .reduce(0, Math::max));
    set(MetricNames.KEEPER_GROUP_LAGGING_TOPICS, tags, own.laggingTopics());
    for (Limit.Usage usage : status.usage()) {
      Map<String, String> limit =
          Map.of("limit", "durable." + usage.limit().name().toLowerCase(Locale.ROOT));
      set(MetricNames.LIMITS_HELD, limit, usage.used());
      set(MetricNames.LIMITS_MAX, limit, usage.max());
    }
  }

  private void set(String name, Map<String, String> tags, long number) {
    gauges
        .computeIfAbsent(new Series(name, tags), series -> Metrics.gauges(name, tags, "peer"))
        .accept(Map.of(peerTag, (double) number));
  }

  synchronized void close() {
    gauges.values().forEach(gauge -> gauge.accept(Map.of()));
  }
}
