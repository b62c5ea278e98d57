package io.kaiku.streams.bus;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.ExternalBackend;
import io.kaiku.durable.actor.TopicBackend;
import io.kaiku.durable.core.client.SubscriptionChange;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.rpc.Definition;
import io.kaiku.durable.core.rpc.OriginFilter;
import io.kaiku.kernel.error.Causes;
import io.kaiku.node.metrics.Counters;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.NumberedEvent;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.peer.DurableRuntime;
import io.kaiku.streams.topic.Verdict;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.apache.pekko.Done;

/**
 * The stored events of a topic, and its named subscriptions. It is a {@link DurableTopic}, or the
 * dead letters of one.
 *
 * <p>This class is thread-safe, and no method blocks. Stages fail with a {@link DurableException},
 * within ten seconds if too few keepers respond.
 *
 * @param <T> the event type
 */
public class EventLog<T> {
  private static final Pattern SUBSCRIPTION =
      Pattern.compile("[\\p{L}\\p{N}_:-]+(\\.[\\p{L}\\p{N}_:-]+)*");
  private static final int MAX_NAME_CHARS = 128;

  final DurableRuntime runtime;
  final Peer peer;
  final Counters counters;
  final TopicBackend backend;

  private final String name;
  private final Codec<T> codec;

  EventLog(String name, Codec<T> codec, Peer peer, Counters counters) {
    this.name = name;
    this.codec = codec;
    this.peer = peer;
    this.counters = counters;
    this.runtime = peer.runtime().durable();
    this.backend = runtime.module().backendOf(name);
  }

  /** Returns the name of the topic. */
  public final String name() {
    return name;
  }

  /**
   * Returns a builder for a consumer of a named subscription, which resumes where it has stopped.
   * Consumers with the same name share the events; each name receives them all.
   *
   * @param subscription up to 128 letters, digits, hyphens, underscores, colons and inner dots; it
   *     is local to the topic
   */
  public final DurableConsumerBuilder<T> consumer(String subscription) {
    return new DurableConsumerBuilder<>(this, checkName(subscription));
  }

  /** Returns a replay of the stored events, which leaves no state at the keepers. */
  public final EventReplay<T> replay(Start start) {
    return new EventReplay<>(this, Objects.requireNonNull(start, "start"));
  }

  /**
   * Creates a subscription, unless it exists. A consumer also does that, if its peer is one of the
   * topic's managers.
   *
   * @param subjects the patterns by which its consumers must {@linkplain
   *     DurableConsumerBuilder#subject filter}. The stage fails if the subscription exists with a
   *     filter that lacks one of them.
   */
  public final CompletionStage<Done> createSubscription(
      String subscription, Start start, String... subjects) {
    return change(
        "creating",
        SubscriptionChange.Kind.OPEN,
        subscription,
        checkSubjects(List.of(subjects)),
        start,
        OriginFilter.UNSTATED);
  }

  /**
   * Creates a subscription with its {@linkplain DurableConsumerBuilder#origins origins}, unless it
   * exists. One that exists without any gets them. The stage fails if it has other ones.
   */
  public final CompletionStage<Done> createSubscription(
      String subscription, Start start, Origins origins, String... subjects) {
    return change(
        "creating",
        SubscriptionChange.Kind.OPEN,
        subscription,
        checkSubjects(List.of(subjects)),
        start,
        filterOf(origins));
  }

  OriginFilter filterOf(Origins origins) {
    if (origins.filter.site() != null && runtime.module().isExternal(name)) {
      throw new KaikuException.Misconfigured(
          "origins",
          "the topic " + name + " is on Kafka, which does not record the site of an event",
          "omit the origins");
    }
    return origins.filter;
  }

  /**
   * Moves a subscription to a new start, forwards or backwards. Running consumers follow within a
   * second.
   */
  public final CompletionStage<Done> resetSubscription(String subscription, Start start) {
    return change(
        "resetting",
        SubscriptionChange.Kind.RESET,
        subscription,
        List.of(),
        start,
        OriginFilter.UNSTATED);
  }

  /**
   * Removes patterns from the filter of a subscription, which keeps its position and no longer
   * receives their events. A consumer that starts with such a pattern adds it again. The stage
   * fails if the subscription lacks one of the patterns, or has no others.
   */
  public final CompletionStage<Done> removeSubjects(String subscription, String... subjects) {
    return change(
        "changing",
        SubscriptionChange.Kind.REMOVE_SUBJECTS,
        subscription,
        checkSubjects(List.of(subjects)),
        Start.beginning(),
        OriginFilter.UNSTATED);
  }

  /**
   * Makes one blocked event a dead letter, so that its key goes on. No other event is repeated or
   * skipped. The consumer of the key does that within a second, or when it next runs. A call that
   * is running can still succeed until its timeout. It needs the right to manage the topic.
   *
   * @param event a {@link BlockedEvent#id} from the {@link #status}
   * @return whether the keepers have stored the request; false if the event is not blocked. The
   *     stage fails with {@link KaikuException.Misconfigured} if the ID is an offset and the topic
   *     has none.
   * @throws KaikuException.Misconfigured if the ID is malformed
   */
  public final CompletionStage<Boolean> skip(String subscription, String event) {
    return new Interventions(this).skip(checkName(subscription), event);
  }

  /** Deletes a subscription. Its running consumers end with a failure. */
  public final CompletionStage<Done> deleteSubscription(String subscription) {
    return change(
        "deleting",
        SubscriptionChange.Kind.DELETE,
        subscription,
        List.of(),
        Start.beginning(),
        OriginFilter.UNSTATED);
  }

