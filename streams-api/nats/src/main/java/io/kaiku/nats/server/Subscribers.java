package io.kaiku.nats.server;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.Session;
import io.kaiku.nats.core.SubjectIndex;
import io.kaiku.nats.core.Subjects;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventTopic;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The subscriptions of all clients, and the subscriptions of the bus that feed them. */
final class Subscribers {
  // Each token of a pattern can be a node of the index, which takes about 300 bytes.
  private static final int MAX_CLIENT_TOKENS = 32_768;
  static final int MAX_TOKENS = 262_144;

  private final Gateway gateway;
  private final SubjectIndex<Subscriber> index = new SubjectIndex<>();
  private final Map<Session.Interest, Subscriber> all = new LinkedHashMap<>();
  private final Map<String, TopicFeed> topics = new HashMap<>();
  private final Map<List<String>, QueueGroupFeed> groups = new HashMap<>();

  /** Rises with each change of the subscriptions to topics. */
  private long revision;

  private int patternTokens;

  Subscribers(Gateway gateway) {
    this.gateway = gateway;
  }

  long revision() {
    return revision;
  }

  void add(Client client, Session.Interest interest) {
    var subscriber = new Subscriber(client, interest, gateway.names.addressOf(interest.pattern()));
    String topic = subscriber.address.topic();
    if (Subjects.hasWildcard(topic)) {
      refuse(
          subscriber,
          "the Kaiku gateway does not support a wildcard as the first token, which names a topic");
      return;
    } else if (RequestRouter.isReplyToken(interest.pattern())
        || JetStream.owns(interest.pattern())) {
      refuse(subscriber, "the Kaiku gateway does not support subscriptions to its own subjects");
      return;
    }
    int tokens = Subjects.split(interest.pattern()).length;
    if (client.patternTokens + tokens > MAX_CLIENT_TOKENS || patternTokens + tokens > MAX_TOKENS) {
      refuse(
          subscriber,
          "the subjects of all subscriptions can have "
              + MAX_CLIENT_TOKENS
              + " tokens on a connection, and "
              + MAX_TOKENS
              + " at a gateway");
      return;
    }
    client.patternTokens += tokens;
    patternTokens += tokens;
    all.put(interest, subscriber);
    index.add(interest.pattern(), subscriber);
    if (!RequestRouter.isInbox(topic)) {
      try {
        connect(subscriber);
      } catch (KaikuException e) {
        refuse(subscriber, e.getMessage());
      }
    }
    gateway.jetStream.consumers.onSubscribed(client, interest.pattern());
  }

  private void connect(Subscriber subscriber) {
    revision++;
    String service = subscriber.client.service();
    subscriber.isAnnounced = true;
    CompletableFuture<?> announced = gateway.links.count(subscriber, true);
    if (!announced.isDone()) {
      subscriber.client.confirmAfter(announced);
    }
    gateway.requests.served.serveFor(subscriber);
    if (!gateway.access.allows(service, subscriber.permission()) && mayServe(subscriber)) {
      return;
    }
    String denial = gateway.access.denial(service, subscriber.permission());
    if (denial != null) {
      refuse(subscriber, denial);
      return;
    }
    String topic = subscriber.address.topic();
    if (subscriber.isQueued()) {
      String queue = subscriber.interest.queue();
      EventTopic<Bytes> live = gateway.topics.get(topic).live;
      if (!subscriber.address.subject().isEmpty()) {
        // Validate the pattern now, or the member that the subscribers share would fail to join.
        var unused = live.consumer().subject(subscriber.address.subject());
      }
      subscriber.getsEvents = true;
      groups
          .computeIfAbsent(
              List.of(topic, queue),
              key -> new QueueGroupFeed(gateway, live, queue, () -> groups.remove(key)))
          .add(subscriber);
    } else {
      topics.computeIfAbsent(topic, name -> new TopicFeed(gateway, name)).add(subscriber);
      subscriber.getsEvents = true;
    }
  }

  /** Returns whether a subscriber may serve requests, which needs no right to read events. */
  private boolean mayServe(Subscriber subscriber) {
    String service = subscriber.client.service();
    return Stream.concat(Stream.of(subscriber.interest.pattern()), subscriber.served.stream())
        .anyMatch(subject -> gateway.access.allows(service, new Permission(Right.SERVE, subject)));
  }

