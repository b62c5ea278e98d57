package io.kaiku.durable.actor;

import io.kaiku.durable.core.manage.CatalogueOperations;
import io.kaiku.durable.core.manage.CatalogueSession;
import io.kaiku.durable.core.manage.GroupOperations;
import io.kaiku.durable.core.manage.OwnersTopic;
import io.kaiku.durable.core.manage.SiteOperations;
import io.kaiku.durable.core.rpc.CatalogueReply;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.GroupPlan;
import io.kaiku.durable.core.rpc.GroupStatus;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.UnaryOperator;

/**
 * Manages ordered topics and keeper groups; see {@link CatalogueOperations} and {@link
 * GroupOperations}. Thread-safe.
 *
 * <p>Each future completes in an actor, or fails with a {@link DurableFailure}. Cancelling a future
 * ends the request, but not a change that the keepers have begun. The functions and progress
 * callbacks that the caller passes run in an actor and must not block. An exception that they throw
 * fails the future.
 */
public final class CatalogueClient {
  private final DurableModule module;
  private final DurableSettings settings;

  CatalogueClient(DurableModule module, DurableSettings settings) {
    this.module = module;
    this.settings = settings;
  }

  /** Returns what this peer's settings and access lists say about a topic. */
  private TopicSpec ownDefaults(String topic) {
    return settings.of(topic).specOf(topic, module.lists().of(topic).live()).withSettingsVersion(0);
  }

  /** Returns whether this peer, or a peer that it has discovered, can keep ordered topics. */
  public boolean knowsCatalogue() {
    return settings.isKeeper(module.keptTopics()) || module.finder.knowsOrderingKeeper();
  }

  /** Returns whether a known keeper can have topics that it does not announce by their names. */
  public boolean knowsUnannouncedTopics() {
    return settings.catalogue.enabled()
        || module.finder.knowsCatalogue()
        || (knowsCatalogue() && !listedKeepers().isEmpty());
  }

  /** Returns the keepers in {@code kaiku.durable.topic.keepers}, with their data centres. */
  public SequencedMap<PeerId, String> listedKeepers() {
    return new TreeMap<>(settings.defaults.keepers());
  }

  /**
   * Creates a topic unless it exists. The result is empty if it has publisher order.
   *
   * @param definition is applied to the defaults of the keepers, with the access lists of this peer
   * @param sites empty unless the topic is replicated
   */
  public CompletableFuture<Optional<TopicEntry>> declare(
      String name, UnaryOperator<TopicSpec> definition, List<String> sites) {
    TopicSpec own = ownDefaults(name);
    Function<Optional<TopicSpec>, TopicSpec> spec =
        defaults ->
            withQuota(name, definition.apply(defaults.orElse(own).withAccess(own.access())));
    return run(
        name,
        sites.isEmpty() ? CatalogueOperations.declare(spec) : SiteOperations.declare(spec, sites),
        entry -> module.known.add(name));
  }

  /** Creates the topic with the leases that the keepers of a site decide, unless it exists. */
  public CompletableFuture<TopicEntry> declareForOwners(String site) {
    return follow(OwnedName.topicOf(site), OwnersTopic.declare(), text -> {});
  }

  /** Finds a topic. The result is empty if it has publisher order. */
  public CompletableFuture<Optional<TopicEntry>> find(String name) {
    return run(name, CatalogueOperations.find(), entry -> module.known.add(name));
  }

  public CompletableFuture<List<TopicEntry>> list() {
    return run(Envelope.GROUP, CatalogueOperations.list(), module.known::replace);
  }

  /** Changes a topic in all its sites; see {@link CatalogueOperations#change}. */
  public CompletableFuture<TopicEntry> change(
      String name, UnaryOperator<TopicEntry> change, boolean isForced, Consumer<String> progress) {
    UnaryOperator<TopicEntry> complete =
        entry -> {
          TopicEntry wanted = change.apply(entry);
          return wanted.with(withQuota(name, wanted.spec()));
        };
    return start(
        new CatalogueCall<>(
            module,
            name,
            CatalogueOperations.change(complete, isForced),
            progress,
            entry -> module.known.add(name)));
  }

  /**
   * Deletes the copy that one site has of a replicated topic. The result tells whether it existed.
   */
  public CompletableFuture<Boolean> deleteInSite(String name, String site) {
    return follow(name, SiteOperations.deleteIn(site), text -> {});
  }

  /** Makes a replicated topic work in all its sites; see {@link SiteOperations#complete}. */
  public CompletableFuture<TopicEntry> completeSites(String name) {
    return follow(name, SiteOperations.complete(), text -> {});
  }

  /** Lets a new or restored site take events without waiting for the other sites. */
  public CompletableFuture<TopicEntry> resume(String name, String site) {
    return follow(name, SiteOperations.resume(site), text -> {});
  }

  /** Deletes a topic. The result tells whether it existed. */
  public CompletableFuture<Boolean> delete(String name) {
    return run(name, CatalogueOperations.delete(), existed -> module.known.remove(name));
  }

  public CompletableFuture<TopicEntry> convert(
      String name, boolean isForced, Consumer<String> progress) {
    return follow(name, CatalogueOperations.convert(isForced), progress);
  }

  public CompletableFuture<List<GroupStatus>> groups() {
    return follow(Envelope.GROUP, GroupOperations.groups(), text -> {});
  }

  public CompletableFuture<GroupStatus> status(PeerId keeper) {
    return follow(Envelope.GROUP, GroupOperations.status(keeper), text -> {});
  }

  public CompletableFuture<GroupStatus> found(
      PeerId founder, GroupPlan plan, Consumer<String> progress) {
    return follow(Envelope.GROUP, GroupOperations.found(founder, plan), progress);
  }

  public CompletableFuture<GroupStatus> changePlan(
      PeerId member, UnaryOperator<GroupPlan> change, Consumer<String> progress) {
    return follow(Envelope.GROUP, GroupOperations.changePlan(member, change), progress);
  }

  private static TopicSpec withQuota(String name, TopicSpec spec) {
    return spec.with(ManifestSettings.withDefaultQuota(name, spec.retention()));
  }

  private <R> CompletableFuture<R> run(
      String topic, CatalogueSession.Operation<R> operation, Consumer<R> record) {
    return start(new CatalogueCall<>(module, topic, operation, text -> {}, record));
  }

  private <R> CompletableFuture<R> follow(
      String topic, CatalogueSession.Operation<R> operation, Consumer<String> progress) {
    return start(new CatalogueCall<>(module, topic, operation, progress, result -> {}));
  }

  private <R> CompletableFuture<R> start(CatalogueCall<R> call) {
    String objection =
        call.topic.equals(Envelope.GROUP) ? null : TopicEntry.objectionTo(call.topic);
    if (objection != null) {
      return CompletableFuture.failedFuture(
          DurableFailure.of(CatalogueReply.Outcome.REFUSED, objection));
    }
    try {
      return module.clients.start(call).result;
    } catch (DurableFailure e) {
      return CompletableFuture.failedFuture(e);
    }
  }
}
