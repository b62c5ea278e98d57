package io.kaiku.nats.server;

import io.kaiku.kernel.access.Permission;
import io.kaiku.kernel.access.Right;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nats.core.Command;
import io.kaiku.nats.core.HeaderBlock;
import io.kaiku.nats.core.ProtocolParser;
import io.kaiku.nats.core.Subjects;
import io.kaiku.streams.CallException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.Request;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Passes the calls of the bus to clients, on the subjects that the gateway's options name. */
final class ServedSubjects {
  /** How long the last responder stays for the calls that were sent before it was withdrawn. */
  private static final long LINGER_MS = 200;

  /** The names that a call can have. */
  static final Pattern NAME = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,127}");

  private final Context context;
  private final Subscribers subscribers;
  private final List<String> services;
  private final Map<String, Served> served = new HashMap<>();

  /** The calls of other peers that wait for a client's reply, by their reply subjects. */
  private final Map<String, CompletableFuture<Bytes>> calls = new HashMap<>();

  private record Served(Registration registration, Set<Subscriber> subscribers) {}

  ServedSubjects(Context context, Subscribers subscribers, List<String> services) {
    this.context = context;
    this.subscribers = subscribers;
    this.services = services;
  }

  /** Returns whether the gateway's options name a subject as one for requests. */
  boolean isService(String subject) {
    return services.stream().anyMatch(pattern -> Subjects.matches(pattern, subject));
  }

  boolean includes(String subject) {
    return served.containsKey(subject);
  }

  /** Returns whether a message is the first reply to a call. */
  boolean onReply(Command.Publish reply, HeaderBlock headers) {
    CompletableFuture<Bytes> call = calls.remove(reply.subject());
    if (call != null && ServiceErrors.isError(headers)) {
      call.completeExceptionally(ServiceErrors.errorOf(headers));
    } else if (call != null) {
      call.complete(reply.payload());
    }
    return call != null;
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
                    context.names.addressOf(subject).topic().equals(subscriber.address.topic()))
            .filter(subject -> subscriber.client.may(new Permission(Right.SERVE, subject)))
            .distinct()
            .toList();
    subscriber.served = subjects;
    subjects.forEach(
        subject -> served.computeIfAbsent(subject, this::serve).subscribers.add(subscriber));
  }

  private Served serve(String subject) {
    return new Served(
        context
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
    context.execute(() -> forward(subject, call.value(), headers, reply));
    try {
      return reply.get(
          call.remaining().orElse(OpenRequests.TIMEOUT).toMillis(), TimeUnit.MILLISECONDS);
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
    String token = context.tokens.newToken();
    calls.put(token, reply);
    context.after(reply, (response, failure) -> calls.remove(token));
    var request = new Command.Publish(subject, token, Bytes.EMPTY, payload);
    if (subscribers.deliver(subscribers.respondersOf(subject), request, headers, null).isEmpty()) {
      reply.completeExceptionally(
          new CallException(CallException.Code.UNAVAILABLE, "the NATS client has gone"));
    }
  }
}
