package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.streams.KaikuException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.Promise;

/**
 * One HTTP request with its response. Reading and writing are asynchronous, so no thread blocks on
 * the client.
 *
 * @param variable the value of the route's path parameter, or an empty string
 */
record HttpCall(Request request, Response response, Callback callback, String variable) {
  private static final int MAX_BODY_BYTES = 1 << 20;

  /** Returns all values of a query parameter. */
  List<String> query(String name) {
    return Request.extractQueryParameters(request).getValuesOrEmpty(name);
  }

  /** Reads the request body. Fails with {@link TooLarge} if it exceeds 1 MiB. */
  CompletionStage<byte[]> body() {
    var body = new CompletableFuture<byte[]>();
    Content.Source.asByteArrayAsync(request, MAX_BODY_BYTES, Promise.Invocable.toPromise(body));
    return body.exceptionally(
        failure -> {
          throw ErrorReporter.unwrap(failure) instanceof IllegalStateException
              ? new TooLarge()
              : new IllegalArgumentException("the request body is incomplete", failure);
        });
  }

  /** Signals that a request body exceeds the size limit. */
  static final class TooLarge extends RuntimeException {
    private static final long serialVersionUID = 1;

    TooLarge() {
      super("the request body exceeds the limit of " + MAX_BODY_BYTES + " bytes");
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
    reject(status(cause), String.valueOf(cause.getMessage()));
  }

  private static int status(Throwable cause) {
    return switch (cause) {
      case TooLarge large -> 413;
      case KaikuException.BacklogFull full -> 503;
      case KaikuException.Stopped stopped -> 503;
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
