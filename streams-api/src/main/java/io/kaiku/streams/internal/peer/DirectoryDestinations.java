package io.kaiku.streams.internal.peer;

import io.kaiku.durable.actor.DurableFailure;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.durable.actor.KnownTopics;
import io.kaiku.durable.actor.TopicBackend;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.durable.core.rpc.Receipt;
import io.kaiku.gossipsub.actor.PlainInterest;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.Batch;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.Notes;
import io.kaiku.node.swarm.Authorizers;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.services.core.ServiceOffer;
import io.kaiku.uplink.actor.Destinations;
import io.kaiku.uplink.actor.Destinations.Way;
import io.kaiku.uplink.actor.UplinkSettings;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Uses the service directory to find the topics on which a plain message of a device would be lost:
 * durable topics, and topics with subscribers that discard such messages. Thread-safe.
 */
public final class DirectoryDestinations implements Destinations {
  /** Announces a topic in which all subscribers of a peer discard plain messages. */
  private static final String ALL_IGNORE = "/kaiku/ignores-plain/";

  /** Announces a topic in which only some of them do. */
  private static final String SOME_IGNORE = "/kaiku/needs-order/";

  private static final int MAX_TOPICS = 16_384;
  private static final long MAX_BLOCK_MS = 10_000;
  private static final long MAX_SEED_WAIT_MS = 1_000;
  private static final long POLL_MS = 20;

  private final DirectoryModule directory;
  private final DurableModule durable;
  private final KnownTopics catalogued;
  private final Set<String> configured;
  private final Set<String> liveTopics;
  private final CompletableFuture<Running> running = new CompletableFuture<>();
  private final AnnouncedKeepers keepers = new AnnouncedKeepers(MAX_TOPICS);

  /** One lookup for each topic is enough, because neighbours push later changes. */
  private final SequencedMap<Lookup, CompletionStage<?>> lookups = new LinkedHashMap<>();

  /**
   * The key of a lookup. A topic is looked up again when it gets its first subscriber, because the
   * subscription can arrive before that peer's entries of the service directory.
   */
  private record Lookup(String topic, boolean hasSubscribers) {}

  private record Running(PeerHandle peer, PubSub pubSub, DurabilityResolver durability) {}

  DirectoryDestinations(DirectoryModule directory, DurableModule durable, UplinkSettings uplink) {
    this.directory = directory;
    this.durable = durable;
    this.configured = durable.configuredTopics().collect(Collectors.toUnmodifiableSet());
    this.catalogued = durable.knownTopics();
    this.liveTopics = uplink.liveTopics();
    if (uplink.serviceEnabled()) {
      keepers.observe(directory.index());
    }
  }

  /** Begins to announce the topics in which this peer discards plain messages. */
  void start(PeerHandle peer, PubSub pubSub, DurabilityResolver durability) {
    PlainInterest.observe(
        pubSub,
        (topic, interest) -> {
          directory.hint(peer, hintOf(ALL_IGNORE, topic), interest == PlainInterest.IGNORED);
          directory.hint(peer, hintOf(SOME_IGNORE, topic), interest == PlainInterest.MIXED);
        });
    running.complete(new Running(peer, pubSub, durability));
  }

  @Override
  public void storeIn(Notes notes) {
    keepers.storeIn(notes);
  }

  @Override
  public Route routeOf(String topic, boolean hasAttributes) {
    Running local = running.join(); // A lookup has waited for it.
    boolean isLive = liveTopics.contains(topic);
    Route stored = isLive ? null : durableRouteOf(local, topic);
    if (stored != null) {
      return stored;
    }
    boolean mustCarry = hasAttributes || isIgnoredByAll(local.pubSub, topic);
    if (!mustCarry && (isLive || !isIgnoredBySome(local.pubSub, topic))) {
      return Way.PLAIN;
    }
    String obstacle = obstacleTo(local, topic);
    if (obstacle == null) {
      return Way.CARRIED;
    }
    String need =
        hasAttributes
            ? "the event has a key, a subject or headers"
            : "the topic's only subscribers are queue groups or filter by subject";
    return mustCarry ? new Declined(need + ", but " + obstacle) : Way.PLAIN;
  }

  /** Returns null if the topic is not durable. */
  private @Nullable Route durableRouteOf(Running local, String topic) {
    // The stored keepers are read before the directory has started, and with it its authorizer.
    Authorizer authorizer = Authorizers.of(local.peer.swarm());
    Claim claim = DurableModule.keeperOf(topic);
    List<ServiceOffer> offers = directory.index().possibleProvidersOf(claim);
    if (!offers.isEmpty()) {
      PeerId keeper = offers.getFirst().peer();
      keepers.onAnnounced(claim.protocol(), keeper, authorizer.serviceOf(keeper));
    }
    if (!offers.isEmpty()
        || durable.keeps(topic)
        || durable.isExternal(topic)
        || catalogued.contains(topic)
        || local.durability.matchFilters(topic).getNow(true)) {
      String obstacle =
          DeadLetterRecord.isDeadLetters(topic) || Mailbox.isPostbox(topic)
              ? "a device cannot write dead letters or send to a postbox"
              : obstacleTo(local, topic);
      return obstacle == null ? Way.STORED : new Declined("the topic is durable, but " + obstacle);
    }
    PeerId former = keepers.onMissing(claim, authorizer, System.currentTimeMillis());
    if (former == null && !configured.contains(topic)) {
      return null;
    }
    return new Declined(
        "the topic is durable ("
            + (former == null
                ? "by the uplink server's settings"
                : "kept until recently by " + former)
            + "), but no keeper is online; start one, or list the topic in the uplink server's"
            + " kaiku.uplink.serve.live-topics");
  }

