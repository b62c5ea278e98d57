package io.kaiku.durable.actor;

import io.kaiku.gossipsub.actor.GossipsubSettings;
import io.kaiku.gossipsub.actor.PublishWindow;
import java.lang.ref.WeakReference;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;

/**
 * The window of each topic. Each has its own, so that keepers that are full or unreachable block no
 * other topic. A window lasts while any publisher refers to it, even one that has ended, because
 * that still passes events to its successor. Thread-safe.
 */
final class PublishWindows {
  private final Map<String, WeakReference<PublishWindow>> windows = new HashMap<>();

  synchronized PublishWindow of(String topic, GossipsubSettings limits) {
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
