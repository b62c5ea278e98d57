package io.kaiku.nats.server;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.Session;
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

/** Starts and ends the subscriptions of clients, and those of the bus that feed them. */
final class Feeds {
  private static final int MAX_CLIENT_TOKENS = 32_768;

  private final Context context;
  private final Subscribers subscribers;
  private final Links links;
  private final RequestRouter requests;
  private final Topics topics;
  private final Consumers consumers;
  private final Map<Session.Interest, Subscriber> all = new LinkedHashMap<>();
  private final Map<String, TopicFeed> topicFeeds = new HashMap<>();
  private final Map<List<String>, QueueGroupFeed> groups = new HashMap<>();

  private int patternTokens;

  Feeds(
      Context context,
      Subscribers subscribers,
      Links links,
      RequestRouter requests,
      Topics topics,
      Consumers consumers) {
    this.context = context;
    this.subscribers = subscribers;
    this.links = links;
    this.requests = requests;
    this.topics = topics;
    this.consumers = consumers;
  }

  void add(Client client, Session.Interest interest) {
    var subscriber = new Subscriber(client, interest, context.names.addressOf(interest.pattern()));
    String topic = subscriber.address.topic();
    if (Subjects.hasWildcard(topic)) {
      subscriber.refuse(
          "the Kaiku gateway does not support a wildcard as the first token, which names a topic");
      return;
    } else if (ReplyTokens.isToken(interest.pattern()) || Subjects.isReserved(interest.pattern())) {
      subscriber.refuse("the Kaiku gateway does not support subscriptions to its own subjects");
      return;
    }
    int tokens = Subjects.split(interest.pattern()).length;
    if (client.patternTokens + tokens > MAX_CLIENT_TOKENS
        || patternTokens + tokens > Subscribers.MAX_TOKENS) {
      subscriber.refuse(
          "the subjects of all subscriptions can have "
              + MAX_CLIENT_TOKENS
              + " tokens on a connection, and "
              + Subscribers.MAX_TOKENS
              + " at a gateway");
      return;
    }
    client.patternTokens += tokens;
    patternTokens += tokens;
    all.put(interest, subscriber);
    subscribers.index.add(interest.pattern(), subscriber);
    if (!Subjects.isInbox(topic)) {
      try {
        connect(subscriber);
      } catch (KaikuException e) {
        subscriber.refuse(e.getMessage());
      }
    }
    consumers.onSubscribed(client, interest.pattern());
  }

  private void connect(Subscriber subscriber) {
    subscribers.revision++;

    subscriber.isAnnounced = true;
    CompletableFuture<?> announced = links.count(subscriber, true);
    if (!announced.isDone()) {
      subscriber.client.confirmAfter(announced);
    }
    requests.served.serveFor(subscriber);
    if (!subscriber.client.may(subscriber.permission()) && mayServe(subscriber)) {
      return;
    }
    String denial = subscriber.client.denialOf(subscriber.permission());
    if (denial != null) {
      subscriber.refuse(denial);
      return;
    }
    String topic = subscriber.address.topic();
    if (subscriber.isQueued()) {
      String queue = subscriber.interest.queue();
      EventTopic<Bytes> live = topics.get(topic).live;
      if (!subscriber.address.subject().isEmpty()) {
        // Validate the pattern now, or the member that the subscribers share would fail to join.
        var unused = live.consumer().subject(subscriber.address.subject());
      }
      subscriber.getsEvents = true;
      groups
          .computeIfAbsent(
              List.of(topic, queue),
              key ->
                  new QueueGroupFeed(
                      context, requests, topics, live, queue, () -> groups.remove(key)))
          .add(subscriber);
    } else {
      topicFeeds
          .computeIfAbsent(
              topic, name -> new TopicFeed(context, subscribers, requests, topics.get(name).live))
          .add(subscriber);
      subscriber.getsEvents = true;
    }
  }

  /** Returns whether a subscriber may serve requests, which needs no right to read events. */
  private boolean mayServe(Subscriber subscriber) {

    return Stream.concat(Stream.of(subscriber.interest.pattern()), subscriber.served.stream())
        .anyMatch(subject -> subscriber.client.may(new Permission(Right.SERVE, subject)));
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
    subscribers.revision += Subjects.isInbox(topic) ? 0 : 1;
    CompletableFuture<?> left = requests.served.stopServingFor(subscriber);
    if (subscriber.isAnnounced) {
      left = CompletableFuture.allOf(left, links.count(subscriber, false));
    }
    if (subscriber.getsEvents && subscriber.isQueued()) {
      QueueGroupFeed group = Objects.requireNonNull(groups.get(List.of(topic, interest.queue())));
      left = CompletableFuture.allOf(left, group.remove(subscriber));
    } else if (subscriber.getsEvents) {
      topicFeeds.computeIfPresent(topic, (same, feed) -> feed.remove(subscriber) ? feed : null);
    }
    if (left.isDone()) {
      subscribers.index.remove(interest.pattern(), subscriber);
    } else {
      context.after(
          left, (done, failure) -> subscribers.index.remove(interest.pattern(), subscriber));
      subscriber.client.confirmAfter(left);
    }
  }

  /** Ends the subscriptions that the policy no longer allows. */
  void checkRights() {
    for (Subscriber subscriber : List.copyOf(all.values())) {

      Stream.concat(
              subscriber.getsEvents ? Stream.of(subscriber.permission()) : Stream.empty(),
              subscriber.served.stream().map(subject -> new Permission(Right.SERVE, subject)))
          .map(subscriber.client::denialOf)
          .filter(Objects::nonNull)
          .findFirst()
          .ifPresent(subscriber::refuse);
    }
  }

  /** Returns the queue groups whose subscribers get the events on a subject. */
  List<QueueGroupFeed> groupsOf(String subject) {
    return subscribers.matching(subject).stream()
        .filter(one -> one.getsEvents && one.isQueued() && !one.isLeaving)
        .map(
            one ->
                Objects.requireNonNull(
                    groups.get(List.of(one.address.topic(), one.interest.queue()))))
        .distinct()
        .toList();
  }

  /** Returns whether it subscribes to a topic on the bus, outside queue groups. */
  boolean isFed(String topic) {
    return topicFeeds.containsKey(topic);
  }

  /** Returns a future that completes when all changes of queue groups have taken effect. */
  CompletableFuture<Void> groupsSettled() {
    return CompletableFuture.allOf(
        groups.values().stream().map(QueueGroupFeed::settled).toArray(CompletableFuture<?>[]::new));
  }
}
