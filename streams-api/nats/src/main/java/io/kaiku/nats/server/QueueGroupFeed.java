package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.Subjects;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.ConsumerBuilder;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.bus.Message;
import io.kaiku.streams.internal.spi.ConsumerDefaults;
import io.kaiku.streams.topic.Subscription;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The gateway's member of one queue group, which passes each event of its share to one of the
 * group's subscribers here. A member's filter is fixed, so it joins again when the set of their
 * patterns changes.
 *
 * <p>Until the group has another member, the gateway gives the live events of its own clients
 * directly to the subscribers, and marks them so that no member repeats them.
 */
final class QueueGroupFeed {
  private static final int MAX_BATCH = 256;

  /** How often it looks for other members. A late discovery only delays their share. */
  private static final long CHECK_MS = 10;

  final String name;

  private final Context context;
  private final RequestRouter requests;
  private final Topics topics;
  private final EventTopic<Bytes> topic;
  private final Runnable onUnused;
  private final List<Subscriber> subscribers = new ArrayList<>();
  private @Nullable Subscription member;

  /** The patterns of the member, where an empty one stands for the events without a subject. */
  private Set<String> patterns = Set.of();

  /** Completes when the member has rejoined with new patterns. Null if no change is under way. */
  private @Nullable CompletableFuture<Void> change;

  /** Collects the events during a rejoin, if the group has no other member. */
  private @Nullable QueueGroupBridge bridge;

  /** The events that the last bridge has delivered, which the new member may receive too. */
  private Set<Bytes> bridged = Set.of();

  /**
   * Whether it serves directly. This never becomes true again, because an event could then overtake
   * one that waits in the group.
   */
  private boolean isAlone = true;

  private long checkedMs = Context.nowMs() - CHECK_MS;

  QueueGroupFeed(
      Context context,
      RequestRouter requests,
      Topics topics,
      EventTopic<Bytes> topic,
      String name,
      Runnable onUnused) {
    this.context = context;
    this.requests = requests;
    this.topics = topics;
    this.topic = topic;
    this.name = name;
    this.onUnused = onUnused;
  }

  void add(Subscriber subscriber) {
    subscribers.add(subscriber);
    // The client's next event must find the new member. Its further subscriptions need not wait,
    // so that one rejoin covers them all.
    CompletableFuture<Void> adjusted = adjust();
    subscriber.client.joined = CompletableFuture.allOf(subscriber.client.joined, adjusted);
    subscriber.client.confirmAfter(
        adjusted.thenCompose(
            done -> member == null || isAlone() ? adjusted : member.ready().thenRun(() -> {})));
  }

  /** Removes a subscriber. The future completes when it has got its last event. */
  CompletableFuture<Void> remove(Subscriber subscriber) {
    return adjust().thenRun(() -> subscribers.remove(subscriber));
  }

  CompletableFuture<Void> settled() {
    return change == null ? CompletableFuture.completedFuture(null) : change;
  }

  boolean isAlone() {
    if (isAlone && Context.nowMs() - checkedMs >= CHECK_MS) {
      checkedMs = Context.nowMs();
      isAlone = !hasOtherMembers();
    }
    return isAlone;
  }

  void stopServingDirectly() {
    isAlone = false;
  }

  boolean isBehind() {
    return subscribers.stream().allMatch(one -> one.client.link.isBusy());
  }

  private boolean hasOtherMembers() {
    return context.bus.peer().runtime().services().hasOtherMembers(topic.name(), name);
  }

  private Set<String> wanted() {
    return subscribers.stream()
        .filter(subscriber -> !subscriber.isLeaving)
        .map(subscriber -> subscriber.address.subject())
        .collect(Collectors.toSet());
  }

