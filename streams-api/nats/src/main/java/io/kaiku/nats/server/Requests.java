package io.kaiku.nats.server;

import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.Causes;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.Delivery;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.ProtocolParser;
import io.kaiku.nats.core.Subjects;
import io.kaiku.streams.CallException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.CallOptions;
import io.kaiku.streams.rpc.Request;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Routes requests and their replies. A request goes to the gateway's own subscribers if it has any,
 * and otherwise becomes a call. Inboxes never leave the gateway.
 */
final class Requests {
  /** The timeout of calls. It is fixed, because the NATS protocol does not carry the client's. */
  private static final Duration TIMEOUT = Duration.ofSeconds(30);

  /** How long the last responder stays for the calls that were sent before it was withdrawn. */
  private static final long LINGER_MS = 200;

  /** What a call adds to a client's backlog. This limits it to about 1,024 calls at a time. */
  private static final long CALL_WEIGHT = 4 << 10;

  private static final int MAX_REMEMBERED = 4_096;

  // The headers of the NATS service API.
  private static final String ERROR = "Nats-Service-Error";
  private static final String ERROR_CODE = "Nats-Service-Error-Code";

  /** The codes that have a status of their own in HTTP. */
  private static final Map<CallException.Code, Integer> STATUSES =
      Map.of(
          CallException.Code.INVALID_ARGUMENT, 400,
          CallException.Code.UNAUTHENTICATED, 401,
          CallException.Code.PERMISSION_DENIED, 403,
          CallException.Code.NOT_FOUND, 404,
          CallException.Code.ALREADY_EXISTS, 409,
          CallException.Code.RESOURCE_EXHAUSTED, 429,
          CallException.Code.INTERNAL, 500,
          CallException.Code.UNIMPLEMENTED, 501,
          CallException.Code.UNAVAILABLE, 503,
          CallException.Code.DEADLINE_EXCEEDED, 504);

