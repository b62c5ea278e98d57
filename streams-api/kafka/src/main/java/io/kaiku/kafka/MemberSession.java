package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.MemberHost;
import io.kaiku.durable.core.consume.MemberEvent;
import io.kaiku.durable.core.rpc.DurableMessage.Leases;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.kafka.core.PartitionDispatcher;
import io.kaiku.kafka.core.PartitionState;
import io.kaiku.node.metrics.LogThrottle;
import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RetriableException;
import org.jspecify.annotations.Nullable;

/**
 * One Kafka consumer of a member. It reads the assigned partitions into the member's queue, and
 * goes on polling while the handler runs, so that a slow handler does not cost the membership.
 */
final class MemberSession implements ConsumerRebalanceListener, AutoCloseable {
  private static final long CONTROL_INTERVAL_MS = 200;
  private static final long ROLES_INTERVAL_MS = 1_000;
  private static final long BACKOFF_MS = 5_000;

  /**
   * A member with a filter reads only this long after it has read the whole control log. Once a
   * subject has been added for longer, no member therefore skips its events.
   */
  private static final long FILTER_VALID_MS = 9_000;

  /** How long a poll waits. The short one applies while the member also waits for its handler. */
  private static final Duration POLL = Duration.ofMillis(100);

  private static final Duration SHORT_POLL = Duration.ofMillis(10);
  private static final Duration LEAVE_TIMEOUT = Duration.ofSeconds(2);

  private final KafkaMember member;
  private final MemberHost host;
  private final KafkaSubscription subscription;
  private final TopicInfo topic;
  private final Consumer<byte[], byte[]> consumer;
  private final Committer committer;
  private final InterventionReader interventions;
  private final PartitionReader reader;

  /** How long a rebalance waits for running calls. */
  private final long drainMs;

  private final LogThrottle drainLog = new LogThrottle();
  private long generation;
  private @Nullable List<String> subjects;
  private long filterValidUntilMs = Long.MIN_VALUE;

  /** When it reports that the member is ready, unless it has done so. */
  private long readyMs;

  private long controlMs;
  private long takeoverMs;
  private long expiredMs;
  private long releaseMs = Long.MAX_VALUE;

  /** Whether no other member takes events that the handler of this one would skip. */
  private boolean rolesAgree;

  private long rolesMs;
  private boolean isStuck;
  private boolean isClosing;

  MemberSession(KafkaMember member, KafkaSubscription subscription) {
    KafkaClients clients = member.admin.cluster.clients;
    this.member = member;
    this.host = member.host;
    this.subscription = subscription;
    this.topic = subscription.topic();
    this.generation = checkDefinition();
    long sinceChangeMs = System.currentTimeMillis() - subscription.require().subjectsChangedMs();
    this.readyMs =
        member.nowMs() + Math.clamp(Leases.DURATION_MS - sinceChangeMs, 0, Leases.DURATION_MS);
    this.drainMs = Long.parseLong(clients.get("max.poll.interval.ms", "300000")) * 4 / 5;
    Map<String, String> properties = new HashMap<>();
    properties.put("group.id", subscription.group());
    properties.put("client.id", member.name.clientId());
    if (clients.get("group.protocol", "classic").equalsIgnoreCase("classic")) {
      Map.of(
              "partition.assignment.strategy", CooperativeStickyAssignor.class.getName(),
              "session.timeout.ms", "10000",
              "heartbeat.interval.ms", "500")
          .forEach((key, value) -> properties.put(key, clients.get(key, value)));
    }
    long sessionMs = Long.parseLong(clients.get("session.timeout.ms", "10000"));
    this.consumer = clients.consumer(properties);
    this.reader = new PartitionReader(member, subscription, consumer);
    this.committer = new Committer(member, subscription, consumer, reader, sessionMs);
    this.interventions = new InterventionReader(member, subscription);

    committer.setGeneration(generation);
  }

  /** Returns when the member has ended, or has stopped and committed. */
  void run() {
    consumer.subscribe(List.of(topic.kafkaTopic()), this);
    while (!host.hasEnded()) {
      reportReady();
      if (host.isStopping() && attempt(this::stop)) {
        return;
      }
      step();
    }
  }

