package io.kaiku.app.admin;

import com.fasterxml.jackson.databind.json.JsonMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.kaiku.app.peer.EventFormat;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.streams.Peer;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.spi.ServiceMap;
import io.kaiku.streams.internal.spi.SiteMap;
import io.kaiku.streams.overlay.Overlay;
import io.kaiku.streams.overlay.OverlayDetails;
import io.kaiku.streams.overlay.OverlayMonitor;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Caches the latest overlay snapshot as JSON. It subscribes to the {@link OverlayMonitor} on the
 * first request and unsubscribes after 30 seconds without one.
 */
final class OverlayCache {
  private static final long IDLE_TIMEOUT_NANOS = TimeUnit.SECONDS.toNanos(30);

  /** How long all members need to send their first report. */
  private static final long WARM_UP_MS = 2_500;

  private static final int MAX_NAMES = 5_000;

  private static final JsonMapper JSON = new JsonMapper();

  private final Peer peer;

  /** The names that members have reported, by their IDs, the least recently seen first. */
  private final SequencedMap<String, String> names = new LinkedHashMap<>();

  private List<Registration> subscriptions = List.of();
  private volatile SiteMap sites = SiteMap.EMPTY;
  private volatile ServiceMap services = ServiceMap.EMPTY;
  private long lastRequestNanos;
  private boolean demo;
  private String snapshot = "";
  private boolean warmedUp;
  private CompletableFuture<Void> whenComplete = new CompletableFuture<>();

  OverlayCache(Peer peer) {
    this.peer = peer;
  }

  /** Marks the snapshots as those of a demo, so that the web console offers fault injection. */
  synchronized void markAsDemo() {
    demo = true;
  }

  /** Returns the latest snapshot, or an empty string if there is none yet. */
  synchronized String get() {
    lastRequestNanos = System.nanoTime();
    if (subscriptions.isEmpty()) {
      whenComplete = new CompletableFuture<>();
      warmedUp = false;
      sites = SiteMap.EMPTY;
      services = ServiceMap.EMPTY;
      subscriptions =
          List.of(
              peer.overlay().watchWithDetails(this::onSnapshot),
              SiteMap.watch(peer, latest -> sites = latest),
              ServiceMap.watch(peer, this::serviceOf, latest -> services = latest));
      CompletableFuture.delayedExecutor(WARM_UP_MS, TimeUnit.MILLISECONDS)
          .execute(this::onWarmedUp);
    }
    return snapshot;
  }

  /**
   * Completes with the latest snapshot once the members have had time to send their first reports.
   */
  synchronized CompletionStage<String> whenComplete() {
    var unused = get();
    return whenComplete.thenApply(ignored -> get());
  }

  /** Returns the name that a peer has last reported to this node, or an empty string. */
  synchronized String nameOf(PeerId member) {
    return names.getOrDefault(member.toString(), "");
  }

  private synchronized void onWarmedUp() {
    warmedUp = true;
    if (!snapshot.isEmpty()) {
      whenComplete.complete(null);
    }
  }

  private synchronized void onSnapshot(Overlay overlay, OverlayDetails details) {
    if (!subscriptions.isEmpty() && System.nanoTime() - lastRequestNanos > IDLE_TIMEOUT_NANOS) {
      subscriptions.forEach(Registration::close);
      subscriptions = List.of();
      snapshot = "";
      return;
    }
    overlay.peers().stream()
        .filter(member -> member.reports())
        .forEach(member -> names.putLast(member.id(), member.name()));
    while (names.size() > MAX_NAMES) {
      names.pollFirstEntry();
    }
    var document = JSON.createObjectNode();
    if (demo) {
      document.put("demo", true);
    }
    document.setAll(JSON.<ObjectNode>valueToTree(overlay));
    addDetails(document, overlay, details);
    document.setAll(JSON.<ObjectNode>valueToTree(sites));
    document.setAll(JSON.<ObjectNode>valueToTree(services));
    snapshot = document.toString();
    if (warmedUp) {
      whenComplete.complete(null);
    }
  }

  /** Adds the details to the JSON of an overlay, whose arrays have the order of its lists. */
  private void addDetails(ObjectNode document, Overlay overlay, OverlayDetails details) {
    for (int i = 0; i < overlay.peers().size(); i++) {
      var member = overlay.peers().get(i);
      var fields = element(document, "peers", i);
      fields.put("service", serviceOf(member.id()));
      fields.put("reportedMs", details.reportTimes().get(member.id()));
      for (int j = 0; j < member.topics().size(); j++) {
        var topic = member.topics().get(j);
        addRepairs(
            element(fields, "topics", j).put("delayMs", details.delayMs(member, topic)),
            details.repairs(member, topic));
      }
    }
    for (int i = 0; i < overlay.topics().size(); i++) {
      addRepairs(element(document, "topics", i), details.repairs(overlay.topics().get(i)));
    }
    for (int i = 0; i < overlay.events().size(); i++) {
      element(document, "events", i)
          .putPOJO("metadata", details.metadata(overlay.events().get(i)).orElse(null));
    }
  }

  /** The name comes from this node's own verification, and not from the member's report. */
  private @Nullable String serviceOf(String id) {
    try {
      return EventFormat.emptyToNull(peer.service(PeerId.parse(id)));
    } catch (MalformedException e) {
      return null;
    }
  }

  private static void addRepairs(ObjectNode topic, OverlayDetails.Repairs repairs) {
    topic
        .put("gaps", repairs.gaps())
        .put("repaired", repairs.repaired())
        .put("unrecovered", repairs.unrecovered());
  }

  private static ObjectNode element(ObjectNode parent, String array, int index) {
    return (ObjectNode) parent.path(array).path(index);
  }
}