  /** Returns why this peer cannot publish the events of a topic in its own stream, or null. */
  private @Nullable String obstacleTo(Running local, String topic) {
    TopicConfig rules = local.pubSub.publishConfig(topic);
    if (!rules.publishesBatches()) {
      return rules.whyNoBatches() + " at the uplink server; remove that rule";
    }
    String refusal = rules.refusalOf(local.pubSub.authorizer(), topic, local.peer.id(), 0);
    return refusal == null
        ? durable.objectionToLists(topic)
        : "the uplink server may not publish it for the device: " + refusal;
  }

  private boolean isIgnoredBySome(PubSub pubSub, String topic) {
    PlainInterest local = PlainInterest.of(pubSub, topic);
    return local == PlainInterest.IGNORED
        || local == PlainInterest.MIXED
        || Stream.of(ALL_IGNORE, SOME_IGNORE).anyMatch(kind -> !peersWith(kind, topic).isEmpty());
  }

  private boolean isIgnoredByAll(PubSub pubSub, String topic) {
    PlainInterest local = PlainInterest.of(pubSub, topic);
    List<PeerId> ignoring = peersWith(ALL_IGNORE, topic);
    if (local != PlainInterest.IGNORED && (local != PlainInterest.NONE || ignoring.isEmpty())) {
      return false;
    }
    List<PeerId> neighbours = pubSub.state(topic).peers();
    return neighbours.isEmpty() ? local == PlainInterest.IGNORED : ignoring.containsAll(neighbours);
  }

  private List<PeerId> peersWith(String kind, String topic) {
    return directory.index().possibleProvidersOf(hintOf(kind, topic)).stream()
        .map(ServiceOffer::peer)
        .toList();
  }

  @Override
  public CompletionStage<?> lookUp(String topic) {
    return running
        .thenCompose(
            local -> awaitSeeds(local, MAX_SEED_WAIT_MS).thenCompose(done -> lookUp(local, topic)))
        .thenCompose(done -> running.join().durability.findInCatalogues(topic));
  }

  /** An uplink server that has just started knows nothing until it has reached its seeds. */
  private static CompletionStage<?> awaitSeeds(Running local, long waitMs) {
    if (waitMs <= 0 || !local.pubSub.isExpectingPeers()) {
      return CompletableFuture.completedFuture(true);
    }
    return CompletableFuture.runAsync(
            () -> {}, CompletableFuture.delayedExecutor(POLL_MS, TimeUnit.MILLISECONDS))
        .thenCompose(done -> awaitSeeds(local, waitMs - POLL_MS));
  }

  private synchronized CompletionStage<?> lookUp(Running local, String topic) {
    var key = new Lookup(topic, !local.pubSub.state(topic).peers().isEmpty());
    CompletionStage<?> lookup = lookups.get(key);
    if (lookup == null) {
      lookup =
          CompletableFuture.allOf(
              Stream.of(
                      DurableModule.keeperOf(topic),
                      hintOf(ALL_IGNORE, topic),
                      hintOf(SOME_IGNORE, topic),
                      DurableModule.catalogueOf(topic))
                  .map(claim -> directory.lookUp(local.peer, claim).toCompletableFuture())
                  .toArray(CompletableFuture<?>[]::new));
    }
    lookups.putLast(key, lookup);
    if (lookups.size() > MAX_TOPICS) {
      lookups.pollFirstEntry();
    }
    return lookup;
  }

  @Override
  public CompletionStage<@Nullable NotStored> store(String topic, Batch.Entry event) {
    PubSub pubSub = running.join().pubSub;
    var outcome = new Outcome();
    try {
      durable.backendOf(topic).publisher(topic, pubSub).publish(event, MAX_BLOCK_MS, outcome);
    } catch (DurableFailure e) {
      outcome.onFailed(e);
    }
    return outcome.result;
  }

  private static final class Outcome implements TopicBackend.Outcome {
    final CompletableFuture<@Nullable NotStored> result = new CompletableFuture<>();

    @Override
    public void onStored(StreamId stream, int index, Receipt receipt) {
      result.complete(null);
    }

    @Override
    public void onFailed(DurableFailure failure) {
      boolean mayBeStored = failure.kind() != DurableFailure.Kind.NOT_STORED;
      result.complete(
          new NotStored(
              (mayBeStored ? "the keepers have not acknowledged it: " : "it is not stored: ")
                  + failure.getMessage(),
              mayBeStored));
    }
  }

  private static Claim hintOf(String kind, String topic) {
    return new Claim(
        Claim.Kind.ORDERED_SUBSCRIBER,
        kind + Sha256.of(Bytes.utf8(topic)).slice(0, 16).hex(),
        topic);
  }
}
