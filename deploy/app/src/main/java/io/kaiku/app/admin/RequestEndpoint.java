package io.kaiku.app.admin;

import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.CallOptions;
import java.util.ArrayList;
import java.util.concurrent.CompletionStage;

/** Sends the body of an HTTP request as a request on a subject, and responds with the answer. */
final class RequestEndpoint {

  /** The longest timeout. It is below the idle timeout of the HTTP server. */
  private static final long MAX_TIMEOUT_MS = 25_000;

  private final EventBus bus;

  RequestEndpoint(EventBus bus) {
    this.bus = bus;
  }

  void serve(HttpCall call) {
    var unused =
        call.body()
            .thenCompose(body -> send(call, Bytes.wrap(body)))
            .whenComplete(
                (response, failure) -> {
                  if (failure == null) {
                    call.bytes(200, "application/octet-stream", response.asByteBuffer());
                  } else if (ErrorReporter.unwrap(failure) instanceof CallException error) {
                    call.json(
                        status(error.code()),
                        EventFormat.withFailure(
                            JsonFields.document().put("error", error.getMessage()), error));
                  } else {
                    call.fail(failure);
                  }
                });
  }

  private CompletionStage<Bytes> send(HttpCall call, Bytes body) {
    var headers = new ArrayList<>(call.eventHeaders());
    headers.addAll(PublishEndpoint.traceContext(call, headers));
    CallOptions options =
        EventFormat.callOptions(headers).withIdempotent(call.parameters().flag("idempotent"));
    options =
        call.parameters()
            .duration("timeoutMs", 1, MAX_TIMEOUT_MS)
            .map(options::withTimeout)
            .orElse(options);
    return bus.requests(call.variable(), Codec.bytes(), Codec.bytes()).request(body, options);
  }

  /** Maps a code as gRPC's HTTP gateways do, except that 401 stays with this server's own token. */
  private static int status(CallException.Code code) {
    return switch (code) {
      case INVALID_ARGUMENT, FAILED_PRECONDITION, OUT_OF_RANGE -> 400;
      case PERMISSION_DENIED, UNAUTHENTICATED -> 403;
      case NOT_FOUND -> 404;
      case ALREADY_EXISTS, ABORTED -> 409;
      case RESOURCE_EXHAUSTED -> 429;
      case UNIMPLEMENTED -> 501;
      case CANCELLED, UNKNOWN, INTERNAL, DATA_LOSS -> 502;
      case UNAVAILABLE -> 503;
      case DEADLINE_EXCEEDED -> 504;
    };
  }
}
