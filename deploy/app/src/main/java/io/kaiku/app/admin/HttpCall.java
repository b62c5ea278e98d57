package io.kaiku.app.admin;

import io.kaiku.app.cli.CommandException;
import io.kaiku.app.cli.ErrorReporter;
import io.kaiku.app.cli.JsonFields;
import io.kaiku.streams.KaikuException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.io.Content;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.server.Response;
import org.eclipse.jetty.util.Callback;
import org.eclipse.jetty.util.Promise;

/**
 * A request under way, and the ways to answer it; no thread waits for the other side.
 *
 * @param variable what stands in the path where that of the route has a name in braces
 */
record HttpCall(Request request, Response response, Callback callback, String variable) {
  private static final int MAX_BODY = 1 << 20;

  /** What was sent; fails with {@link TooLarge} beyond 1 MiB. */
  CompletionStage<byte[]> body() {
    var body = new CompletableFuture<byte[]>();
    Content.Source.asByteArrayAsync(request, MAX_BODY, Promise.Invocable.toPromise(body));
    return body.exceptionally(
        failure -> {
          throw ErrorReporter.cause(failure) instanceof IllegalStateException
              ? new TooLarge()
              : new IllegalArgumentException("the request broke off", failure);
        });
  }

  /** More than a request may bring. */
  static final class TooLarge extends RuntimeException {
    private static final long serialVersionUID = 1;

    TooLarge() {
      super("the body has more than " + MAX_BODY + " bytes; send less");
    }
  }

  /** Answers when the stage does, with what it says or with what went wrong. */
  void answer(CompletionStage<JsonFields> stage) {
    var unused =
        stage.whenComplete(
            (document, failure) -> {
              if (failure == null) {
                json(200, document);
              } else {
                var cause = ErrorReporter.cause(failure);
                refuse(status(cause), String.valueOf(cause.getMessage()));
              }
            });
  }

  private static int status(Throwable cause) {
    return switch (cause) {
      case TooLarge large -> 413;
      case KaikuException.BacklogFull full -> 503;
      case KaikuException.Stopped stopped -> 503;
      case KaikuException known -> 400;
      case CommandException known -> 400;
      case IllegalArgumentException wrong -> 400;
      default -> 500;
    };
  }

  /** Says in a sentence what is in the way, and what to do. */
  void refuse(int status, String sentence) {
    json(status, JsonFields.document().put("error", sentence));
  }

  void json(int status, JsonFields document) {
    text(status, "application/json", document.json() + "\n");
  }

  void text(int status, String type, String body) {
    response.setStatus(status);
    response.getHeaders().put(HttpHeader.CONTENT_TYPE, type);
    var bytes = ByteBuffer.wrap(body.getBytes(StandardCharsets.UTF_8));
    response.getHeaders().put(HttpHeader.CONTENT_LENGTH, bytes.remaining());
    response.write(true, bytes, callback);
  }
}
