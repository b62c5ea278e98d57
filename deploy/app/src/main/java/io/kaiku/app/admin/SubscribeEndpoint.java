package io.kaiku.app.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kaiku.app.cli.JsonFields;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.topic.Subscription;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import org.eclipse.jetty.http.HttpHeader;
import org.eclipse.jetty.util.Callback;

/**
 * Subscribes to a topic for as long as a client is connected, and streams the events and gaps to it
 * as server-sent events. The subscription's virtual thread waits for each write, so the events of a
 * slow client stay in the subscription's bounded buffer.
 */
final class SubscribeEndpoint {
  private static final int MAX_CLIENTS = 32;
  private static final int KEEP_ALIVE_S = 10;

  /** An SSE comment. Writing it detects a client that has disconnected. */
  private static final String COMMENT = ":\n\n";

  private final EventBus bus;
  private final Semaphore permits = new Semaphore(MAX_CLIENTS);

  SubscribeEndpoint(EventBus bus) {
    this.bus = bus;
  }

  /** Serves one client, or responds with 503 if there are too many. */
  void serve(HttpCall call) {
    var subjects = call.query("subject");
    if (call.request().getMethod().equals("HEAD")) {
      // Its writes would be discarded, so the client's departure would go unnoticed.
      call.text(200, "text/event-stream", "");
    } else if (permits.tryAcquire()) {
      Thread.ofVirtual().name("kaiku-admin-subscriber").start(() -> stream(call, subjects));
    } else {
      call.reject(
          503, MAX_CLIENTS + " clients are already subscribed; close one, or use kaiku sub");
    }
  }

  private void stream(HttpCall call, List<String> subjects) {
    var client = new Client(call);
    try (var subscription = subscribe(call.variable(), subjects, client)) {
      var unused =
          subscription.ended().whenComplete((done, failure) -> client.ended.complete(true));
      do {
        client.write(COMMENT);
      } while (!client.awaitEnd());
      client.finish();
    } catch (KaikuException rejected) {
      call.fail(rejected);
    } finally {
      permits.release();
    }
  }

  private Subscription subscribe(String topic, List<String> subjects, Client client) {
    var consumer = bus.topic(topic, Codec.bytes()).consumer();
    for (var pattern : subjects) {
      consumer = consumer.subject(pattern);
    }
    return consumer
        .onMissed(count -> client.send("missed", EventFormat.missed(topic, count)))
        .start(message -> client.send("message", EventFormat.message(message)));
  }

  /** The response to one client, which allows one write at a time. */
  private static final class Client {
    /** Completes when the subscription has ended or a write has failed. */
    final CompletableFuture<Boolean> ended = new CompletableFuture<>();

    private final HttpCall call;
    private final ReentrantLock lock = new ReentrantLock();
    private boolean finished;

    Client(HttpCall call) {
      this.call = call;
    }

    void send(String event, JsonFields data) {
      write("event: " + event + "\ndata: " + data.json() + "\n\n");
    }

    /** Blocks until the text is written, or the server's idle timeout has closed the connection. */
    void write(String text) {
      lock.lock();
      try {
        if (finished) {
          return;
        }
        if (!call.response().isCommitted()) {
          call.response().getHeaders().put(HttpHeader.CONTENT_TYPE, "text/event-stream");
        }
        var written = new Callback.Completable();
        call.response().write(false, ByteBuffer.wrap(text.getBytes(UTF_8)), written);
        written.join();
      } catch (CompletionException e) {
        finished = true;
        call.callback().failed(e);
        ended.complete(true);
      } finally {
        lock.unlock();
      }
    }

    /** Returns true as soon as the stream has ended, or false when a keep-alive is due. */
    boolean awaitEnd() {
      return ended.copy().completeOnTimeout(false, KEEP_ALIVE_S, TimeUnit.SECONDS).join();
    }

    /** Completes the response, unless it has failed. */
    void finish() {
      lock.lock();
      try {
        if (!finished) {
          finished = true;
          call.callback().succeeded();
        }
      } finally {
        lock.unlock();
      }
    }
  }
}
