package io.kaiku.nats.server;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.core.rpc.Hold;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.SubjectIndex;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.spi.Audience;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/**
 * The topics that clients use, and which of them are durable. Keepers do not announce the topics
 * that were created at run time, so it lists those regularly.
 */
final class Topics {
  private static final int MAX_HANDLES = 4_096;
  private static final long LIST_INTERVAL_MS = 10_000;

  /** A new client gets a list that is at most this much older than its connection. */
  private static final long MAX_LIST_AGE_MS = 1_000;

  /** The longest that a client's messages wait for keepers that may not concern them. */
  static final long MAX_WAIT_MS = 1_000;

  private final Context context;
  private final Links links;
  private final UnheardEvents unheardEvents;
  private final SequencedMap<String, Handle> handles = new LinkedHashMap<>(16, 0.75f, true);

  /**
   * The ordered topics. An outage removes none of them, because their events would then be
   * published without being stored.
   */
  private final Map<String, StreamConfig> ordered = new ConcurrentHashMap<>();

  /** When this gateway has changed topics, so that an earlier list does not undo that. */
  private final Map<String, Long> changedNanos = new HashMap<>();

  private final AtomicLong revision = new AtomicLong();
  private SubjectIndex<StreamConfig> bySubject = new SubjectIndex<>();
  private long indexed;

  private long listedMs = Context.nowMs() - LIST_INTERVAL_MS;
  private CompletableFuture<Boolean> listing = CompletableFuture.completedFuture(true);

  /** One topic. */
  final class Handle {
    final EventTopic<Bytes> live;
    final UnheardEvents.Hold unheard;

    /** The result of the latest live event of any client. */
    CompletionStage<?> published = CompletableFuture.completedFuture(true);

    private @Nullable DurableTopic<Bytes> durable;
    private final EventTopic<Bytes> topic;

    private Handle(String name) {
      topic = context.bus.topic(name, Codec.bytes());
      live = topic.live();
      unheard = unheardEvents.new Hold(live);
    }

    /** Returns whether the topic is durable. A gateway that has just connected must wait for it. */
    CompletableFuture<Boolean> isDurable() {
      return Audience.isDurable(topic.raw());
    }

    /** Returns whether the topic is durable, but no stream. */
    boolean isKept() {
      CompletableFuture<Boolean> known = isDurable();
      return known.state() == CompletableFuture.State.SUCCESS
          && known.resultNow()
          && !ordered.containsKey(live.name());
    }

    DurableTopic<Bytes> durable() {
      if (durable == null) {
        durable = live.durable();
      }
      return durable;
    }
  }

  Topics(Context context, Links links, UnheardEvents unheardEvents) {
    this.context = context;
    this.links = links;
    this.unheardEvents = unheardEvents;
  }

  /** Returns a topic, or throws {@link KaikuException} if its name is invalid. */
  Handle get(String name) {
    Handle handle = handles.computeIfAbsent(name, Handle::new);
    if (handles.size() > MAX_HANDLES) {
      // Otherwise the events of the topic's next handle could overtake these.
      handles.pollFirstEntry().getValue().unheard.publishAll();
    }
    return handle;
  }

  /** Returns whether a client can rely on the list, or must {@link #refresh} it first. */
  boolean isListedFor(Client client) {
    return listedMs >= client.connectedMs - MAX_LIST_AGE_MS;
  }

  void tick(long nowMs) {
    if (nowMs - listedMs >= LIST_INTERVAL_MS) {
      var unused = refresh();
    }
  }

  /** Lists the ordered topics. The stage completes after {@link #MAX_WAIT_MS} at the latest. */
  CompletionStage<?> refresh() {
    if (listing.isDone()) {
      long startMs = Context.nowMs();
      var done = new CompletableFuture<Boolean>();
      listing = done;
      context.after(
          listInBackground().orTimeout(MAX_WAIT_MS, TimeUnit.MILLISECONDS),
          (names, failure) -> {
            listedMs = startMs;
            done.complete(true);
          });
    }
    return listing;
  }

  /** Like {@link #refresh}, but with a list that has not begun yet. */
  CompletionStage<?> refreshAnew() {
    if (listing.isDone()) {
      return refresh();
    }
    var done = new CompletableFuture<Boolean>();
    context.after(
        listing,
        (value, failure) -> context.after(refresh(), (next, cause) -> done.complete(true)));
    return done;
  }

  /** Runs {@link #list}, and logs its failure. Thread-safe. */
  CompletableFuture<List<StreamConfig>> listInBackground() {
    return Context.inBackground(() -> list().stream().map(this::tryLiftImposedAge).toList())
        .whenComplete(
            (names, failure) -> {
              if (failure != null) {
                context.report(
                    "list.failed",
                    1,
                    () ->
                        "cannot list the ordered topics, so this gateway may not know the"
                            + " latest streams: "
                            + Causes.describe(failure));
              }
            })
        .copy();
  }

  private StreamConfig tryLiftImposedAge(StreamConfig stream) {
    try {
      return liftImposedAge(stream);
    } catch (ApiError | DurableFailure e) {
      context.report(
          "upgrade.failed",
          1,
          () ->
              "cannot remove the age limit that release 1.2 has given the stream "
                  + stream.name
                  + ", so its messages still expire: "
                  + Causes.describe(e));
      return stream;
    }
  }

  /** Removes an age limit that the client of a stream has not requested, and returns the stream. */
  StreamConfig liftImposedAge(StreamConfig stream) {
    if (!stream.hasImposedAge()) {
      return stream;
    }
    UnaryOperator<TopicEntry> change =
        entry -> {
          var current = new StreamConfig(entry, context.names);
          return current.hasImposedAge()
              ? entry.with(StreamLimits.withoutAge(entry.spec()).with(current.optionsWithoutAge()))
              : entry;
        };
    return change(stream, change);
  }

