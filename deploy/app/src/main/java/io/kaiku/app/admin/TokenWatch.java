package io.kaiku.app.admin;

import java.time.Duration;
import java.util.function.BooleanSupplier;
import org.eclipse.jetty.server.Request;
import org.eclipse.jetty.util.thread.Scheduler;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Closes a long response, such as a stream of events, whose token is no longer valid. That takes
 * two failed checks in a row, because a file that is rewritten is empty for a moment. Thread-safe.
 */
final class TokenWatch {
  private static final Duration INTERVAL = Duration.ofSeconds(1);

  private final Request request;
  private final BooleanSupplier isValid;
  private Scheduler.@Nullable Task nextCheck;
  private boolean isComplete;

  private TokenWatch(Request request, BooleanSupplier isValid) {
    this.request = request;
    this.isValid = isValid;
  }

  /** Repeats a check, which may block, until the response is complete. */
  static void start(Request request, BooleanSupplier isValid) {
    var watch = new TokenWatch(request, isValid);
    Request.addCompletionListener(request, failure -> watch.stop());
    watch.schedule(true);
  }

  private synchronized void schedule(boolean wasValid) {
    if (!isComplete) {
      nextCheck =
          request
              .getComponents()
              .getScheduler()
              .schedule(() -> Thread.ofVirtual().start(() -> check(wasValid)), INTERVAL);
    }
  }

  private void check(boolean wasValid) {
    boolean isValidNow = isValid.getAsBoolean();
    if (isValidNow || wasValid) {
      schedule(isValidNow);
    } else if (stop()) {
      LoggerFactory.getLogger(TokenWatch.class)
          .info("closing {}, because its token is no longer valid", request.getHttpURI().getPath());
      request.getConnectionMetaData().getConnection().getEndPoint().close();
    }
  }

  /** Ends the checks, and returns whether they were still running. */
  private synchronized boolean stop() {
    boolean wasRunning = !isComplete;
    isComplete = true;
    if (nextCheck != null) {
      nextCheck.cancel();
    }
    return wasRunning;
  }
}
