package io.kaiku.kafka;

import io.kaiku.durable.core.manage.KafkaReport;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.FailedEvent;
import io.kaiku.durable.core.rpc.KeeperStatus;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.durable.proto.Wire;
import io.kaiku.kafka.core.PartitionState;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.ConsumerGroupDescription;
import org.apache.kafka.clients.admin.ListConsumerGroupOffsetsSpec;
import org.apache.kafka.clients.admin.MemberDescription;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.errors.GroupAuthorizationException;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.TopicAuthorizationException;

/** Collects the status of a topic on Kafka and of its subscriptions. It blocks. */
final class StatusReader {
  private final TopicAdmin admin;
  private final TopicInfo topic;
  private final List<Long> starts;
  private final List<Long> ends;
  private final RecordFetcher fetcher;

  /** The timestamps that have been read, because subscriptions often wait at the same offset. */
  private final Map<Map.Entry<TopicPartition, Long>, Long> times = new HashMap<>();

  private final Set<String> denied = new HashSet<>();

  StatusReader(TopicAdmin admin, TopicInfo topic, RecordFetcher fetcher) {
    this.admin = admin;
    this.topic = topic;
    this.fetcher = fetcher;
    this.starts = offsets(OffsetSpec.earliest());
    this.ends = offsets(OffsetSpec.latest());
  }

  /** A partition without a leader counts as empty, so that the status can name that problem. */
  private List<Long> offsets(OffsetSpec spec) {
    List<TopicPartition> online = topic.partitions().stream().filter(this::isOnline).toList();
    Iterator<Long> found = admin.offsets(online, spec).iterator();
    return topic.partitions().stream().map(each -> isOnline(each) ? found.next() : 0L).toList();
  }

  private boolean isOnline(TopicPartition partition) {
    Node leader = topic.description().partitions().get(partition.partition()).leader();
    return leader != null && !leader.isEmpty();
  }

  KafkaReport report(ControlLog log) {
    long events = 0;
    long underReplicated = 0;
    int refusing = 0;
    for (TopicPartitionInfo partition : topic.description().partitions()) {
      int index = partition.partition();
      long held = ends.get(index) - starts.get(index);
      events += held;
      underReplicated += partition.isr().size() < partition.replicas().size() ? held : 0;
      if (!isOnline(topic.address(index)) || partition.isr().size() < topic.minCopies()) {
        refusing++;
      }
    }
    var status =
        new KeeperStatus(
            0,
            null,
            Wire.Report.newBuilder()
                .setUpToDate(true)
                .setHealth(health(log))
                .setStreams(topic.size())
                .setHeld(events)
                .setOldestMs(firstEventMs())
                .setUnderReplicated(underReplicated)
                .addAllSubscriptions(subscriptions(log))
                .setLastOffset(topic.size() == 1 ? ends.getFirst() : 0)
                .build());
    return new KafkaReport(
        topic.kafkaTopic(),
        Cluster.await(admin.cluster.admin().describeCluster().clusterId()),
        topic.spec(),
        status,
        refusing == 0
            ? null
            : refusing + " of its " + topic.size() + " partitions have too few brokers in sync",
        Set.copyOf(denied));
  }

  /** Counts the dead letters that are not marked as resolved, if this client may describe them. */
  private Wire.Health health(ControlLog log) {
    var health = Wire.Health.newBuilder();
    try {
      if (topic.name().equals(admin.name)) {
        admin
            .find(DeadLetterRecord.topicFor(admin.name))
            .map(letters -> new StatusReader(admin, letters, fetcher).unresolved(log))
            .ifPresent(health::setOpenLetters);
      }
    } catch (TopicAuthorizationException e) {
      // The number stays unknown.
    }
    return health.build();
  }

  /** Returns how many records of this topic of dead letters no subscription has resolved. */
  private long unresolved(ControlLog log) {
    long resolved =
        log.names().stream()
            .flatMap(name -> log.marks(ControlLog.Kind.RESOLVED, name).values().stream())
            .filter(this::holds)
            .count();
    return IntStream.range(0, topic.size()).mapToLong(i -> ends.get(i) - starts.get(i)).sum()
        - resolved;
  }

  private boolean holds(ControlLog.Mark mark) {
    int index = mark.partition();
    return index < topic.size()
        && mark.offset() >= starts.get(index)
        && mark.offset() < ends.get(index);
  }