  /**
   * Asks all keepers for their state and that of the subscriptions. It needs only one of them, and
   * waits three seconds for the others.
   */
  public final CompletionStage<LogStatus> status() {
    return inspect("reading the status", false);
  }

  /**
   * Declares the {@linkplain LogStatus.Keeper#unavailable events of which no copy is left} lost.
   * Their streams then go on, and consumers are told how many they have missed. It has no effect
   * unless all keepers, also the retired ones, confirm within ten seconds that they lack them.
   *
   * @return the status before the change
   */
  public final CompletionStage<LogStatus> giveUpUnavailable() {
    return inspect("giving up the unavailable events", true);
  }

  private CompletionStage<LogStatus> inspect(String operation, boolean givesUp) {
    return call(
        operation,
        () ->
            backend
                .inspect(name, new Inspection.Request(givesUp))
                .thenApply(reports -> LogStatus.of(name, reports)));
  }

  private CompletionStage<Done> change(
      String verb,
      SubscriptionChange.Kind kind,
      String subscription,
      List<String> subjects,
      Start start,
      OriginFilter origins) {
    var request =
        new SubscriptionChange.Request(
            kind, checkName(subscription), subjects, start.point, "", origins);
    return call(
        verb + " the subscription " + subscription,
        () -> backend.change(name, request).thenApply(definition -> Done.getInstance()));
  }

  <R> CompletionStage<R> call(String operation, Supplier<CompletionStage<R>> request) {
    return translated(
        operation, CompletableFuture.completedFuture(request).thenCompose(Supplier::get));
  }

  <R> CompletionStage<R> translated(String operation, CompletionStage<R> stage) {
    return ApiFutures.translated(stage, cause -> failureOf(operation, cause));
  }

  /** Translates a failure of the module into an exception of the API. */
  KaikuException failureOf(String operation, Throwable cause) {
    Throwable origin = cause instanceof DurableFailure ? cause.getCause() : cause;
    KaikuException translated = exceptionFor(operation, cause);
    return origin == null ? translated : Causes.attach(translated, origin);
  }

  private KaikuException exceptionFor(String operation, Throwable cause) {
    String reason = Causes.describe(cause);
    boolean isDenied = cause instanceof DurableFailure known && known.isDenied();
    return switch (cause instanceof DurableFailure failure
        ? failure.kind()
        : DurableFailure.Kind.UNAVAILABLE) {
      case NOT_STORED ->
          cause instanceof DurableFailure known && known.isRefused()
              ? new KaikuException.PublishRefused(name, reason)
              : new DurableException.NotStored(name, reason, isDenied);
      case OUTCOME_UNKNOWN -> new DurableException.OutcomeUnknown(name, reason);
      case NOT_FOUND -> new DurableException.NoSubscription(name, reason);
      case STOPPED -> new KaikuException.Stopped(operation + " of topic " + name);
      case UNAVAILABLE ->
          cause instanceof DurableFailure known
                  && known.isRefused()
                  && !(backend instanceof ExternalBackend)
              ? new DurableException.Refused(
                  operation + " of topic " + name + " failed: " + reason,
                  "correct the request",
                  false)
              : unavailable(operation, reason, isDenied);
    };
  }

  DurableException unavailable(String operation, String reason, boolean isDenied) {
    return new DurableException(
        operation + " of topic " + name + " failed: " + reason, remedyOf(isDenied), isDenied);
  }

  private String remedyOf(boolean isDenied) {
    if (backend instanceof ExternalBackend) {
      return isDenied
          ? "check the credentials in the Kafka properties, and Kafka's ACLs"
          : "check the request, the brokers and the topic's Kafka settings";
    } else if (!isDenied) {
      return "check the topic's name, keepers and subscriptions";
    }
    String service = peer.service(peer.id());
    return service.isEmpty()
        ? "add the peer "
            + peer.id()
            + " to the topic's readers, or to reset or delete, to its managers; or use a keeper's"
            + " admin token"
        : "grant it to " + service + ", and check any access lists of the topic";
  }

  StoredEventDecoder<T> newDecoder() {
    return new StoredEventDecoder<>(
        new EventDecoder<>(name, codec, peer, counters), runtime.module().lists(), validator());
  }

  /** Returns the validator of the stored events. */
  Function<NumberedEvent, Verdict> validator() {
    return event -> Verdict.ACCEPT;
  }

  private static String checkName(String subscription) {
    if (subscription.length() > MAX_NAME_CHARS || !SUBSCRIPTION.matcher(subscription).matches()) {
      throw new KaikuException.Misconfigured(
          "subscription",
          "the name of the subscription is empty, too long, or has an invalid character",
          "use up to "
              + MAX_NAME_CHARS
              + " letters, digits, hyphens, underscores, colons and inner dots");
    }
    return subscription;
  }

  /** Checks the patterns of a subscription, and returns them in the form that is stored. */
  static List<String> checkSubjects(List<String> patterns) {
    patterns.forEach(SubjectPattern::check);
    List<String> distinct = patterns.stream().distinct().sorted().toList();
    if (distinct.size() > Definition.MAX_SUBJECTS) {
      throw new KaikuException.Misconfigured(
          "subject",
          "the subscription has " + distinct.size() + " patterns",
          "use at most " + Definition.MAX_SUBJECTS);
    }
    return distinct;
  }
}
