package io.kaiku.spring;

import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.TopicDefinition;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.context.SmartLifecycle;

/**
 * Declares the application's topics before its outbox publishers and listeners start. A refusal
 * fails the start. If the keepers cannot be reached, the start goes on and the declarations are
 * repeated in the background, because the keepers may start later, or be replicas of this
 * application.
 */
final class TopicDeclarations implements SmartLifecycle {
  private static final Logger LOG = LoggerFactory.getLogger(TopicDeclarations.class);
  private static final Executor AFTER_PAUSE =
      CompletableFuture.delayedExecutor(500, TimeUnit.MILLISECONDS, ApiStages::runCallback);

  /** It is below the phase of {@link TransactionalOutbox}. */
  private static final int PHASE = 0;

  private final Map<String, TopicDefinition> topics = new TreeMap<>();
  private final Function<TopicDefinition, CompletionStage<?>> catalogue;

  /** The latest failure of each topic that has not been declared. */
  private final Map<String, Throwable> failures = new ConcurrentHashMap<>();

  /** Identifies the current start, so that the repetitions of an earlier one end. */
  private volatile @Nullable Object run;

  TopicDeclarations(
      List<TopicDefinition> beans,
      List<TopicDefinition> defaults,
      Function<TopicDefinition, CompletionStage<?>> catalogue) {
    this.catalogue = catalogue;
    for (TopicDefinition topic : beans) {
      if (!topic.equals(topics.computeIfAbsent(topic.name(), same -> topic))) {
        throw new KaikuException.Misconfigured(
            "TopicDefinition",
            "two beans define the topic " + topic.name() + " differently",
            "remove one of them");
      }
    }
    defaults.forEach(topic -> topics.putIfAbsent(topic.name(), topic));
  }

  /** Returns the topics that the properties declare. */
  static List<TopicDefinition> definitionsIn(KaikuProperties.Durable properties) {
    String[] sites = properties.getSites().toArray(String[]::new);
    if (sites.length > 0 && properties.getDeclare().isEmpty()) {
      throw new KaikuException.Misconfigured(
          "kaiku.bus.durable.sites",
          "there are sites, but no topic to replicate in them",
          "list the topics in kaiku.bus.durable.declare");
    }
    return properties.getDeclare().stream()
        .map(TopicDefinition::of)
        .map(topic -> sites.length == 0 ? topic : topic.withSites(sites))
        .toList();
  }

  @Override
  public void start() {
    topics.values().stream().map(this::declare).toList().forEach(CompletableFuture::join);
    for (Throwable failure : failures.values()) {
      if (!isOutage(failure)) {
        throw failure instanceof KaikuException known
            ? new KaikuException.Misconfigured(
                known.setting(), StartFailureAnalyzer.problemOf(known), known.remedy(), known)
            : new CompletionException(failure);
      }
    }
    Object current = new Object();
    run = current;
    SortedMap<String, String> waiting = problems();
    if (!waiting.isEmpty()) {
      LOG.warn(
          "the topics {} will be declared when their keepers respond: {}",
          waiting.keySet(),
          waiting.get(waiting.firstKey()));
    }
    topics.values().stream()
        .filter(topic -> waiting.containsKey(topic.name()))
        .forEach(topic -> repeat(topic, current));
  }

  /** Returns a future that completes normally once the result has been recorded. */
  private CompletableFuture<?> declare(TopicDefinition topic) {
    return catalogue
        .apply(topic)
        .handle(
            (done, failure) ->
                failures.compute(
                    topic.name(),
                    (same, earlier) -> failure == null ? null : ApiStages.cause(failure)))
        .toCompletableFuture();
  }

  private void repeat(TopicDefinition topic, Object current) {
    if (!current.equals(run)) {
      return;
    }
    Throwable failure = failures.get(topic.name());
    if (failure == null) {
      LOG.info("the topic {} has been declared", topic.name());
    } else if (isOutage(failure)) {
      var unused = declare(topic).thenRunAsync(() -> repeat(topic, current), AFTER_PAUSE);
    } else {
      LOG.error("the topic {} cannot be declared: {}", topic.name(), Causes.describe(failure));
    }
  }

  private static boolean isOutage(Throwable failure) {
    return failure instanceof DurableException && !(failure instanceof DurableException.Refused);
  }

  /** Returns whether a declaration has failed for good after the start. */
  boolean hasRefusal() {
    return !failures.values().stream().allMatch(TopicDeclarations::isOutage);
  }

  /** Returns why each topic has not been declared. */
  SortedMap<String, String> problems() {
    SortedMap<String, String> problems = new TreeMap<>();
    failures.forEach((name, failure) -> problems.put(name, Causes.describe(failure)));
    return problems;
  }

  @Override
  public void stop() {
    run = null;
  }

  @Override
  public boolean isRunning() {
    return run != null;
  }

  @Override
  public int getPhase() {
    return PHASE;
  }
}
