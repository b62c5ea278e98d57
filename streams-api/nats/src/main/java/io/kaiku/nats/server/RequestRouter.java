package io.kaiku.nats.server;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Denial;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.error.Causes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.nats.core.ClientMessage;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.LinkFrames;
import io.kaiku.nats.core.ProtocolParser;
import io.kaiku.nats.core.Subjects;
import io.kaiku.nats.proto.Wire;
import io.kaiku.streams.CallException;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.CallOptions;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Routes requests and their replies. A request goes to the subscribers at all gateways. The
 * responders of the bus count as one more queue group, which gets it unless another has.
 */
final class RequestRouter {
  /** What a call adds to a client's backlog. This limits it to about 1,024 calls at a time. */
  private static final long CALL_WEIGHT = 4 << 10;

  private static final int MAX_REMEMBERED = 4_096;

  /** Begins a reply subject that has the ID of a link, and a token of the gateway at its end. */
  private static final String LINK_PREFIX = ReplyTokens.PREFIX + "link.";

  /** Stands for no reply subject, because release 1.2 refuses a request without one. */
  private static final String NO_REPLY = ReplyTokens.PREFIX + "none";

  final ServedSubjects served;
  final OpenRequests open;

  private final Context context;
  private final Subscribers subscribers;
  private final Links links;

  /** The subjects whose last call has found a responder. */
  private final Set<String> answered = new HashSet<>();

  /**
   * The queue groups and the other gateways that have got a request. See {@link
   * Subscribers#deliver}.
   */
  private record Reached(Set<String> queues, Set<PeerId> gateways) {}

  RequestRouter(Context context, Subscribers subscribers, Links links, List<String> services) {
    this.context = context;
    this.subscribers = subscribers;
    this.links = links;
    this.open = new OpenRequests(context);
    this.served = new ServedSubjects(context, subscribers, services);
  }

  /** Returns whether a subject is likely to have a responder, and so is not a stream. */
  boolean hasResponder(String subject) {
    return answered.contains(subject)
        || !subscribers.respondersOf(subject).isEmpty()
        || links.remote.hasResponder(subject);
  }

  private static boolean isEcho(Client sender, Subscriber subscriber) {
    return !sender.session.options().echoes() && subscriber.client.equals(sender);
  }

  /** Sends the request of a client. */
  void send(Client client, Command.Publish request, HeaderBlock headers) {
    String subject = request.subject();
    String denial = client.denialOf(new Permission(Right.CALL, subject));
    if (denial != null) {
      client.refuse(subject, denial);
      subscribers.reply(
          client, ClientMessage.of(request.reply(), ServiceErrors.headersOf(403, denial)));
      return;
    }
    HeaderMapping mapping = HeaderMapping.of(headers);
    open.start(request, mapping);
    Reached reached = offer(client, request, mapping);
    if (reached.queues.isEmpty()) {
      call(client, request, mapping, null);
    } else if (reached.queues.equals(Set.of(""))
        && ServedSubjects.NAME.matcher(subject).matches()) {
      // A subscriber outside queue groups may only watch.
      PeerId other =
          links.remote.otherResponderOf(
              subject,
              peer ->
                  reached.gateways.contains(peer)
                      || (peer.equals(context.bus.peer().id()) && served.includes(subject)));
      if (other != null) {
        call(client, request, mapping, other);
      }
    }
  }

  private Reached offer(Client client, Command.Publish request, HeaderMapping mapping) {
    List<Subscriber> responders = subscribers.respondersOf(request.subject());
    responders.removeIf(one -> one.isLeaving || isEcho(client, one));
    var reached =
        new Reached(
            subscribers.deliver(
                responders, request, mapping.toBlock(client.service()), client.service()),
            new HashSet<>());
    links
        .remote
        .choose(request.subject(), reached.queues)
        .forEach(
            (link, queues) -> {
              link.send(
                  Wire.Frame.newBuilder()
                      .setRequest(
                          toWire(client, request.subject(), request)
                              .addAllQueues(
                                  queues.stream().limit(LinkFrames.MAX_QUEUES).toList())));
              reached.queues.addAll(queues);
              reached.gateways.add(link.peer);
              if (link.isBusy()) {
                client.yieldToSubscriber();
              }
            });
    return reached;
  }

