package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.List;
import java.util.Map;

/**
 * What the gateway does with each field of the JetStream API. The reference has the same table.
 *
 * @param honoured the fields that take effect
 * @param advisory those that change nothing that a client receives
 * @param refused those that must have their default, as must all unknown fields
 */
record ApiFields(String kind, List<String> honoured, List<String> advisory, List<String> refused) {
  private static final List<String> NAMED_DEFAULTS =
      List.of("storage file", "compression none", "persist_mode default", "priority_policy none");

  static final ApiFields STREAM =
      of(
          "stream",
          "name subjects retention max_age max_bytes max_msgs max_msg_size max_consumers discard"
              + " duplicate_window num_replicas deny_delete deny_purge allow_direct"
              + " description metadata",
          "storage compression persist_mode mirror_direct discard_new_per_subject pedantic"
              + " allow_atomic allow_batched",
          "no_ack max_msgs_per_subject first_seq mirror sources republish"
              + " subject_transform placement sealed allow_rollup_hdrs allow_msg_ttl"
              + " allow_msg_counter allow_msg_schedules consumer_limits template_owner"
              + " subject_delete_marker_ttl");

  static final ApiFields BUCKET =
      of(
          "bucket",
          "name subjects retention max_age max_bytes max_msg_size discard"
              + " max_msgs_per_subject num_replicas deny_purge allow_direct description metadata",
          "storage compression persist_mode mirror_direct pedantic duplicate_window"
              + " allow_rollup_hdrs deny_delete allow_msg_ttl subject_delete_marker_ttl",
          "max_msgs mirror sources republish placement");

  static final ApiFields CONSUMER =
      of(
          "consumer",
          "name durable_name deliver_policy opt_start_seq opt_start_time ack_policy ack_wait"
              + " backoff max_deliver max_ack_pending filter_subject filter_subjects replay_policy"
              + " deliver_subject deliver_group flow_control idle_heartbeat headers_only"
              + " inactive_threshold max_waiting max_batch max_expires max_bytes"
              + " description metadata",
          "num_replicas mem_storage",
          "rate_limit_bps sample_freq pause_until priority_groups priority_policy"
              + " priority_timeout direct sourcing");

  static final ApiFields CREATE_CONSUMER =
      of("request", "stream_name config action", "pedantic", "");
  static final ApiFields PULL =
      of(
          "pull",
          "batch max_bytes expires idle_heartbeat no_wait",
          "",
          "group min_pending min_ack_pending id priority");
  static final ApiFields PURGE = of("request", "seq keep", "", "filter");
  static final ApiFields LIST = of("request", "offset subject", "", "");
  static final ApiFields CONSUMER_LIST = of("request", "offset", "", "subject");
  static final ApiFields INFO = of("request", "offset deleted_details", "", "subjects_filter");

  static final ApiFields GET =
      of(
          "request",
          "seq",
          "",
          "last_by_subj next_by_subj batch max_bytes start_time multi_last up_to_seq up_to_time"
              + " no_hdr");

  private static ApiFields of(String kind, String honoured, String advisory, String refused) {
    return new ApiFields(kind, words(honoured), words(advisory), words(refused));
  }

  /** Returns whether a field differs from its default, which clients also send by its name. */
  static boolean isSet(JsonNode given, String field) {
    return Json.isSet(given, field)
        && !NAMED_DEFAULTS.contains(field + " " + given.get(field).asText());
  }

  private static List<String> words(String text) {
    return text.isEmpty() ? List.of() : List.of(text.split(" "));
  }

  /** Throws {@link ApiError} if a field is set that is refused or unknown. */
  <T extends JsonNode> T check(T given) {
    for (Map.Entry<String, JsonNode> property : given.properties()) {
      String field = property.getKey();
      if (!honoured.contains(field) && !advisory.contains(field) && isSet(given, field)) {
        throw ApiError.unsupported("the " + kind + " option " + field);
      }
    }
    return given;
  }
}
