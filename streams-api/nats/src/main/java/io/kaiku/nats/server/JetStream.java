package io.kaiku.nats.server;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.AckSubject;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.proto.Wire;
import java.util.List;
import java.util.Locale;

/** Dispatches the messages on JetStream's subjects. Requests of the API run on virtual threads. */
final class JetStream {
  private static final String API = "$JS.API.";
  private static final String NEXT = API + "CONSUMER.MSG.NEXT.";

  final Consumers consumers;
  final RunningConsumers running;
  final PushCopies copies;
  final BucketApi buckets;

  private final Context context;
  private final Subscribers subscribers;
  private final StreamApi streamApi;
  private final StreamChanges changes;
  private final StoredMessages messages;
  private final ConsumerApi consumerApi;

  JetStream(
      Context context,
      ClientLimits clients,
      Subscribers subscribers,
      Links links,
      RequestRouter requests,
      Topics topics) {
    this.context = context;
    this.subscribers = subscribers;
    this.running = new RunningConsumers(context, topics);
    this.streamApi = new StreamApi(context, topics, running);
    this.buckets = new BucketApi(context, topics, streamApi);
    this.messages = new StoredMessages(streamApi, buckets);
    this.copies = new PushCopies(context, links, requests, topics, running);
    this.consumers = new Consumers(context, clients, subscribers, streamApi, copies);
    this.consumerApi = new ConsumerApi(context, subscribers, links, buckets, consumers);
    this.changes = new StreamChanges(context, topics, streamApi, buckets, consumers.deletions);
  }

  /** Reads a stream or a subscription that a client of another gateway has changed. */
  void onChange(GatewayLink link, Wire.Change change) {
    var key = ConsumerKey.durable(change.getTopic(), change.getSubscription());
    boolean isManager =
        context.access.allowsGateway(link.peer, new Permission(Right.MANAGE, key.topic()));
    if (key.name().isEmpty() && isManager) {
      link.awaitEffect(streamApi.topics().refreshAnew());
    } else if (!key.name().isEmpty()
        && (isManager || context.access.allowsGateway(link.peer, key.permission()))) {
      link.awaitEffect(consumers.onChangedElsewhere(key));
    }
  }

  void onMessage(Client client, Command.Publish message) {
    String subject = message.subject();
    String[] tokens = Subjects.split(subject);
    if (subject.startsWith(AckSubject.PREFIX)) {
      consumers.onAcknowledgement(client, message);
    } else if (subject.startsWith(FlowWindow.PREFIX) && tokens.length == 5) {
      consumers.onFlowControl(client, tokens[2], tokens[3], subject);
    } else if (message.reply().isEmpty()) {
      client.refuse(subject, "the Kaiku gateway takes only JetStream requests on such subjects");
    } else if (subject.startsWith(NEXT) && tokens.length == 7) {
      consumers.onPull(client, tokens[5], tokens[6], message);
    } else if (subject.startsWith(API + "DIRECT.GET.")) {
      client.track(
          Context.inBackground(() -> messages.getDirectly(client, tokens, message)),
          Client.REQUEST_WEIGHT,
          (response, failure) -> subscribers.reply(client, response));
    } else {
      client.track(
          Context.inBackground(() -> respond(client, subject, message.payload())),
          Client.REQUEST_WEIGHT,
          (response, failure) ->
              subscribers.reply(
                  client,
                  ClientMessage.of(
                      message.reply(),
                      Json.encode(failure == null ? response : ApiError.of(failure).toJson()))));
    }
  }

  private ObjectNode respond(Client client, String subject, Bytes body) {
    if (!subject.startsWith(API)) {
      throw ApiError.unsupported(
          subject.startsWith("$JS.") ? "JetStream domains" : "object stores or the system account");
    }
    List<String> path = List.of(Subjects.split(subject.substring(API.length())));
    int verbs =
        Math.min(
            path.size(),
            subject.startsWith(API + "CONSUMER.DURABLE.") || subject.startsWith(API + "STREAM.MSG.")
                ? 3
                : 2);
    String operation = String.join(".", path.subList(0, verbs));
    List<String> names = path.subList(verbs, path.size());
    String stream = names.isEmpty() ? "" : names.getFirst();
    String name = names.size() < 2 ? "" : names.get(1);
    StreamApi.refuseObjectStore(stream);
    ObjectNode response =
        switch (operation) {
          case "INFO" -> streamApi.account(client);
          case "STREAM.NAMES" -> streamApi.names(client, Json.parse(body));
          case "STREAM.LIST" -> streamApi.list(client, Json.parse(body));
          case "STREAM.INFO" -> streamApi.info(client, stream, Json.parse(body));
          case "STREAM.CREATE" -> changes.create(client, stream, Json.parse(body));
          case "STREAM.UPDATE" -> changes.update(client, stream, Json.parse(body));
          case "STREAM.PURGE" -> changes.purge(client, stream, Json.parse(body));
          case "STREAM.DELETE" -> changes.delete(client, stream);
          case "CONSUMER.NAMES" -> consumerApi.names(client, stream, Json.parse(body));
          case "CONSUMER.LIST" -> consumerApi.list(client, stream, Json.parse(body));
          case "CONSUMER.INFO" -> consumerApi.info(client, stream, name);
          case "CONSUMER.CREATE", "CONSUMER.DURABLE.CREATE" ->
              consumerApi.create(
                  client,
                  stream,
                  name,
                  ConsumerRules.check(Json.parse(body), names, streamApi.known(stream)));
          case "CONSUMER.DELETE" -> consumerApi.delete(client, stream, name);
          case "STREAM.MSG.GET" -> messages.get(client, stream, Json.parse(body));
          default -> throw ApiError.unsupported("the request " + operation);
        };
    String type = operation.equals("INFO") ? "account_info" : operation.replace("DURABLE.", "");
    return response.put(
        "type",
        "io.nats.jetstream.api.v1."
            + type.toLowerCase(Locale.ROOT).replace('.', '_')
            + "_response");
  }
}
