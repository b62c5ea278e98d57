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
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerConfig;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.protocol.Tools;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.services.actor.OfferIndex;
import io.kaiku.streams.internal.StreamsConfig;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.topic.TopicManager;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What the API of durable topics needs from its peer. Thread-safe. */
public final class DurableRuntime {
  private static final Logger LOG = LoggerFactory.getLogger(DurableRuntime.class);
  private static final int MAX_WARNINGS = 128;

  private final DurableModule module;
  private final PubSub pubSub;
  private final OfferIndex offers;
  private final PeerHandle peer;
  private final StreamsConfig config;
  private final Map<String, LiveForwarder> forwarders = new ConcurrentHashMap<>();
  private final Set<String> warned = ConcurrentHashMap.newKeySet();
  private volatile boolean isShuttingDown;

  /** Announces the topics that a running peer keeps. */
  DurableRuntime(PeerHandle peer, PeerProtocols protocols, PubSub pubSub, StreamsConfig config) {
    this.module = protocols.durable();
    this.pubSub = pubSub;
    this.offers = protocols.directory().index();
    this.peer = peer;
    this.config = config;
    for (Claim claim : module.claims()) {
      var unused = protocols.directory().offer(peer, claim, 0);
    }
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
        new DirectoryAnnouncements(directory, kaiku.getBoolean("durable.catalogue.enabled")));
  }

  /**
   * Starts to watch the live subscribers of the kept topics. A topic that is created at run time is
   * watched only if it is to be forwarded.
   */
  void forwardLiveEvents(TopicManager topics) {
    module.keptTopics().forEach(topic -> updateForwarder(topic, topics));
    module.observeTopics(
        topic -> {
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

  /**
   * Returns a quick check for each ordinary publish, which warns once if the topic is known to have
   * keepers. It does nothing on a device, whose uplink server stores such events.
   */
  public Runnable warningIfKept(String topic) {
    if (pubSub.outlet().isPresent()) {
      return () -> {};
    }
    Claim keeper = DurableModule.keeperOf(topic);
    boolean isKeptHere = module.keptTopics().contains(topic);
    return () -> {
      if ((isKeptHere
              || module.knownTopics().contains(topic)
              || !offers.providersOf(keeper).isEmpty())
          && warned.size() < MAX_WARNINGS
          && warned.add(topic)) {
        LOG.atWarn()
            .addKeyValue("topic", topic)
            .log(
                "topic {} has keepers, but this event is not stored, and only live subscribers"
                    + " receive it; publish to the durable topic to store events",
                topic);
      }
    };
  }
}
