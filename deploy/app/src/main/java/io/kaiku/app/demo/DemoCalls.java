package io.kaiku.app.demo;

import io.kaiku.streams.CallException;
import io.kaiku.streams.bus.EventBus;
import io.kaiku.streams.codec.Codec;
import io.kaiku.streams.rpc.RequestTopic;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/** Makes a peer of the demo serve and send requests, so that the console has calls and errors. */
final class DemoCalls {
  private static final int ARTICLES = 10;

  private DemoCalls() {}

  /** Asks once a second for the stock of the next article, of which one is unknown. */
  static void start(EventBus bus) {
    RequestTopic<String, String> stock = bus.requests("stock", Codec.utf8(), Codec.utf8());
    var unusedResponder = stock.respond(request -> stockOf(request.value()));
    var asked = new AtomicInteger();
    Runnable ask =
        () -> {
          String article = Integer.toString(asked.incrementAndGet() % ARTICLES);
          var unused = stock.request(article).exceptionally(shownInConsole -> "");
        };
    var unusedTimer =
        Executors.newSingleThreadScheduledExecutor(Thread.ofVirtual().factory())
            .scheduleWithFixedDelay(ask, 1, 1, TimeUnit.SECONDS);
  }

  private static String stockOf(String article) {
    if (article.equals("0")) {
      throw new CallException(CallException.Code.NOT_FOUND, "there is no such article");
    }
    return article;
  }
}
