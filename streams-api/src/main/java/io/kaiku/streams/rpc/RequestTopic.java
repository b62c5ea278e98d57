package io.kaiku.streams.rpc;

import io.kaiku.kernel.text.ContentTypes;
import io.kaiku.services.call.CallFailure;
import io.kaiku.services.call.CallRequest;
import io.kaiku.services.call.ClientCall;
import io.kaiku.services.call.ServerCall;
import io.kaiku.services.call.ServiceProtocols;
import io.kaiku.streams.CallException;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.internal.observe.OperationPoint;
import io.kaiku.streams.internal.observe.RunningOperation;
import io.kaiku.streams.observe.BusObserver.Kind;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * A named subject for requests and their responses, obtained from {@code EventBus.requests}.
 * Thread-safe.
 *
 * <pre>{@code
 * RequestTopic<Sku, Price> prices = bus.requests("prices", Codec.json(Sku.class), Codec.json(Price.class));
 * prices.respond(request -> priceOf(request.value()));
 * CompletionStage<Price> price = prices.request(sku, Duration.ofSeconds(1));
 * }</pre>
 *
 * <p>A request goes to one responder: in the caller's data centre if there is one, otherwise in the
 * nearest, and there to the one with the fewest open requests. Another is tried only if the first
 * has certainly not taken the request, or if the request is {@linkplain CallOptions#withIdempotent
 * idempotent}.
 *
 * <p>No method blocks. Stages fail with a {@link CallException}, and their callbacks run on virtual
 * threads. Cancelling the stage's {@code CompletableFuture} cancels the request.
 *
 * @param <Q> the request type
 * @param <R> the response type
 */
public final class RequestTopic<Q, R> {
  private static final Pattern PROTOCOL_ID = Pattern.compile("/[!-~]{1,127}");
  private static final Duration DEFAULT_READY_TIMEOUT = Duration.ofMinutes(1);

  private final ServiceHandle handle;
  private final Codec<Q> requests;
  private final Codec<R> responses;
  private final String operation;
  private final @Nullable OperationPoint requesting;
  private final OperationPoint responding;

  /** The trace headers of requests that are not observed here. */
  private final Map<String, String> outerContext;

  /** The content types, which are sent as context. */
  private final Map<String, String> contentTypes;

  RequestTopic(Peer peer, String name, Codec<Q> requests, Codec<R> responses, ServiceRules rules) {
    String checked = PROTOCOL_ID.matcher(name).matches() ? name : ServiceHandle.checkName(name);
    this.handle =
        new ServiceHandle(
            peer,
            checked,
            ServiceProtocols.request(checked),
            rules,
            new Declaration(
                "", Map.of("", new Declaration.Signature(List.of(requests), responses, 0))));
    this.requests = requests;
    this.responses = responses;
    this.operation = "request to " + name;
    this.requesting = handle.point(Kind.REQUEST, "");
    this.responding = handle.point(Kind.RESPOND, "");
    Map<String, String> types =
        new HashMap<>(
            Map.of(
                ContentTypes.HEADER,
                requests.contentType(),
                ContentTypes.ACCEPT,
                responses.contentType()));
    types.values().removeIf(ContentTypes.BYTES::equals);
    this.contentTypes = Map.copyOf(types);
    this.outerContext = Map.of();
  }

  private RequestTopic(RequestTopic<Q, R> observed, Map<String, String> context) {
    this.outerContext = Map.copyOf(context);
    this.handle = observed.handle;
    this.requests = observed.requests;
    this.responses = observed.responses;
    this.operation = observed.operation;
    this.requesting = null;
    this.responding = observed.responding;
    this.contentTypes = observed.contentTypes;
  }

  /**
   * Returns a view whose requests are in no metric and no span, such as those of a gateway that
   * observes them itself.
   *
   * @param context the headers that carry the caller's own span; may be empty
   */
  public RequestTopic<Q, R> unobserved(Map<String, String> context) {
    return new RequestTopic<>(this, context);
  }

  /** Returns the name of the subject. */
  public String name() {
    return handle.name;
  }

  /**
   * Answers requests until the registration or the bus is closed. Requests that are running then
   * are finished, and callers move to other responders without a failure.
   *
   * @throws io.kaiku.streams.KaikuException.AlreadyServed if this peer already responds on the
   *     subject
   * @throws io.kaiku.streams.KaikuException.Misconfigured if this peer is not among the permitted
   *     servers
   */
  public Registration respond(Responder<Q, R> responder) {
    Objects.requireNonNull(responder, "responder");
    return handle.serve(
        0,
        call -> {
          var request = new ReceivedRequest(call);
          request.run(
              responding,
              () -> {
                request.decode();
                request.reply(
                    handle.encodeResponse(
                        responses,
                        Objects.requireNonNull(
                            responder.respond(request), "the responder returned null")));
              },
              handle::onHandlerFailed);
        });
  }

