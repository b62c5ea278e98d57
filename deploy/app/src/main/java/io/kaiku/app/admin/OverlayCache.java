package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.streams.Registration;
import io.kaiku.streams.overlay.Overlay;
import io.kaiku.streams.overlay.OverlayMonitor;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** The newest picture of the overlay as JSON. It is watched only while somebody asks for it. */
final class OverlayCache {
  private static final long FORGOTTEN_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** Until all members have told of themselves. */
  private static final long WHOLE_MS = 2_500;

  private static final JsonMapper JSON = new JsonMapper();

  private final OverlayMonitor monitor;
  private @Nullable Registration watching;
  private long askedNanos;
  private boolean demo;
  private String picture = "";
  private boolean settled;
  private CompletableFuture<Void> whole = new CompletableFuture<>();

  OverlayCache(OverlayMonitor monitor) {
    this.monitor = monitor;
  }

  /** Has it say that people may break things. */
  synchronized void ofDemo() {
    demo = true;
  }

  /** What is known now; empty if that is nothing yet. */
  synchronized String get() {
    askedNanos = System.nanoTime();
    if (watching == null) {
      whole = new CompletableFuture<>();
      settled = false;
      watching = monitor.watchWithReportTimes(this::seen);
      CompletableFuture.delayedExecutor(WHOLE_MS, TimeUnit.MILLISECONDS).execute(this::settle);
    }
    return picture;
  }

  /** The same once members have had the time to tell of themselves. */
  synchronized CompletionStage<String> whole() {
    var unused = get();
    return whole.thenApply(then -> get());
  }

  private synchronized void settle() {
    settled = true;
    if (!picture.isEmpty()) {
      whole.complete(null);
    }
  }

  private synchronized void seen(Overlay overlay, Map<String, Long> reportTimes) {
    if (watching != null && System.nanoTime() - askedNanos > FORGOTTEN_NANOS) {
      watching.close();
      watching = null;
      picture = "";
      return;
    }
    var document = JSON.createObjectNode();
    if (demo) {
      document.put("demo", true);
    }
    document.setAll(JSON.<ObjectNode>valueToTree(overlay));
    for (var peer : document.path("peers")) {
      ((ObjectNode) peer).put("reportedMs", reportTimes.get(peer.path("id").asText()));
    }
    picture = document.toString();
    if (settled) {
      whole.complete(null);
    }
  }
}
