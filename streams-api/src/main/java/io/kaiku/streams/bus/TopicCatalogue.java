package io.kaiku.streams.bus;

import io.kaiku.durable.actor.CatalogueClient;
import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.durable.core.manage.Inspection;
import io.kaiku.durable.core.rpc.Manifest;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.apache.pekko.Done;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Creates, changes and deletes {@linkplain DurableTopic ordered topics} while their keepers run. It
 * is obtained from {@link EventBus#catalogue}.
 *
 * <pre>{@code
 * bus.catalogue().declare(TopicDefinition.of("orders")).toCompletableFuture().join();
 * bus.catalogue().change("orders", topic -> topic.withMaxAge(Duration.ofDays(30)));
 * }</pre>
 *
 * <p>Some peer must keep such topics, by calling {@link EventBusBuilder#keepOrdered} without
 * arguments. Only the peers that its setting {@code kaiku.durable.catalogue.managers} admits can
 * create, change and delete topics. Other peers can read the catalogue, but see at most themselves
 * in each access list. A topic that is defined in the settings of its keepers must be changed or
 * removed in those settings.
 *
 * <p>For a topic that this peer's settings put on Kafka, the requests go to its brokers instead.
 *
 * <p>This class is thread-safe, and no method blocks. A stage fails with {@link
 * DurableException.Refused} if the request cannot be carried out. It fails with a plain {@link
 * DurableException} after ten seconds without a keeper or a leader; the request may then have taken
 * effect, and can be repeated.
 */
public final class TopicCatalogue {
  private static final Logger LOG = LoggerFactory.getLogger(TopicCatalogue.class);

  private final Peer peer;
  private final CatalogueClient client;
  private final DurableModule module;
  private final DeclarationQueue declarations = new DeclarationQueue();

  TopicCatalogue(Peer peer) {
    this.peer = peer;
    this.module = peer.runtime().durableModule();
    this.client = module.catalogue();
  }

  /**
   * Creates a topic unless it exists. Every replica of a service can call this at each start, and
   * only the call that creates the topic needs a manager. Many calls at once are sent a few at a
   * time.
   *
   * <p>It never changes an existing topic, so a restart or a rollback of an old release cannot
   * shorten the retention or undo a change of access. To apply a definition, call {@code
   * change(name, topic -> definition)}.
   *
   * @return a stage that completes when the topic can be used. It fails with {@link
   *     DurableException.Refused} if the existing topic gives less than a stated property: a
   *     shorter age or deduplication window, a lower limit, fewer copies or sites, or no access
   *     list. A topic that gives more is accepted.
   */
  public CompletionStage<Done> declare(TopicDefinition definition) {
    String name = definition.name();
    peer.runtime().assumedNames().checkTopic(name);
    String home = definition.homeSite().orElse("");
    if (!home.isEmpty() && !definition.sites().isEmpty() && !definition.sites().contains(home)) {
      throw new KaikuException.Misconfigured(
          "home site",
          "the table " + name + " cannot have the home site " + home,
          "use one of its sites " + definition.sites());
    }
    return call("declaring the topic " + name, name, () -> sendDeclaration(definition))
        .thenCompose(
            actual ->
                actual.isPresent()
                    ? CompletableFuture.completedFuture(compare(definition, actual.get()))
                    : compareWithPublisherOrder(definition));
  }

  private CompletionStage<Optional<TopicDefinition>> sendDeclaration(TopicDefinition definition) {
    String name = definition.name();
    return module.isExternal(name)
        ? module
            .external()
            .declare(name, withoutSites(definition)::applyTo)
            .thenApply(spec -> Optional.of(TopicDefinition.from(name, spec)))
        : declarations
            .submit(() -> client.declare(name, definition::applyTo, definition.sites()))
            .thenApply(entry -> entry.map(TopicDefinition::from));
  }

  private static TopicDefinition withoutSites(TopicDefinition onKafka) {
    if (onKafka.isTable()) {
      throw new DurableException.Refused(
          "the topic " + onKafka.name() + " cannot be a table, because it is on Kafka",
          "remove its Kafka settings, because a table needs keepers",
          false);
    }
    if (!onKafka.sites().isEmpty()) {
      throw new DurableException.Refused(
          "the topic "
              + onKafka.name()
              + " cannot have sites, because it is on Kafka, whose brokers do not import from each"
              + " other",
          "replicate it with Kafka's own tools, or keep it at keepers",
          false);
    }
    return onKafka;
  }

  /**
   * Changes a topic atomically. A shorter retention deletes the events beyond it.
   *
   * <p>A replicated topic is changed in one site after the other, and only while all of them
   * respond. A new site imports what the others retain. A removed site refuses further events, and
   * the stage completes when the others have all that it has. Its copy of the topic stays, so that
   * its subscriptions can finish.
   *
   * @param change returns the new definition for the current one. The properties that its result
   *     does not state stay as they are. It must not block, and is called again for each site, and
   *     if another change has come first.
   * @return the new definition. The stage fails with {@link DurableException.NoTopic} if the topic
   *     does not exist.
   */
  public CompletionStage<TopicDefinition> change(
      String name, UnaryOperator<TopicDefinition> change) {
    TopicDefinition.checkName(name);
    Objects.requireNonNull(change, "change");
    UnaryOperator<TopicSpec> onKafka =
        spec -> withoutSites(changed(TopicDefinition.from(name, spec), change)).applyTo(spec);
    UnaryOperator<TopicEntry> atKeepers =
        entry -> changed(TopicDefinition.from(entry), change).applyTo(entry);
    return call(
        "changing the topic " + name,
        name,
        () ->
            module.isExternal(name)
                ? module
                    .external()
                    .alter(name, onKafka)
                    .thenApply(spec -> TopicDefinition.from(name, spec))
                : client
                    .change(name, atKeepers, false, progress -> {})
                    .thenApply(TopicDefinition::from));
  }

  /**
   * Deletes a topic with its events, subscriptions and dead letters. A later topic with the same
   * name inherits none of them. A replicated topic is deleted in all its sites, which must respond.
   *
   * @return whether the topic has existed
   */
  public CompletionStage<Boolean> delete(String name) {
    TopicDefinition.checkName(name);
    return call(
        "deleting the topic " + name,
        name,
        () -> module.isExternal(name) ? module.external().delete(name) : client.delete(name));
  }

  /**
   * Returns the definition of a topic, if the topic exists. The stage fails with {@link
   * DurableException.Refused} if it has publisher order.
   */
  public CompletionStage<Optional<TopicDefinition>> find(String name) {
    TopicDefinition.checkName(name);
    if (module.isExternal(name)) {
      return call("finding the topic " + name, name, () -> module.external().find(name))
          .thenApply(found -> found.map(spec -> TopicDefinition.from(name, spec)));
    }
    return call("finding the topic " + name, name, () -> client.find(name))
        .thenApply(
            entry ->
                Optional.of(TopicDefinition.from(entry.orElseThrow(() -> needsTopicOrder(name)))))
        .exceptionallyCompose(
            failure ->
                ApiFutures.cause(failure) instanceof DurableException.NoTopic
                    ? CompletableFuture.completedFuture(Optional.empty())
                    : CompletableFuture.failedFuture(failure));
  }

  /** Returns the ordered topics of all known keepers, and this peer's on Kafka, sorted by name. */
  public CompletionStage<List<TopicDefinition>> list() {
    CompletionStage<List<TopicDefinition>> all =
        module.externalTopics().isEmpty() || client.knowsCatalogue()
            ? call("listing the topics", "", client::list)
                .thenApply(
                    entries ->
                        entries.stream()
                            .filter(entry -> !module.isExternal(entry.name()))
                            .map(TopicDefinition::from)
                            .toList())
            : CompletableFuture.completedFuture(List.of());
    for (String name : module.externalTopics()) {
      all =
          all.thenCombine(
              find(name), (some, found) -> Stream.concat(some.stream(), found.stream()).toList());
    }
    return all.thenApply(
        topics -> topics.stream().sorted(Comparator.comparing(TopicDefinition::name)).toList());
  }

  private static TopicDefinition changed(
      TopicDefinition current, UnaryOperator<TopicDefinition> change) {
    String name = current.name();
    TopicDefinition wanted = change.apply(current);
    if (!wanted.name().equals(name)) {
      throw new KaikuException.Misconfigured(
          "change",
          "the topic " + name + " cannot be renamed to " + wanted.name(),
          "return a definition with the same name");
    }
    return wanted;
  }

  /**
   * Fails if the topic gives less than is declared. A topic that gives more is accepted, so that a
   * service can be rolled back after a change. So are other access lists, because those of two
   * releases can differ during a deployment.
   */
  private Done compare(TopicDefinition declared, TopicDefinition actual) {
    requireNoShortfall(
        declared, actual, "change the topic first, as with kaiku topics change, or declare less");
    List<String> missing = declared.listsMissingFrom(actual);
    if (!missing.isEmpty()) {
      throw new DurableException.Refused(
          "the topic "
              + declared.name()
              + " exists without the declared list of "
              + String.join(" and ", missing),
          "change the topic first, because a declaration does not change it",
          false);
    }
    List<String> differences = declared.differencesFrom(actual, peer.id());
    if (!differences.isEmpty()) {
      LOG.atWarn()
          .addKeyValue("topic", declared.name())
          .log(
              "the topic {} differs from its declaration, and stays as it is: {}; change the topic"
                  + " or the declaration",
              declared.name(),
              String.join(", ", differences));
    }
    return Done.getInstance();
  }

  private static void requireNoShortfall(
      TopicDefinition declared, TopicDefinition actual, String remedy) {
    List<String> shortfalls = declared.shortfallsOf(actual);
    if (!shortfalls.isEmpty()) {
      throw new DurableException.Refused(
          "the topic "
              + declared.name()
              + " exists, and gives less than is declared: "
              + String.join(", ", shortfalls),
          remedy,
          false);
    }
  }

  /** A service can be deployed with its declarations before its topics are converted. */
  private CompletionStage<Done> compareWithPublisherOrder(TopicDefinition declared) {
    String name = declared.name();
    if (!declared.listsMissingFrom(TopicDefinition.of(name)).isEmpty()) {
      throw new DurableException.Refused(
          "the declared access lists cannot apply to the topic "
              + name
              + ", which has publisher order",
          "move them to the settings of its keepers, or convert it with kaiku topics convert",
          false);
    }
    if (declared.equals(TopicDefinition.of(name))) {
      return CompletableFuture.completedFuture(Done.getInstance());
    }
    return call(
            "declaring the topic " + name,
            name,
            () -> module.inspect(name, new Inspection.Request(false)))
        .thenApply(
            reports -> {
              Manifest manifest = reports.manifest();
              var spec =
                  new TopicSpec(
                      manifest.retention(),
                      manifest.access(),
                      manifest.copies(),
                      manifest.dataCentres(),
                      0,
                      0);
              requireNoShortfall(
                  declared,
                  TopicDefinition.from(name, spec),
                  "it has publisher order, so change the settings of its keepers, or convert it"
                      + " with kaiku topics convert");
              return Done.getInstance();
            });
  }

  private static DurableException needsTopicOrder(String name) {
    return new DurableException.Refused(
        "the topic " + name + " has publisher order, and so is not in the catalogue",
        "see the settings of its keepers, or convert it with kaiku topics convert",
        false);
  }

  private <R> CompletionStage<R> call(
      String operation, String name, Supplier<CompletionStage<R>> request) {
    return ApiFutures.translated(
        CompletableFuture.completedFuture(request).thenCompose(Supplier::get),
        cause -> failureOf(operation, name, cause));
  }

  private KaikuException failureOf(String operation, String name, Throwable cause) {
    if (!(cause instanceof DurableFailure failure)) {
      return new KaikuException.Misconfigured("topic", cause);
    }
    Throwable origin = failure.getCause();
    KaikuException translated = exceptionFor(operation, name, failure);
    return origin == null ? translated : Causes.attach(translated, origin);
  }

  private KaikuException exceptionFor(String operation, String name, DurableFailure failure) {
    String problem = operation + " failed: " + failure.getMessage();
    if (failure.kind() == DurableFailure.Kind.STOPPED) {
      return new KaikuException.Stopped(operation);
    } else if (failure.kind() == DurableFailure.Kind.NOT_FOUND) {
      return new DurableException.NoTopic(name);
    } else if (module.isExternal(name)) {
      return failure.isDenied() || failure.isRefused()
          ? new DurableException.Refused(
              problem,
              "correct the request, the Kafka settings or Kafka's ACLs",
              failure.isDenied())
          : new DurableException(problem, "try again when the brokers are reachable");
    } else if (failure.isDenied()) {
      return new DurableException.Refused(
          problem, "send the request from a manager, or make this peer one", true);
    }
    return failure.isRefused()
        ? new DurableException.Refused(
            problem, "correct the request or the keepers' settings", false)
        : new DurableException(problem, "try again when a majority of the keepers is reachable");
  }
}