  /**
   * Returns the sealed reply subject of a message that a stream stores, or an empty string if no
   * subscriber could respond. The stream stores it with the message, so it is left out if possible.
   */
  String sealForSubscribers(Client client, Command.Publish message) {
    String subject = message.subject();
    return (!subscribers.respondersOf(subject).isEmpty() || links.remote.hasResponder(subject))
            && client.may(new Permission(Right.CALL, subject))
        ? context.tokens.seal(new ReplyTokens.Inbox(client.service(), message.reply()))
        : "";
  }

  /** Sends an event, and returns false if it would be an echo, or the subscriber takes no more. */
  boolean sendEvent(ConvertedEvent event, Subscriber subscriber) {
    if (event.isEchoFor(subscriber)) {
      return false;
    }
    ClientMessage message = event.message();
    if (!event.reply().isEmpty()) {
      String inbox = replySubjectOf(event, subscriber);
      message = new ClientMessage(message.subject(), inbox, message.headers(), message.payload());
    }
    return subscriber.sendEvent(message, event.headers());
  }

  /** Returns the subject on which a subscriber can respond to an event, or an empty string. */
  private String replySubjectOf(ConvertedEvent event, Subscriber subscriber) {
    String token = event.reply();
    String service = subscriber.client.service();
    if (!ReplyTokens.isToken(token)
        || !LinkFrames.isSubject(token)
        || !subscriber.client.may(new Permission(Right.SERVE, event.message().subject()))) {
      return "";
    }
    GatewayLink link = links.to(event.from());
    if (link != null) {
      return LINK_PREFIX + link.id + "." + token;
    }
    ReplyTokens.Inbox inbox =
        event.from().equals(context.bus.id()) ? context.tokens.open(token) : null;
    return inbox == null ? "" : inbox.service().equals(service) ? inbox.subject() : token;
  }

  /**
   * Sends a client's event to a queue group at another gateway, and returns whether there is one.
   * It travels as a request, and so needs the rights of one.
   */
  boolean passOn(Client client, ConvertedEvent event, String queue) {
    ClientMessage message = event.message();
    if (!client.may(new Permission(Right.CALL, message.subject()))) {
      return false;
    }
    var request = new Command.Publish(message.subject(), "", message.headers(), message.payload());
    Optional<GatewayLink> link =
        links.remote.choose(message.subject(), Set.of()).entrySet().stream()
            .filter(chosen -> chosen.getValue().contains(queue))
            .map(Map.Entry::getKey)
            .findAny();
    link.ifPresent(
        found ->
            found.send(
                Wire.Frame.newBuilder()
                    .setRequest(
                        toWire(client, message.subject(), request)
                            .setReply(event.reply().isEmpty() ? NO_REPLY : event.reply())
                            .addQueues(queue))));
    return link.isPresent();
  }

  Wire.Message.Builder toWire(Client sender, String subject, Command.Publish message) {
    return Wire.Message.newBuilder()
        .setSubject(subject)
        .setReply(
            message.reply().isEmpty()
                ? ""
                : context.tokens.seal(new ReplyTokens.Inbox(sender.service(), message.reply())))
        .setService(sender.service())
        .setHeaders(ProtoBytes.toByteString(message.headers()))
        .setPayload(ProtoBytes.toByteString(message.payload()));
  }

  /** Returns a message of another gateway, whose reply subject leads back over its link. */
  private static Command.Publish fromWire(GatewayLink link, String subject, Wire.Message message) {
    return new Command.Publish(
        subject,
        message.getReply().isEmpty() || message.getReply().equals(NO_REPLY)
            ? ""
            : LINK_PREFIX + link.id + "." + message.getReply(),
        Bytes.EMPTY,
        ProtoBytes.fromByteString(message.getPayload()));
  }