  /** After a change of the subjects, it waits until no other member can skip their events. */
  private void reportReady() {
    if (readyMs != Long.MAX_VALUE
        && (member.nowMs() >= readyMs
            || member.runner.read(member.dispatcher::partitions).size() == topic.size())) {
      readyMs = Long.MAX_VALUE;
      host.onEvent(new MemberEvent.Ready());
    }
  }

  private void step() {
    if (member.nowMs() >= controlMs) {
      boolean succeeded = attempt(this::followControl);
      controlMs = member.nowMs() + (succeeded ? CONTROL_INTERVAL_MS : BACKOFF_MS);
    }
    if (reader.awaitsTakeover() && !host.isStopping() && member.nowMs() >= takeoverMs) {
      takeoverMs = attempt(this::takeOver) ? 0 : member.nowMs() + BACKOFF_MS;
    }
    if (!host.isStopping()) {
      reader.checkEpochs();
    }
    boolean isAwaited = member.update(dispatcher -> dispatcher.step(expiredMs, member.nowMs()));
    committer.step(isAwaited, false);
    boolean mayRead =
        (member.options.subjects().isEmpty() || member.nowMs() < filterValidUntilMs)
            && (rolesAgree || member.options.role().isEmpty());
    boolean isFlowing = reader.resumeWithRoom(mayRead) && !isAwaited && !host.isStopping();
    var unused = attempt(() -> reader.poll(isFlowing ? POLL : SHORT_POLL));
  }

  /**
   * Runs one step and returns its result. A temporary outage is logged and yields false, so that
   * the other steps still run.
   */
  private boolean attempt(BooleanSupplier part) {
    try {
      return part.getAsBoolean();
    } catch (RetriableException e) {
      member.onOutage(e);
    } catch (DurableFailure e) {
      if (e.isDenied() || e.isRefused() || e.kind() != DurableFailure.Kind.UNAVAILABLE) {
        throw e;
      }
      member.onOutage(e);
    }
    return false;
  }

  private boolean takeOver() {
    subscription.log().catchUp();
    followReset();
    if (checkDefinition() == generation) {
      reader.takeOver();
    }
    return true;
  }

  private boolean followControl() {
    expiredMs = member.admin.requireUnchanged(topic).expiredMs(System.currentTimeMillis());
    long nowMs = member.nowMs();
    boolean renewsFilter =
        !member.options.subjects().isEmpty()
            && nowMs + FILTER_VALID_MS * 2 / 3 > filterValidUntilMs;
    if (renewsFilter) {
      subscription.log().catchUp();
    }
    subscription.log().poll(Duration.ZERO);
    followReset();
    filterValidUntilMs = renewsFilter ? nowMs + FILTER_VALID_MS : filterValidUntilMs;
    followDemand();
    followRoles();
    interventions.step(generation);
    subscription.log().flushInBackground();
    return true;
  }

  /**
   * Adopts the present subjects and returns the generation, or throws if this member cannot work on
   * it.
   */
  private long checkDefinition() {
    String name = subscription.name();
    ControlLog.Definition definition = subscription.log().existing(name).orElse(null);
    if (definition == null) {
      throw DurableFailure.refused(
          DurableFailure.Kind.UNAVAILABLE, "the subscription " + name + " has been deleted");
    }
    List<String> stored = definition.subjects();
    if (!stored.equals(subjects)) {
      String objection = member.options.objectionTo(stored);
      if (objection != null) {
        throw DurableFailure.refused(DurableFailure.Kind.UNAVAILABLE, objection);
      }
      subjects = stored;
      member.runner.update(() -> member.dispatcher.setFilter(member.options.filterOf(stored)));
    }
    return definition.generation();
  }

  /** Starts the partitions anew after a reset, once their calls have ended. */
  private void followReset() {
    long latest = checkDefinition();
    Set<Integer> owned = member.update(PartitionDispatcher::partitions);
    if (latest != generation && drain(owned)) {
      release(owned);
      reader.onAssigned(consumer.assignment());
      generation = latest;
      committer.setGeneration(latest);
    }
  }

