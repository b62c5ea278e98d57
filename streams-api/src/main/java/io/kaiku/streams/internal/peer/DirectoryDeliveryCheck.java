package io.kaiku.streams.internal.peer;

import io.kaiku.durable.actor.DurableModule;
import io.kaiku.gossipsub.actor.PlainInterest;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.services.core.Offer;
import io.kaiku.uplink.actor.DeliveryCheck;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Uses the service directory to find the topics on which the plain messages of devices would be
 * lost: durable topics, and topics whose subscribers all discard such messages. Thread-safe.
 */
public final class DirectoryDeliveryCheck implements DeliveryCheck {
  private static final String KEEPER_PREFIX = "/kaiku/keeper/";
  private static final String HINT_PREFIX = "/kaiku/ignores-plain/";
  private static final int MAX_TOPICS = 16_384;

  private final DirectoryModule directory;
  private final Set<String> configured;
  private final CompletableFuture<Running> running = new CompletableFuture<>();

  /**
   * The peer that has last announced each keeper service. An entry outlasts the offer, because a
   * topic stays durable while its keepers are down.
   */
  private final SequencedMap<String, PeerId> keepers = new LinkedHashMap<>();

  /** One lookup for each topic is enough, because neighbours push later changes. */
  private final SequencedMap<String, CompletionStage<?>> lookups = new LinkedHashMap<>();

  private record Running(PeerHandle peer, PubSub pubSub) {}

  DirectoryDeliveryCheck(DirectoryModule directory, DurableModule durable, boolean isRelay) {
    this.directory = directory;
    this.configured = durable.configuredTopics().collect(Collectors.toUnmodifiableSet());
    if (isRelay) {
      directory.observeOffers(this::onOffer);
    }
  }

  /** Begins to announce the topics in which this peer discards plain messages. */
  void start(PeerHandle peer, PubSub pubSub) {
    PlainInterest.observe(
        pubSub,
        (topic, interest) ->
            directory.hint(peer, hintOf(topic), interest == PlainInterest.IGNORED));
    running.complete(new Running(peer, pubSub));
  }

  @Override
  public @Nullable String refusalOf(String topic) {
    if (configured.contains(topic)) {
      return durable("by the relay's settings");
    }
    PeerId keeper = keeperOf(DurableModule.serviceOf(topic));
    if (keeper != null) {
      return durable("kept by " + keeper);
    }
    return running.isDone() && isIgnoredByAll(running.join().pubSub, topic)
        ? "the topic's only subscribers are queue groups or filter by subject, so they would"
            + " discard the events of devices; add a subscriber without a group or a subject"
        : null;
  }

  private static String durable(String evidence) {
    return "the topic is durable ("
        + evidence
        + "), and keepers cannot store the events of devices; publish to a topic without keepers,"
        + " and let a service store them";
  }

  private boolean isIgnoredByAll(PubSub pubSub, String topic) {
    PlainInterest local = PlainInterest.of(pubSub, topic);
    List<PeerId> ignoring =
        directory.index().providersOf(hintOf(topic)).stream().map(Offer::peer).toList();
    if (local == PlainInterest.WANTED || (local == PlainInterest.NONE && ignoring.isEmpty())) {
      return false;
    }
    List<PeerId> neighbours = pubSub.state(topic).peers();
    return neighbours.isEmpty() ? local == PlainInterest.IGNORED : ignoring.containsAll(neighbours);
  }

  @Override
  public synchronized CompletionStage<?> lookUp(String topic) {
    CompletionStage<?> lookup = lookups.get(topic);
    if (lookup == null) {
      lookup =
          running.thenCompose(
              local ->
                  directory
                      .lookUp(local.peer, DurableModule.serviceOf(topic))
                      .runAfterBoth(directory.lookUp(local.peer, hintOf(topic)), () -> {}));
    }
    remember(lookups, topic, lookup);
    return lookup;
  }

  private synchronized @Nullable PeerId keeperOf(String service) {
    return keepers.get(service);
  }

  private synchronized void onOffer(Offer offer) {
    for (String service : offer.services().keySet()) {
      if (service.startsWith(KEEPER_PREFIX)) {
        remember(keepers, service, offer.peer());
      }
    }
  }

  private static <V> void remember(SequencedMap<String, V> recent, String key, V value) {
    recent.putLast(key, value);
    if (recent.size() > MAX_TOPICS) {
      recent.pollFirstEntry();
    }
  }

  private static String hintOf(String topic) {
    return HINT_PREFIX + Sha256.of(Bytes.utf8(topic)).slice(0, 16).hex();
  }
}
