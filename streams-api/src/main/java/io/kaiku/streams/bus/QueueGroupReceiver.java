package io.kaiku.streams.bus;

import io.kaiku.consumer.HandlerRunner;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.gossipsub.core.rpc.EventAttributes;
import io.kaiku.gossipsub.core.rpc.StreamId;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.LocalPolicy;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.limit.Saturating;
import io.kaiku.kernel.queue.KeyedQueue;
import io.kaiku.node.metrics.LogThrottle;
import io.kaiku.queue.QueueGroup;
import io.kaiku.queue.core.QueueGroupEvent;
import io.kaiku.queue.core.QueueGroupFilter;
import io.kaiku.queue.core.QueueGroupJob;
import io.kaiku.queue.core.QueueGroupMember;
import io.kaiku.queue.core.QueueGroupOptions;
import io.kaiku.queue.core.ShareLimit;
import io.kaiku.queue.core.ShareLimit.WhenFull;
import io.kaiku.services.Services;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.internal.Element;
import io.kaiku.streams.internal.NumberedEvent;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.internal.spi.RepeatHeaders;
import io.kaiku.streams.topic.Buffer;
import io.kaiku.streams.topic.ElementFeed;
import io.kaiku.streams.topic.ElementReceiver;
import io.kaiku.streams.topic.Subscription;
import io.kaiku.streams.topic.Topic;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Feeds a member of a queue group from a live subscription. It requests all events without
 * back-pressure, because the member also keeps the events that are assigned to other members. The
 * member applies the consumer's buffer limits only to its own share.
 */
final class QueueGroupReceiver implements ElementReceiver, QueueGroup.Application<Element> {
  private static final Logger LOG = LoggerFactory.getLogger(ConsumerBuilder.class);

  private final String topic;
  private final String name;
  private final Buffer buffer;
  private final LiveApplication<?> application;
  private final Services services;
  private final PubSub pubSub;
  private final QueueGroup<Element> group;
  private final Map<QueueGroupEvent.Loss, LogThrottle> lossLogs =
      new EnumMap<>(QueueGroupEvent.Loss.class);
  private final LogThrottle plainLog = new LogThrottle();

  /** The topic's list of subscribers, or null for all. The group outlasts the topic's rules. */
  private volatile @Nullable Set<PeerId> subscribers;

  private @Nullable ElementFeed feed;

  // The stream of the last event, and its ID within the group.
  private @Nullable StreamId stream;
  private Bytes streamId = Bytes.EMPTY;

  QueueGroupReceiver(
      EventTopic<?> topic,
      String name,
      @Nullable List<String> members,
      Buffer buffer,
      LiveApplication<?> application) {
    this.application = application;
    this.buffer = buffer;
    this.topic = topic.name();
    this.name = name;
    this.services = topic.services();
    topic.peer().runtime().assumedNames().check("services", "groups", topic.name(), name);
    List<String> configured =
        services.settings().groups().getOrDefault(topic.name(), Map.of()).get(name);
    LocalPolicy lists =
        services
            .names()
            .limit(LocalPolicy.OPEN, Right.CONSUME, configured == null ? members : configured);
    PeerId self = services.environment().peer().id();
    Denial denial =
        services.authorizer().under(lists).check(self, Permission.consume(topic.name(), name));
    if (denial != null && denial.kind() == Denial.Kind.UNLISTED) {
      throw new KaikuException.Misconfigured(
          "members",
          "this peer, " + self + ", is not among the members of the group " + name,
          "add it to the list, and give it a key file so that it keeps its ID");
    }
    if (denial != null && !denial.isTemporary()) {
      throw new KaikuException.Misconfigured(
          "policy", denial.text(), "apply a policy with that line");
    }
    this.pubSub = topic.peer().runtime().durable().pubSub();
    var filter =
        QueueGroupFilter.of(application.consumer().options().subjects(), application.role());
    this.group =
        new QueueGroup<>(
            services,
            topic.peer().runtime().protocols().groups(),
            topic.name(),
            name,
            new QueueGroupOptions(
                filter,
                QueueGroupReceiver::compile,
                application.policy(),
                services.settings().maxBacklogBytes()),
            lists.limitTo(Right.SUBSCRIBE, this::maySubscribe),
            this);
  }

  /** Compiles the patterns of a member. If one is malformed, that member is given no events. */
  private static Predicate<String> compile(List<String> patterns) {
    try {
      return SubjectPattern.filterOf(patterns);
    } catch (KaikuException.Misconfigured malformed) {
      return subject -> false;
    }
  }

  private boolean maySubscribe(PeerId peer) {
    Set<PeerId> listed = subscribers;
    return listed == null || listed.contains(peer);
  }

