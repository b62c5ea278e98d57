package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.durable.core.rpc.TopicSpec;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.Delivery;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.core.TopicNames;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.Meta;
import io.kaiku.streams.internal.flow.ApiFutures;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Routes the messages that clients publish. A live event goes to the gateway's own subscribers
 * directly, which keeps a client's order across topics, and to all others through the bus.
 */
final class Publications {
  private static final int MAX_ROUTES = 4_096;
  private static final int MAX_CACHED_SUBSCRIBERS = 64;

  /** The live events whose results are awaited together. */
  private static final long MAX_BURST_WEIGHT = 256 << 10;

  /** The headers that ask JetStream for more than to store a message. */
  private static final Pattern CONDITIONS =
      Pattern.compile("(?i)Nats-(Expected-Last-.*|Rollup|TTL|Incr|Batch-.*|Schedule.*)");

  private final Gateway gateway;
  private final Map<String, Route> routes = new HashMap<>();
  private @Nullable Burst burst;

  /** The cached topic, permission and local subscribers of a subject. */
  private static final class Route {
    final TopicNames.Address address;
    final Topics.Handle topic;
    final Permission permission;
    List<Subscriber> subscribers = List.of();
    long revision = -1;

    /** The metadata of a live event without headers, and the service for which it was made. */
    Meta plain = Meta.none();

    @Nullable String plainService;

