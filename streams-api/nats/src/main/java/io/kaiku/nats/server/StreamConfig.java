package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.durable.core.rpc.Trimming;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.core.TopicNames;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/**
 * An ordered topic as a stream. A stream that a client has created has its configuration in the
 * topic's options. Any other topic is a stream with its own name, and has all its subjects.
 * Immutable.
 */
final class StreamConfig {
  private static final String CREATED = "created";

  /** The fields that are stored as they are given. */
  private static final List<String> COPIED =
      Stream.concat(
              ApiFields.STREAM.advisory().stream().filter(field -> !field.equals("pedantic")),
              Stream.of("description", "metadata", "deny_delete", "deny_purge", "allow_direct"))
          .toList();

  private static final List<String> LIMITS =
      List.of("max_bytes", "max_msgs", "max_msg_size", "max_consumers");

  /** The fields that have an effect only if they are stored. */
  private static final List<String> RESTRICTIONS =
      List.of(
          "retention", "max_msgs", "max_msg_size", "max_consumers", "deny_delete", "deny_purge");

  final TopicEntry entry;
  final String topic;
  final String name;
  final List<String> subjects;

  /** The fields that a client has set to other values than the defaults. */
  private final ObjectNode stored;

  StreamConfig(TopicEntry entry, TopicNames names) {
    TopicSpec.Options options = entry.spec().options();
    this.entry = entry;
    this.topic = entry.name();
    this.stored = parse(options.text());
    if (isBucket()) {
      this.name = BucketConfig.streamOf(topic);
      this.subjects = List.of(BucketConfig.subjectOf(topic, ">"));
      return;
    }
    this.name = stored.path("name").asText(TopicNames.streamOf(topic));
    // Keepers have checked the right to each source, but cannot read the text.
    this.subjects =
        (stored.has("subjects") ? subjectsOf(stored, topic) : allSubjectsOf(topic))
            .stream()
                .filter(Subjects::isPattern)
                .filter(
                    subject -> {
                      String source = names.addressOf(subject).topic();
                      return source.equals(topic) || options.sources().contains(source);
                    })
                .toList();
  }

  private static ObjectNode parse(String text) {
    try {
      return Json.parse(Bytes.utf8(text));
    } catch (ApiError e) {
      return Json.object();
    }
  }

  /** Returns the subjects in a configuration, where the default is only the topic's name. */
  static List<String> subjectsOf(JsonNode config, String topic) {
    return config.path("subjects").isEmpty()
        ? List.of(topic)
        : config.path("subjects").valueStream().map(JsonNode::asText).toList();
  }

  private static List<String> allSubjectsOf(String topic) {
    return List.of(topic, topic + ".>");
  }

  /** Returns a request in which absent subjects stand for its own, if it has all of its topic. */
  ObjectNode withImpliedSubjects(ObjectNode request) {
    if (!request.path("subjects").isEmpty() || !subjects.equals(allSubjectsOf(topic))) {
      return request;
    }
    ObjectNode completed = request.deepCopy();
    subjects.forEach(completed.putArray("subjects")::add);
    return completed;
  }

  /** Returns the topics of the subjects in a request, or throws {@link ApiError}. */
  static List<String> topicsIn(ObjectNode request, TopicNames names) {
    List<String> subjects = request.path("subjects").valueStream().map(JsonNode::asText).toList();
    for (String subject : subjects) {
      if (!Subjects.isPattern(subject)
          || Subjects.isInbox(subject)
          || (Subjects.isReserved(subject) && !subject.startsWith(BucketConfig.SUBJECT_PREFIX))) {
        throw new ApiError(400, 10_052, "a stream cannot have the subject " + subject);
      } else if (Subjects.hasWildcard(names.addressOf(subject).topic())) {
        throw ApiError.unsupported("a wildcard as the first token of a stream's subject");
      }
    }
    return subjects.stream().map(subject -> names.addressOf(subject).topic()).distinct().toList();
  }

  /** Returns the options for the configuration in a request, or throws {@link ApiError}. */
  static TopicSpec.Options optionsOf(
      String name, String topic, ObjectNode request, String created, TopicNames names) {
    ObjectNode json = Json.object().put("name", name).put(CREATED, created);
    subjectsOf(request, topic).forEach(json.putArray("subjects")::add);
    for (String field : COPIED) {
      if (ApiFields.isSet(request, field)) {
        json.set(field, request.get(field));
      }
    }
    json.put("max_age", Json.positive(request, "max_age"));
    LIMITS.stream()
        .filter(field -> Json.positive(request, field) > 0)
        .forEach(field -> json.put(field, Json.positive(request, field)));
    if (BucketConfig.isBucket(name, request)) {
      // These have no effect on a table, but clients compare them with their own.
      json.put("discard", request.path("discard").asText("old"))
          .put("duplicate_window", Json.positive(request, "duplicate_window"))
          .remove("deny_delete");
      return new TopicSpec.Options(json.toString(), List.of(), 0);
    }
    Trimming trimming = StreamLimits.trimmingOf(request);
    if (trimming.removesFinished()) {
      json.put("retention", StreamLimits.nameOf(trimming.policy()));
    }
    List<String> sources =
        topicsIn(request, names).stream().filter(other -> !other.equals(topic)).sorted().toList();
    return new TopicSpec.Options(json.toString(), sources, 0, trimming);
  }

