package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.kernel.error.Causes;
import java.nio.ByteBuffer;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.eclipse.jetty.util.Callback;
import org.jspecify.annotations.Nullable;

/**
 * Streams server-sent events to a limited number of clients. The source of the events waits for
 * each write, so nothing is buffered here for a slow client.
 */
final class EventStreams {
  private static final int MAX_CLIENTS = 32;

  /** An SSE comment. Writing it detects a client that has disconnected. */
  private static final String COMMENT = ":\n\n";

  private final int keepAliveS;
  private final String whenFull;
  private final Semaphore permits = new Semaphore(MAX_CLIENTS);

  /** The source of one client's events. */
  @FunctionalInterface
  interface Producer {
    /** Starts sending events, and returns the action that stops it. Both may block. */
    Runnable start(Client client);
  }

  /**
   * Creates an endpoint without clients.
   *
   * @param whenFull the end of the message with which a client beyond the limit is rejected
   */
  EventStreams(int keepAliveS, String whenFull) {
    this.keepAliveS = keepAliveS;
    this.whenFull = whenFull;
  }

  /** Serves one client until it disconnects, or responds with 503 if there are too many. */
  void serve(HttpCall call, Producer producer) {
    if (call.request().getMethod().equals("HEAD")) {
      // Its writes would be discarded, so the client's departure would go unnoticed.
      call.text(200, "text/event-stream", "");
    } else if (permits.tryAcquire()) {
      Thread.ofVirtual().name("kaiku-admin-subscriber").start(() -> stream(call, producer));
    } else {
      call.reject(503, MAX_CLIENTS + " clients are already " + whenFull);
    }
  }

  private void stream(HttpCall call, Producer producer) {
    var client = new Client(call);
    try {
      Runnable stop = producer.start(client);
      do {
        client.write(COMMENT);
      } while (!client.awaitEnd(keepAliveS));
      stop.run();
      client.finish();
    } catch (RuntimeException rejected) {
      call.fail(rejected);
    } finally {
      permits.release();
    }
  }

  /** The response to one client. Thread-safe. */
  static final class Client {
    /** Opens when the stream is to end, or a write has failed. Nothing is written after that. */
    private final CountDownLatch ended = new CountDownLatch(1);

    private final HttpCall call;
    private final ReentrantLock lock = new ReentrantLock();
    private @Nullable Throwable writeFailure;

    private Client(HttpCall call) {
      this.call = call;
    }

    /** Blocks until an event is written, or the server's idle timeout has closed the connection. */
    void send(String event, JsonFields data) {
      write("event: " + event + "\ndata: " + data.json() + "\n\n");
    }

    /** Ends the stream without a last event. */
    void end() {
      ended.countDown();
    }

    /**
     * Ends the stream with the event {@code end}, or with {@code error} if there is a failure. A
     * client can thus tell a complete stream from a broken connection.
     */
    void endWith(@Nullable Throwable failure) {
      lock.lock();
      try {
        if (failure == null) {
          send("end", JsonFields.event("end"));
        } else {
          send("error", JsonFields.event("error").put("error", Causes.describe(failure)));
        }
        end();
      } finally {
        lock.unlock();
      }
    }

    private void write(String text) {
      lock.lock();
      try {
        if (ended.getCount() == 0) {
          return;
        }
        if (!call.response().isCommitted()) {
          call.setEventStreamHeaders();
        }
        var written = new Callback.Completable();
        call.response().write(false, ByteBuffer.wrap(text.getBytes(UTF_8)), written);
        written.join();
      } catch (CompletionException e) {
        writeFailure = e;
        end();
      } finally {
        lock.unlock();
      }
    }

    /** Returns true as soon as the stream has ended, or false after a timeout. */
    private boolean awaitEnd(int timeoutS) {
      try {
        return ended.await(timeoutS, TimeUnit.SECONDS);
      } catch (InterruptedException e) {
        end();
        return true;
      }
    }

    /** Completes the response, after a write that is in progress. */
    private void finish() {
      lock.lock();
      try {
        if (writeFailure == null) {
          call.callback().succeeded();
        } else {
          call.callback().failed(writeFailure);
        }
      } finally {
        lock.unlock();
      }
    }
  }
}
