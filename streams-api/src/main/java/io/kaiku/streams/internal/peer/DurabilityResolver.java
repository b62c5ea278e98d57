package io.kaiku.streams.internal.peer;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.TopicEntry;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.PeerState;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.services.core.ServiceDirectory;
import io.kaiku.services.core.ServiceOffer;
import io.kaiku.services.core.TopicFilter;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.topic.Durability;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Finds out from the settings and the service directory which topics are durable. Thread-safe.
 *
 * <p>A keeper announces each topic of its settings, and a Bloom filter of the topics in its
 * catalogue. Only a match of that filter is confirmed with the keepers, so live topics do not
 * depend on them. Announcements are remembered, because a topic stays durable while its keepers are
 * down. A peer that has just connected asks its neighbours, whose offers may still be on their way.
 */
public final class DurabilityResolver implements Durability {
  private static final int MAX_CATALOGUES = 128;
  private static final int MAX_TOPICS = 16_384;
  private static final long POLL_MS = 10;

  /** The time for identifying a new neighbour, and again for receiving all its offers. */
  private static final long JOINING_MS = 3_000;

  /** For how long after joining a lookup is repeated while it has no conclusive response. */
  private static final long RETRY_MS = 10_000;

  /** A match of a filter is rarely false, so it counts if the keepers do not respond in time. */
  private static final long CONFIRMATION_MS = 3_000;

  /** How often it is checked whether the next list of a catalogue without a filter is due. */
  private static final long LIST_CHECK_MS = 1_000;

  private static final Claim ANY_CATALOGUE = DurableModule.catalogueOf("");

  private final PeerHandle peer;
  private final PubSub pubSub;
  private final SeedDialer seeds;
  private final DirectoryModule directory;
  private final DurableModule module;
  private final Set<String> configured;
  private final AtomicLong revision = new AtomicLong(1);
  private final AtomicBoolean isListing = new AtomicBoolean();

  // The following fields are guarded by this.
  private final SequencedMap<PeerId, Catalogue> catalogues = new LinkedHashMap<>();
  private final SequencedMap<String, CompletableFuture<Boolean>> lookups = new LinkedHashMap<>();
  private final SequencedMap<String, Confirmation> confirmations = new LinkedHashMap<>();

  private volatile long joinedMs;
  private volatile long aloneSinceMs = Long.MAX_VALUE;
  private volatile boolean hasJoined;
  private volatile boolean hasListed;
  private volatile boolean isStopped;

  /** What a keeper has last announced. The filter of a keeper of release 1.2 is empty. */
  private record Catalogue(TopicFilter topics, @Nullable String service, long seenMs) {}

  /** The response of the keepers about a topic that matches some filters. */
  private record Confirmation(List<TopicFilter> matches, CompletableFuture<Boolean> exists) {}

  DurabilityResolver(PeerHandle peer, PeerProtocols protocols, PubSub pubSub, SeedDialer seeds) {
    this.peer = peer;
    this.pubSub = pubSub;
    this.seeds = seeds;
    this.directory = protocols.directory();
    this.module = protocols.durable();
    this.configured = module.configuredTopics().collect(Collectors.toUnmodifiableSet());
    this.joinedMs = nowMs();
  }

  /** Begins to follow the directory. */
  void start() {
    directory.observeJoining(this::onJoined);
    hasJoined |= directory.hasNeighbours();
    directory.index().observeUnchecked(this::onOffer);
    directory.index().possibleProvidersOf(ANY_CATALOGUE).forEach(offer -> onOffer(offer, null));
    module.knownTopics().observe(this::invalidate);
    var unused = Authorizers.onChange(peer.swarm(), this::invalidate);
    var unusedStop = peer.stopped().whenComplete((done, failure) -> isStopped = true);
    directory.setJoining(peer, true);
    var unusedStage =
        seeds
            .first()
            .thenCompose(seed -> awaitOffersOf(seed, nowMs() + JOINING_MS))
            .whenComplete((done, failure) -> directory.setJoining(peer, false));
  }

  /** Waits for a response of the neighbours, which follows the offers that a new one pushes. */
  private CompletableFuture<Boolean> awaitOffersOf(PeerId seed, long deadlineMs) {
    boolean isIdentified = peer.swarm().peer(seed).filter(PeerState::identified).isPresent();
    return (isIdentified && (directory.hasNeighbours() || !awaitsNeighbour()))
            || nowMs() >= deadlineMs
        ? directory.lookUp(peer, DurableModule.catalogueOf("")).toCompletableFuture()
        : after(pause(), () -> awaitOffersOf(seed, deadlineMs));
  }