  /** Returns whether its topic is a table, which clients see as a key-value bucket. */
  boolean isBucket() {
    return entry.spec().table() != null;
  }

  boolean allowsDirectGet() {
    return isSet("allow_direct") || (isBucket() && !isConfigured());
  }

  /** Returns whether a client has configured it. */
  boolean isConfigured() {
    return stored.has("name");
  }

  /** Returns whether a name that {@linkplain TopicNames#topicsOf can mean its topic} means it. */
  boolean isCalled(String stream) {
    return stream.equals(name) || (!isBucket() && (!isConfigured() || stream.equals(topic)));
  }

  /** Returns whether other options are its own, apart from the limits that its topic has anyway. */
  boolean has(TopicSpec.Options options) {
    List<String> ignored = List.of(CREATED, "name", "max_age", "max_bytes");
    return stored.deepCopy().without(ignored).equals(parse(options.text()).without(ignored));
  }

  /**
   * Returns whether it behaves as other options demand. A topic that no client has configured does
   * so unless they add subjects of other topics, or a restriction.
   */
  boolean meets(TopicSpec.Options options) {
    ObjectNode wanted = parse(options.text());
    return isConfigured()
        ? has(options)
        : options.sources().isEmpty() && RESTRICTIONS.stream().noneMatch(wanted::has);
  }

  /** Returns whether release 1.2 has given it seven days, although its client had set no age. */
  boolean hasImposedAge() {
    return isConfigured() && !stored.has("max_age") && entry.spec().retention().keepsNeeded();
  }

  /** Returns its options with the record that its client has set no age. */
  TopicSpec.Options optionsWithoutAge() {
    TopicSpec.Options options = entry.spec().options();
    return new TopicSpec.Options(
        stored.deepCopy().put("max_age", 0).toString(),
        options.sources(),
        options.purged(),
        options.trimming());
  }

  /** Returns the sequence up to which it has been purged. */
  long purged() {
    return entry.site().isReplicated() ? 0 : entry.spec().options().purged();
  }

  Trimming trimming() {
    return entry.spec().options().trimming();
  }

  String created() {
    return stored.path(CREATED).asText(Json.NO_TIME);
  }

  boolean isSet(String field) {
    return Json.isSet(stored, field);
  }

  /** Returns a limit that a client has set, or {@link Long#MAX_VALUE}. */
  long limit(String field) {
    return stored.path(field).asLong(Long.MAX_VALUE);
  }

  boolean overlaps(String pattern) {
    return subjects.stream().anyMatch(subject -> Subjects.overlap(subject, pattern));
  }

  /** Returns the configuration as clients see it. */
  ObjectNode describe(String requested, long replicas) {
    TopicSpec spec = entry.spec();
    long maxBytes = spec.retention().maxBytes();
    ObjectNode config =
        Json.object().put("name", requested).put("storage", "file").put("compression", "none");
    List.of("max_consumers", "max_msgs_per_subject", "max_msg_size")
        .forEach(limit -> config.put(limit, -1));
    config.setAll(stored.deepCopy());
    config.remove(CREATED);
    subjects.forEach(config.putArray("subjects")::add);
    config
        .put("retention", StreamLimits.nameOf(trimming().policy()))
        .put("max_msgs", trimming().maxEvents() == 0 ? -1 : trimming().maxEvents())
        .put("max_age", StreamLimits.describedAgeOf(spec.retention()))
        .put("max_bytes", maxBytes == Long.MAX_VALUE ? -1 : maxBytes)
        .put("discard", spec.retention().discardsOldest() ? "old" : "new")
        .put("duplicate_window", TimeUnit.MILLISECONDS.toNanos(spec.deduplicationMs()))
        .put("num_replicas", replicas);
    TableRules rules = spec.table();
    if (rules == null) {
      return config;
    }
    config.setAll(stored.deepCopy().retain("discard", "duplicate_window"));
    return BucketConfig.describe(config, rules).put("allow_direct", allowsDirectGet());
  }
}
