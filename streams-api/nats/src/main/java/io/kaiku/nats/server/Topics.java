package io.kaiku.nats.server;

import io.kaiku.durable.actor.DurableModule;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.DurableTopic;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.access.PeerAccess;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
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

  private final Gateway gateway;
  private final DurableModule module;
  private final Map<String, Handle> handles = new LinkedHashMap<>(16, 0.75f, true);

  /**
   * The ordered topics. An outage removes none of them, because their events would then be
   * published without being stored.
   */
  private final Set<String> ordered = ConcurrentHashMap.newKeySet();

  private long listedMs = Gateway.nowMs() - LIST_INTERVAL_MS;
  private CompletableFuture<Boolean> listing = CompletableFuture.completedFuture(true);

  /** One topic. */
  final class Handle {
    final EventTopic<Bytes> live;

    /** The result of the latest live event of any client. */
    CompletionStage<?> published = CompletableFuture.completedFuture(true);

    private @Nullable DurableTopic<Bytes> durable;
    private boolean isKept;
    private long checkedMs = Long.MIN_VALUE;

    private Handle(String name) {
      live = gateway.bus.topic(name, Codec.bytes());
    }

    boolean isStream() {
      return ordered.contains(live.name());
    }

    /** Returns whether the topic is durable, whether or not it is an ordered topic. */
    boolean isDurable() {
      if (checkedMs != listedMs) {
        checkedMs = listedMs;
        isKept = gateway.bus.isDurable(live.name());
      }
      return isKept || isStream();
    }

    DurableTopic<Bytes> durable() {
      if (durable == null) {
        durable = live.durable();
      }
      return durable;
    }
  }

  Topics(Gateway gateway) {
    this.gateway = gateway;
    this.module = PeerAccess.durableOf(gateway.bus.peer()).module();
  }

  /** Returns a topic, or throws {@link KaikuException} if its name is invalid. */
  Handle get(String name) {
    Handle handle = handles.computeIfAbsent(name, Handle::new);
    if (handles.size() > MAX_HANDLES) {
      handles.remove(handles.keySet().iterator().next());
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
      long startMs = Gateway.nowMs();
      var done = new CompletableFuture<Boolean>();
      listing = done;
      gateway.after(
          listInBackground().orTimeout(MAX_WAIT_MS, TimeUnit.MILLISECONDS),
          (names, failure) -> {
            listedMs = startMs;
            done.complete(true);
          });
    }
    return listing;
  }

  /** Runs {@link #list}, and logs its failure. Thread-safe. */
  CompletableFuture<List<String>> listInBackground() {
    return Gateway.inBackground(this::list)
        .whenComplete(
            (names, failure) -> {
              if (failure != null) {
                gateway.report(
                    "list.failed",
                    1,
                    () ->
                        "cannot list the ordered topics, so a plain publish to one that this"
                            + " gateway has not seen is only live: "
                            + Causes.describe(failure));
              }
            })
        .copy();
  }

  /** Returns the ordered topics that subjects can name. Any thread may call it, and it blocks. */
  List<String> list() {
    if (!module.catalogue().knowsCatalogue()) {
      return List.of();
    }
    List<String> names =
        Gateway.await(module.catalogue().list()).stream()
            .map(TopicEntry::name)
            .filter(name -> gateway.names.isReachable(name) && !module.isExternal(name))
            .toList();
    ordered.addAll(names);
    // A list lacks the topics of keepers that do not respond, so each absence is confirmed.
    Set<String> absent = new HashSet<>(ordered);
    names.forEach(absent::remove);
    for (String name : absent) {
      var unused = Gateway.inBackground(() -> find(name));
    }
    return names;
  }

  /**
   * Returns the definition of a topic that can be a stream, if it exists. Any thread may call it,
   * and it blocks.
   *
   * @throws ApiError if the topic has no single order, or no keeper responds
   */
  Optional<TopicDefinition> find(String name) {
    if (module.isExternal(name)) {
      throw ApiError.unordered(name);
    } else if (!module.catalogue().knowsCatalogue() && !ordered.contains(name)) {
      throw gateway.bus.isDurable(name)
          ? ApiError.unordered(name)
          : ApiError.unavailable("no keeper of ordered topics is known");
    }
    try {
      Optional<TopicDefinition> found = Gateway.await(gateway.bus.catalogue().find(name));
      setStream(name, found.isPresent());
      return found;
    } catch (DurableException.Refused e) {
      throw e.isDenied() || !gateway.bus.isDurable(name)
          ? ApiError.of(e)
          : ApiError.unordered(name);
    } catch (KaikuException e) {
      throw ApiError.of(e);
    }
  }

  /** Records whether an ordered topic exists. Thread-safe. */
  void setStream(String name, boolean exists) {
    if (exists) {
      ordered.add(name);
    } else if (ordered.remove(name)) {
      gateway.execute(() -> get(name).checkedMs = Long.MIN_VALUE);
    }
  }

  /** Returns the topic of a stream, or null if none is known. Thread-safe. */
  @Nullable String knownTopicOf(String stream) {
    return gateway.names.topicsOf(stream).stream()
        .filter(ordered::contains)
        .findFirst()
        .orElse(null);
  }
}