  @Override
  public void invalidate() {
    revision.incrementAndGet();
  }

  private synchronized void onJoined() {
    lookups.clear();
    joinedMs = nowMs();
    aloneSinceMs = Long.MAX_VALUE;
    hasJoined = true;
    invalidate();
  }

  private void onOffer(ServiceOffer offer, @Nullable String service) {
    Set<String> protocols = offer.services().keySet();
    if (protocols.contains(ANY_CATALOGUE.protocol())) {
      synchronized (this) {
        putBounded(
            catalogues,
            offer.peer(),
            new Catalogue(offer.catalogue(), service, nowMs()),
            MAX_CATALOGUES);
        // A topic may have been created, even if the filter equals an earlier one.
        confirmations.values().removeIf(known -> !known.exists.getNow(false));
      }
      invalidate();
    } else if (protocols.stream()
        .anyMatch(name -> name.startsWith(AnnouncedKeepers.KEEPER_PREFIX))) {
      invalidate();
    }
  }

  /** Asks the keepers whether a topic still exists, after they have not stored an event. */
  public synchronized void onNotStored(String topic) {
    Confirmation last = confirmations.get(topic);
    List<TopicFilter> matches = matchesOf(topic);
    if ((last == null || last.exists.isDone())
        && (!matches.isEmpty() || module.knownTopics().contains(topic))) {
      var unused = confirm(topic, matches);
    }
    invalidate();
  }

  @Override
  public long revision() {
    return revision.get();
  }

  @Override
  public KaikuException whyUndecided(String topic) {
    return seeds.isIsolated()
        ? unreachable(topic)
        : new KaikuException.Stopped("publishing to " + topic);
  }

  private KaikuException unreachable(String topic) {
    return new KaikuException.Unreachable(topic, "was not published", seeds.cause());
  }

  @Override
  public CompletableFuture<Boolean> isDurable(String topic, long deadlineNanos) {
    // The uplink server of a device stores its events.
    if (pubSub.outlet().isPresent()
        || DeadLetterRecord.isDeadLetters(topic)
        || Mailbox.isPostbox(topic)) {
      return CompletableFuture.completedFuture(false);
    }
    if (configured.contains(topic)
        || module.isExternal(topic)
        || module.knownTopics().contains(topic)
        || module.isAnnounced(topic)) {
      return CompletableFuture.completedFuture(true);
    }
    Supplier<CompletableFuture<Boolean>> again = () -> isDurable(topic, deadlineNanos);
    if (directory.hasNeighbours()) {
      CompletableFuture<?> lookup = pendingLookup(topic);
      if (lookup != null) {
        return after(lookup, again);
      }
    } else if (!hasJoined && seeds.isIsolated()) {
      return System.nanoTime() - deadlineNanos >= 0
          ? CompletableFuture.failedFuture(unreachable(topic))
          : after(pause(), again);
    } else if (awaitsNeighbour()) {
      return after(pause(), again);
    }
    return findInCatalogues(topic);
  }

  /** Returns whether a catalogue has a topic. The future never fails. */
  CompletableFuture<Boolean> findInCatalogues(String topic) {
    // A keeper of release 1.2 announces no filter, so its catalogue is listed from time to time.
    if (hasCatalogueWithoutFilter()) {
      CompletableFuture<?> listed = module.knownTopics().refresh().toCompletableFuture();
      if (isListing.compareAndSet(false, true)) {
        listLater();
      }
      if (!hasListed) {
        return after(listed.thenRun(() -> hasListed = true), () -> findInCatalogues(topic));
      }
    }
    return module.knownTopics().contains(topic)
        ? CompletableFuture.completedFuture(true)
        : matchFilters(topic);
  }

  /** Keeps the list current, because a publisher with a cached decision does not ask again. */
  private void listLater() {
    CompletableFuture.delayedExecutor(LIST_CHECK_MS, TimeUnit.MILLISECONDS, ApiFutures::runCallback)
        .execute(
            () -> {
              if (!isStopped && hasCatalogueWithoutFilter()) {
                var unused = module.knownTopics().refresh();
                listLater();
              } else {
                isListing.set(false);
                invalidate();
              }
            });
  }

  /** Returns whether a connected peer is about to become the first neighbour in the directory. */
  private boolean awaitsNeighbour() {
    if (peer.swarm().peers().stream()
        .allMatch(it -> it.identified() && !it.protocols().contains(ServiceDirectory.PROTOCOL))) {
      aloneSinceMs = Long.MAX_VALUE;
      return false;
    }
    long sinceMs = Math.min(aloneSinceMs, nowMs());
    aloneSinceMs = sinceMs;
    return nowMs() - sinceMs < JOINING_MS;
  }

