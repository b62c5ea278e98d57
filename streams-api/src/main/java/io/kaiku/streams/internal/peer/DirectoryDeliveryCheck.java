package io.kaiku.streams.internal.peer;

import io.kaiku.durable.actor.DurableModule;
import io.kaiku.durable.actor.KnownTopics;
import io.kaiku.gossipsub.actor.PlainInterest;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.Notes;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.services.core.Offer;
import io.kaiku.uplink.actor.DeliveryCheck;
import io.kaiku.uplink.actor.UplinkSettings;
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
  private static final String HINT_PREFIX = "/kaiku/ignores-plain/";
  private static final int MAX_TOPICS = 16_384;

  private final DirectoryModule directory;
  private final KnownTopics catalogued;
  private final Set<String> configured;
  private final Set<String> liveTopics;
  private final CompletableFuture<Running> running = new CompletableFuture<>();
  private final AnnouncedKeepers keepers = new AnnouncedKeepers(MAX_TOPICS);

  /** One lookup for each topic is enough, because neighbours push later changes. */
  private final SequencedMap<String, CompletionStage<?>> lookups = new LinkedHashMap<>();

  private record Running(PeerHandle peer, PubSub pubSub) {}

  DirectoryDeliveryCheck(DirectoryModule directory, DurableModule durable, UplinkSettings uplink) {
    this.directory = directory;
    this.configured = durable.configuredTopics().collect(Collectors.toUnmodifiableSet());
    this.catalogued = durable.knownTopics();
    this.liveTopics = uplink.liveTopics();
    if (uplink.serviceEnabled()) {
      directory.observeOffers(keepers::onOffer);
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
  public void storeIn(Notes notes) {
    keepers.storeIn(notes);
  }

  @Override
  public @Nullable String refusalOf(String topic) {
    String evidence = liveTopics.contains(topic) ? null : whyDurable(topic);
    if (evidence != null) {
      return durable(evidence);
    }
    return running.isDone() && isIgnoredByAll(running.join().pubSub, topic)
        ? "the topic's only subscribers are queue groups or filter by subject, so they would"
            + " discard the events of devices; add a subscriber without a group or a subject"
        : null;
  }

  private static String durable(String evidence) {
    return "the topic is durable ("
        + evidence
        + "), and keepers cannot store the events of devices; use a topic without keepers, or"
        + " list it in the relay's kaiku.uplink.serve.live-topics";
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
                      .runAfterBoth(directory.lookUp(local.peer, hintOf(topic)), () -> {})
                      .runAfterBoth(
                          directory.lookUp(local.peer, DurableModule.CATALOGUE_SERVICE), () -> {}));
    }
    lookups.putLast(topic, lookup);
    if (lookups.size() > MAX_TOPICS) {
      lookups.pollFirstEntry();
    }
    return lookup.thenCompose(done -> catalogued.refresh());
  }

  private @Nullable String whyDurable(String topic) {
    if (configured.contains(topic)) {
      return "by the relay's settings";
    }
    if (catalogued.contains(topic)) {
      var unused = catalogued.refresh(); // The topic may have been deleted.
      return "in the catalogue of its keepers";
    }
    String service = DurableModule.serviceOf(topic);
    List<Offer> offers = directory.index().providersOf(service);
    if (!offers.isEmpty()) {
      keepers.onAnnounced(service, offers.getFirst().peer());
      return "kept by " + offers.getFirst().peer();
    }
    PeerId keeper = keepers.onMissing(service, System.nanoTime() / 1_000_000);
    return keeper == null ? null : "kept until recently by " + keeper;
  }

  private static String hintOf(String topic) {
    return HINT_PREFIX + Sha256.of(Bytes.utf8(topic)).slice(0, 16).hex();
  }
}
