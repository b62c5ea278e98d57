package io.kaiku.streams.bus;

import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.services.QueueGroup;
import io.kaiku.services.Services;
import io.kaiku.services.core.Backlog;
import io.kaiku.services.core.GroupFilter;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.Element;
import io.kaiku.streams.internal.OrderedEvent;
import io.kaiku.streams.internal.access.PeerAccess;
import io.kaiku.streams.topic.ElementFeed;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Handles this member's share of the events of a queue group. */
final class GroupSubscriber<T> extends KeyedSubscriber<T> {
  private static final Logger LOG = LoggerFactory.getLogger(ConsumerBuilder.class);

  private final String topic;
  private final String name;
  private final Services services;
  private final PubSub pubSub;
  private final QueueGroup<Element> group;
  private final LogThrottle lossLog = new LogThrottle();
  private final LogThrottle plainLog = new LogThrottle();

  /** The topic's list of subscribers, or null for all. The group outlasts the topic's rules. */
  private volatile @Nullable Set<PeerId> subscribers;

  // The stream of the last event, and its ID within the group.
  private @Nullable StreamId stream;
  private Bytes streamId = Bytes.EMPTY;

  GroupSubscriber(
      EventTopic<T> topic,
      String name,
      @Nullable List<String> members,
      LiveApplication<T> application) {
    super(application);
    this.topic = topic.name();
    this.name = name;
    this.services = topic.services();
    PeerAccess.assumedNamesOf(topic.peer()).check("services", "groups", topic.name(), name);
    List<String> configured =
        services.settings().groups().getOrDefault(topic.name(), Map.of()).get(name);
    Predicate<PeerId> permitted =
        services.names().matcher(configured == null ? members : configured);
    PeerId self = services.environment().peer().id();
    if (!permitted.test(self)) {
      throw new KaikuException.Misconfigured(
          "members",
          "this peer, " + self + ", is not among the members of the group " + name,
          "add it to the list, and give it a key file so that it keeps its ID");
    }
    this.pubSub = PeerAccess.durableOf(topic.peer()).pubSub();
    var filter = GroupFilter.of(application.consumer().options().subjects(), application.role());
    this.group =
        new QueueGroup<>(
            services,
            topic.name(),
            name,
            filter,
            GroupSubscriber::compile,
            permitted.and(this::maySubscribe),
            workers::signal);
  }

  /** Compiles the patterns of a member. If one is malformed, that member is given no events. */
  private static Predicate<String> compile(List<String> patterns) {
    try {
      List<SubjectPattern> parsed = patterns.stream().map(SubjectPattern::of).toList();
      return subject -> SubjectPattern.matchesAny(parsed, subject);
    } catch (KaikuException.Misconfigured malformed) {
      return subject -> false;
    }
  }

  private boolean maySubscribe(PeerId peer) {
    Set<PeerId> listed = subscribers;
    return listed == null || listed.contains(peer);
  }

  /**
   * Joins the group. The subscription must have started, because the other members then rely on it.
   */
  void join() {
    subscribers = pubSub.topicConfig(topic).access().subscribers();
    PeerId self = services.environment().peer().id();
    if (!maySubscribe(self)) {
      throw new KaikuException.Misconfigured(
          "subscribers",
          "this peer, "
              + self
              + ", is not among the subscribers of topic "
              + topic
              + ", so it cannot join the group "
              + name,
          "add it to the list, and give it a key file so that it keeps its ID");
    }
    group.join();
  }

  @Override
  public void onStart(ElementFeed subscription) {
    subscription.request(Long.MAX_VALUE);
  }

  private void onEvent(OrderedEvent event) {
    StreamId current = event.origin().stream();
    if (!current.equals(stream)) {
      stream = current;
      streamId = Sha256.of(current.author().bytes().concat(current.epoch())).slice(0, 16).compact();
    }
    long sequence = event.origin().first() + event.index();
    EventAttributes attributes = EventAttributes.decode(event.attributes());
    group.add(
        streamId,
        sequence,
        attributes.key(),
        attributes.subject(),
        event,
        event.attributes().size() + event.payload().size());
  }

  @Override
  public void onElement(Element received) {
    if (received instanceof OrderedEvent event) {
      onEvent(event);
      return;
    }
    if (received instanceof Element.Gap(long count)) {
      addMissed(count);
      return;
    }
    services.environment().counters().count("group.plain");
    long count = plainLog.record(1, System.nanoTime() / 1_000_000);
    if (count > 0) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log(
              "the group {} has ignored {} plain events of topic {}, because they have no position;"
                  + " they come from a device, another implementation or a raw topic, and need a"
                  + " subscriber outside a group",
              name,
              count,
              topic);
    }
  }

  @Override
  public boolean ignoresPlainMessages() {
    return true;
  }

  @Override
  Backlog.@Nullable Task<Element> poll() {
    return group.poll();
  }

  @Override
  void complete(Backlog.Task<Element> task) {
    group.complete(task);
  }

  @Override
  long takeMissed() {
    long count = group.takeMissed();
    if (count > 0) {
      services.environment().counters().count("group.missed", count);
      long total = lossLog.record(count, System.nanoTime() / 1_000_000);
      if (total > 0) {
        LOG.atWarn()
            .addKeyValue("topic", topic)
            .log(
                "the group {} has missed up to {} events of topic {}, because its backlog was full"
                    + " or a member failed; make the handler faster, add members, or raise"
                    + " kaiku.services.max-backlog-bytes",
                name,
                total,
                topic);
      }
    }
    return count;
  }

  @Override
  public CompletionStage<Void> beforeClose() {
    return group.handOver();
  }

  @Override
  void drain() {
    group.leave().join();
    logUnhandled(group.waiting());
  }
}
