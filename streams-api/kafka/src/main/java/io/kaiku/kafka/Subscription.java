package io.kaiku.kafka;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.client.PartitionState;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.KafkaPartition;
import io.kaiku.durable.core.rpc.StartPoint;
import io.kaiku.durable.core.rpc.SubscriptionDetails;
import io.kaiku.gossipsub.core.rpc.StreamId;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.errors.GroupNotEmptyException;
import org.apache.kafka.common.errors.UnknownMemberIdException;
import org.jspecify.annotations.Nullable;

/** One named subscription of a topic on Kafka, as a copy of the control log shows it. */
record Subscription(TopicAdmin admin, ControlLog log, TopicInfo topic, String name) {

  String group() {
    return admin.groupOf(topic.name(), name);
  }

  /**
   * Creates the subscription unless it exists. The start offsets are read before the last existence
   * check, so that the later of two concurrent creations cannot skip the events published since the
   * earlier one.
   */
  ControlLog.Definition open(List<String> subjects, StartPoint start) {
    if (log.existing(name).isEmpty()) {
      List<Long> offsets = admin.offsetsOf(topic, start);
      log.catchUp();
      ControlLog.Definition earlier = log.definition(name);
      if (earlier == null || earlier.deleted()) {
        define(earlier == null ? 1 : earlier.generation() + 1, subjects, offsets, false);
      }
    }
    return require();
  }

  void reset(StartPoint start) {
    ControlLog.Definition earlier = require();
    List<Long> offsets = admin.offsetsOf(topic, start);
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
    }
  }

  void delete() {
    long generation = successorOf(require());
    for (ControlLog.Kind kind : ControlLog.Kind.values()) {
      log.marks(kind, name).keySet().forEach(id -> log.remove(kind, name, id));
    }
    define(generation, List.of(), List.of(), true);
    try {
      Cluster.await(admin.cluster.admin().deleteConsumerGroups(List.of(group())).all());
    } catch (GroupNotEmptyException | GroupIdNotFoundException e) {
      // Remaining members stop by themselves, and the commits of an old generation are ignored.
    }
  }

  /**
   * Returns the next generation. It is based on the clock, so that concurrent changes get different
   * generations and the members follow the last one.
   */
  private static long successorOf(ControlLog.Definition earlier) {
    return Math.max(earlier.generation() + 1, System.currentTimeMillis());
  }

  private void define(long generation, List<String> subjects, List<Long> start, boolean deleted) {
    log.put(
        name,
        new ControlLog.Definition(generation, topic.id().toString(), subjects, start, deleted));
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
    return Cluster.await(
        admin.cluster.admin().listConsumerGroupOffsets(group()).partitionsToOffsetAndMetadata());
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
      return metadataAt(generation, commit.offset(), 0);
    }
    long token = saved == null ? 0 : saved.state().owner().token();
    ControlLog.Mark recent = recentPosition(index);
    if (recent != null) {
      return metadataAt(generation, recent.offset(), token);
    }
    boolean hasStart =
        definition.topicId().equals(topic.id().toString()) && index < definition.start().size();
    return metadataAt(generation, hasStart ? definition.start().get(index) : 0, token);
  }

  /**
   * Returns the copy of a committed offset in the control log, if it belongs to this generation.
   */
  ControlLog.@Nullable Mark recentPosition(int index) {
    ControlLog.Mark mark = log.mark(ControlLog.Kind.POSITION, name, positionId(index));
    return mark != null && mark.generation() == require().generation() ? mark : null;
  }

  /** Copies a committed offset to the control log, with its next flush. */
  void rememberPosition(long generation, int index, long offset) {
    var mark = new ControlLog.Mark(generation, index, offset);
    if (!mark.equals(log.mark(ControlLog.Kind.POSITION, name, positionId(index)))) {
      log.put(ControlLog.Kind.POSITION, name, positionId(index), mark);
    }
  }

  private String positionId(int index) {
    return topic.id() + "/" + index;
  }

  private static CommitMetadata metadataAt(long generation, long offset, long token) {
    return CommitMetadata.of(
        generation, PartitionState.after(offset, token), SubscriptionDetails.Load.UNKNOWN);
  }

  /** Returns the retries that wait for a member, by the IDs of their dead letters. */
  NavigableMap<String, ControlLog.Mark> pendingRetries() {
    NavigableMap<String, ControlLog.Mark> retries = log.marks(ControlLog.Kind.RETRY, name);
    retries.keySet().removeIf(id -> log.mark(ControlLog.Kind.RESOLVED, name, id) != null);
    return retries;
  }

  /** Ends the retry of a dead letter, with the next flush. */
  void resolve(EventRef letter) {
    var place =
        new ControlLog.Mark(0, KafkaPartition.indexOf(letter.stream()), letter.number() - 1);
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