  private List<Wire.SubscriptionReport> subscriptions(ControlLog log) {
    List<KafkaSubscription> all =
        log.names().stream()
            .limit(KeeperStatus.MAX_SUBSCRIPTIONS)
            .map(name -> new KafkaSubscription(admin, log, topic, name))
            .toList();
    if (all.isEmpty()) {
      return List.of();
    }
    Map<String, ListConsumerGroupOffsetsSpec> groups = new HashMap<>();
    all.forEach(each -> groups.put(each.group(), new ListConsumerGroupOffsetsSpec()));
    var commits = admin.cluster.admin().listConsumerGroupOffsets(groups);
    var descriptions = admin.cluster.admin().describeConsumerGroups(groups.keySet());
    List<Wire.SubscriptionReport> statuses = new ArrayList<>();
    for (KafkaSubscription each : all) {
      try {
        statuses.add(
            statusOf(
                each,
                Cluster.await(commits.partitionsToOffsetAndMetadata(each.group())),
                membersOf(
                    Objects.requireNonNull(descriptions.describedGroups().get(each.group())))));
      } catch (GroupAuthorizationException e) {
        denied.add(each.name());
        statuses.add(
            Wire.SubscriptionReport.newBuilder()
                .setName(each.name())
                .setStreams(topic.size())
                .build());
      }
    }
    return statuses;
  }

  private static Collection<MemberDescription> membersOf(Future<ConsumerGroupDescription> group) {
    try {
      return Cluster.await(group).members();
    } catch (GroupIdNotFoundException e) {
      return List.of();
    }
  }

  private Wire.SubscriptionReport statusOf(
      KafkaSubscription subscription,
      Map<TopicPartition, OffsetAndMetadata> commits,
      Collection<MemberDescription> group) {
    List<CommitMetadata> positions =
        topic.partitions().stream()
            .map(each -> subscription.positionIn(each.partition(), commits.get(each)))
            .toList();
    List<Wire.MemberReport> members = new ArrayList<>();
    Map<Integer, Long> owners = new HashMap<>();
    for (MemberDescription member : group) {
      List<Integer> owned =
          member.assignment().topicPartitions().stream()
              .filter(each -> each.topic().equals(topic.kafkaTopic()))
              .map(TopicPartition::partition)
              .filter(index -> index < topic.size())
              .toList();
      MemberName name = MemberName.parse(member.clientId());
      owned.forEach(index -> owners.put(index, name.id()));
      SubscriptionDetails.Load load =
          owned.isEmpty()
              ? SubscriptionDetails.Load.UNKNOWN
              : positions.get(owned.getFirst()).load();
      members.add(SubscriptionDetails.member(name.id(), name.peer(), owned.size(), load));
    }
    long lag = 0;
    long progressMs = 0;
    List<Long> next = new ArrayList<>();
    List<Wire.BlockedReport> blocked = new ArrayList<>();
    for (int index = 0; index < topic.size(); index++) {
      PartitionState state = positions.get(index).state();
      long owner = owners.getOrDefault(index, 0L);
      next.add(Math.max(state.handled(), starts.get(index)));
      lag += Math.max(0, ends.get(index) - next.getLast() - positions.get(index).finished());
      progressMs = Math.max(progressMs, state.progressMs());
      state.failures().stream()
          .filter(FailedEvent::hasFailed)
          .forEach(failure -> blocked.add(SubscriptionDetails.blocked(failure, owner)));
    }
    blocked.sort(Comparator.comparingLong(each -> each.getFailure().getSinceMs()));
    long oldestMs = lag == 0 ? 0 : oldestMs(next);
    long clockMs = System.currentTimeMillis();
    long waitingMs = oldestMs == 0 ? 0 : clockMs - Math.max(oldestMs, progressMs);
    var details =
        Wire.SubscriptionDetails.newBuilder()
            .setStalled(SubscriptionDetails.isStalled(members, blocked, waitingMs, clockMs))
            .setBlockedTotal(blocked.size())
            .setRetries(subscription.pendingRetries().size())
            .addAllMembers(members)
            .addAllBlocked(blocked.stream().limit(SubscriptionDetails.MAX_ROWS).toList());
    return Wire.SubscriptionReport.newBuilder()
        .setName(subscription.name())
        .setMembers(members.size())
        .setLag(lag)
        .setOldestMs(oldestMs)
        .setStreams(topic.size())
        .setDetails(details)
        .build();
  }

  /** Returns 0 for dead letters that this client may only write, as a consumer may. */
  private long firstEventMs() {
    try {
      return oldestMs(starts);
    } catch (TopicAuthorizationException e) {
      if (topic.name().equals(admin.name)) {
        throw e;
      }
      return 0;
    }
  }

  /** Returns the earliest timestamp of the records from an offset of each partition, or 0. */
  private long oldestMs(List<Long> offsets) {
    Map<TopicPartition, Long> wanted = new HashMap<>();
    for (int index = 0; index < topic.size(); index++) {
      if (offsets.get(index) < ends.get(index)) {
        wanted.put(topic.address(index), offsets.get(index));
      }
    }
    Map<TopicPartition, Long> unknown = new HashMap<>(wanted);
    unknown.entrySet().removeIf(times::containsKey);
    fetcher
        .first(unknown, ConsumerRecord::timestamp)
        .forEach(
            (partition, timeMs) ->
                times.put(Map.entry(partition, offsets.get(partition.partition())), timeMs));
    return wanted.entrySet().stream()
        .map(times::get)
        .filter(Objects::nonNull)
        .mapToLong(timeMs -> Math.max(0, timeMs))
        .min()
        .orElse(0);
  }
}
