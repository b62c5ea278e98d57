package io.kaiku.streams.internal.peer;

import com.typesafe.config.Config;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.durable.actor.DurableSettings;
import io.kaiku.durable.core.client.MailboxCipher;
import io.kaiku.durable.core.rpc.DeadLetterRecord;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.TopicAccess;
import io.kaiku.kernel.access.Claim;
import io.kaiku.kernel.access.OwnedName;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.Tools;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.services.actor.OfferIndex;
import io.kaiku.services.core.TopicFilter;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.topic.TopicManager;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;

/** What the API of durable topics needs from its peer. Thread-safe. */
public final class DurableRuntime {
  private final DurableModule module;
  private final PubSub pubSub;
  private final OfferIndex offers;
  private final PeerHandle peer;
  private final StreamsConfig config;
  private final Map<String, LiveForwarder> forwarders = new ConcurrentHashMap<>();
  private final DirectoryModule directory;
  private final DurabilityResolver durability;
  private final boolean hasCatalogue;
  private final AtomicBoolean isAnnouncementDue = new AtomicBoolean();
  private volatile boolean isShuttingDown;
  private final Set<Candidate> candidates = ConcurrentHashMap.newKeySet();
  private volatile long timerAdvanceMs;

  /** A running owner. */
  public interface Candidate {
    OwnedName name();

    /** Returns a bit for each bucket in which it has a valid term. */
    long buckets();

    /** Leaves its share to the other candidates, or reverts that. */
    void pause(boolean pauses);

    /** Reports a change of {@link #timerAdvanceMs}. */
    void onClockAdvanced();

    boolean runsOn(Thread thread);

    /** Hands over and ends. The stage never fails. */
    CompletionStage<?> stop();

    /** Ends without a hand-over. */
    void abort();
  }

  /** Announces the topics that a running peer keeps. */
  DurableRuntime(
      PeerHandle peer,
      PeerProtocols protocols,
      PubSub pubSub,
      StreamsConfig config,
      SeedDialer seeds) {
    this.module = protocols.durable();
    this.pubSub = pubSub;
    this.offers = protocols.directory().index();
    this.peer = peer;
    this.config = config;
    this.directory = protocols.directory();
    this.durability = new DurabilityResolver(peer, protocols, pubSub, seeds);
    this.hasCatalogue = module.claims().contains(DurableModule.catalogueOf(""));
    durability.start();
    announceCatalogue();
    for (Claim claim : module.claims()) {
      var unused = protocols.directory().offer(peer, claim, 0);
    }
  }

  private synchronized void announceCatalogue() {
    isAnnouncementDue.set(false);
    if (hasCatalogue) {
      directory.announceCatalogue(peer, TopicFilter.ofCatalogue(module.orderedTopics()));
    }
  }

  public DurabilityResolver durability() {
    return durability;
  }

  /** Returns the running owners, which add and remove themselves. */
  public Set<Candidate> candidates() {
    return candidates;
  }

  /** Stops the consumers and the owners, but does not wait for one that runs on a thread. */
  CompletableFuture<Void> stopHandlers(@Nullable Thread caller) {
    List<CompletableFuture<?>> awaited = new ArrayList<>(List.of(module.stopMembers(caller)));
    for (Candidate candidate : candidates) {
      CompletableFuture<?> stopped = candidate.stop().toCompletableFuture();
      if (caller == null || !candidate.runsOn(caller)) {
        awaited.add(stopped);
      }
    }
    return CompletableFuture.allOf(awaited.toArray(CompletableFuture[]::new));
  }

  /** Returns what a test has added to the keepers' time for the timers of this peer. */
  public long timerAdvanceMs() {
    return timerAdvanceMs;
  }

  public void setTimerAdvanceMs(long millis) {
    timerAdvanceMs = millis;
    candidates.forEach(Candidate::onClockAdvanced);
  }

  void onShutdown() {
    isShuttingDown = true;
  }

  /** Returns whether the peer is about to stop, so that a new consumer must take no events. */
  public boolean isShuttingDown() {
    return isShuttingDown;
  }

  /** Creates the module of a peer, which finds keepers in the service directory. */
  static DurableModule createModule(
      Config kaiku, PeerConfig node, PeerId self, DirectoryModule directory) {
    return new DurableModule(
        new DurableSettings(kaiku.getConfig("durable"), node.dataFolder()),
        self,
        directory.dataCentre(),
        new DirectoryAnnouncements(directory));
  }

  /**
   * Starts to announce the changes of the catalogue, and to watch the live subscribers of the kept
   * topics. A topic that is created at run time is watched only if it is to be forwarded.
   */
  void followTopics(TopicManager topics) {
    module.keptTopics().forEach(topic -> updateForwarder(topic, topics));
    module.observeTopics(
        topic -> {
          durability.invalidate();
          if (isAnnouncementDue.compareAndSet(false, true)) {
            ApiFutures.runCallback(this::announceCatalogue);
          }
          if (module.forwardsLive(topic)) {
            ApiFutures.runCallback(() -> updateForwarder(topic, topics));
          }
        });
  }

  private synchronized void updateForwarder(String topic, TopicManager topics) {
    LiveForwarder running = forwarders.get(topic);
    if (!module.keeps(topic)) {
      Optional.ofNullable(forwarders.remove(topic)).ifPresent(LiveForwarder::close);
    } else if (running != null) {
      running.update();
    } else if (!Mailbox.isPostbox(topic)
        && pubSub.outlet().isEmpty()
        && pubSub.settings().router().limits().peer().isTopicName(topic)) {
      var forwarder = new LiveForwarder(topic, peer, module, pubSub, topics);
      forwarders.put(topic, forwarder);
      forwarder.start();
    }
  }

  /** Applies the lists in the rules of a topic to its durable form; null if it has no rules. */
  void onRules(String topic, @Nullable TopicAccess lists) {
    module.lists().declare(topic, lists);
    LiveForwarder forwarder = forwarders.get(topic);
    if (forwarder != null && lists != null) {
      ApiFutures.runCallback(forwarder::update); // The caller holds the lock of the topics.
    }
  }

  public DurableModule module() {
    return module;
  }

  /** Returns why this peer cannot serve its ordered topics. */
  public Optional<String> keeperProblem() {
    return module.keeperProblem();
  }

  public PubSub pubSub() {
    return pubSub;
  }

  public Tools tools() {
    return peer.tools();
  }

  /** Returns the cipher of this peer in a postbox. */
  public MailboxCipher cipherFor(String topic) {
    return new MailboxCipher(peer.self().identity(), topic);
  }

  public StreamsConfig config() {
    return config;
  }

  /**
   * Returns whether a topic is in this peer's settings, is known to be in a catalogue, or is
   * announced by a peer that the policy does not rule out as its keeper.
   */
  public boolean isDurable(String topic) {
    return module.configuredTopics().anyMatch(topic::equals)
        || module.knownTopics().contains(topic)
        || (DeadLetterRecord.originOf(topic).equals(topic)
            && !offers.possibleProvidersOf(DurableModule.keeperOf(topic)).isEmpty());
  }
}