  /**
   * Subscribes, and then joins the group, whose other members rely on the subscription. Its buffer
   * spills, because the events of all members pass through it.
   */
  Subscription start(Topic raw) {
    Subscription subscription =
        subscribeTo(
            raw,
            new Buffer(
                Buffer.spilling().overflow(), buffer.events(), buffer.bytes(), buffer.own()));
    try {
      join();
    } catch (RuntimeException e) {
      subscription.close();
      throw e;
    }
    return subscription;
  }

  private void join() {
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
  public void onStart(ElementFeed started) {
    feed = started;
    WhenFull whenFull =
        switch (buffer.overflow()) {
          case DROP_OLDEST -> WhenFull.DROP_OLDEST;
          case DROP_NEWEST -> WhenFull.DROP_NEWEST;
          case FAIL -> WhenFull.FAIL;
          default -> WhenFull.SPILL;
        };
    group.limitShare(
        new ShareLimit(whenFull, started.options().events(), started.options().bytes()));
    started.request(Long.MAX_VALUE);
  }

  private void onEvent(NumberedEvent event) {
    StreamId current = event.origin().stream();
    if (!current.equals(stream)) {
      stream = current;
      streamId = Sha256.of(current.author().bytes().concat(current.epoch())).slice(0, 16).compact();
    }
    long sequence = event.origin().first() + event.index();
    EventAttributes attributes = EventAttributes.decode(event.attributes());
    if (!group.add(
        streamId, sequence, attributes.key(), attributes.subject(), event, event.contentBytes())) {
      Objects.requireNonNull(feed).overflow();
    }
  }

  @Override
  public void onElement(Element received) {
    if (received instanceof NumberedEvent event) {
      onEvent(event);
      return;
    }
    if (received instanceof Element.Gap(long count)) {
      group.addGap(count);
      return;
    }
    services.environment().counters().count("group.plain");
    long count = plainLog.record(1, System.nanoTime() / 1_000_000);
    if (count > 0) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log(
              "the group {} has ignored {} plain events of topic {}, because they have no position;"
                  + " they come from another implementation, a raw topic or an uplink server that"
                  + " cannot carry them, and need a subscriber outside a group",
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
  public HandlerRunner<QueueGroupJob<Element>> newRunner(
      KeyedQueue<QueueGroupJob<Element>> queue, Runnable wakeSource) {
    return application.newRunner(
        queue,
        job -> job.isNotice() ? new Element.Gap(job.missed()) : job.event(),
        attributes -> RepeatHeaders.isServed(attributes.headers(), name),
        wakeSource);
  }

  @Override
  public void onMissed(QueueGroupEvent.Missed missed) {
    services.environment().counters().count("group.missed", missed.count());
    long total =
        lossLogs
            .computeIfAbsent(missed.cause(), cause -> new LogThrottle())
            .record(missed.count(), System.nanoTime() / 1_000_000);
    if (total > 0) {
      LOG.atWarn()
          .addKeyValue("topic", topic)
          .log(
              "the group {} has missed up to {} events of topic {}, because {}",
              name,
              total,
              topic,
              describe(missed.cause()));
    }
  }

  private static String describe(QueueGroupEvent.Loss cause) {
    return switch (cause) {
      case BACKLOG ->
          "its backlog was full or a member failed; make the handler faster, add members, or raise"
              + " kaiku.services.max-backlog-bytes";
      case BUFFER ->
          "this member's buffer was full; make the handler faster or the buffer larger, or add"
              + " members";
      case RETRYING ->
          "this member was closed while they waited for a retry, and no other member could take"
              + " them";
    };
  }

  @Override
  public Subscription.Counts counts(Subscription.Counts buffered) {
    QueueGroupMember.ShareCounts share = group.counts();
    long missed = Saturating.add(buffered.missed(), share.missed());
    int waiting = buffered.waiting() + share.waiting();
    return new Subscription.Counts(
        Saturating.add(share.delivered() + waiting, missed),
        share.delivered(),
        missed,
        waiting,
        buffered.waitingBytes() + share.waitingBytes());
  }

  @Override
  public boolean runsOn(Thread thread) {
    return group.runsOn(thread);
  }

  @Override
  public CompletionStage<Void> ready() {
    return group.ready().thenRunAsync(() -> {}, ApiFutures::runCallback);
  }

  @Override
  public CompletionStage<Void> beforeClose() {
    return group.handOver();
  }

  /** Only the member can tell which of the buffered events belong to its share. */
  @Override
  public boolean takesBufferAtClose() {
    return true;
  }

  @Override
  public int abandon() {
    return group.abandon();
  }

  /** Blocks until the queued events have been handled or passed on, or the peer has stopped. */
  @Override
  public void onEnd(@Nullable Throwable failure) {
    application.consumer().logFailure(failure);
    group.leave().join();
  }
}
