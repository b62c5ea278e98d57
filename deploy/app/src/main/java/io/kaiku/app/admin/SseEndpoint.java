package io.kaiku.app.admin;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.util.Callback;

/**
 * A document that readers get anew whenever it has changed, at most once a second, as server-sent
 * events. The next is made when the last is written, so who reads slowly skips to the newest.
 */
final class SseEndpoint {
  private static final int READERS = 32;
  private static final int SILENCE_S = 10;

  private static final Executor LATER =
      CompletableFuture.delayedExecutor(
          1, TimeUnit.SECONDS, task -> Thread.ofVirtual().start(task));

  private final String event;
  private final Supplier<String> document;
  private final Semaphore places = new Semaphore(READERS);

  /**
   * Nobody reads yet.
   *
   * @param event the name of the events
   * @param document makes the newest, on one line
   */
  SseEndpoint(String event, Supplier<String> document) {
    this.event = event;
    this.document = document;
  }

  /** Serves one reader until it leaves. */
  void serve(HttpCall call) {
    if (!places.tryAcquire()) {
      call.refuse(503, READERS + " readers follow already; close one, or read it once in a while");
      return;
    }
    call.response().getHeaders().put(HttpHeader.CONTENT_TYPE, "text/event-stream");
    new Reader(call).look();
  }

  private final class Reader implements Callback {
    private final HttpCall call;
    private String last = "";
    private int silentS;

    Reader(HttpCall call) {
      this.call = call;
    }

    void look() {
      try {
        var newest = document.get();
        if (!newest.equals(last)) {
          last = newest;
          write("event: " + event + "\ndata: " + newest + "\n\n");
        } else if (++silentS >= SILENCE_S) {
          write(":\n\n"); // a comment, by which we hear whether the reader is still there
        } else {
          LATER.execute(this::look);
        }
      } catch (RuntimeException e) {
        failed(e);
      }
    }

    private void write(String text) {
      silentS = 0;
      call.response().write(false, ByteBuffer.wrap(text.getBytes(StandardCharsets.UTF_8)), this);
    }

    @Override
    public void succeeded() {
      LATER.execute(this::look);
    }

    @Override
    public void failed(Throwable gone) {
      places.release();
      call.callback().failed(gone);
    }
  }
}
