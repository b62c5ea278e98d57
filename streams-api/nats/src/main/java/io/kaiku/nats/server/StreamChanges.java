package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.rpc.Duplicates;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Message;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/** Creates, updates and deletes streams. Its methods block. */
record StreamChanges(
    Context context,
    Topics topics,
    StreamApi streams,
    BucketApi buckets,
    ConsumerDeletions deletions) {
  ObjectNode create(Client client, String name, ObjectNode config) {
    check(name, config);
    StreamConfig stream =
        streams
            .lookUp(name)
            .map(topics::liftImposedAge)
            .orElseGet(() -> declare(client, name, config));
    TopicSpec spec = stream.entry.spec();
    TopicSpec wanted = StreamLimits.updated(config, spec);
    // The default retention of another service's topic is no limit that anyone has stated.
    boolean endsDefaultAge =
        !stream.isConfigured()
            && spec.retention().keepsNeeded()
            && wanted.equals(StreamLimits.withoutAge(spec));
    if (!(wanted.equals(spec) || endsDefaultAge)
        || stream.isBucket() != BucketConfig.isBucket(name, config)
        || !stream.meets(optionsOf(name, stream, config))) {
      throw new ApiError(400, 10_058, "stream name already in use with a different configuration");
    }
    if (endsDefaultAge) {
      client.require(new Permission(Right.MANAGE, stream.topic));
      stream = topics.change(stream, entry -> entry.with(StreamLimits.withoutAge(entry.spec())));
    }
    return confirm(client, name, stream, config);
  }

  private StreamConfig declare(Client client, String name, ObjectNode config) {
    List<String> subjectTopics = StreamConfig.topicsIn(config, context.names);
    boolean isBucket = BucketConfig.isBucket(name, config);
    String topic =
        isBucket
            ? BucketConfig.tableOf(name)
            : context.names.topicsOf(name).stream()
                .filter(one -> subjectTopics.isEmpty() || subjectTopics.contains(one))
                .filter(one -> topics.find(one).isEmpty())
                .findFirst()
                .orElse(name);
    TopicSpec.Options options =
        StreamConfig.optionsOf(name, topic, config, Instant.now().toString(), context.names);
    requireRights(client, Right.CREATE, topic, options);
    requireKind(topic, topics.known(topic), isBucket);
    requireFreeSubjects(topic, config);
    TopicEntry entry =
        Context.await(
                context
                    .durable
                    .catalogue()
                    .declare(
                        topic,
                        defaults -> StreamLimits.created(config, defaults, isBucket).with(options),
                        List.of()))
            .orElseThrow(() -> ApiError.needsTopicOrder(topic));
    StreamConfig stream = topics.onChanged(entry);
    requireKind(topic, stream, isBucket);
    if (!stream.isConfigured() && !stream.meets(options)) {
      throw ApiError.invalid(
          "another client has just created the topic of the stream "
              + name
              + " without its subjects and options; update the stream");
    }
    return stream;
  }

  private static void requireKind(String topic, @Nullable StreamConfig existing, boolean isBucket) {
    if (existing != null && existing.isBucket() != isBucket) {
      throw ApiError.unsupported(
          "a bucket and a stream with one name, and "
              + topic
              + " is a "
              + (isBucket ? "stream" : "bucket"));
    }
  }

  ObjectNode update(Client client, String name, ObjectNode config) {
    check(name, config);
    StreamConfig stream = streams.find(name);
    if (stream.isBucket() != BucketConfig.isBucket(name, config)) {
      throw ApiError.unsupported("a change between a stream and a bucket");
    }
    TopicSpec.Options options = optionsOf(name, stream, config);
    for (String field : List.of("deny_delete", "deny_purge")) {
      if (stream.isSet(field) && !Json.isSet(config, field)) {
        throw new ApiError(
            500, 10_052, "stream configuration update can not cancel " + field.replace('_', ' '));
      }
    }
    if (stream.trimming().isWorkQueue() != options.trimming().isWorkQueue()) {
      throw new ApiError(
          500,
          10_052,
          "stream configuration update can not change retention policy to/from workqueue");
    }
    if (stream.isConfigured() && stream.isSet("storage") != ApiFields.isSet(config, "storage")) {
      throw new ApiError(500, 10_052, "stream configuration update can not change storage type");
    }
    boolean keepsLimits =
        StreamLimits.updated(config, stream.entry.spec()).equals(stream.entry.spec());
    if (!keepsLimits || !stream.has(options)) {
      try {
        stream = change(client, name, stream, config);
      } catch (ApiError | DurableFailure e) {
        // Programs declare the topics of others by an update, which needs no right if it only
        // repeats their limits.
        if (stream.isConfigured()
            || !keepsLimits
            || !stream.meets(options)
            || ApiError.of(e).isTemporary()) {
          throw e;
        }
      }
    }
    return confirm(client, name, stream, config);
  }

  private StreamConfig change(Client client, String name, StreamConfig stream, ObjectNode config) {
    TopicSpec.Options options = optionsOf(name, stream, config);
    requireRights(client, Right.MANAGE, stream.topic, options);
    requireReplicas(config, streams.describe(client, name, stream));
    requireFreeSubjects(stream.topic, config);
    UnaryOperator<TopicEntry> change =
        entry ->
            entry.with(
                StreamLimits.updated(config, entry.spec()).with(options).replacing(entry.spec()));
    return topics.change(stream, change);
  }

  ObjectNode purge(Client client, String name, ObjectNode request) {
    StreamConfig stream = streams.find(name);
    if (stream.isBucket()) {
      return buckets.purge(client, stream, request);
    }
    ApiFields.PURGE.check(request);
    client.require(new Permission(Right.MANAGE, stream.topic));
    long before = Json.positive(request, "seq");
    long kept = Json.positive(request, "keep");
    if (stream.isSet("deny_purge")) {
      throw ApiError.purgeDenied();

    } else if (stream.entry.site().isReplicated()) {
      throw ApiError.unsupported("purging a replicated topic");
    } else if (before > 0 && kept > 0) {
      throw ApiError.invalid("bad request");
    }
    Sequences sequences = streams.sequencesOf(stream);
    long offset =
        kept > 0
            ? beforeLast(kept, stream, sequences)
            : Math.min(sequences.last(), before > 0 ? before - 1 : Long.MAX_VALUE);
    long count =
        Math.min(
            sequences.report().getHeld(),
            sequences.duplicates().eventsIn(sequences.first(), offset));
    if (count > 0 && offset < sequences.last() && stream.trimming().removesFinished()) {
      count = MessageSearch.count(streams.durable(stream.topic), sequences.first(), offset);
    }
    if (count > 0) {
      var options = new TopicSpec.Options("", List.of(), offset);
      UnaryOperator<TopicEntry> change =
          entry -> entry.with(entry.spec().with(options).replacing(entry.spec()));
      var unused = topics.change(stream, change);
    }
    return Json.object().put("success", true).put("purged", count);
  }

  /**
   * Returns the highest sequence that some number of messages follow. Where the keepers do not know
   * exactly which sequences have messages, it reads them, so that a purge never deletes too many.
   */
  private long beforeLast(long messages, StreamConfig stream, Sequences sequences) {
    long estimate = sequences.beforeLast(messages);
    Duplicates.Run unclear =
        sequences.isComplete()
            ? sequences.duplicates().runAt(estimate + 1)
            : new Duplicates.Run(sequences.first(), sequences.last(), 0);
    if (unclear == null || unclear.isPure()) {
      return estimate;
    }
    long from = Math.max(sequences.first(), unclear.first());
    long to = Math.min(sequences.last(), unclear.last());
    DurableTopic<Bytes> topic = streams.durable(stream.topic);
    long surplus = MessageSearch.count(topic, from, to) + sequences.countAfter(to) - messages;
    var seen = new AtomicLong();
    return surplus <= 0
        ? from - 1
        : MessageSearch.find(topic, from, event -> seen.incrementAndGet() == surplus)
            // A purge or an expiry between the two readings would otherwise move the result.
            .filter(event -> streams.sequencesOf(stream).first() <= from)
            .map(Message::offset)
            .orElse(from - 1);
  }

  ObjectNode delete(Client client, String name) {
    String topic = streams.find(name).topic;
    client.require(new Permission(Right.MANAGE, topic));
    deletions.delete(key -> key.topic().equals(topic), () -> context.bus.catalogue().delete(topic));
    topics.onDeleted(topic);

    return Json.object().put("success", true);
  }

  private static void check(String name, ObjectNode config) {
    if (BucketConfig.isBucket(name, config)) {
      checkBucket(name, config);
    } else {
      var unused = StreamLimits.trimmingOf(ApiFields.STREAM.check(config));
    }
  }

  /** Throws {@link ApiError} unless a table can do what a configuration asks for. */
  private static void checkBucket(String stream, ObjectNode config) {
    ApiFields.BUCKET.check(config);
    String subject = BucketConfig.subjectOf(BucketConfig.tableOf(stream), ">");
    if (Json.positive(config, "max_msgs_per_subject") > 1) {
      throw ApiError.unsupported("a bucket with a history of more than one value");
    } else if (!StreamConfig.subjectsOf(config, "").equals(List.of(subject))) {
      throw ApiError.unsupported("a bucket with other subjects than " + subject);
    } else if (!StreamLimits.trimmingOf(config).equals(Trimming.NONE)) {
      throw ApiError.unsupported("a bucket with max_msgs, or another retention than limits");
    } else if (Json.positive(config, "max_bytes") > 0
        && !config.path("discard").asText().equals("new")) {
      throw ApiError.unsupported("a bucket that discards old values for its max_bytes");
    } else if (Json.number(config, "max_age") < 0) {
      throw ApiError.invalid("max_age must not be negative");
    }
  }

  private TopicSpec.Options optionsOf(String name, StreamConfig stream, ObjectNode config) {
    return StreamConfig.optionsOf(
        stream.isConfigured() ? stream.name : name,
        stream.topic,
        stream.withImpliedSubjects(config),
        stream.created(),
        context.names);
  }

  private void requireRights(Client client, Right right, String topic, TopicSpec.Options options) {
    client.require(new Permission(right, topic));
    options.sources().forEach(source -> client.require(new Permission(Right.MANAGE, source)));
  }

  private void requireFreeSubjects(String topic, ObjectNode config) {
    List<String> subjects = StreamConfig.subjectsOf(config, topic);
    for (StreamConfig other : topics.list()) {
      if (!other.topic.equals(topic) && subjects.stream().anyMatch(other::overlaps)) {
        throw new ApiError(400, 10_065, "subjects overlap with an existing stream");
      }
    }
  }

  private static void requireReplicas(ObjectNode config, ObjectNode description) {
    long keepers = description.at("/config/num_replicas").asLong();
    if (Json.positive(config, "num_replicas") > keepers) {
      throw new ApiError(
          500, 10_074, "the topic has " + keepers + " keepers, which is less than num_replicas");
    }
  }

  /** Returns the response to a creation or an update. */
  private ObjectNode confirm(Client client, String name, StreamConfig stream, ObjectNode config) {
    if (!stream.trimming().equals(StreamLimits.trimmingOf(config))) {
      throw ApiError.unsupported(
          "max_msgs or this retention policy with a keeper of release 1.2; upgrade it, and delete"
              + " the stream");
    }
    ObjectNode response = streams.describe(client, name, stream);
    if (streams.seesState(client, stream.topic)) {
      requireReplicas(config, response);
    }
    return response;
  }
}
