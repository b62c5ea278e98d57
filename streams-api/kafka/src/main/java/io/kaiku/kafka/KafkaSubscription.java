package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kafka.core.PartitionState;
import io.kaiku.kernel.error.Causes;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.GroupAuthorizationException;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.UnknownMemberIdException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** One named subscription of a topic on Kafka, as a copy of the control log shows it. */
record KafkaSubscription(TopicAdmin admin, ControlLog log, TopicInfo topic, String name) {

  private static final Logger LOG = LoggerFactory.getLogger(KafkaSubscription.class);

  String group() {
    return admin.groupOf(topic.name(), name);
  }

  /**
   * Creates the subscription unless it exists. The start offsets are read before the last existence
   * check, so that the later of two concurrent creations cannot skip the events published since the
   * earlier one.
   */
  private ControlLog.Definition open(List<String> subjects, StartPoint start) {
    if (log.existing(name).isEmpty()) {
      List<Position> offsets = admin.positionsOf(topic, start);
      log.catchUp();
      ControlLog.Definition earlier = log.definition(name);
      if (earlier == null || earlier.deleted()) {
        define(earlier == null ? 1 : earlier.generation() + 1, subjects, offsets, false);
      }
    }
    return require();
  }

  /** Opens the subscription, and throws if it lacks some of the subjects. */
  void create(List<String> subjects, StartPoint start) {
    String objection = Definition.objectionToCreating(subjects, open(subjects, start).subjects());
    if (objection != null) {
      throw DurableFailure.refused(DurableFailure.Kind.UNAVAILABLE, objection);
    }
  }

  /** Opens the subscription, and adds the subjects if they extend its own. */
  ControlLog.Definition join(List<String> subjects, StartPoint start) {
    if (Definition.isExtension(subjects, open(subjects, start).subjects())) {
      setSubjects(subjects);
    }
    return require();
  }

  void removeSubjects(List<String> removed) {
    List<String> present = requireAccess().subjects();
    try {
      setSubjects(Definition.without(present, removed));
    } catch (IllegalArgumentException e) {
      throw Causes.attach(
          DurableFailure.refused(DurableFailure.Kind.UNAVAILABLE, String.valueOf(e.getMessage())),
          e);
    }
  }

  private void setSubjects(List<String> subjects) {
    ControlLog.Definition present = require();
    log.put(
        name,
        new ControlLog.Definition(
            present.generation(),
            present.topicId(),
            subjects,
            present.start(),
            false,
            System.currentTimeMillis()));
    log.flush();
  }

  void reset(StartPoint start) {
    ControlLog.Definition earlier = requireAccess();
    List<Position> offsets = admin.positionsOf(topic, start);
    long generation = successorOf(earlier);
    define(generation, earlier.subjects(), offsets, false);
    Map<TopicPartition, OffsetAndMetadata> commits = new HashMap<>();
    for (int index = 0; index < offsets.size(); index++) {
      commits.put(
          topic.address(index),
          metadataAt(generation, offsets.get(index), 0).encode(CommitMetadata.MAX_CHARS));
    }
    try {
      Cluster.await(admin.cluster.admin().alterConsumerGroupOffsets(group(), commits).all());
    } catch (UnknownMemberIdException e) {
      // The group has members, which commit the new offsets themselves.
    } catch (AuthorizationException e) {
      onGroupUnchanged("reset", "Read on that group and its topic");
    }
  }

  void delete() {
    long generation = successorOf(requireAccess());
    for (ControlLog.Kind kind : ControlLog.Kind.values()) {
      log.marks(kind, name).keySet().forEach(id -> log.remove(kind, name, id));
    }
    define(generation, List.of(), List.of(), true);
    try {
      Cluster.await(admin.cluster.admin().deleteConsumerGroups(List.of(group())).all());
    } catch (GroupNotEmptyException | GroupIdNotFoundException e) {
      // Remaining members stop by themselves, and the commits of an old generation are ignored.
    } catch (AuthorizationException e) {
      onGroupUnchanged("deleted", "Delete on that group");
    }
  }

  /**
   * Returns the definition, or throws before any change if this client has no right on the group.
   */
  private ControlLog.Definition requireAccess() {
    ControlLog.Definition definition = require();
    var unused = commits();
    return definition;
  }

  /** Logs a denial that comes after the change has taken effect in the control log. */
  private void onGroupUnchanged(String change, String right) {
    LOG.warn(
        "the subscription {} is {}, but the Kafka group {} keeps its old offsets, because this"
            + " client needs {}",
        name,
        change,
        group(),
        right);
  }

  /**
   * Returns the next generation. It is based on the clock, so that concurrent changes get different
   * generations and the members follow the last one.
   */
  private static long successorOf(ControlLog.Definition earlier) {
    return Math.max(earlier.generation() + 1, System.currentTimeMillis());
  }

