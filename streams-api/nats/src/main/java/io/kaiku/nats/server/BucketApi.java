package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.EventRef;
import io.kaiku.durable.core.rpc.EventVersion;
import io.kaiku.durable.core.rpc.TableRow;
import io.kaiku.durable.core.rpc.TableRules;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.Subjects;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.internal.spi.TableScan;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiPredicate;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Writes and reads the keys of key-value buckets. The revision of a key is its row's offset. */
record BucketApi(Context context, Topics topics, StreamApi streams) {
  private static final String EXPECTED_REVISION = "Nats-Expected-Last-Subject-Sequence";

  /** The headers that ask for more than a table does. It always rolls up a subject. */
  private static final Pattern UNSUPPORTED =
      Pattern.compile(
          "(?i)Nats-(Msg-Id|Expected-Last-(Sequence|Msg-Id|Subject-Sequence-Subject)|TTL|Incr|Batch-.*|Schedule.*)");

  /**
   * The revision of a write that was replaced before this site could read it. No later one has it.
   */
  private static final long REPLACED = 1;

  /** Starts a write on the loop, or throws {@link ApiError}. The result is its revision. */
  CompletionStage<Long> write(
      Client client, StreamConfig bucket, Meta given, HeaderBlock headers, Bytes value) {
    client.require(new Permission(Right.PUBLISH, bucket.topic));
    check(headers, bucket, value);
    boolean deletes = BucketMessage.deletes(headers);
    Meta meta = deletes ? given.header(TopicSpec.TOMBSTONE_HEADER, "true") : given;
    Bytes payload = deletes ? Bytes.EMPTY : value;
    DurableTopic<Bytes> topic = topics.get(bucket.topic).durable();
    String expected = headers.get(EXPECTED_REVISION);
    if (expected.isEmpty()) {
      return store(bucket, topic, meta, payload);
    } else if (expected.equals("0")) {
      return store(
          bucket, topic, meta.header(TableRules.CONDITION_HEADER, TableRules.ABSENT), payload);
    }
    return find(bucket.topic, meta.key())
        .thenCompose(
            row -> {
              if (row.isEmpty() || !expected.equals(Long.toString(row.get().offset()))) {
                throw conflictWith(row);
              }
              String version = row.get().version().toString();
              return store(
                  bucket, topic, meta.header(TableRules.CONDITION_HEADER, version), payload);
            });
  }

  private static void check(HeaderBlock headers, StreamConfig bucket, Bytes value) {
    for (HeaderBlock.Field field : headers.fields()) {
      if (UNSUPPORTED.matcher(field.name()).matches()
          || (field.name().equalsIgnoreCase("Nats-Rollup") && !field.value().equals("sub"))) {
        throw ApiError.unsupported("the header " + field.name() + " in a bucket");
      }
    }
    String stream = headers.get("Nats-Expected-Stream");
    if (!stream.isEmpty() && !bucket.isCalled(stream)) {
      throw ApiError.wrongStream();
    } else if (value.size() > bucket.limit("max_msg_size")) {
      throw ApiError.tooLarge();
    }
  }

  private CompletionStage<Long> store(
      StreamConfig bucket, DurableTopic<Bytes> topic, Meta meta, Bytes payload) {
    return topic
        .publishInTurn(payload, meta)
        .thenCompose(
            stored -> {
              if (stored.duplicate()) {
                return find(bucket.topic, meta.key())
                    .thenApply(
                        row -> {
                          throw conflictWith(row);
                        });
              } else if (Objects.requireNonNull(bucket.entry.spec().table())
                  .isWrittenIn(bucket.entry.site())) {
                return CompletableFuture.completedFuture(stored.offset());
              }
              // Revisions are those of this site, but the home site has stored the write.
              EventVersion version =
                  Objects.requireNonNull(
                      EventVersion.parse(stored.version().orElseThrow().toString()));
              context.durable.tables().onWritten(bucket.topic, meta.key(), version);
              return find(bucket.topic, meta.key())
                  .thenApply(
                      row ->
                          row.filter(one -> one.version().equals(version))
                              .map(TableRow::offset)
                              .orElse(REPLACED))
                  .exceptionally(failure -> REPLACED);
            });
  }

  private static ApiError conflictWith(Optional<TableRow> row) {
    return new ApiError(
        400, 10_071, "wrong last sequence: " + row.map(TableRow::offset).orElse(0L));
  }

  private CompletableFuture<Optional<TableRow>> find(String table, String key) {
    return context
        .durable
        .tables()
        .get(table, key, false)
        .thenApply(found -> Optional.ofNullable(found.row()));
  }

