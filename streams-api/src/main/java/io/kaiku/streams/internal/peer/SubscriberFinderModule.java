package io.kaiku.streams.internal.peer;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.actor.TopicState;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.Slot;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import io.kaiku.services.actor.DirectoryModule;
import io.kaiku.services.core.ServiceOffer;
import io.kaiku.services.core.SubscriberFinder;
import io.kaiku.services.core.SubscriberFinder.Changed;
import io.kaiku.services.core.SubscriberFinder.Event;
import io.kaiku.services.core.SubscriberFinder.Topic;
import io.kaiku.services.core.TopicFilter;
import io.kaiku.swarm.peers.Provenance;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Runs the {@link SubscriberFinder} of one peer, between its router and its service directory. */
public final class SubscriberFinderModule
    extends MachineModule<Changed, Void, SubscriberFinder.Timer, Event> {
  private static final Logger LOG = LoggerFactory.getLogger(PubSub.class);

  private final DirectoryModule directory;
  private final int localLinks;

  /** Keeps the connection manager from pruning. Only the actor uses it. */
  private final Map<PeerId, Registration> protections = new HashMap<>();

  /** Whether the actor has been told of a change, and has not read the view since. */
  private final AtomicBoolean isNotified = new AtomicBoolean();

  private volatile @Nullable Running running;

  private record Running(PeerHandle peer, PubSub pubSub) {}

  SubscriberFinderModule(DirectoryModule directory, int targetDegree) {
    // The name of an application's module cannot contain an underscore.
    super("subscriber_finder", Changed.class, List.of());
    this.directory = directory;
    this.localLinks = Math.clamp(targetDegree / 2 - 1, 1, 3);
  }

  /** Begins to follow the topics and the offers. */
  void start(PeerHandle peer, PubSub pubSub) {
    running = new Running(peer, pubSub);
    Slot<Changed> actor = peer.protocol(this);
    Runnable onChange =
        () -> {
          if (isNotified.compareAndSet(false, true)) {
            actor.tell(Changed.INSTANCE);
          }
        };
    pubSub.usage().observe(onChange);
    directory.index().observeChanges(onChange);
    onChange.run();
  }

  @Override
  protected SubscriberFinder machine(ProtocolContext context) {
    Running current = running;
    if (current != null) {
      current.pubSub.usage().expectSubscribers(Set.of());
    }
    protect(Set.of(), context);
    var local =
        new SubscriberFinder.Local(
            context.localPeer(), context.self().network(), directory.dataCentre(), localLinks);
    return new SubscriberFinder(local, directory.topics(), new LiveView());
  }

  @Override
  protected Carrier<Void> carrier() {
    return new Carrier<>() {};
  }

  @Override
  protected boolean isForAll() {
    return true;
  }

  @Override
  protected void began(Life<Changed, Void> incarnation) {
    incarnation.self().tell(Changed.INSTANCE);
  }

  @Override
  protected void happened(Event event, Life<Changed, Void> incarnation) {
    ProtocolContext context = incarnation.context();
    Running current = Objects.requireNonNull(running); // Without it, there are no topics.
    switch (event) {
      case SubscriberFinder.Announce(TopicFilter topics) ->
          directory.announceTopics(current.peer, topics);
      case SubscriberFinder.Dialing(ServiceOffer offer) -> {
        context.tools().counters().count("subscriber.dialed");
        // The dialer's back-off would outlast the publisher's cache.
        context.swarm().clearBackoff(offer.peer());
        context
            .peerstore()
            .update(
                (store, nowMs) ->
                    store.add(offer.peer(), offer.addresses(), Provenance.IDENTIFY, nowMs));
      }
      case SubscriberFinder.Expecting(Set<String> topics) ->
          current.pubSub.usage().expectSubscribers(topics);
      case SubscriberFinder.Needed(Set<PeerId> peers) -> protect(peers, context);
      case SubscriberFinder.Unreachable(String topic, PeerId subscriber, String failure) -> {
        context.tools().counters().count("subscriber.unreachable");
        LOG.atWarn()
            .addKeyValue("topic", topic)
            .log(
                "events of topic {} cannot pass between this peer and its subscriber {}, which runs"
                    + " but cannot be dialed and has not dialed this peer; let one of them listen,"
                    + " open the firewall, or run `kaiku node --border` in each data centre. The"
                    + " last dial: {}",
                topic,
                subscriber,
                failure);
      }
    }
  }

  private void protect(Set<PeerId> peers, ProtocolContext context) {
    for (PeerId peer : List.copyOf(protections.keySet())) {
      if (!peers.contains(peer)) {
        Objects.requireNonNull(protections.remove(peer)).close();
      }
    }
    peers.forEach(peer -> protections.computeIfAbsent(peer, context.swarm()::protect));
  }

  public static TopicFilter.Key keyOf(String topic, PubSub pubSub) {
    boolean isRestricted = pubSub.topicConfig(topic).access().subscribers() != null;
    return isRestricted ? TopicFilter.Key.RESTRICTED : TopicFilter.Key.of(topic);
  }

  private final class LiveView implements SubscriberFinder.View {
    @Override
    public List<Topic> topics() {
      isNotified.set(false);
      Running current = running;
      return current == null
          ? List.of()
          : current.pubSub.usage().topics().stream()
              .map(state -> topicOf(state, current.pubSub))
              .toList();
    }

    private static Topic topicOf(TopicState state, PubSub pubSub) {
      String name = state.topic();
      return new Topic(name, keyOf(name, pubSub), state.joined(), Set.copyOf(state.peers()));
    }

    @Override
    public Collection<ServiceOffer> offers() {
      return directory.index().subscribers();
    }

    @Override
    public boolean maySubscribe(PeerId peer, String topic) {
      return Objects.requireNonNull(running)
              .pubSub
              .authorizerOf(topic)
              .ruleOut(peer, null, new Permission(Right.SUBSCRIBE, topic))
          == null;
    }
  }
}
