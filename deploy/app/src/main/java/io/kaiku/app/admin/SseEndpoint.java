package io.kaiku.app.admin;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.eclipse.jetty.util.Callback;

/**
 * Streams a changing document to clients as server-sent events, at most once a second. The next
 * version is fetched only after the previous one has been written, so a slow client skips versions.
 */
final class SseEndpoint {
  private static final int MAX_CLIENTS = 32;

  /** The web console takes twice this silence for an outage. */
  private static final int KEEP_ALIVE_S = 2;

  private static final Executor NEXT_SECOND =
      CompletableFuture.delayedExecutor(
          1, TimeUnit.SECONDS, task -> Thread.ofVirtual().start(task));

  private final String event;
  private final Supplier<String> document;
  private final Semaphore permits = new Semaphore(MAX_CLIENTS);

  /**
   * Creates an endpoint without clients.
   *
   * @param event the SSE event name
   * @param document returns the current document, on a single line
   */
  SseEndpoint(String event, Supplier<String> document) {
    this.event = event;
    this.document = document;
  }

  /**
   * Streams to one client until it disconnects, or responds with 503 if there are too many clients.
   */
  void serve(HttpCall call) {
    if (!permits.tryAcquire()) {
      call.reject(503, MAX_CLIENTS + " clients are already streaming; close one, or poll instead");
      return;
    }
    call.setEventStreamHeaders();
    new Client(call).poll();
  }

  private final class Client implements Callback {
    private final HttpCall call;
    private String last = "";
    private int idleS;

    Client(HttpCall call) {
      this.call = call;
    }

    void poll() {
      try {
        var current = document.get();
        if (!current.equals(last)) {
          last = current;
          write("event: " + event + "\ndata: " + current + "\n\n");
        } else if (++idleS >= KEEP_ALIVE_S) {
          write(":\n\n"); // an SSE comment, to detect a client that has disconnected
        } else {
          NEXT_SECOND.execute(this::poll);
        }
      } catch (RuntimeException e) {
        failed(e);
      }
    }

    private void write(String text) {
      idleS = 0;
      call.response().write(false, ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)), this);
    }

    @Override
    public void succeeded() {
      NEXT_SECOND.execute(this::poll);
    }

    @Override
    public void failed(Throwable cause) {
      permits.release();
      call.callback().failed(cause);
    }
  }
}
