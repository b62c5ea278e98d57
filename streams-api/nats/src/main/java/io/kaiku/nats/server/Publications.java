package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.core.TopicNames;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.internal.spi.ApiStages;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Routes the messages that clients publish. A live event goes to the gateway's own subscribers
 * directly, which keeps a client's order across topics, and to all others through the bus.
 */
final class Publications {
  private static final int MAX_ROUTES = 4_096;
  private static final int MAX_CACHED_SUBSCRIBERS = 64;

  /** The queue groups that get one event directly. Their names must fit into its headers. */
  private static final int MAX_DIRECT_GROUPS = 16;

  /** The live events whose results are awaited together. */
  private static final long MAX_BURST_WEIGHT = 256 << 10;

  /** The headers that ask JetStream for more than to store a message. */
  private static final Pattern CONDITIONS =
      Pattern.compile("(?i)Nats-(Expected-Last-.*|Rollup|TTL|Incr|Batch-.*|Schedule.*)");

  private final Context context;
  private final Subscribers subscribers;
  private final RequestRouter requests;
  private final Topics topics;
  private final JetStream jetStream;
  private final Feeds feeds;
  private final Map<String, Route> routes = new HashMap<>();
  private @Nullable Burst burst;

  /** The cached topic, permission, streams and local subscribers of a subject. */
  private static final class Route {
    final TopicNames.Address address;
    final String liveSubject;
    final Topics.Handle topic;
    final Permission permission;
    List<Subscriber> subscribers = List.of();
    long revision = -1;
    List<QueueGroupFeed> groups = List.of();
    long groupsRevision = -1;
    List<StreamConfig> streams = List.of();
    long streamsRevision = -1;

    /** The metadata of a live event without headers, and the service for which it was made. */
    Meta plain = Meta.none();

    @Nullable String plainService;

    Route(TopicNames.Address address, String liveSubject, Topics.Handle topic) {
      this.liveSubject = liveSubject;
      this.address = address;
      this.topic = topic;
      this.permission = new Permission(Right.PUBLISH, address.topic());
    }
  }

  /**
   * Consecutive live events of one client on one topic. Only the result of the last one is awaited.
   */
  private static final class Burst {
    final Client client;
    final Topics.Handle topic;
    long weight;

    Burst(Client client, Topics.Handle topic) {
      this.client = client;
      this.topic = topic;
    }
  }

  Publications(
      Context context,
      Subscribers subscribers,
      RequestRouter requests,
      Topics topics,
      JetStream jetStream,
      Feeds feeds) {
    this.context = context;
    this.subscribers = subscribers;
    this.requests = requests;
    this.topics = topics;
    this.jetStream = jetStream;
    this.feeds = feeds;
  }

  void publish(Client client, Command.Publish message) {
    String subject = message.subject();
    Route known = routes.get(subject);
    if (known != null
        && message.reply().isEmpty()
        && topics.isListedFor(client)
        && !subject.startsWith(BucketConfig.SUBJECT_PREFIX)) {
      guard(client, message, headers -> route(client, message, headers, known));
    } else if (!message.reply().isEmpty() && !Subjects.isLiteral(message.reply())) {
      client.refuse(subject, "the reply subject is invalid");
    } else if (subject.startsWith(BucketConfig.SUBJECT_PREFIX) && Subjects.isLiteral(subject)) {
      guard(client, message, headers -> storeInBucket(client, message, headers, true));
    } else if (Subjects.isReserved(subject)) {
      jetStream.onMessage(client, message);
    } else if (known == null && !Subjects.isLiteral(subject)) {
      client.refuse(
          subject,
          Subjects.hasWildcard(subject)
              ? "the Kaiku gateway does not support * and > in the subject of a message"
              : "the subject is invalid");
    } else if (Subjects.isInbox(subject) || ReplyTokens.isToken(subject)) {
      guard(client, message, headers -> requests.onReply(client, message, headers));
    } else if (topics.isListedFor(client)) {
      guard(client, message, headers -> route(client, message, headers, routeOf(subject)));
    } else {
      client.holdUntil(topics.refresh(), () -> publish(client, message));
    }
  }

  /** Parses the headers and runs an action. A failure of either step is reported to the client. */
  private static void guard(Client client, Command.Publish message, Consumer<HeaderBlock> action) {
    try {
      action.accept(HeaderBlock.parse(message.headers()));
    } catch (MalformedException | KaikuException e) {
      client.refuse(message.subject(), Causes.describe(e));
    }
  }