  private CompletableFuture<Void> adjust() {
    if (change == null && !wanted().equals(patterns)) {
      change = new CompletableFuture<>();
      Subscription old = member;
      member = null;
      if (old == null) {
        context.execute(this::join);
        return settled();
      }
      if (!wanted().isEmpty() && !hasOtherMembers()) {
        bridge = new QueueGroupBridge(context, name, consumerOf(patterns));
      }
      // The old member takes its share of what the clients have already published.
      context.after(
          topics
              .get(topic.name())
              .published
              .handle((result, failure) -> old)
              .thenCompose(Subscription::stop),
          (done, failure) -> join());
    }
    return settled();
  }

  private void join() {
    CompletableFuture<Void> current = Objects.requireNonNull(change);
    var bridgeEnded = new CompletableFuture<Boolean>();
    try {
      member = wanted().isEmpty() ? null : start(wanted(), bridgeEnded);
    } catch (KaikuException e) {
      List.copyOf(subscribers).stream()
          .filter(subscriber -> !subscriber.isLeaving)
          .forEach(subscriber -> subscriber.refuse(e.getMessage()));
    }
    patterns = wanted();
    QueueGroupBridge used = bridge;
    if (used == null) {
      bridgeEnded.complete(true);
      finish(current);
      return;
    }
    context.after(
        used.stop(),
        (done, failure) -> {
          bridge = null;
          bridged = used.remaining().stream().map(Message::id).collect(Collectors.toSet());
          used.remaining().forEach(event -> deliver(ConvertedEvent.of(event)));
          onMissed(used.dropped());
          bridgeEnded.complete(true);
          finish(current);
        });
  }

  private void finish(CompletableFuture<Void> finished) {
    change = null;
    if (!wanted().equals(patterns)) {
      // The subscribers have changed again meanwhile.
      var unused = adjust().thenRun(() -> finished.complete(null));
      return;
    } else if (member == null) {
      onUnused.run();
    }
    finished.complete(null);
  }

  private ConsumerBuilder<Bytes> consumerOf(Set<String> wanted) {
    ConsumerBuilder<Bytes> builder = topic.consumer();
    if (!wanted.containsAll(List.of("", ">"))) {
      wanted.forEach(
          pattern -> builder.subject(pattern.isEmpty() ? ConsumerDefaults.NO_SUBJECT : pattern));
    }
    return builder;
  }

  /** Starts a member, whose events follow those of the bridge. */
  private Subscription start(Set<String> wanted, CompletableFuture<Boolean> bridgeEnded) {
    return consumerOf(wanted)
        .group(name)
        .onMissed(count -> context.execute(() -> onMissed(count)))
        .startBatch(
            MAX_BATCH,
            events -> {
              bridgeEnded.join();
              context.run(() -> onEvents(events));
            });
  }

  private void onEvents(List<Message<Bytes>> events) {
    for (Message<Bytes> event : events) {
      if (bridge != null) {
        bridge.onDelivered(event);
      }
      if (bridged.isEmpty() || !bridged.remove(event.id())) {
        deliver(ConvertedEvent.of(event));
      }
    }
  }

  private void onMissed(long count) {
    subscribers.forEach(subscriber -> subscriber.missed += count);
  }

  void deliver(ConvertedEvent event) {
    String subject = event.message().subject();
    List<Subscriber> matching =
        subscribers.stream()
            .filter(one -> Subjects.matches(one.interest.pattern(), subject))
            .toList();
    if (!matching.isEmpty() && matching.stream().allMatch(event::isEchoFor)) {
      Client publisher = matching.getFirst().client;
      if (!requests.passOn(publisher, event, name) && hasOtherMembers()) {
        publisher.refuse(
            subject,
            "the Kaiku gateway does not support echo: false for a member of the queue group "
                + name
                + " that cannot send requests to another one, so the group has missed the message");
      }
    } else if (!matching.isEmpty()
        && !Subscriber.offerToOne(matching, one -> requests.sendEvent(event, one))) {
      context.report(
          "group.missed",
          1,
          () ->
              "the group "
                  + name
                  + " has missed an event of "
                  + topic.name()
                  + ", because its NATS clients have gone");
    }
  }
}