    Route(TopicNames.Address address, Topics.Handle topic) {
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

  Publications(Gateway gateway) {
    this.gateway = gateway;
  }

  void publish(Client client, Command.Publish message) {
    String subject = message.subject();
    Route known = routes.get(subject);
    if (known != null && message.reply().isEmpty() && gateway.topics.isListedFor(client)) {
      guard(client, message, headers -> route(client, message, headers, known));
    } else if (!message.reply().isEmpty() && !Subjects.isLiteral(message.reply())) {
      client.refuse(subject, "the reply subject is invalid");
    } else if (JetStream.owns(subject)) {
      gateway.jetStream.onMessage(client, message);
    } else if (known == null && !Subjects.isLiteral(subject)) {
      client.refuse(subject, "the subject is invalid, or has a wildcard");
    } else if (Requests.isInbox(subject) || Requests.isReplyToken(subject)) {
      guard(client, message, headers -> gateway.requests.onReply(client, message, headers));
    } else if (gateway.topics.isListedFor(client)) {
      guard(client, message, headers -> route(client, message, headers, routeOf(subject)));
    } else {
      client.holdUntil(gateway.topics.refresh(), () -> publish(client, message));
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

  private Route routeOf(String subject) {
    if (routes.size() >= MAX_ROUTES) {
      routes.clear();
    }
    return routes.computeIfAbsent(
        subject,
        same -> {
          TopicNames.Address address = gateway.names.addressOf(subject);
          return new Route(address, gateway.topics.get(address.topic()));
        });
  }

  private void route(Client client, Command.Publish message, HeaderBlock headers, Route route) {
    if (message.reply().isEmpty()) {
      String denial = gateway.access.denial(client.service(), route.permission);
      if (denial != null) {
        client.refuse(message.subject(), denial);
      } else if (route.topic.isDurable()) {
        store(client, message, headers, route);
      } else {
        publishLive(client, message, headers, route);
      }
    } else if (gateway.requests.isService(message.subject())) {
      gateway.requests.send(client, message, headers);
    } else if (route.topic.isStream()) {
      storeAndAcknowledge(client, message, headers, route);
    } else if (!route.topic.isDurable() && gateway.requests.hasResponder(message.subject())) {
      gateway.requests.send(client, message, headers);
    } else {
      // The stream may be new. Later messages wait, because they may belong to it too.
      CompletableFuture<?> lookup =
          Gateway.inBackground(() -> gateway.topics.find(route.address.topic()))
              .orTimeout(Topics.MAX_WAIT_MS, TimeUnit.MILLISECONDS);
      client.holdUntil(
          lookup,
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
    if (route.topic.isStream()) {
      storeAndAcknowledge(client, message, headers, route);
    } else if (route.topic.isDurable() && lookup.isCompletedExceptionally()) {
      ApiError error =
          lookup.exceptionNow() instanceof ApiError known
              ? known
              : ApiError.unavailable("the keepers of " + route.address.topic() + " do not respond");
      reply(client, message, error.toJson());
    } else {
      gateway.requests.send(client, message, headers);
    }
  }

  private void publishLive(
      Client client, Command.Publish message, HeaderBlock headers, Route route) {
    HeaderMapping mapping = HeaderMapping.of(headers);
    CompletableFuture<?> result =
        route
            .topic
            .live
            .publishInTurn(message.payload(), liveMetaOf(client, mapping, route))
            .toCompletableFuture();
    if (result.isCompletedExceptionally()) {
      client.refuse(message.subject(), Causes.describe(ApiFutures.cause(result.exceptionNow())));
      return;
    }
    addToBurst(client, route.topic, result, Client.weightOf(message));
    List<Subscriber> subscribers = subscribersOf(route, message.subject());
    if (subscribers.isEmpty()) {
      return;
    }
    HeaderBlock shown =
        headers.fields().isEmpty() && client.service().isEmpty()
            ? HeaderBlock.NONE
            : mapping.toBlock(client.service());
    var event = ConvertedEvent.of(message.subject(), shown, message.payload());
    for (Subscriber subscriber : subscribers) {
      if ((client.session.options().echoes() || !subscriber.client.equals(client))
          && event.sendTo(subscriber)
          && subscriber.client.link.isBusy()) {
        client.yieldToSubscriber();
      }
    }
  }

  private List<Subscriber> subscribersOf(Route route, String subject) {
    if (route.revision == gateway.subscribers.revision()) {
      return route.subscribers;
    }
    List<Subscriber> found = gateway.subscribers.ofEvents(subject);
    if (found.size() <= MAX_CACHED_SUBSCRIBERS) {
      route.revision = gateway.subscribers.revision();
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
      return metaOf(client, mapping, route).header(HeaderMapping.GATEWAY, gateway.id);
    }
    if (!client.service().equals(route.plainService)) {
      route.plain = metaOf(client, mapping, route).header(HeaderMapping.GATEWAY, gateway.id);
      route.plainService = client.service();
    }
    return route.plain;
  }

  private Meta metaOf(Client client, HeaderMapping mapping, Route route) {
    Meta meta = mapping.key().isEmpty() ? Meta.none() : Meta.key(mapping.key());
    if (!route.address.subject().isEmpty()) {
      meta = meta.subject(route.address.subject());
    }
    if (!mapping.headers().isEmpty()) {
      String id = mapping.headers().getOrDefault(TopicSpec.ID_HEADER, "");
      meta = meta.headers(mapping.headers()).eventId(id);
    }
    return gateway.access.isOther(client.service())
        ? meta.header(Authorizer.ACTING_FOR_HEADER, client.service())
        : meta;
  }

  private void addToBurst(
      Client client, Topics.Handle topic, CompletionStage<?> result, long weight) {
    if (burst != null && !(burst.client.equals(client) && burst.topic.equals(topic))) {
      endBurst();
    }
    if (burst == null) {
      burst = new Burst(client, topic);
      gateway.execute(this::endBurst);
    }
    topic.published = result;
    burst.weight += weight;
    if (burst.weight >= MAX_BURST_WEIGHT) {
      endBurst();
    }
  }

  private void endBurst() {
    Burst ended = burst;
    burst = null;
    if (ended != null) {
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

  /** Stores an event. Subscribers get it from the bus once it is stored. */
  private void store(Client client, Command.Publish message, HeaderBlock headers, Route route) {
    client.track(
        route
            .topic
            .durable()
            .publishInTurn(message.payload(), metaOf(client, HeaderMapping.of(headers), route)),
        Client.weightOf(message),
        (stored, failure) -> {
          if (failure == null && !message.reply().isEmpty()) {
            ObjectNode response =
                Json.object()
                    .put("stream", TopicNames.streamOf(route.address.topic()))
                    .put("seq", stored.offset());
            reply(client, message, stored.duplicate() ? response.put("duplicate", true) : response);
          } else if (failure != null && !message.reply().isEmpty()) {
            reply(client, message, ApiError.of(failure).toJson());
          } else if (failure != null) {
            client.refuse(message.subject(), Causes.describe(failure));
          }
        });
  }

  private void storeAndAcknowledge(
      Client client, Command.Publish message, HeaderBlock headers, Route route) {
    String denial = gateway.access.denial(client.service(), route.permission);
    String expected = headers.get("Nats-Expected-Stream");
    try {
      if (denial != null) {
        throw ApiError.denied(denial);
      } else if (!expected.isEmpty()
          && !gateway.names.topicsOf(expected).contains(route.address.topic())) {
        throw new ApiError(400, 10_060, "expected stream does not match");
      }
      for (HeaderBlock.Field field : headers.fields()) {
        if (CONDITIONS.matcher(field.name()).matches()) {
          throw ApiError.unsupported("the header " + field.name());
        }
      }
      store(client, message, headers, route);
    } catch (ApiError | KaikuException e) {
      reply(client, message, ApiError.of(e).toJson());
    }
  }

  private static void reply(Client client, Command.Publish request, JsonNode response) {
    client.reply(Delivery.of(request.reply(), Json.encode(response)));
  }
}