  /** Writes a key. Without a bucket, the subject is an ordinary one. */
  private void storeInBucket(
      Client client, Command.Publish message, HeaderBlock headers, boolean mayLookUp) {
    String subject = message.subject();
    int start = BucketConfig.SUBJECT_PREFIX.length();
    int end = subject.indexOf('.', start);
    String table = subject.substring(start, Math.max(start, end));
    StreamConfig bucket = topics.known(table);
    if (bucket != null && bucket.isBucket()) {
      try {
        HeaderMapping mapping = HeaderMapping.of(headers);
        Meta meta =
            metaOf(client, new HeaderMapping(subject.substring(end + 1), mapping.headers()), "");
        client.track(
            jetStream.buckets.write(client, bucket, meta, headers, message.payload()),
            Client.weightOf(message),
            (revision, failure) -> {
              if (failure != null) {
                fail(client, message, message.reply(), ApiError.of(failure));
              } else if (!message.reply().isEmpty()) {
                reply(
                    client, message, Json.object().put("stream", bucket.name).put("seq", revision));
              }
            });
      } catch (ApiError | KaikuException e) {
        fail(client, message, message.reply(), ApiError.of(e));
      }
    } else if (mayLookUp) {
      client.holdUntil(
          topics.refreshAnew(),
          () -> guard(client, message, same -> storeInBucket(client, message, headers, false)));
    } else if (message.reply().isEmpty() && topics.storing(subject).isEmpty()) {
      client.refuse(subject, "there is no such bucket");
    } else {
      route(client, message, headers, routeOf(subject));
    }
  }

  private Route routeOf(String subject) {
    if (routes.size() >= MAX_ROUTES) {
      routes.clear();
    }
    return routes.computeIfAbsent(
        subject,
        same -> {
          TopicNames.Address address = context.names.addressOf(subject);
          return new Route(
              address,
              context.names.storedIn(address.topic(), subject),
              topics.get(address.topic()));
        });
  }

  private List<StreamConfig> streamsOf(Route route, String subject) {
    if (route.streamsRevision != topics.revision()) {
      route.streamsRevision = topics.revision();
      route.streams = topics.storing(subject);
    }
    return route.streams;
  }

  private void route(Client client, Command.Publish message, HeaderBlock headers, Route route) {
    CompletableFuture<Boolean> decision = route.topic.isDurable();
    if (decision.state() != CompletableFuture.State.SUCCESS) {
      client.holdUntil(
          decision,
          () -> {
            if (decision.isCompletedExceptionally()) {
              client.refuse(
                  message.subject(), Causes.describe(ApiStages.cause(decision.exceptionNow())));
            } else {
              publish(client, message);
            }
          });
    } else if (message.reply().isEmpty()) {
      String denial = client.denialOf(route.permission);
      if (denial != null) {
        client.refuse(message.subject(), denial);
      } else if (!client.joined.isDone()) {
        client.holdUntil(client.joined, () -> publish(client, message));
      } else {
        distribute(client, message, headers, route);
      }
    } else if (requests.served.isService(message.subject())) {
      requests.send(client, message, headers);
    } else if (!streamsOf(route, message.subject()).isEmpty()) {
      storeAndAcknowledge(client, message, headers, route);
    } else if (!route.topic.isKept() && requests.hasResponder(message.subject())) {
      requests.send(client, message, headers);
    } else {
      // The stream may be new. Later messages wait, because they may belong to it too.
      CompletableFuture<?> lookup =
          Context.inBackground(() -> topics.find(route.address.topic()))
              .orTimeout(Topics.MAX_WAIT_MS, TimeUnit.MILLISECONDS);
      client.holdUntil(
          CompletableFuture.allOf(lookup, topics.refreshAnew().toCompletableFuture()),
          () ->
              guard(
                  client, message, same -> routeRequest(client, message, headers, route, lookup)));
    }
  }

  private void routeRequest(
      Client client,
      Command.Publish message,
      HeaderBlock headers,
      Route route,
      CompletableFuture<?> lookup) {
    if (!streamsOf(route, message.subject()).isEmpty()) {
      storeAndAcknowledge(client, message, headers, route);
    } else if (route.topic.isKept() && lookup.isCompletedExceptionally()) {
      ApiError error =
          lookup.exceptionNow() instanceof ApiError known
              ? known
              : ApiError.unavailable("the keepers of " + route.address.topic() + " do not respond");
      reply(client, message, error.toJson());
    } else {
      requests.send(client, message, headers);
    }
  }

