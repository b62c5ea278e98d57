package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.gossipsub.core.rpc.Batch;
import java.util.Objects;
import java.util.concurrent.TimeUnit;

/** Maps the stream of a key-value bucket to the table with the bucket's name. */
final class BucketConfig {
  static final String SUBJECT_PREFIX = "$KV.";
  private static final String STREAM_PREFIX = "KV_";

  private BucketConfig() {}

  static String streamOf(String table) {
    return STREAM_PREFIX + table;
  }

  /** Returns the table that the name of a stream can mean, or an empty string. */
  static String tableOf(String stream) {
    return stream.startsWith(STREAM_PREFIX) ? stream.substring(STREAM_PREFIX.length()) : "";
  }

  static String subjectOf(String table, String key) {
    return SUBJECT_PREFIX + table + "." + key;
  }

  /** Returns whether a configuration is that of a bucket, and not only has such a name. */
  static boolean isBucket(String stream, JsonNode config) {
    return !tableOf(stream).isEmpty() && Json.positive(config, "max_msgs_per_subject") > 0;
  }

  /** Returns a topic as a table with the expiry and the size limit of a configuration. */
  static TopicSpec applyTo(TopicSpec base, ObjectNode config) {
    String writers = Objects.requireNonNullElse(base.table(), TableRules.PLAIN).writers();
    long bytes = Json.positive(config, "max_bytes");
    return base.with(
            new Manifest.Retention(Batch.MAX_NUMBER, bytes == 0 ? Long.MAX_VALUE : bytes, false))
        .asTable(new TableRules(writers, Json.millis(config, "max_age")));
  }

  /** Sets the fields of a stream's description that are fixed for a table. */
  static ObjectNode describe(ObjectNode config, TableRules rules) {
    return config
        .put("max_msgs_per_subject", 1)
        .put("max_age", TimeUnit.MILLISECONDS.toNanos(rules.expiryMs()))
        .put("allow_rollup_hdrs", true)
        .put("deny_delete", true);
  }
}