  /** Returns the request for the keepers of a topic, or null if the directory is up to date. */
  private synchronized @Nullable CompletableFuture<?> pendingLookup(String topic) {
    CompletableFuture<Boolean> last = lookups.get(topic);
    if (last != null && !last.isDone()) {
      return last;
    }
    if ((last != null && last.resultNow())
        || nowMs() - joinedMs >= (last == null ? JOINING_MS : RETRY_MS)) {
      return null;
    }
    CompletableFuture<Boolean> lookup =
        (last == null ? CompletableFuture.completedFuture(true) : pause())
            .thenComposeAsync(
                same ->
                    directory
                        .lookUp(peer, DurableModule.keeperOf(topic))
                        .thenCombine(
                            directory.lookUp(peer, DurableModule.catalogueOf(topic)),
                            Boolean::logicalAnd),
                ApiFutures::runCallback)
            .exceptionally(stopped -> true);
    putBounded(lookups, topic, lookup, MAX_TOPICS);
    return lookup;
  }

  private boolean hasCatalogueWithoutFilter() {
    return directory.index().possibleProvidersOf(ANY_CATALOGUE).stream()
        .anyMatch(offer -> offer.catalogue().isEmpty());
  }

  /** Returns whether a topic matches an announced filter, and the keepers have not denied that. */
  synchronized CompletableFuture<Boolean> matchFilters(String topic) {
    List<TopicFilter> matches = matchesOf(topic);
    if (matches.isEmpty()) {
      return CompletableFuture.completedFuture(false);
    }
    Confirmation last = confirmations.get(topic);
    return last != null && last.matches.equals(matches) ? last.exists : confirm(topic, matches);
  }

  private List<TopicFilter> matchesOf(String topic) {
    catalogues.values().removeIf(known -> nowMs() - known.seenMs > AnnouncedKeepers.MEMORY_MS);
    if (catalogues.isEmpty()) {
      return List.of();
    }
    TopicFilter.Key key = TopicFilter.Key.of(topic);
    Claim claim = DurableModule.catalogueOf(topic);
    return catalogues.entrySet().stream()
        .filter(known -> known.getValue().topics.mayContain(key))
        .filter(known -> module.acceptsKeeper(topic, known.getKey()))
        .filter(
            known ->
                directory
                        .authorizer()
                        .ruleOut(known.getKey(), known.getValue().service, claim.permission())
                    == null)
        .sorted(Comparator.comparing(known -> known.getKey().toString()))
        .map(known -> known.getValue().topics)
        .toList();
  }

  private CompletableFuture<Boolean> confirm(String topic, List<TopicFilter> matches) {
    var exists = new CompletableFuture<Boolean>();
    var confirmation = new Confirmation(matches, exists);
    putBounded(confirmations, topic, confirmation, MAX_TOPICS);
    ApiFutures.runCallback(
        () -> {
          var unused =
              module
                  .catalogue()
                  .find(topic)
                  .whenCompleteAsync(
                      (entry, failure) -> onResponse(topic, confirmation, failure),
                      ApiFutures::runCallback);
        });
    return exists.completeOnTimeout(true, CONFIRMATION_MS, TimeUnit.MILLISECONDS);
  }

  private void onResponse(String topic, Confirmation request, @Nullable Throwable failure) {
    boolean isAbsent =
        failure != null
            && (TopicEntry.objectionTo(topic) != null
                || (ApiFutures.cause(failure) instanceof DurableFailure known
                    && known.kind() == DurableFailure.Kind.NOT_FOUND));
    if (isAbsent) {
      synchronized (this) {
        confirmations.replace(
            topic,
            request,
            new Confirmation(request.matches, CompletableFuture.completedFuture(false)));
      }
      module.knownTopics().remove(topic);
    }
    request.exists.complete(!isAbsent);
  }

  private static CompletableFuture<Boolean> after(
      CompletableFuture<?> condition, Supplier<CompletableFuture<Boolean>> next) {
    return condition.thenComposeAsync(done -> next.get(), ApiFutures::runCallback);
  }

  private static CompletableFuture<Boolean> pause() {
    return new CompletableFuture<Boolean>().completeOnTimeout(true, POLL_MS, TimeUnit.MILLISECONDS);
  }

  private static <K, V> void putBounded(SequencedMap<K, V> map, K key, V value, int limit) {
    map.putLast(key, value);
    if (map.size() > limit) {
      map.pollFirstEntry();
    }
  }

  private static long nowMs() {
    return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
  }
}
