package io.kaiku.nats.server;

import io.kaiku.kernel.text.Printable;
import io.kaiku.nats.core.TopicNames;
import io.kaiku.nats.transport.Link;
import io.kaiku.node.metrics.Counters;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.streams.Registration;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.internal.spi.ApiStages;
import java.security.SecureRandom;
import java.util.HexFormat;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import java.util.function.Supplier;
import javax.net.ssl.X509TrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The parts of a running gateway, and the event loop that owns them. Its methods are thread-safe.
 */
public final class Gateway {
  static final Logger LOG = LoggerFactory.getLogger("io.kaiku.nats");

  private static final long TICK_MS = 1_000;

  /** The wait for the first list of topics. It exceeds the timeout for an unresponsive keeper. */
  private static final long FIRST_LIST_MS = 5_000;

  /** How long a stopping gateway waits for acknowledgements, and then for its consumers. */
  private static final long DRAIN_MS = 2_000;

  private static final long DRAIN_POLL_MS = 20;

  final EventBus bus;
  final TopicNames names;
  final Counters counters;

  /** Distinguishes this gateway from others, and from its earlier runs. */
  final String id = HexFormat.of().toHexDigits(new SecureRandom().nextInt());

  final Access access;
  final Clients clients = new Clients(this);
  final UnheardEvents unheard = new UnheardEvents(this);
  final Topics topics;
  final Subscribers subscribers;
  final Links links;
  final RequestRouter requests;
  final Publications publications;
  final JetStream jetStream;

  private final ScheduledExecutorService loop;
  private final Registration policyListener;
  private final Map<String, LogThrottle> throttles = new ConcurrentHashMap<>();

  /** Starts a gateway that has no client yet. */
  public Gateway(EventBus bus, GatewayConfig config, ScheduledExecutorService loop) {
    this.bus = bus;
    this.loop = loop;
    this.names = config.names();
    this.counters = bus.peer().counters("nats");
    this.access = new Access(bus, config);
    this.topics = new Topics(this);
    this.subscribers = new Subscribers(this);
    this.links = new Links(this);
    this.requests = new RequestRouter(this, config.services());
    this.publications = new Publications(this);
    this.jetStream = new JetStream(this);
    this.policyListener = access.onPolicyChanged(() -> execute(this::onPolicyChanged));
    schedule(TICK_MS, this::tick);
  }

  /**
   * Learns which topics are ordered, so that the first plain publishes are stored too, and links
   * the other gateways. It blocks.
   */
  public void awaitTopics() {
    CompletableFuture<?> linked =
        links
            .start()
            .toCompletableFuture()
            .orTimeout(GatewayLink.PATIENCE_MS, TimeUnit.MILLISECONDS);
    var unused =
        await(
            CompletableFuture.allOf(linked, topics.listInBackground())
                .completeOnTimeout(null, FIRST_LIST_MS, TimeUnit.MILLISECONDS)
                .handle((done, reported) -> true));
  }

  /** Returns the listener of a new connection. Call it on the loop. */
  public Link.Listener accept(Link link) {
    return clients.accept(link);
  }

  /** Returns the verifier of clients' certificates, or null in a network without certificates. */
  public static @Nullable X509TrustManager trustManagerOf(EventBus bus) {
    return bus.peer()
        .runtime()
        .trust()
        .map(module -> new ServiceTrustManager(module.trust()))
        .orElse(null);
  }

  private void tick() {
    schedule(TICK_MS, this::tick);
    clients.tick(nowMs());
    publications.tick();
    requests.open.tick(nowMs());
    links.tick(nowMs());
    jetStream.consumers.tick();
    if (!clients.isEmpty()) {
      topics.tick(nowMs());
    }
  }

  private void onPolicyChanged() {
    subscribers.checkRights();
    clients.authenticateAgain();
  }

  /** Lets running work end, and closes all connections. It blocks for a few seconds at most. */
  public void close() {
    policyListener.close();
    run(jetStream.consumers::stopDelivering);
    long deadlineMs = nowMs() + DRAIN_MS;
    while (nowMs() < deadlineMs
        && call(() -> clients.hasBacklog() || jetStream.consumers.awaitAcknowledgements())) {
      var pause = new CompletableFuture<Boolean>();
      var unused = await(pause.completeOnTimeout(true, DRAIN_POLL_MS, TimeUnit.MILLISECONDS));
    }
    CompletableFuture<Void> stopped = call(jetStream.consumers::endAll);
    run(clients::closeAll);
    run(unheard::publishAll);
    var unused =
        await(
            CompletableFuture.allOf(
                    stopped,
                    call(subscribers::groupsSettled),
                    call(links::close).toCompletableFuture())
                .completeOnTimeout(null, DRAIN_MS, TimeUnit.MILLISECONDS));
  }

  static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }

  /** Runs a task on the loop, unless that has ended. */
  void execute(Runnable task) {
    try {
      loop.execute(task);
    } catch (RejectedExecutionException stopped) {
      LOG.trace("the gateway has stopped", stopped);
    }
  }

  /** Runs a task on the loop after a delay. Its failure is logged. */
  void schedule(long delayMs, Runnable task) {
    var unused = timer(delayMs, task);
  }

  /** Schedules a task like {@link #schedule}, and returns its timer. */
  ScheduledFuture<?> timer(long delayMs, Runnable task) {
    return loop.schedule(() -> execute(task), delayMs, TimeUnit.MILLISECONDS);
  }

  /** Passes the value of a stage, or else the cause of its failure, to a callback on the loop. */
  <T> void after(CompletionStage<T> stage, BiConsumer<T, @Nullable Throwable> callback) {
    var unused =
        stage.whenComplete(
            (value, failure) ->
                execute(
                    () ->
                        callback.accept(value, failure == null ? null : ApiStages.cause(failure))));
  }

  /** Computes a value on the loop, and waits for it. The loop itself must not call this. */
  <T> T call(Supplier<T> task) {
    return await(CompletableFuture.supplyAsync(task, loop));
  }

  /** Runs a task on the loop, and waits for it. The loop itself must not call this. */
  void run(Runnable task) {
    var unused = await(CompletableFuture.runAsync(task, loop));
  }

  /** Runs a task that may block on a virtual thread. */
  static <T> CompletableFuture<T> inBackground(Supplier<T> task) {
    return CompletableFuture.supplyAsync(task, Thread.ofVirtual().name("kaiku-nats")::start);
  }

  /** Waits for a stage, and throws the cause of its failure. The loop must not call this. */
  static <T> T await(CompletionStage<T> stage) {
    try {
      return stage.toCompletableFuture().join();
    } catch (CompletionException e) {
      throw e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }

  /** Counts an event, and logs its description at most once a minute. */
  void report(String event, long times, Supplier<String> description) {
    counters.count(event, times);
    long count = throttles.computeIfAbsent(event, same -> new LogThrottle()).record(times, nowMs());
    if (count > 0) {
      LOG.warn(
          "{}{}",
          Printable.replaceControls(description.get(), '?'),
          count > 1 ? " (" + count + " times since the last warning)" : "");
    }
  }
}