  /**
   * Stores an event in the streams of its subject, of which the first replies. Unless its own topic
   * stores it, and so passes it to the subscribers, it is also published live.
   */
  private void distribute(
      Client client, Command.Publish message, HeaderBlock headers, Route route) {
    boolean isStoredInTopic = false;
    String inbox = message.reply();
    HeaderMapping mapping = mappingOf(client, message, headers);
    for (StreamConfig stream : streamsOf(route, message.subject())) {
      isStoredInTopic |= stream.topic.equals(route.address.topic());
      String denial = client.denialOf(new Permission(Right.PUBLISH, stream.topic));
      String condition = conditionIn(headers);
      if (denial != null) {
        fail(client, message, inbox, ApiError.denied(denial));
      } else if (condition != null) {
        fail(client, message, inbox, ApiError.unsupported("the header " + condition));
      } else if ((long) message.headers().size() + message.payload().size()
          > stream.limit("max_msg_size")) {
        fail(client, message, inbox, ApiError.tooLarge());
      } else {
        boolean isOwnTopic = stream.topic.equals(route.address.topic());
        store(
            client,
            message,
            isOwnTopic ? mapping : HeaderMapping.of(headers),
            stream.topic,
            stream.name,
            inbox);
      }
      inbox = "";
    }
    if (!isStoredInTopic && route.topic.isKept()) {
      store(client, message, mapping, route.address.topic(), "", "");
    } else if (!isStoredInTopic) {
      publishLive(client, message, mapping, route);
    }
  }

  /** Converts the headers, and adds what the gateways of the subscribers must know. */
  private HeaderMapping mappingOf(Client client, Command.Publish message, HeaderBlock headers) {
    HeaderMapping mapping = HeaderMapping.of(headers);
    if (!headers.status().isEmpty()) {
      mapping = mapping.withNote(HeaderMapping.STATUS, headers.status());
    }
    if (!client.session.options().echoes()) {
      mapping = mapping.withNote(HeaderMapping.NO_ECHO, client.uniqueId);
    }
    String reply = message.reply().isEmpty() ? "" : requests.sealForSubscribers(client, message);
    return reply.isEmpty() ? mapping : mapping.withNote(HeaderMapping.REPLY, reply);
  }

  private void publishLive(
      Client client, Command.Publish message, HeaderMapping mapping, Route route) {
    List<QueueGroupFeed> groups = directGroupsOf(route, message.subject());
    Meta meta = liveMetaOf(client, mapping, route);
    if (!groups.isEmpty()) {
      String names = groups.stream().map(group -> " " + group.name).collect(Collectors.joining());
      meta = meta.header(HeaderMapping.GATEWAY, context.id + names);
    }
    Burst current = burstOf(client, route.topic);
    if (!route.topic.unheard.take(message.payload(), meta, message.size())) {
      CompletableFuture<?> result =
          route.topic.live.publishInTurn(message.payload(), meta).toCompletableFuture();
      if (result.isCompletedExceptionally()) {
        client.refuse(message.subject(), Causes.describe(ApiStages.cause(result.exceptionNow())));
        return;
      }
      route.topic.published = result;
      current.weight += Client.weightOf(message);
      if (current.weight >= MAX_BURST_WEIGHT) {
        endBurst();
      }
    }
    List<Subscriber> receivers = subscribersOf(route, message.subject());
    if (receivers.isEmpty() && groups.isEmpty()) {
      return;
    }
    var event =
        ConvertedEvent.of(
            message.subject(), mapping, client.service(), context.bus::id, message.payload());
    for (QueueGroupFeed group : groups) {
      group.deliver(event);
      if (group.isBehind()) {
        client.yieldToSubscriber();
      }
    }
    for (Subscriber subscriber : receivers) {
      if (requests.sendEvent(event, subscriber) && subscriber.client.link.isBusy()) {
        client.yieldToSubscriber();
      }
    }
  }

  private List<QueueGroupFeed> directGroupsOf(Route route, String subject) {
    if (route.groupsRevision != subscribers.revision) {
      route.groupsRevision = subscribers.revision;
      route.groups = feeds.groupsOf(subject);
      route.groups.stream().skip(MAX_DIRECT_GROUPS).forEach(QueueGroupFeed::stopServingDirectly);
    }
    return route.groups.isEmpty()
        ? route.groups
        : route.groups.stream().filter(QueueGroupFeed::isAlone).toList();
  }

