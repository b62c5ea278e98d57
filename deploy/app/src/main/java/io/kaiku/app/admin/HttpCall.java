package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.access.Authorizer;
import io.kaiku.kernel.error.Causes;
import io.kaiku.streams.DurableException;
import io.kaiku.streams.KaikuException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletionStage;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;
import org.slf4j.LoggerFactory;

/**
 * One HTTP request with its response. Reading and writing are asynchronous, so no thread blocks on
 * the client.
 *
 * @param variables the values of the route's path parameters
 * @param service the service for which the request's token stands, or empty
 */
record HttpCall(
    Request request,
    Response response,
    Callback callback,
    List<String> variables,
    HttpParameters parameters,
    String service) {
  private static final int MAX_BODY_BYTES = 1 << 20;

  HttpCall(Request request, Response response, Callback callback, List<String> variables) {
    this(request, response, callback, variables, HttpParameters.NONE, "");
  }

  HttpCall with(HttpParameters given) {
    return new HttpCall(request, response, callback, variables, given, service);
  }

  HttpCall actingFor(String name) {
    return new HttpCall(request, response, callback, variables, parameters, name);
  }

  /**
   * Returns the headers of the event or the request to send, each as {@code NAME=VALUE}. The
   * token's service comes last, so that it replaces one that the client has named.
   */
  List<String> eventHeaders() {
    List<String> headers = new ArrayList<>(parameters.headers());
    if (!service.isEmpty()) {
      headers.add(Authorizer.ACTING_FOR_HEADER + "=" + service);
    }
    return headers;
  }

  /** Returns the first path parameter. */
  String variable() {
    return variable(0);
  }

  String variable(int index) {
    return variables.get(index);
  }

  /** Reads the request body. Fails with the status 413 if it exceeds 1 MiB. */
  CompletionStage<byte[]> body() {
    return body(MAX_BODY_BYTES);
  }

  CompletionStage<byte[]> body(int maxBytes) {
    return BodyReader.read(request, maxBytes);
  }

  /** Signals a client error that has a more specific status than 400. */
  static final class Rejected extends RuntimeException {
    private static final long serialVersionUID = 1;

    private final int status;

    Rejected(int status, String message) {
      super(message);
      this.status = status;
    }
  }

  /** Signals that the path names something that does not exist. */
  static final class NotFound extends IllegalArgumentException {
    private static final long serialVersionUID = 1;

    NotFound(String message) {
      super(message);
    }
  }

  /**
   * Responds when the result completes: with its JSON on success, or with an error status on
   * failure.
   */
  void respondWith(CompletionStage<JsonFields> result) {
    var unused =
        result.whenComplete(
            (document, failure) -> {
              if (failure == null) {
                json(200, document);
              } else {
                fail(failure);
              }
            });
  }

  /** Responds with the status and message of a failure. */
  void fail(Throwable failure) {
    var cause = ErrorReporter.unwrap(failure);
    var error = JsonFields.document().put("error", Causes.describe(cause));
    if (status(cause) == 500) {
      LoggerFactory.getLogger(HttpCall.class)
          .warn("{} {} failed", request.getMethod(), request.getHttpURI().getPath(), cause);
    }
    // A proxy may also respond with 503 or 504, so the body states what became of an event.
    json(
        status(cause),
        switch (cause) {
          case DurableException.NotStored known -> error.put("outcome", "notStored");
          case DurableException.OutcomeUnknown unknown -> error.put("outcome", "unknown");
          default -> error;
        });
  }

  private static int status(Throwable cause) {
    return switch (cause) {
      case Rejected rejected -> rejected.status;
      case NotFound missing -> 404;
      case DurableException.NoSubscription missing -> 404;
      case DurableException.NoTopic missing -> 404;
      case DurableException.Refused refused -> refused.isDenied() ? 403 : 409;
      case DurableException.OutcomeUnknown unknown -> 504;
      case DurableException failed -> failed.isDenied() ? 403 : 503;
      case KaikuException.BacklogFull full -> 503;
      case KaikuException.Stopped stopped -> 503;
      case KaikuException.Unreachable isolated -> 503;
      case KaikuException known -> 400;
      case CommandException known -> 400;
      case IllegalArgumentException invalid -> 400;
      default -> 500;
    };
  }

  /** Responds with an error message, which should state the cause and the remedy. */
  void reject(int status, String message) {
    json(status, JsonFields.document().put("error", message));
  }

  /** Sets the headers of server-sent events, which a proxy must pass on without delay. */
  void setEventStreamHeaders() {
    response
        .getHeaders()
        .put(HttpHeader.CONTENT_TYPE, "text/event-stream")
        .put("X-Accel-Buffering", "no");
  }

  void json(int status, JsonFields document) {
    text(status, "application/json", document.json() + "\n");
  }

  void text(int status, String type, String body) {
    bytes(status, type, ByteBuffer.wrap(body.getBytes(StandardCharsets.UTF_8)));
  }

  void bytes(int status, String type, ByteBuffer bytes) {
    response.setStatus(status);
    response.getHeaders().put(HttpHeader.CONTENT_TYPE, type);

    response.getHeaders().put(HttpHeader.CONTENT_LENGTH, bytes.remaining());
    response.write(true, bytes, callback);
  }
}