  /** Ends a subscription, and reports that to its client. */
  void refuse(Subscriber subscriber, @Nullable String reason) {
    gateway.report(
        "subscription.refused",
        1,
        () ->
            "refused the subscription of "
                + subscriber.client
                + " to "
                + subscriber.interest.pattern()
                + ": "
                + reason);
    subscriber.client.session.refuse(subscriber.interest, String.valueOf(reason));
  }

  /** Ends a subscription. It still receives in-flight messages until the bus has applied that. */
  void remove(Session.Interest interest) {
    Subscriber subscriber = all.remove(interest);
    if (subscriber == null) {
      return;
    }
    subscriber.isLeaving = true;
    int tokens = Subjects.split(interest.pattern()).length;
    subscriber.client.patternTokens -= tokens;
    patternTokens -= tokens;
    String topic = subscriber.address.topic();
    revision += RequestRouter.isInbox(topic) ? 0 : 1;
    CompletableFuture<?> left = gateway.requests.served.stopServingFor(subscriber);
    if (subscriber.isAnnounced) {
      left = CompletableFuture.allOf(left, gateway.links.count(subscriber, false));
    }
    if (subscriber.getsEvents && subscriber.isQueued()) {
      QueueGroupFeed group = Objects.requireNonNull(groups.get(List.of(topic, interest.queue())));
      left = CompletableFuture.allOf(left, group.remove(subscriber));
    } else if (subscriber.getsEvents) {
      topics.computeIfPresent(topic, (same, feed) -> feed.remove(subscriber) ? feed : null);
    }
    if (left.isDone()) {
      index.remove(interest.pattern(), subscriber);
    } else {
      gateway.after(left, (done, failure) -> index.remove(interest.pattern(), subscriber));
      subscriber.client.confirmAfter(left);
    }
  }

  /** Ends the subscriptions that the policy no longer allows. */
  void checkRights() {
    for (Subscriber subscriber : List.copyOf(all.values())) {
      String service = subscriber.client.service();
      Stream.concat(
              subscriber.getsEvents ? Stream.of(subscriber.permission()) : Stream.empty(),
              subscriber.served.stream().map(subject -> new Permission(Right.SERVE, subject)))
          .map(needed -> gateway.access.denial(service, needed))
          .filter(Objects::nonNull)
          .findFirst()
          .ifPresent(denial -> refuse(subscriber, denial));
    }
  }

  /**
   * Returns the subscriptions that match a subject within its topic, also those that are leaving.
   */
  List<Subscriber> matching(String subject) {
    String topic = gateway.names.addressOf(subject).topic();
    List<Subscriber> found = index.match(subject);
    found.removeIf(subscriber -> !subscriber.address.topic().equals(topic));
    return found;
  }

  /** Returns one client's subscriptions of a subject. */
  List<Subscriber> of(Client client, String subject) {
    List<Subscriber> found = index.match(subject);
    found.removeIf(subscriber -> !subscriber.client.equals(client) || subscriber.isLeaving);
    return found;
  }

  /** Returns the subscriptions outside queue groups that get the events on a subject. */
  List<Subscriber> ofEvents(String subject) {
    List<Subscriber> found = matching(subject);
    found.removeIf(one -> !one.getsEvents || one.isQueued() || one.isLeaving);
    return found;
  }

  /** Returns the queue groups whose subscribers get the events on a subject. */
  List<QueueGroupFeed> groupsOf(String subject) {
    return matching(subject).stream()
        .filter(one -> one.getsEvents && one.isQueued() && !one.isLeaving)
        .map(
            one ->
                Objects.requireNonNull(
                    groups.get(List.of(one.address.topic(), one.interest.queue()))))
        .distinct()
        .toList();
  }

  /** Returns whether it subscribes to a topic on the bus, outside queue groups. */
  boolean feeds(String topic) {
    return topics.containsKey(topic);
  }

  /** Returns a future that completes when all changes of queue groups have taken effect. */
  CompletableFuture<Void> groupsSettled() {
    return CompletableFuture.allOf(
        groups.values().stream().map(QueueGroupFeed::settled).toArray(CompletableFuture<?>[]::new));
  }
}
