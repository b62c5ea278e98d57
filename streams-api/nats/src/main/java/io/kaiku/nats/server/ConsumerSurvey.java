package io.kaiku.nats.server;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.nats.core.Subjects;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * Reads the subscriptions of all streams in turn. It finds the push consumers that were created at
 * other gateways, and deletes the consumers that have been inactive for too long. Every gateway
 * does so, because the one that has created a consumer may be gone.
 */
final class ConsumerSurvey {
  private static final long INTERVAL_MS = 60_000;

  /** How long after its connection a client restores its subscriptions. */
  private static final long RECONNECT_MS = 5_000;

  /** A stream is read at most this often, and all streams at most 200 times a second. */
  private static final long MIN_INTERVAL_MS = 250;

  private static final long MS_PER_STREAM = 5;
  private static final int MAX_RUNNING = 16;

  private final Context context;
  private final ClientLimits clients;
  private final StoredSubscriptions subscriptions;
  private final Pushes pushes;
  private final ConsumerDeletions deletions;
  private final Map<String, Watched> streams = new HashMap<>();
  private int running;
  private long revision = -1;
  private @Nullable ScheduledFuture<?> timer;
  private long timerMs = Long.MAX_VALUE;

  private static final class Watched {
    /** The consumers by their subscriptions. Only the running survey uses it. */
    final Map<String, Known> consumers = new HashMap<>();

    long startedMs = Long.MIN_VALUE / 2;
    long dueMs;
    boolean isRunning;

    /** Whether it must be read even while the gateway has no client. */
    boolean expires;

    Watched(long dueMs) {
      this.dueMs = dueMs;
    }
  }

  /** The configuration is null if this gateway cannot use the subscription. */
  private record Known(long tag, @Nullable ConsumerConfig config) {}

  ConsumerSurvey(
      Context context,
      ClientLimits clients,
      StoredSubscriptions subscriptions,
      Pushes pushes,
      ConsumerDeletions deletions) {
    this.context = context;
    this.clients = clients;
    this.subscriptions = subscriptions;
    this.pushes = pushes;
    this.deletions = deletions;
  }

  /** Takes note of a subscription that no known consumer pushes to. */
  void onUnclaimed(Client client, String pattern) {
    long nowMs = Context.nowMs();
    if (nowMs - client.connectedMs < RECONNECT_MS && !Subjects.hasWildcard(pattern)) {
      followTopics(nowMs);
      long pauseMs = Math.max(1_000, MS_PER_STREAM * streams.size());
      streams.values().forEach(one -> one.dueMs = Math.min(one.dueMs, one.startedMs + pauseMs));
      wakeAt(nowMs + 10);
    }
  }

  void readSoon(String topic) {
    long nowMs = Context.nowMs();
    followTopics(nowMs);
    Watched stream = streams.get(topic);
    if (stream != null) {
      stream.dueMs = nowMs;
      wakeAt(nowMs);
    }
  }

  /** Reads a stream when a consumer of it may have expired. */
  void expect(String topic, ConsumerConfig config) {
    if (config.expiresMs() > 0) {
      long dueMs = Context.nowMs() + config.expiresMs();
      Watched stream = streams.computeIfAbsent(topic, same -> new Watched(dueMs));
      stream.dueMs = Math.min(stream.dueMs, dueMs);
      stream.expires = true;
      wakeAt(dueMs);
    }
  }

  private void wakeAt(long dueMs) {
    if (dueMs < timerMs && dueMs < Context.nowMs() + 1_000) {
      cancelTimer();
      timerMs = dueMs;
      timer = context.timer(dueMs - Context.nowMs() + 1, this::tick);
    }
  }

  private void cancelTimer() {
    timerMs = Long.MAX_VALUE;
    if (timer != null) {
      timer.cancel(false);
    }
  }

  private void followTopics(long nowMs) {
    if (revision != subscriptions.topics().revision()) {
      revision = subscriptions.topics().revision();
      Set<String> names = subscriptions.topics().names();
      streams.keySet().retainAll(names);
      for (String topic : names) {
        streams.computeIfAbsent(
            topic, same -> new Watched(nowMs + ThreadLocalRandom.current().nextLong(INTERVAL_MS)));
      }
    }
  }

  void tick() {
    long nowMs = Context.nowMs();
    cancelTimer();
    followTopics(nowMs);
    long nextMs = Long.MAX_VALUE;
    for (Map.Entry<String, Watched> entry : streams.entrySet()) {
      Watched stream = entry.getValue();
      long dueMs = Math.max(stream.dueMs, stream.startedMs + MIN_INTERVAL_MS);
      if (stream.isRunning || (!clients.hasClients() && !stream.expires)) {
        continue;
      }
      if (dueMs > nowMs) {
        nextMs = Math.min(nextMs, dueMs);
      } else if (running < MAX_RUNNING) {
        start(entry.getKey(), stream, nowMs);
      }
    }
    wakeAt(nextMs);
  }

  private void start(String topic, Watched stream, long nowMs) {
    running++;
    stream.isRunning = true;
    stream.expires = false;
    stream.startedMs = nowMs;
    stream.dueMs = nowMs + INTERVAL_MS;
    context.after(
        Context.inBackground(() -> survey(topic, stream.consumers)),
        (waitMs, failure) -> {
          running--;
          stream.isRunning = false;
          stream.expires |= failure != null || waitMs < INTERVAL_MS;
          long pauseMs = failure != null ? INTERVAL_MS / 10 : waitMs;
          stream.dueMs = Math.min(stream.dueMs, Context.nowMs() + pauseMs);
          wakeAt(Context.nowMs() + MS_PER_STREAM);
        });
  }

  /** Returns the time after which the stream must be read again. It blocks. */
  private long survey(String topic, Map<String, Known> known) {
    StreamConfig stream = subscriptions.topics().known(topic);
    if (stream == null || !context.access.allowsItself(new Permission(Right.SUBSCRIBE, topic))) {
      return INTERVAL_MS;
    }
    Map<String, SubscriptionState> states = subscriptions.statesOf(topic);
    for (String gone : known.keySet().stream().filter(name -> !states.containsKey(name)).toList()) {
      known.remove(gone);
      context.execute(() -> pushes.remove(ConsumerKey.durable(topic, gone)));
    }
    long waitMs = INTERVAL_MS;
    for (SubscriptionState state : states.values()) {
      Known old = known.get(state.name());
      Known current = old != null && old.tag == state.tag() ? old : read(stream, state);
      known.put(state.name(), current);
      long expiresMs = current.config == null ? 0 : current.config.expiresMs();
      if (expiresMs > 0 && state.idleMs() >= expiresMs && state.members() == 0) {
        deletions.expire(ConsumerKey.durable(topic, state.name()), state);
      } else if (expiresMs > 0) {
        long leastMs = state.members() == 0 ? 0 : INTERVAL_MS / 10;
        waitMs =
            Math.min(
                waitMs, Math.min(INTERVAL_MS - 1, Math.max(leastMs, expiresMs - state.idleMs())));
      }
    }
    return waitMs;
  }

  private Known read(StreamConfig stream, SubscriptionState state) {
    var key = ConsumerKey.durable(stream.topic, state.name());
    ConsumerConfig config =
        state.tag() == 0 || !context.access.allowsItself(key.permission())
            ? null
            : subscriptions.configOf(key);
    if (config != null) {
      context.execute(() -> pushes.put(key, stream.name, config));
    }
    return new Known(config == null ? 0 : state.tag(), config);
  }
}
