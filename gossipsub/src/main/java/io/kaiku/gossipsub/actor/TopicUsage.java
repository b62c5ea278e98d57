package io.kaiku.gossipsub.actor;

import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Shows the topics that the router uses to the component that connects the peer to their
 * subscribers. It outlives the router. Thread-safe.
 */
public final class TopicUsage {
  private final Supplier<@Nullable GossipsubActorAdapter> router;
  private volatile Runnable observer = () -> {};
  private volatile Set<String> expected = Set.of();

  TopicUsage(Supplier<@Nullable GossipsubActorAdapter> router) {
    this.router = router;
  }

  /** Returns the topics that are joined or have recently been published to. */
  public List<TopicState> topics() {
    GossipsubActorAdapter current = router.get();
    return current == null
        ? List.of()
        : current.usedTopics().stream()
            .filter(state -> !state.topic().equals(PubSub.OVERLAY_TOPIC))
            .toList();
  }

  /** Sets the observer of changes of {@link #topics}. It runs in the router, and must not block. */
  public void observe(Runnable onChange) {
    observer = onChange;
  }

  /** Sets the topics whose first subscriber is about to connect. Their publishes wait for it. */
  public void expectSubscribers(Set<String> topics) {
    expected = topics;
  }

  boolean expectsSubscriber(String topic) {
    return expected.contains(topic);
  }

  void onChanged() {
    observer.run();
  }
}