  private static HeaderBlock headersOf(GatewayLink link, Wire.Message message) {
    try {
      return HeaderBlock.parse(ProtoBytes.fromByteString(message.getHeaders()));
    } catch (MalformedException e) {
      link.fail(Causes.describe(e));
      return HeaderBlock.NONE;
    }
  }

  void onRemoteRequest(GatewayLink link, Wire.Message request) {
    String subject = request.getSubject();
    Denial denial = context.access.denialOfCall(link.peer, subject);
    if (denial != null) {
      link.send(
          Wire.Frame.newBuilder()
              .setReply(
                  Wire.Message.newBuilder()
                      .setSubject(request.getReply())
                      .setHeaders(
                          ProtoBytes.toByteString(
                              ServiceErrors.headersOf(403, denial.text()).encode()))));
      return;
    }
    List<Subscriber> responders = subscribers.respondersOf(subject);
    responders.removeIf(
        one -> !one.isAnnounced || !request.getQueuesList().contains(one.interest.queue()));
    String service =
        context.access.attribute(
            link.peer, request.getService(), new Permission(Right.CALL, subject));
    subscribers.deliver(
        responders,
        fromWire(link, subject, request),
        HeaderMapping.of(headersOf(link, request)).toBlock(service),
        null);
  }

  void onRemoteReply(GatewayLink link, Wire.Message reply) {
    if (Subjects.isInbox(reply.getSubject())) {
      onRemoteInboxMessage(link, reply);
      return;
    }
    ReplyTokens.Inbox inbox =
        ReplyTokens.isToken(reply.getSubject()) ? context.tokens.open(reply.getSubject()) : null;
    if (inbox != null) {
      String service =
          context.access.attribute(link.peer, reply.getService(), new Permission(Right.SERVE, ""));
      subscribers.deliver(
          ownersOf(inbox),
          fromWire(link, inbox.subject(), reply),
          shown(headersOf(link, reply), service),
          null);
    }
  }

  private void onRemoteInboxMessage(GatewayLink link, Wire.Message message) {
    var inbox = new ReplyTokens.Inbox(message.getService(), message.getSubject());
    if (context.access.mayActFor(link.peer, inbox.service())) {
      subscribers.deliver(
          ownersOf(inbox),
          fromWire(link, inbox.subject(), message),
          shown(headersOf(link, message), inbox.service()),
          null);
    }
  }

  /**
   * Makes a call of a request.
   *
   * @param target null if no subscriber has got the request, so that any peer may
   */
  private void call(
      Client client, Command.Publish request, HeaderMapping mapping, @Nullable PeerId target) {
    String subject = request.subject();
    if (!ServedSubjects.NAME.matcher(subject).matches()) {
      onNoResponders(client, request, mapping);
      return;
    }
    CallOptions options = CallOptions.defaults().withTimeout(OpenRequests.TIMEOUT);
    options = target == null ? options : options.withTarget(target.toString());
    for (Map.Entry<String, String> header : mapping.headers().entrySet()) {
      options = options.withHeader(header.getKey(), header.getValue());
    }
    if (context.access.isOther(client.service())) {
      options = options.withHeader(Authorizer.ACTING_FOR_HEADER, client.service());
    }
    client.track(
        context
            .bus
            .requests(subject, Codec.bytes(), Codec.bytes())
            .unobserved(open.contextOf(request))
            .request(request.payload(), options),
        CALL_WEIGHT + request.size(),
        (response, failure) -> {
          if (!(failure instanceof CallException.NoResponders)) {
            onResult(client, request, response, failure);
          } else if (target == null) {
            onNoResponders(client, request, mapping);
          }
        });
  }

  /** The subscription of a responder, or its whole gateway, may have just become known. */
  private void onNoResponders(Client client, Command.Publish request, HeaderMapping mapping) {
    answered.remove(request.subject());
    client.track(
        links.connect(),
        CALL_WEIGHT + request.size(),
        (linked, failure) -> {
          if (!links.remote.hasResponder(request.subject())
              || offer(client, request, mapping).queues.isEmpty()) {
            open.onNoResponders(request.reply());
            subscribers.replyNoResponders(client, request.reply());
          }
        });
  }

