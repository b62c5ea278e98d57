package io.kaiku.overlay.core;

import io.kaiku.swarm.peers.PeerLabels;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The position, key, subject and headers of a traced event, as part of a {@link MemberStatus}. The
 * API's {@code OverlayDetails.Metadata} documents the components.
 */
public record EventMetadata(
    String epoch, long sequence, String key, String subject, Map<String, String> headers) {
  private static final int MAX_HEADERS = 8;
  private static final int MAX_TEXT = 128;

  /**
   * The headers whose values are reported. Others may hold credentials, and reports reach the
   * viewers of every web console, and support bundles.
   */
  private static final List<String> TRACE_CONTEXT = List.of("traceparent", "tracestate");

  /** Returns a truncated copy without control characters and without secret header values. */
  public EventMetadata sanitised() {
    Map<String, String> kept = new LinkedHashMap<>();
    headers.forEach(
        (name, value) -> {
          if (kept.size() < MAX_HEADERS) {
            kept.put(PeerLabels.clean(name), TRACE_CONTEXT.contains(name) ? text(value) : "");
          }
        });
    return new EventMetadata(
        PeerLabels.clean(epoch),
        MemberStatus.number(sequence),
        text(key),
        text(subject),
        Collections.unmodifiableMap(kept));
  }

  private static String text(String value) {
    return PeerLabels.clean(value, MAX_TEXT);
  }
}