  /** Returns the message that a request names by its subject or its revision. It blocks. */
  Optional<Message<Bytes>> get(StreamConfig bucket, ObjectNode request) {
    String table = bucket.topic;
    String subject = request.path("last_by_subj").asText("");
    long revision =
        Json.positive(ApiFields.GET.check(request.<ObjectNode>without("last_by_subj")), "seq");
    if (subject.isEmpty() == (revision == 0)) {
      throw ApiError.invalid("bad request");
    } else if (Subjects.hasWildcard(subject)) {
      throw ApiError.unsupported("a wildcard in last_by_subj");
    } else if (revision == 0) {
      return get(table, subject);
    }
    DurableMessage.TableExtent extent = streams.extentOf(table);
    if (extent.end() == null || revision > extent.end().offset()) {
      return Optional.empty();
    } else if (revision >= extent.firstOffset() && !bucket.entry.site().isReplicated()) {
      return MessageSearch.find(streams.durable(table), revision, event -> true)
          .flatMap(event -> get(table, BucketConfig.subjectOf(table, event.key())))
          .filter(message -> message.offset() == revision);
    }
    try (var scan =
        scan(
            table,
            (message, stored) -> message.offset() == revision && !message.isTombstone(),
            true)) {
      return scan.rows().stream().findFirst();
    }
  }

  private Optional<Message<Bytes>> get(String table, String subject) {
    String key = keyIn(table, subject);
    return !key.isEmpty()
        ? Context.await(find(table, key))
            .filter(row -> context.durable.lists().admitsAuthor(table, row.author()))
            .map(row -> BucketMessage.of(table, key, row))
        : Optional.empty();
  }

  /**
   * Returns what a watcher gets before the changes. One that resumes also gets the deletions since
   * its last revision. It blocks.
   */
  BucketRows rowsFor(StreamConfig bucket, ConsumerConfig config) {
    String table = bucket.topic;
    EventRef end = streams.extentOf(table).end();
    long last = end == null ? 0 : end.offset();
    long first = config.firstOffset(last, 0);
    long firstMs = config.firstTimeMs();
    boolean resumes = first > 0 || firstMs > 0;
    if (first > last || last == 0) {
      return new BucketRows(List.of(), last, () -> {});
    } else if (config.onlySubject() != null && config.wantsLastPerSubject()) {
      return new BucketRows(get(table, config.onlySubject()).stream().toList(), last, () -> {});
    }
    TableScan<Message<Bytes>> scan =
        scan(
            table,
            (message, stored) ->
                (resumes || !message.isTombstone() || isMarked(stored.headers()))
                    && message.offset() >= first
                    && message.timeMs() >= firstMs
                    && config.accepts(ConvertedEvent.subjectOf(message)),
            !config.sendsOnlyHeaders());
    return new BucketRows(scan.rows(), scan.lastOffset(), scan::close);
  }

  /** Returns whether a new watcher gets a tombstone. An expiry leaves no marker, as in NATS. */
  private static boolean isMarked(Map<String, String> stored) {
    return !BucketMessage.removesMarker(stored)
        && !TableRules.EXPIRED.equals(stored.get(TopicSpec.TOMBSTONE_HEADER));
  }

  /** Removes the marker of a deleted key, which is all that clients purge. It blocks. */
  ObjectNode purge(Client client, StreamConfig bucket, ObjectNode request) {
    client.require(new Permission(Right.PUBLISH, bucket.topic));
    String key = keyIn(bucket.topic, request.path("filter").asText(""));
    ApiFields.PURGE.check(request.<ObjectNode>without("filter"));
    if (bucket.isSet("deny_purge")) {
      throw ApiError.purgeDenied();
    } else if (key.isEmpty() || Json.positive(request, "seq") > 0) {
      throw ApiError.unsupported("purging a bucket; delete its keys, or the bucket");
    }
    boolean isPurged = false;
    if (Json.positive(request, "keep") == 0) {
      Meta meta =
          Meta.key(key)
              .header(TopicSpec.TOMBSTONE_HEADER, BucketMessage.NO_MARKER)
              .header(TableRules.CONDITION_HEADER, TableRules.ABSENT);
      isPurged =
          !Context.await(streams.durable(bucket.topic).publishInTurn(Bytes.EMPTY, meta))
              .duplicate();
      if (!isPurged) {
        throw ApiError.unsupported("purging a key that has a value; delete it");
      }
    }
    return Json.object().put("success", true).put("purged", isPurged ? 1 : 0);
  }

  /** Returns the key that a subject names, or an empty string. */
  private static String keyIn(String table, String subject) {
    String prefix = BucketConfig.subjectOf(table, "");
    String key =
        subject.startsWith(prefix) && Subjects.isLiteral(subject)
            ? subject.substring(prefix.length())
            : "";
    return Bytes.utf8(key).size() <= TableRules.MAX_KEY_BYTES ? key : "";
  }

  private TableScan<Message<Bytes>> scan(
      String table, BiPredicate<BucketMessage, TableRow> isWanted, boolean needsValues) {
    TableScan.Selection<Message<Bytes>> selection =
        new TableScan.Selection<>() {
          @Override
          public @Nullable Message<Bytes> select(TableRow write, String key) {
            var message = BucketMessage.of(table, key, write);
            return Subjects.isLiteral(key)
                    && isWanted.test(message, write)
                    && context.durable.lists().admitsAuthor(table, write.author())
                ? message.detached(needsValues)
                : null;
          }

          @Override
          public long sizeOf(Message<Bytes> kept) {
            return needsValues ? kept.value().size() : 0;
          }
        };
    return TableScan.run(context.durable.tables(), table, selection, Integer.MAX_VALUE);
  }
}
