package io.kaiku.app.admin;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.app.peer.RowFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.bus.Row;
import io.kaiku.streams.bus.Scheduled;
import io.kaiku.streams.bus.Table;
import io.kaiku.streams.bus.Version;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.eclipse.jetty.http.HttpHeader;
import org.jspecify.annotations.Nullable;

/** Reads and writes the keys of tables. */
final class TableEndpoint {
  private static final int DEFAULT_LIMIT = 100;
  private static final int MAX_LIMIT = 1_000;

  /** A page ends with the value that takes it beyond this size. */
  private static final long MAX_PAGE_BYTES = 4 << 20;

  /** What a write takes beyond its value while it waits. */
  private static final int WRITE_BYTES = 4 << 10;

  private final BlockingRequests listings = new BlockingRequests("listings of keys");
  private final EventBus bus;
  private final DurableApi durable;

  TableEndpoint(EventBus bus, DurableApi durable) {
    this.bus = bus;
    this.durable = durable;
  }

  private Table<Bytes> tableOf(HttpCall call) {
    return bus.table(call.variable(), Codec.bytes());
  }

  void get(HttpCall call) {
    String key = call.variable(1);
    call.respondWith(
        tableOf(call)
            .get(key)
            .thenApply(
                found -> {
                  Row<Bytes> row =
                      found.orElseThrow(
                          () -> new HttpCall.NotFound("the key " + key + " has no value"));
                  setVersion(call, row.version());
                  return RowFormat.withRow(JsonFields.document(), row);
                }));
  }

  void list(HttpCall call) {
    HttpParameters given = call.parameters();
    int limit = (int) given.number("limit", 1, MAX_LIMIT).orElse(DEFAULT_LIMIT);
    listings.serve(
        call,
        () ->
            pageOf(
                ApiStages.join(
                    tableOf(call).list(given.single("prefix"), given.single("after"), limit + 1)),
                limit));
  }

  void listTimers(HttpCall call) {
    int limit = (int) call.parameters().number("limit", 1, MAX_LIMIT).orElse(DEFAULT_LIMIT);
    listings.serve(
        call,
        () -> {
          List<Scheduled<Bytes>> timers =
              ApiStages.join(bus.timers(call.variable(), Codec.bytes()).next(limit));
          return JsonFields.document()
              .put(
                  "items",
                  fitting(timers, Scheduled::row).stream()
                      .map(timer -> RowFormat.withTimer(JsonFields.document(), timer))
                      .toList());
        });
  }

  private static <T> List<T> fitting(List<T> items, Function<T, Row<Bytes>> rowOf) {
    int count = 0;
    for (long bytes = 0; count < items.size() && bytes < MAX_PAGE_BYTES; count++) {
      bytes += rowOf.apply(items.get(count)).value().size();
    }
    return items.subList(0, count);
  }

  private static JsonFields pageOf(List<Row<Bytes>> rows, int limit) {
    List<JsonFields> items =
        fitting(rows.subList(0, Math.min(limit, rows.size())), row -> row).stream()
            .map(row -> RowFormat.withRow(JsonFields.document(), row))
            .toList();
    return JsonFields.document()
        .put("items", items)
        .put("next", items.size() < rows.size() ? rows.get(items.size() - 1).key() : null);
  }

  void put(HttpCall call) {
    call.respondWith(call.body().thenCompose(body -> write(call, Bytes.wrap(body))));
  }

  void delete(HttpCall call) {
    call.respondWith(write(call, null));
  }

  private CompletionStage<JsonFields> write(HttpCall call, @Nullable Bytes value) {
    String key = call.variable(1);
    String condition = conditionOf(call);
    Table<Bytes> table =
        tableOf(call).withHeaders(EventFormat.parseMeta("", "", call.eventHeaders()).headers());
    return durable
        .admit(
            table.name(),
            WRITE_BYTES + (value == null ? 0 : value.size()),
            // A write blocks while the publisher's buffer is full.
            () ->
                CompletableFuture.completedFuture(table)
                    .thenComposeAsync(
                        same -> RowFormat.write(table, key, value, condition),
                        Thread::startVirtualThread))
        .thenApply(
            written -> {
              Version version =
                  written.orElseThrow(
                      () -> new HttpCall.Rejected(412, RowFormat.describeConflict(key, condition)));
              setVersion(call, version);
              return JsonFields.document().put("key", key).put("version", version.toString());
            });
  }

  private static @Nullable String conditionOf(HttpCall call) {
    String match = call.request().getHeaders().get(HttpHeader.IF_MATCH);
    String noneMatch = call.request().getHeaders().get(HttpHeader.IF_NONE_MATCH);
    if (noneMatch != null && (match != null || !noneMatch.equals("*"))) {
      throw new IllegalArgumentException(
          "a write takes If-Match with a version, or If-None-Match: *");
    }
    return noneMatch != null ? "absent" : match == null ? null : match.replace("\"", "");
  }

  private static void setVersion(HttpCall call, Version version) {
    call.response().getHeaders().put(HttpHeader.ETAG, "\"" + version + "\"");
  }
}
