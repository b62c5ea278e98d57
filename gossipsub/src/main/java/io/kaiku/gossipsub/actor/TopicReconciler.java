package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.actor.TopicTable.Desired;
import io.kaiku.gossipsub.core.GossipsubCommand;
import io.kaiku.gossipsub.core.TopicConfig;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.node.protocol.Incarnation;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;

/**
 * Applies the desired state in the {@link TopicTable} to one router instance. Configuration is
 * applied at once. Joins and leaves are batched, so that each remote peer receives few RPCs. Used
 * only in the router's actor.
 */
final class TopicReconciler {
  private static final long BATCH_INTERVAL_MS = 100;

  private final TopicTable table;
  private final TopicConfig defaults;
  private final Incarnation<GossipsubCommand, Rpc> router;
  private final Listener listener;
  private final Map<String, Desired> applied = new HashMap<>();

  /** The topics that the next batch joins or leaves. */
  private final Set<String> pending = new LinkedHashSet<>();

  private long lastBatchMs;
  private boolean batchScheduled;
  private boolean leftAll;

  /**
   * Receives the changes that are applied to the router, so that the components outside of the
   * router can apply them too.
   */
  interface Listener {
    /** Called before the router is given the configuration of a topic. */
    void configure(String topic, TopicConfig config, boolean joined);

    /** Called when the router's state of a topic may have changed. */
    void refreshState(String topic);
  }

  TopicReconciler(
      TopicTable table,
      TopicConfig defaults,
      Incarnation<GossipsubCommand, Rpc> router,
      Listener listener) {
    this.table = table;
    this.defaults = defaults;
    this.router = router;
    this.listener = listener;
    this.lastBatchMs = nowMs() - BATCH_INTERVAL_MS;
  }

  /** Applies the desired state of every topic to a new router. */
  void reconcileAll() {
    table.pollChanged();
    reconcile(table.names());
  }

  /** Returns the topics that are configured or joined in the router. */
  Set<String> topics() {
    return applied.keySet();
  }

  boolean hasLeftAll() {
    return leftAll;
  }

  /** Leaves all topics and ignores later joins. Configuration is still applied, for publishing. */
  void leaveAll() {
    leftAll = true;
    pending.clear();
    router.driver().command(new GossipsubCommand.UnsubscribeAll());
    applied.replaceAll((topic, state) -> new Desired(state.config(), false));
  }

  /** Applies the desired state of these topics. */
  void reconcile(List<String> topics) {
    topics.forEach(this::reconcile);
    if (pending.isEmpty() || batchScheduled) {
      return;
    }
    long delayMs = lastBatchMs + BATCH_INTERVAL_MS - nowMs();
    if (delayMs <= 0) {
      joinAndLeave();
    } else {
      batchScheduled = true;
      router.host().stepLater(delayMs, this::joinAndLeave);
    }
  }

  /** Applies the next batch at once if a topic is waiting for it. */
  void applyNow(String topic) {
    if (pending.contains(topic)) {
      joinAndLeave();
    }
  }

  /**
   * Applies the desired configuration of a topic. A topic that is about to be left keeps its
   * current configuration.
   */
  private void reconcile(String topic) {
    Desired desired = desired(topic);
    boolean joined = applied.getOrDefault(topic, Desired.NONE).joined();
    if (joined == desired.joined()) {
      pending.remove(topic);
    } else {
      pending.add(topic);
    }
    if (!joined || desired.joined()) {
      apply(topic, new Desired(desired.config(), joined));
    }
    listener.refreshState(topic);
  }

  private void apply(String topic, Desired state) {
    TopicConfig config = Objects.requireNonNullElse(state.config(), defaults);
    listener.configure(topic, config, state.joined());
    boolean unused = state.equals(Desired.NONE);
    Desired previous = unused ? applied.remove(topic) : applied.put(topic, state);
    if (!Objects.equals(state.config(), previous == null ? null : previous.config())) {
      router
          .driver()
          .command(
              unused
                  ? new GossipsubCommand.Release(topic)
                  : new GossipsubCommand.Configure(topic, config));
    }
  }

  private void joinAndLeave() {
    batchScheduled = false;
    lastBatchMs = nowMs();
    // Read the desired state of each topic only once, because the application may change the table
    // at any moment.
    Map<String, Desired> batch = new LinkedHashMap<>();
    pending.forEach(topic -> batch.put(topic, desired(topic)));
    pending.clear();
    List<String> joins = new ArrayList<>();
    List<String> leaves = new ArrayList<>();
    batch.forEach((topic, state) -> (state.joined() ? joins : leaves).add(topic));
    router.driver().command(new GossipsubCommand.Unsubscribe(leaves));
    batch.forEach(this::apply);
    router.driver().command(new GossipsubCommand.Subscribe(joins));
    batch.keySet().forEach(listener::refreshState);
  }

  private Desired desired(String topic) {
    Desired desired = table.desired(topic);
    return leftAll ? new Desired(desired.config(), false) : desired;
  }

  private long nowMs() {
    return router.host().context().tools().clock().nowMs();
  }
}