  /** Returns the ordered topics that subjects can name. Any thread may call it, and it blocks. */
  List<StreamConfig> list() {
    if (!context.durable.catalogue().knowsCatalogue()) {
      return List.of();
    }
    long startNanos = System.nanoTime();
    List<TopicEntry> entries =
        Context.await(context.durable.catalogue().list()).stream()
            .filter(
                entry ->
                    context.names.isReachable(entry.name())
                        && !context.durable.isExternal(entry.name()))
            .toList();
    // A list lacks the topics of keepers that do not respond, so each absence is confirmed.
    Set<String> absent = new HashSet<>(ordered.keySet());
    entries.forEach(entry -> absent.remove(entry.name()));
    for (String name : absent) {
      var unused = Context.inBackground(() -> find(name));
    }
    return entries.stream().map(entry -> record(entry, startNanos)).toList();
  }

  /**
   * Returns a topic as a stream, if it exists. Any thread may call it, and it blocks.
   *
   * @throws ApiError if the topic has no single order, or no keeper responds
   */
  Optional<StreamConfig> find(String name) {
    if (context.durable.isExternal(name)) {
      throw ApiError.needsTopicOrder(name);
    } else if (!context.durable.catalogue().knowsCatalogue() && !ordered.containsKey(name)) {
      throw context.bus.isDurable(name)
          ? ApiError.needsTopicOrder(name)
          : ApiError.unavailable("no keeper of ordered topics is known");
    } else if (!context.durable.catalogue().knowsUnannouncedTopics()
        && !ordered.containsKey(name)
        && !context.bus.isDurable(name)) {
      return Optional.empty();
    }
    long startNanos = System.nanoTime();
    try {
      TopicEntry entry =
          Context.await(context.durable.catalogue().find(name))
              .orElseThrow(() -> ApiError.needsTopicOrder(name));
      return Optional.of(record(entry, startNanos));
    } catch (DurableFailure e) {
      if (e.kind() != DurableFailure.Kind.NOT_FOUND) {
        throw ApiError.of(e);
      }
      set(name, null, startNanos);
      return Optional.empty();
    }
  }

  /** Changes the topic of a stream. The loop must not call this. */
  StreamConfig change(StreamConfig stream, UnaryOperator<TopicEntry> change) {
    return onChanged(
        Context.await(
            context.durable.catalogue().change(stream.topic, change, false, progress -> {})));
  }

  /** Records and announces a change that this gateway has made. The loop must not call this. */
  StreamConfig onChanged(TopicEntry entry) {
    StreamConfig stream;
    synchronized (this) {
      stream = record(entry, noteChange(entry.name()));
    }
    links.announce(entry.name(), "");
    return stream;
  }

  /** Records and announces a deletion that this gateway has made. The loop must not call this. */
  void onDeleted(String name) {
    synchronized (this) {
      set(name, null, noteChange(name));
    }
    links.announce(name, "");
  }

  private long noteChange(String name) {
    long nowNanos = System.nanoTime();
    changedNanos.values().removeIf(nanos -> nowNanos - nanos > TimeUnit.MINUTES.toNanos(1));
    changedNanos.put(name, nowNanos);
    return nowNanos;
  }

  private StreamConfig record(TopicEntry entry, long readNanos) {
    StreamConfig known = ordered.get(entry.name());
    if (known != null && known.entry.equals(entry)) {
      return known;
    }
    var stream = new StreamConfig(entry, context.names);
    set(entry.name(), stream, readNanos);
    return stream;
  }

  private synchronized void set(String name, @Nullable StreamConfig stream, long readNanos) {
    if (readNanos - changedNanos.getOrDefault(name, readNanos) < 0) {
      return;
    } else if (stream != null) {
      ordered.put(name, stream);
    } else if (ordered.remove(name) == null) {
      return;
    }
    revision.incrementAndGet();
  }

  /** Returns a number that rises with each change of the streams. */
  long revision() {
    return revision.get();
  }

  /** Returns the topics of all known streams. */
  Set<String> names() {
    return Set.copyOf(ordered.keySet());
  }

  /** Returns the stream of a topic, or null if none is known. Thread-safe. */
  @Nullable StreamConfig known(String topic) {
    return ordered.get(topic);
  }

  /** Returns the stream with a name, or null if none is known. Thread-safe. */
  @Nullable StreamConfig called(String stream) {
    StreamConfig bucket = ordered.get(BucketConfig.tableOf(stream));
    if (bucket != null && bucket.isBucket()) {
      return bucket;
    }
    return context.names.topicsOf(stream).stream()
        .map(ordered::get)
        .filter(known -> known != null && known.isCalled(stream))
        .findFirst()
        .orElse(null);
  }

  /**
   * Returns the streams that store a subject, the latest first. There are several only if one is a
   * topic that no gateway has created, or if two were created at once.
   */
  List<StreamConfig> storing(String subject) {
    if (indexed != revision.get()) {
      indexed = revision.get();
      bySubject = new SubjectIndex<>();
      for (StreamConfig stream : ordered.values()) {
        stream.subjects.forEach(pattern -> bySubject.add(pattern, stream));
      }
    }
    String topic = context.names.addressOf(subject).topic();
    return bySubject.match(subject).stream()
        .distinct()
        .filter(
            stream ->
                !stream.isBucket()
                    && (stream.topic.equals(topic)
                        || stream.entry.spec().options().sources().contains(topic)))
        .sorted(
            Comparator.comparing(StreamConfig::created)
                .thenComparing(stream -> stream.topic)
                .reversed())
        .toList();
  }
}