  private void define(
      long generation, List<String> subjects, List<Position> start, boolean deleted) {
    log.put(
        name,
        new ControlLog.Definition(generation, topic.id().toString(), subjects, start, deleted, 0));
    log.flush();
  }

  ControlLog.Definition require() {
    return log.existing(name)
        .orElseThrow(
            () ->
                new DurableFailure(
                    DurableFailure.Kind.NOT_FOUND, "the subscription " + name + " does not exist"));
  }

  /** Returns the committed offsets of the group. */
  Map<TopicPartition, OffsetAndMetadata> commits() {
    try {
      return Cluster.await(
          admin.cluster.admin().listConsumerGroupOffsets(group()).partitionsToOffsetAndMetadata());
    } catch (GroupAuthorizationException e) {
      throw Causes.attach(
          new GroupAuthorizationException("this client needs Read on the group " + group()), e);
    }
  }

  /** Returns where the subscription stands in a partition, given the group's commit there. */
  CommitMetadata positionIn(int index, @Nullable OffsetAndMetadata commit) {
    ControlLog.Definition definition = require();
    long generation = definition.generation();
    CommitMetadata saved =
        commit == null ? null : CommitMetadata.decode(commit, topic.partition(index));
    if (saved != null && saved.generation() >= generation) {
      return saved;
    } else if (commit != null && saved == null) {
      return metadataAt(generation, Position.of(commit), 0);
    }
    long token = saved == null ? 0 : saved.state().owner().token();
    ControlLog.Mark recent = recentPosition(index);
    if (recent != null) {
      return metadataAt(generation, recent.position(), token);
    }
    boolean hasStart =
        definition.topicId().equals(topic.id().toString()) && index < definition.start().size();
    return metadataAt(generation, hasStart ? definition.start().get(index) : Position.ZERO, token);
  }

  /**
   * Returns the copy of a committed offset in the control log, if it belongs to this generation.
   */
  ControlLog.@Nullable Mark recentPosition(int index) {
    ControlLog.Mark mark = log.mark(ControlLog.Kind.POSITION, name, positionId(index));
    return mark != null && mark.generation() == require().generation() ? mark : null;
  }

  /** Copies a committed offset to the control log, with its next flush. */
  void rememberPosition(long generation, int index, Position position) {
    var mark = new ControlLog.Mark(generation, index, position, 0);
    if (!mark.equals(log.mark(ControlLog.Kind.POSITION, name, positionId(index)))) {
      log.put(ControlLog.Kind.POSITION, name, positionId(index), mark);
    }
  }

  private String positionId(int index) {
    return topic.id() + "/" + index;
  }

  private static CommitMetadata metadataAt(long generation, Position position, long token) {
    return CommitMetadata.of(
            generation,
            PartitionState.after(position.offset(), token),
            SubscriptionDetails.Load.UNKNOWN)
        .withEpoch(position.epoch());
  }

  /** Removes the requests to skip events from an offset of a partition on, with the next flush. */
  void forgetSkips(int index, long offset) {
    log.marks(ControlLog.Kind.SKIP, name)
        .forEach(
            (id, event) -> {
              if (event.partition() == index && event.offset() >= offset) {
                log.remove(ControlLog.Kind.SKIP, name, id);
              }
            });
  }

  /** Returns the retries that wait for a member, by the IDs of their dead letters. */
  NavigableMap<String, ControlLog.Mark> pendingRetries() {
    NavigableMap<String, ControlLog.Mark> retries = log.marks(ControlLog.Kind.RETRY, name);
    retries.keySet().removeIf(id -> log.mark(ControlLog.Kind.RESOLVED, name, id) != null);
    return retries;
  }

  /** Ends the retry of a dead letter, with the next flush. */
  void resolve(EventRef letter) {
    ControlLog.Mark retry = log.mark(ControlLog.Kind.RETRY, name, idOf(letter));
    resolve(letter, retry == null ? 0 : retry.timeMs());
  }

  /** Resolves the dead letter of an event that has this timestamp, with the next flush. */
  void resolve(EventRef letter, long eventMs) {
    var place = ControlLog.Mark.of(0, letter, eventMs);
    log.put(ControlLog.Kind.RESOLVED, name, idOf(letter), place);
    log.remove(ControlLog.Kind.RETRY, name, idOf(letter));
  }

  /** Returns the ID of a record, which does not depend on the number of partitions. */
  static String idOf(EventRef record) {
    StreamId stream = record.stream();
    return new EventRef(
            new StreamId(stream.topic(), KafkaPartition.AUTHOR, stream.epoch()), record.number())
        .toString();
  }
}
