package io.kaiku.nats.server;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.Subjects;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.ConsumerBuilder;
import io.kaiku.streams.bus.EventTopic;
import io.kaiku.streams.topic.Subscription;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Collectors;
import org.apache.pekko.Done;
import org.jspecify.annotations.Nullable;

/**
 * The gateway's member of one queue group, which passes each event of its share to one of the
 * group's subscribers here. A member's filter is fixed, so it joins again when the set of their
 * patterns changes.
 */
final class GroupFeed {
  private static final int MAX_BATCH = 256;

  private final Gateway gateway;
  private final EventTopic<Bytes> topic;
  private final String name;
  private final Runnable onUnused;
  private final List<Subscriber> subscribers = new ArrayList<>();
  private @Nullable Subscription member;

  /** The patterns of the member, where an empty one stands for the events without a subject. */
  private Set<String> patterns = Set.of();

  /** Completes when the member has the patterns of the subscribers, and is null if it has them. */
  private @Nullable CompletableFuture<Void> change;

  GroupFeed(Gateway gateway, EventTopic<Bytes> topic, String name, Runnable onUnused) {
    this.gateway = gateway;
    this.topic = topic;
    this.name = name;
    this.onUnused = onUnused;
  }

  void add(Subscriber subscriber) {
    subscribers.add(subscriber);
    // The client's next event must find the new member.
    subscriber.client.holdUntil(
        adjust(),
        () -> {
          if (member != null) {
            subscriber.client.confirmAfter(member.ready());
          }
        });
  }

  /** Removes a subscriber. The future completes when it has got its last event. */
  CompletableFuture<Void> remove(Subscriber subscriber) {
    return adjust().thenRun(() -> subscribers.remove(subscriber));
  }

  CompletableFuture<Void> settled() {
    return change == null ? CompletableFuture.completedFuture(null) : change;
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
      // The old member takes its share of what the clients have already published.
      gateway.after(
          old == null
              ? CompletableFuture.completedFuture(Done.getInstance())
              : gateway
                  .topics
                  .get(topic.name())
                  .published
                  .handle((result, failure) -> old)
                  .thenCompose(Subscription::stop),
          (done, failure) -> join());
    }
    return settled();
  }

  private void join() {
    CompletableFuture<Void> finished = Objects.requireNonNull(change);
    try {
      member = wanted().isEmpty() ? null : start(wanted());
    } catch (KaikuException e) {
      List.copyOf(subscribers).stream()
          .filter(subscriber -> !subscriber.isLeaving)
          .forEach(subscriber -> gateway.subscribers.refuse(subscriber, e.getMessage()));
    }
    patterns = wanted();
    change = null;
    if (member == null) {
      onUnused.run();
    }
    finished.complete(null);
  }

  private Subscription start(Set<String> wanted) {
    ConsumerBuilder<Bytes> builder =
        topic
            .consumer()
            .group(name)
            .onMissed(
                count -> gateway.execute(() -> subscribers.forEach(one -> one.missed += count)));
    // No filter of the bus matches an event without a subject.
    if (!wanted.contains("")) {
      wanted.forEach(builder::subject);
    }
    return builder.startBatch(
        MAX_BATCH,
        events -> {
          List<ConvertedEvent> converted = events.stream().map(ConvertedEvent::of).toList();
          gateway.run(() -> converted.forEach(this::deliver));
        });
  }

  private void deliver(ConvertedEvent event) {
    String subject = event.message().subject();
    List<Subscriber> matching =
        subscribers.stream()
            .filter(one -> Subjects.matches(one.interest.pattern(), subject))
            .toList();
    if (!matching.isEmpty() && !Subscriber.offerToOne(matching, event::sendTo)) {
      gateway.report(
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
