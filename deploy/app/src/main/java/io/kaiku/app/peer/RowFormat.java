package io.kaiku.app.peer;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.Scheduled;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.Version;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** The JSON of a table's rows, which the HTTP API and the commands share. */
public final class RowFormat {
  private RowFormat() {}

  public static JsonFields withRow(JsonFields fields, Row<Bytes> row) {
    fields.put("key", row.key()).put("version", row.version().toString());
    return row.isDeleted()
        ? fields.put("deleted", true)
        : EventFormat.withData(fields, row.value())
            .put("writtenMs", row.writtenAt().toEpochMilli())
            .put("from", row.from())
            .put("service", EventFormat.emptyToNull(row.service()))
            .put("headers", row.headers());
  }

  public static JsonFields withTimer(JsonFields fields, Scheduled<Bytes> timer) {
    return withRow(fields, timer.row())
        .put("dueMs", timer.dueAt().toEpochMilli())
        .put("periodMs", timer.period().map(Duration::toMillis).orElse(null));
  }

  /**
   * Writes or deletes a key. The result is empty if the condition is not met.
   *
   * @param value null to delete it
   * @param condition the version that the key must have, {@code absent}, or null for none
   */
  public static CompletionStage<Optional<Version>> write(
      Table<Bytes> table, String key, @Nullable Bytes value, @Nullable String condition) {
    if (condition == null) {
      return (value == null ? table.delete(key) : table.put(key, value)).thenApply(Optional::of);
    } else if (value == null) {
      return table.delete(key, Version.parse(condition));
    }
    return condition.equals("absent")
        ? table.putIfAbsent(key, value)
        : table.replace(key, Version.parse(condition), value);
  }

  public static String describeConflict(String key, @Nullable String condition) {
    return "nothing was changed, because the key "
        + key
        + ("absent".equals(condition) ? " has a value" : " does not have the version " + condition);
  }
}