  private void onResult(
      Client client, Command.Publish request, Bytes response, @Nullable Throwable failure) {
    if (answered.size() >= MAX_REMEMBERED) {
      answered.clear();
    }
    answered.add(request.subject());
    if (failure != null) {
      subscribers.reply(
          client, ClientMessage.of(request.reply(), ServiceErrors.headersOf(failure)));
    } else if (response.size() > ProtocolParser.MAX_PAYLOAD_BYTES) {
      HeaderBlock error = ServiceErrors.headersOf(500, "the response exceeds max_payload");
      subscribers.reply(client, ClientMessage.of(request.reply(), error));
    } else {
      subscribers.reply(client, ClientMessage.of(request.reply(), response));
    }
  }

  /** Routes a message on an inbox or a reply token. */
  void onReply(Client client, Command.Publish reply, HeaderBlock headers) {
    if (served.onReply(reply, headers) || forwardReply(client, reply)) {
      return;
    }
    ReplyTokens.Inbox inbox =
        Subjects.isInbox(reply.subject())
            ? new ReplyTokens.Inbox(client.service(), reply.subject())
            : context.tokens.open(reply.subject());
    if (inbox == null) {
      subscribers.replyNoResponders(client, reply.reply());
      return;
    }
    List<Subscriber> owners = ownersOf(inbox);
    if (owners.isEmpty() && Subjects.isInbox(reply.subject()) && offerToGateways(client, reply)) {
      return;
    }
    owners.removeIf(one -> isEcho(client, one));
    var message = new Command.Publish(inbox.subject(), reply.reply(), Bytes.EMPTY, reply.payload());
    if (subscribers
        .deliver(owners, message, shown(headers, client.service()), client.service())
        .isEmpty()) {
      subscribers.replyNoResponders(client, reply.reply());
    }
  }

  /**
   * Sends a message to all gateways that may act for its sender, and returns whether there are any.
   * Gateways do not announce inboxes, and one that has travelled in a stored job can be anywhere.
   */
  private boolean offerToGateways(Client client, Command.Publish message) {
    List<GatewayLink> entitled =
        links.called().stream()
            .filter(link -> context.access.mayActFor(link.peer, client.service()))
            .toList();
    entitled.forEach(link -> sendReply(link, client, message.subject(), message));
    return !entitled.isEmpty();
  }

  private void sendReply(GatewayLink link, Client client, String subject, Command.Publish reply) {
    link.send(Wire.Frame.newBuilder().setReply(toWire(client, subject, reply)));
    if (link.isBusy()) {
      client.yieldToSubscriber();
    }
  }

  /** Returns whether a reply belongs to a link that still exists. */
  private boolean forwardReply(Client client, Command.Publish reply) {
    String[] parts =
        reply.subject().startsWith(LINK_PREFIX)
            ? reply.subject().substring(LINK_PREFIX.length()).split("\\.", 2)
            : new String[0];
    GatewayLink link = parts.length == 2 ? links.get(parts[0]) : null;
    if (link != null) {
      sendReply(link, client, parts[1], reply);
    }
    return link != null;
  }

  private List<Subscriber> ownersOf(ReplyTokens.Inbox inbox) {
    List<Subscriber> owners = subscribers.matching(inbox.subject());
    if (owners.removeIf(one -> !one.client.service().equals(inbox.service())) && owners.isEmpty()) {
      context.report(
          "inbox.refused",
          1,
          () ->
              "discarded a message of the service "
                  + inbox.service()
                  + " to an inbox of another service; use a reply subject that does not begin with"
                  + " _INBOX");
    }
    return owners;
  }

  private static HeaderBlock shown(HeaderBlock headers, String service) {
    return new HeaderBlock(headers.status(), HeaderMapping.of(headers).toBlock(service).fields());
  }
}