  /** Sends a request with the default options. */
  public CompletionStage<R> request(Q value) {
    return request(value, CallOptions.defaults());
  }

  /** Sends a request with a timeout. */
  public CompletionStage<R> request(Q value, Duration timeout) {
    return request(value, CallOptions.defaults().withTimeout(timeout));
  }

  /**
   * Sends a request to one responder.
   *
   * @return a stage that fails with {@link CallException.NoResponders} as soon as the neighbours
   *     have confirmed that there is none, without waiting for the timeout
   */
  public CompletionStage<R> request(Q value, CallOptions options) {
    return start(value, options, this::send);
  }

  /** Sends a request to every responder, with a timeout. */
  public CompletionStage<Replies<R>> requestAll(Q value, Duration timeout) {
    return requestAll(value, CallOptions.defaults().withTimeout(timeout));
  }

  /**
   * Sends a request to every responder, in all data centres.
   *
   * @return a stage that completes as soon as each has answered or failed. It fails only if there
   *     is no responder, or the request cannot be encoded.
   */
  public CompletionStage<Replies<R>> requestAll(Q value, CallOptions options) {
    return start(
        value,
        options,
        (request, observed) -> handle.runAsync(operation, null, () -> gather(request)));
  }

  /** Waits like {@link #ready(int, Duration)} for one responder, with a timeout of one minute. */
  public CompletionStage<List<String>> ready() {
    return ready(1, DEFAULT_READY_TIMEOUT);
  }

  /** Waits until this many responders are known, and returns the peer IDs of all that are. */
  public CompletionStage<List<String>> ready(int responders, Duration timeout) {
    return handle.ready(responders, timeout);
  }

  private <V> CompletableFuture<V> start(
      Q value,
      CallOptions options,
      BiFunction<CallRequest, RunningOperation, CompletableFuture<V>> send) {
    RunningOperation observed =
        requesting == null ? RunningOperation.NONE : requesting.start(options.headers);
    return observed.endWith(
        () -> {
          try {
            return send.apply(
                requestOf(
                    value,
                    options.withTrace(requesting == null ? outerContext : observed.context())),
                observed);
          } catch (CallFailure failure) {
            return CompletableFuture.failedFuture(
                ServiceHandle.toException(operation, null, failure));
          }
        });
  }

  private CallRequest requestOf(Q value, CallOptions options) throws CallFailure {
    return handle.request(
        options.withDefaultContext(contentTypes),
        "",
        0,
        List.of(ServiceHandle.encode(requests, value)),
        true,
        false);
  }

  private CompletableFuture<R> send(CallRequest request, RunningOperation observed) {
    ClientCall call = handle.client().newCall(request);
    observed.setServer(call::server);
    return handle.runAsync(operation, call, () -> handle.decodeResponse(responses, call.call()));
  }

  private Replies<R> gather(CallRequest request) throws CallFailure {
    Map<String, CompletableFuture<R>> pending = new HashMap<>();
    handle
        .client()
        .discover(request)
        .forEach(
            peer -> pending.put(peer.toString(), send(request.to(peer), RunningOperation.NONE)));
    Map<String, R> values = new HashMap<>();
    Map<String, CallException> failures = new HashMap<>();
    pending.forEach(
        (peer, reply) -> {
          try {
            values.put(peer, reply.join());
          } catch (CompletionException e) {
            if (!(e.getCause() instanceof CallException failure)) {
              throw e;
            }
            failures.put(peer, failure);
          }
        });
    return new Replies<>(values, failures);
  }

  private final class ReceivedRequest extends ServedCall implements Request<Q> {
    private @Nullable Q value;

    ReceivedRequest(ServerCall call) {
      super(call, handle);
    }

    /**
     * Decodes the request. It refuses one whose response the caller could not read, before that has
     * any effect.
     */
    void decode() throws CallFailure {
      Map<String, String> headers = headers();
      String requestMismatch =
          ContentTypes.mismatch(headers.get(ContentTypes.HEADER), requests.contentType());
      if (requestMismatch != null) {
        throw new CallException(
            CallException.Code.INVALID_ARGUMENT,
            "the request has another codec: " + requestMismatch);
      }
      String accepted = headers.get(ContentTypes.ACCEPT);
      if (ContentTypes.mismatch(accepted, responses.contentType()) != null) {
        throw new CallException(
            CallException.Code.INVALID_ARGUMENT,
            "the caller expects a response as "
                + accepted
                + ", but it would be "
                + responses.contentType());
      }
      value = handle.decodeRequest(call, requests, call.receive());
    }

    @Override
    public Q value() {
      return Objects.requireNonNull(value);
    }
  }
}