  /** Compares the roles of the group's members after each assignment, and once a second. */
  private void followRoles() {
    String own = member.options.role();
    if (own.isEmpty() || member.nowMs() < rolesMs || consumer.assignment().isEmpty()) {
      return;
    }
    String group = subscription.group();
    var described = member.admin.cluster.admin().describeConsumerGroups(List.of(group));
    Optional<String> other =
        Objects.requireNonNull(Cluster.await(described.all()).get(group)).members().stream()
            .map(each -> MemberName.parse(each.clientId()).role())
            .filter(role -> role != null && !role.equals(own))
            .findAny();
    rolesAgree = other.isEmpty();
    rolesMs = member.nowMs() + ROLES_INTERVAL_MS;
    other.ifPresent(role -> host.onEvent(new MemberEvent.RolesDiffer(own, role)));
  }

  /** A member whose stream has long had no demand leaves its partitions to the others. */
  private void followDemand() {
    SubscriptionDetails.Load load = member.load();
    boolean wasStuck = isStuck;
    isStuck = load.stuck() && (wasStuck || load.running() == 0);
    if (isStuck && !wasStuck) {
      host.onEvent(new MemberEvent.Stuck());
      consumer.unsubscribe();
    } else if (wasStuck && !isStuck && !host.isStopping()) {
      consumer.subscribe(List.of(topic.kafkaTopic()), this);
    }
  }

  /** Returns whether the calls have ended, and Kafka has the last positions. */
  private boolean stop() {
    Set<Integer> owned = member.update(PartitionDispatcher::partitions);
    if (!drain(owned)) {
      return false;
    }
    committer.onReleased(release(owned));
    return handOver();
  }

  private boolean drain(Collection<Integer> indexes) {
    if (host.isStopping()) {
      releaseMs = Math.min(releaseMs, member.nowMs() + host.acknowledgementGraceMs());
    }
    if (member.nowMs() >= releaseMs) {
      host.releaseUnacknowledged(
          () -> member.runner.update(() -> member.dispatcher.abandon(member.nowMs())));
    }
    return member.update(dispatcher -> dispatcher.drain(indexes));
  }

  private Map<Integer, PartitionState> release(Collection<Integer> indexes) {
    return member.update(dispatcher -> dispatcher.release(indexes, member.nowMs()));
  }

  private boolean handOver() {
    interventions.recordResolved();
    boolean isCommitted = committer.commitReleased();
    subscription.log().flush();
    return isCommitted;
  }

  @Override
  public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
    rolesAgree = false;
    rolesMs = 0;
    reader.onAssigned(partitions);
  }

  /** Lets the running calls end and commits, so that the next owner repeats nothing. */
  @Override
  public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
    List<Integer> indexes = partitions.stream().map(TopicPartition::partition).toList();
    try {
      if (!isClosing) {
        awaitCalls(indexes);
        committer.onReleased(release(indexes));
        handOver();
      }
    } catch (RetriableException e) {
      member.onOutage(e);
    } finally {
      onPartitionsLost(partitions);
    }
  }

  private void awaitCalls(List<Integer> indexes) {
    long deadlineMs = member.nowMs() + drainMs;
    while (!drain(indexes) && !host.hasEnded()) {
      long nowMs = member.nowMs();
      if (nowMs >= deadlineMs) {
        host.warn(
            drainLog,
            "interrupts calls of its handler to pass their partitions on, so their events are"
                + " repeated; raise max.poll.interval.ms above the time of a call");
        return;
      }
      committer.step(member.update(dispatcher -> dispatcher.step(expiredMs, nowMs)), true);
      member.admin.cluster.pause(SHORT_POLL.toMillis());
    }
  }

  @Override
  public void onPartitionsLost(Collection<TopicPartition> partitions) {
    List<Integer> indexes = partitions.stream().map(TopicPartition::partition).toList();
    release(indexes);
    committer.forget(indexes);
    reader.onRevoked(partitions);
  }

  @Override
  public void close() {
    isClosing = true;
    release(member.update(PartitionDispatcher::partitions));
    interventions.close();
    Cluster.close(consumer, LEAVE_TIMEOUT);
  }
}
