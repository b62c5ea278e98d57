package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.Subjects;
import java.util.List;

/**
 * Refuses the requests for a consumer that nats-server refuses, with the same codes and texts. The
 * rules do not apply to stored configurations, which release 1.2 has accepted without them.
 */
final class ConsumerRules {
  private static final int MAX_DESCRIPTION_BYTES = 4_096;
  private static final long MILLISECOND_NANOS = 1_000_000;

  private ConsumerRules() {}

  /**
   * Returns a request, or throws {@link ApiError}.
   *
   * @param names the end of its subject: the stream, and optionally the consumer and its filter
   */
  static <T extends JsonNode> T check(T request, List<String> names, StreamConfig stream) {
    JsonNode config = request.path("config");
    refuse(
        differ(text(request, "stream_name"), names.getFirst()),
        10_056,
        "stream name in subject does not match request");
    refuse(!config.isObject(), 10_078, "consumer config required");
    String durable = text(config, "durable_name");
    refuse(
        names.size() > 1 && differ(durable, names.get(1)),
        10_017,
        "consumer name in subject does not match durable name in request");
    refuse(Json.number(config, "num_replicas") < 0, 10_133, "replicas count cannot be negative");
    refuse(Json.number(config, "ack_wait") < 0, 10_183, "consumer ack wait needs to be positive");
    long attempts = Json.positive(config, "max_deliver");
    refuse(
        attempts > 0 && config.path("backoff").size() > attempts,
        10_116,
        "max deliver is required to be > length of backoff values");
    refuse(
        Bytes.utf8(text(config, "description")).size() > MAX_DESCRIPTION_BYTES,
        10_107,
        "consumer description is too long, maximum allowed is " + MAX_DESCRIPTION_BYTES);
    if (text(config, "deliver_subject").isEmpty()) {
      checkPull(config);
    } else {
      checkPush(config, stream);
    }
    checkFilters(config, String.join(".", names.subList(Math.min(2, names.size()), names.size())));
    return request;
  }

  private static void checkPull(JsonNode config) {
    refuse(
        Json.positive(config, "idle_heartbeat") > 0,
        10_088,
        "consumer idle heartbeat requires a push based consumer");
    refuse(
        config.path("flow_control").asBoolean(),
        10_089,
        "consumer flow control requires a push based consumer");
    refuse(
        isBelow(config, "max_expires", 1),
        10_115,
        "consumer max request expires needs to be >= 1ms");
  }

  private static void checkPush(JsonNode config, StreamConfig stream) {
    String subject = text(config, "deliver_subject");
    refuse(Subjects.hasWildcard(subject), 10_079, "consumer deliver subject has wildcards");
    refuse(!Subjects.isLiteral(subject), 10_112, "invalid push consumer deliver subject");
    refuse(stream.overlaps(subject), 10_081, "consumer deliver subject forms a cycle");
    refuse(
        Json.positive(config, "max_waiting") > 0,
        10_080,
        "consumer in push mode can not set max waiting");
    refuse(
        Json.positive(config, "max_ack_pending") > 0
            && config.path("ack_policy").asText("none").equals("none"),
        10_082,
        "consumer requires ack policy for max ack pending");
    refuse(
        isBelow(config, "idle_heartbeat", 100),
        10_083,
        "consumer idle heartbeat needs to be >= 100ms");
    refuse(
        config.path("flow_control").asBoolean() && Json.positive(config, "idle_heartbeat") == 0,
        10_108,
        "consumer with flow control also needs heartbeats");
  }

  private static void checkFilters(JsonNode config, String inSubject) {
    String single = text(config, "filter_subject");
    List<String> filters =
        config.path("filter_subjects").valueStream().map(JsonNode::asText).toList();
    refuse(
        !single.isEmpty() && !filters.isEmpty(),
        10_136,
        "consumer cannot have both FilterSubject and FilterSubjects specified");
    refuse(
        !inSubject.isEmpty() && !filters.isEmpty(),
        10_137,
        "consumer with multiple subject filters cannot use subject based API");
    refuse(
        !inSubject.isEmpty() && !inSubject.equals(single),
        10_131,
        "Consumer create request did not match filtered subject from create subject");
    refuse(filters.contains(""), 10_139, "consumer filter in FilterSubjects cannot be empty");
    for (int i = 0; i < filters.size(); i++) {
      String filter = filters.get(i);
      refuse(
          filters.stream()
              .skip(i + 1L)
              .anyMatch(other -> Subjects.covers(filter, other) || Subjects.covers(other, filter)),
          10_138,
          "consumer subject filters cannot overlap");
    }
  }

  private static boolean isBelow(JsonNode config, String field, long minimumMs) {
    long nanos = Json.positive(config, field);
    return nanos > 0 && nanos < minimumMs * MILLISECOND_NANOS;
  }

  private static boolean differ(String one, String other) {
    return !one.isEmpty() && !other.isEmpty() && !one.equals(other);
  }

  private static String text(JsonNode object, String field) {
    return object.path(field).asText("");
  }

  private static void refuse(boolean isInvalid, int code, String description) {
    if (isInvalid) {
      throw new ApiError(400, code, description);
    }
  }
}