  /** The names that a call can have. */
  private static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,127}");

  private final Gateway gateway;
  private final List<String> services;
  private final ReplyTokens tokens = new ReplyTokens();
  private final Map<String, Served> served = new HashMap<>();

  /** The calls of other peers that wait for a client's reply, by their reply subjects. */
  private final Map<String, CompletableFuture<Bytes>> calls = new HashMap<>();

  /** The subjects whose last call has found a responder. */
  private final Set<String> answered = new HashSet<>();

  private record Served(Registration registration, Set<Subscriber> subscribers) {}

  Requests(Gateway gateway, List<String> services) {
    this.gateway = gateway;
    this.services = services;
  }

  /**
   * Returns whether a subject or a pattern is an inbox, also with a prefix like {@code _INBOX_a}.
   */
  static boolean isInbox(String subject) {
    return subject.startsWith("_INBOX");
  }

  static boolean isReplyToken(String subject) {
    return subject.startsWith(ReplyTokens.PREFIX);
  }

  /** Returns whether the gateway's options name a subject as one for requests. */
  boolean isService(String subject) {
    return services.stream().anyMatch(pattern -> Subjects.matches(pattern, subject));
  }

  /** Returns whether a subject is likely to have a responder, and so is not a stream. */
  boolean hasResponder(String subject) {
    return answered.contains(subject) || !respondersOf(subject).isEmpty();
  }

  private List<Subscriber> respondersOf(String subject) {
    var serving = new Permission(Right.SERVE, subject);
    List<Subscriber> found = gateway.subscribers.matching(subject);
    found.removeIf(subscriber -> !gateway.access.allows(subscriber.client.service(), serving));
    return found;
  }

  /** Sends the request of a client. */
  void send(Client client, Command.Publish request, HeaderBlock headers) {
    String denial =
        gateway.access.denial(client.service(), new Permission(Right.CALL, request.subject()));
    if (denial != null) {
      client.refuse(request.subject(), denial);
      replyError(client, request, 403, denial);
      return;
    }
    HeaderMapping mapping = HeaderMapping.of(headers);
    List<Subscriber> responders = respondersOf(request.subject());
    responders.removeIf(one -> one.isLeaving || isEcho(client, one));
    if (!deliver(responders, request, mapping.toBlock(client.service()), client.service())) {
      call(client, request, mapping);
    }
  }

  private static boolean isEcho(Client sender, Subscriber subscriber) {
    return !sender.session.options().echoes() && subscriber.client.equals(sender);
  }

  /**
   * Sends a message to each subscriber outside queue groups, and to one of each group.
   *
   * @param service the sender's service, or null if the gateway has created the reply subject. A
   *     subscriber of another service gets a sealed reply subject, because the sender could
   *     otherwise make it publish to any subject.
   * @return whether any subscriber has received the message
   */
  private boolean deliver(
      List<Subscriber> subscribers,
      Command.Publish message,
      HeaderBlock headers,
      @Nullable String service) {
    Bytes encoded = headers.encode();
    Predicate<Subscriber> send =
        subscriber -> {
          String reply =
              service != null
                      && !message.reply().isEmpty()
                      && !subscriber.client.service().equals(service)
                  ? tokens.seal(new ReplyTokens.Inbox(service, message.reply()))
                  : message.reply();
          return subscriber.send(
              new Delivery(message.subject(), reply, encoded, message.payload()));
        };
    boolean isTaken = false;
    Map<String, List<Subscriber>> groups = new HashMap<>();
    for (Subscriber subscriber : subscribers) {
      if (subscriber.isQueued()) {
        groups
            .computeIfAbsent(subscriber.interest.queue(), same -> new ArrayList<>())
            .add(subscriber);
      } else {
        isTaken |= send.test(subscriber);
      }
    }
    for (List<Subscriber> members : groups.values()) {
      isTaken |= Subscriber.offerToOne(members, send);
    }
    return isTaken;
  }

  private void call(Client client, Command.Publish request, HeaderMapping mapping) {
    String subject = request.subject();
    if (!NAME.matcher(subject).matches()) {
      client.replyNoResponders(request.reply());
      return;
    }
    CallOptions options = CallOptions.defaults().withTimeout(TIMEOUT);
    for (Map.Entry<String, String> header : mapping.headers().entrySet()) {
      options = options.withHeader(header.getKey(), header.getValue());
    }
    if (gateway.access.isOther(client.service())) {
      options = options.withHeader(Authorizer.ACTING_FOR_HEADER, client.service());
    }
    client.track(
        gateway
            .bus
            .requests(subject, Codec.bytes(), Codec.bytes())
            .request(request.payload(), options),
        CALL_WEIGHT + request.size(),
        (response, failure) -> onResult(client, request, response, failure));
  }

  private void onResult(
      Client client, Command.Publish request, Bytes response, @Nullable Throwable failure) {
    if (failure instanceof CallException.NoResponders) {
      answered.remove(request.subject());
      client.replyNoResponders(request.reply());
      return;
    }
    if (answered.size() >= MAX_REMEMBERED) {
      answered.clear();
    }
    answered.add(request.subject());
    if (failure instanceof CallException error) {
      String code = error.details().getOrDefault(ERROR_CODE.toLowerCase(Locale.ROOT), "");
      replyError(
          client, request, code.isEmpty() ? httpStatusOf(error.code()) : code, error.description());
    } else if (failure != null) {
      replyError(client, request, 500, Causes.describe(failure));
    } else if (response.size() > ProtocolParser.MAX_PAYLOAD_BYTES) {
      replyError(client, request, 500, "the response exceeds max_payload");
    } else {
      client.reply(Delivery.of(request.reply(), response));
    }
  }

  private static int httpStatusOf(CallException.Code code) {
    return switch (code) {
      case FAILED_PRECONDITION, OUT_OF_RANGE -> 400;
      case ABORTED -> 409;
      default -> STATUSES.getOrDefault(code, 500);
    };
  }

  private static void replyError(Client client, Command.Publish request, Object code, String text) {
    client.reply(
        Delivery.of(request.reply(), HeaderBlock.NONE.with(ERROR, text).with(ERROR_CODE, code)));
  }

  /** Routes a message on an inbox or a reply token. */
  void onReply(Client client, Command.Publish reply, HeaderBlock headers) {
    CompletableFuture<Bytes> call = calls.remove(reply.subject());
    if (call != null && headers.get(ERROR).isEmpty() && headers.get(ERROR_CODE).isEmpty()) {
      call.complete(reply.payload());
      return;
    } else if (call != null) {
      call.completeExceptionally(errorOf(headers));
      return;
    }
    ReplyTokens.Inbox inbox =
        isInbox(reply.subject())
            ? new ReplyTokens.Inbox(client.service(), reply.subject())
            : tokens.open(reply.subject());
    List<Subscriber> owners =
        inbox == null ? new ArrayList<>() : gateway.subscribers.matching(inbox.subject());
    owners.removeIf(
        one ->
            isEcho(client, one) || inbox == null || !one.client.service().equals(inbox.service()));
    var shown =
        new HeaderBlock(
            headers.status(), HeaderMapping.of(headers).toBlock(client.service()).fields());
    if (inbox == null
        || !deliver(
            owners,
            new Command.Publish(inbox.subject(), reply.reply(), Bytes.EMPTY, reply.payload()),
            shown,
            client.service())) {
      client.replyNoResponders(reply.reply());
    }
  }

  /** Converts an error of the service API, whose codes are usually those of HTTP. */
  private static CallException errorOf(HeaderBlock headers) {
    String code = headers.get(ERROR_CODE);
    CallException.Code kind =
        STATUSES.keySet().stream()
            .filter(known -> code.equals(String.valueOf(STATUSES.get(known))))
            .findFirst()
            .orElse(CallException.Code.UNKNOWN);
    return new CallException(
        kind,
        headers.get(ERROR),
        Map.of(ERROR_CODE, code.substring(0, Math.min(code.length(), 64))));
  }

  /** Offers the service subjects that a new subscription matches to the other peers. */
  void serveFor(Subscriber subscriber) {
    String pattern = subscriber.interest.pattern();
    List<String> subjects =
        Stream.concat(services.stream(), Stream.of(pattern).filter(this::isService))
            .filter(
                subject -> NAME.matcher(subject).matches() && Subjects.matches(pattern, subject))
            .filter(
                subject ->
                    gateway.names.addressOf(subject).topic().equals(subscriber.address.topic()))
            .filter(
                subject ->
                    gateway.access.allows(
                        subscriber.client.service(), new Permission(Right.SERVE, subject)))
            .distinct()
            .toList();
    subscriber.served = subjects;
    subjects.forEach(
        subject -> served.computeIfAbsent(subject, this::serve).subscribers.add(subscriber));
  }

  private Served serve(String subject) {
    return new Served(
        gateway
            .bus
            .requests(subject, Codec.bytes(), Codec.bytes())
            .respond(call -> respond(subject, call)),
        new HashSet<>());
  }

  /** Withdraws the subjects of a subscription. The future completes when no more calls follow. */
  CompletableFuture<?> stopServingFor(Subscriber subscriber) {
    var ended = new CompletableFuture<Boolean>();
    boolean lingers = false;
    for (String subject : subscriber.served) {
      Served offer = served.get(subject);
      if (offer != null && offer.subscribers.remove(subscriber) && offer.subscribers.isEmpty()) {
        served.remove(subject);
        offer.registration.close();
        lingers = true;
      }
    }
    if (!lingers) {
      ended.complete(true);
    }
    return ended.completeOnTimeout(true, LINGER_MS, TimeUnit.MILLISECONDS);
  }

  /** Passes the call of a peer to the clients, and waits for the first reply. */
  private Bytes respond(String subject, Request<Bytes> call) throws InterruptedException {
    if (call.value().size() > ProtocolParser.MAX_PAYLOAD_BYTES) {
      throw new CallException(
          CallException.Code.RESOURCE_EXHAUSTED, "the request is too large for a NATS client");
    }
    var reply = new CompletableFuture<Bytes>();
    HeaderBlock headers = new HeaderMapping("", call.headers()).toBlock(call.service());
    call.onCancelled(() -> reply.cancel(false));
    gateway.execute(() -> forward(subject, call.value(), headers, reply));
    try {
      return reply.get(call.remaining().orElse(TIMEOUT).toMillis(), TimeUnit.MILLISECONDS);
    } catch (ExecutionException e) {
      throw (CallException) Objects.requireNonNull(e.getCause());
    } catch (TimeoutException | CancellationException e) {
      throw new CallException(CallException.Code.DEADLINE_EXCEEDED, "no NATS client has replied");
    } finally {
      reply.cancel(false);
    }
  }

  private void forward(
      String subject, Bytes payload, HeaderBlock headers, CompletableFuture<Bytes> reply) {
    String token = tokens.newToken();
    calls.put(token, reply);
    gateway.after(reply, (response, failure) -> calls.remove(token));
    if (!deliver(
        respondersOf(subject),
        new Command.Publish(subject, token, Bytes.EMPTY, payload),
        headers,
        null)) {
      reply.completeExceptionally(
          new CallException(CallException.Code.UNAVAILABLE, "the NATS client has gone"));
    }
  }
}
