package io.kaiku.durable.actor;

import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.actor.PublishWindow;
import java.lang.ref.WeakReference;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * The publish windows, one per topic, so that full or unreachable keepers block no other topic. A
 * window lasts while any publisher refers to it, because even a publisher that has ended still
 * passes events to its successor. Thread-safe.
 */
public final class PublishWindows {
  private final Map<String, WeakReference<PublishWindow>> windows = new HashMap<>();

  public synchronized PublishWindow of(String topic, GossipsubSettings limits) {
    WeakReference<PublishWindow> known = windows.get(topic);
    PublishWindow window = known == null ? null : known.get();
    if (window == null) {
      window =
          limits.adaptiveWindow()
              ? PublishWindow.adaptive(
                  limits.maxWaiting(), limits.maxWaitingBytes(), DurableModule.CALLBACKS)
              : new PublishWindow(
                  limits.maxWaiting(), limits.maxWaitingBytes(), DurableModule.CALLBACKS);
      windows.values().removeIf(reference -> reference.refersTo(null));
      windows.put(topic, new WeakReference<>(window));
    }
    return window;
  }

  synchronized CompletableFuture<Void> whenIdle() {
    return CompletableFuture.allOf(
        windows.values().stream()
            .map(WeakReference::get)
            .filter(Objects::nonNull)
            .map(window -> window.whenIdle().toCompletableFuture())
            .toArray(CompletableFuture[]::new));
  }
}