  private List<Subscriber> subscribersOf(Route route, String subject) {
    if (route.revision == subscribers.revision) {
      return route.subscribers;
    }
    List<Subscriber> found = subscribers.ofEvents(subject);
    if (found.size() <= MAX_CACHED_SUBSCRIBERS) {
      route.revision = subscribers.revision;
      route.subscribers = found;
    }
    return found;
  }

  /** Forgets the routes, so that they do not keep the clients that have gone. */
  void tick() {
    routes.clear();
  }

  private Meta liveMetaOf(Client client, HeaderMapping mapping, Route route) {
    if (!mapping.key().isEmpty() || !mapping.headers().isEmpty()) {
      return metaOf(client, mapping, route.liveSubject).header(HeaderMapping.GATEWAY, context.id);
    }
    if (!client.service().equals(route.plainService)) {
      route.plain =
          metaOf(client, mapping, route.liveSubject).header(HeaderMapping.GATEWAY, context.id);
      route.plainService = client.service();
    }
    return route.plain;
  }

  private Meta metaOf(Client client, HeaderMapping mapping, String subject) {
    Meta meta = mapping.key().isEmpty() ? Meta.none() : Meta.key(mapping.key());
    if (!subject.isEmpty()) {
      meta = meta.subject(subject);
    }
    if (!mapping.headers().isEmpty()) {
      String id = mapping.headers().getOrDefault(TopicSpec.ID_HEADER, "");
      meta = meta.headers(mapping.headers()).eventId(id);
    }
    return context.access.isOther(client.service())
        ? meta.header(Authorizer.ACTING_FOR_HEADER, client.service())
        : meta;
  }

  private Burst burstOf(Client client, Topics.Handle topic) {
    if (burst == null || !burst.client.equals(client) || !burst.topic.equals(topic)) {
      endBurst();
      burst = new Burst(client, topic);
      context.execute(this::endBurst);
      topic.unheard.check();
    }
    return burst;
  }

  private void endBurst() {
    Burst ended = burst;
    burst = null;
    if (ended != null && ended.weight > 0) {
      ended.client.track(
          ended.topic.published,
          ended.weight,
          (result, failure) -> {
            if (failure != null) {
              ended.client.refuse(ended.topic.live.name(), Causes.describe(failure));
            }
          });
    }
  }

  private void store(
      Client client,
      Command.Publish message,
      HeaderMapping mapping,
      String topic,
      String stream,
      String inbox) {
    Meta meta = metaOf(client, mapping, context.names.storedIn(topic, message.subject()));
    client.track(
        topics.get(topic).durable().publishInTurn(message.payload(), meta),
        Client.weightOf(message),
        (stored, failure) -> {
          if (failure != null) {
            fail(client, message, inbox, ApiError.of(failure));
          } else if (!inbox.isEmpty()) {
            if (!stored.duplicate()) {
              jetStream.consumers.onStored(topic, message.subject(), stored.offset());
            }
            ObjectNode response = Json.object().put("stream", stream).put("seq", stored.offset());
            reply(client, message, stored.duplicate() ? response.put("duplicate", true) : response);
          }
        });
  }

  private void fail(Client client, Command.Publish message, String inbox, ApiError error) {
    if (inbox.isEmpty()) {
      client.refuse(message.subject(), error.getMessage());
    } else {
      reply(client, message, error.toJson());
    }
  }

  private void storeAndAcknowledge(
      Client client, Command.Publish message, HeaderBlock headers, Route route) {
    String expected = headers.get("Nats-Expected-Stream");
    StreamConfig stream = route.streams.getFirst();
    try {
      client.require(route.permission);
      if (!expected.isEmpty()
          && !(context.names.topicsOf(expected).contains(stream.topic)
              && stream.isCalled(expected))) {
        throw ApiError.wrongStream();
      }
      String condition = conditionIn(headers);
      if (condition != null) {
        throw ApiError.unsupported("the header " + condition);
      }
      distribute(client, message, headers, route);
    } catch (ApiError | KaikuException e) {
      reply(client, message, ApiError.of(e).toJson());
    }
  }

  private static @Nullable String conditionIn(HeaderBlock headers) {
    for (HeaderBlock.Field field : headers.fields()) {
      if (CONDITIONS.matcher(field.name()).matches()) {
        return field.name();
      }
    }
    return null;
  }

  private void reply(Client client, Command.Publish request, JsonNode response) {
    subscribers.reply(client, ClientMessage.of(request.reply(), Json.encode(response)));
  }
}
