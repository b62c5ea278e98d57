package io.kaiku.streams.internal.peer;

import com.typesafe.config.ConfigUtil;
import io.kaiku.durable.actor.DurableModule;
import io.kaiku.gossipsub.actor.PubSub;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.PeerHandle;
import io.kaiku.streams.KaikuException;
import io.kaiku.streams.Registration;
import io.kaiku.streams.internal.flow.ApiFutures;
import io.kaiku.streams.topic.TopicManager;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Makes a keeper forward the live events of one topic, for publishers and subscribers that cannot
 * dial each other. The keeper joins the topic only while a neighbour subscribes to it, so a topic
 * without subscribers causes no gossip. Thread-safe.
 *
 * <p>Forwarding needs a setting, because a keeper cannot know whether other peers restrict the
 * topic, and because publishers count it as a subscriber.
 */
final class LiveForwarder {
  private static final Logger LOG = LoggerFactory.getLogger(LiveForwarder.class);

  /** The time that a new neighbour has for reporting its addresses. */
  private static final long IDENTIFY_MS = 3_000;

  private final String topic;
  private final PeerHandle self;
  private final DurableModule module;
  private final PubSub pubSub;
  private final TopicManager topics;
  private final AtomicBoolean warned = new AtomicBoolean();
  private @Nullable Registration joined;
  private @Nullable Registration watch;
  private boolean isCheckPending;
  private boolean isClosed;

  LiveForwarder(
      String topic, PeerHandle self, DurableModule module, PubSub pubSub, TopicManager topics) {
    this.topic = topic;
    this.self = self;
    this.module = module;
    this.pubSub = pubSub;
    this.topics = topics;
  }

  synchronized void start() {
    watch = pubSub.watch(topic, state -> update())::close;
  }

  /** Leaves a topic that has been deleted. */
  synchronized void close() {
    isClosed = true;
    Stream.of(watch, joined).filter(Objects::nonNull).forEach(Registration::close);
  }

  /** Joins or leaves the topic. */
  synchronized void update() {
    if (isClosed) {
      return;
    }
    if (!module.forwardsLive(topic)) {
      scheduleCheck();
      return;
    }
    boolean isNeeded = module.lists().mayForward(topic, self.id()) && !subscribers().isEmpty();
    if (!isNeeded) {
      scheduleCheck();
    }
    if (isNeeded && joined == null) {
      join();
    } else if (!isNeeded && joined != null) {
      joined.close();
      joined = null;
    }
  }

  /** Other keepers do not count, or they would keep each other in the topic. */
  private List<PeerId> subscribers() {
    return pubSub.state(topic).peers().stream()
        .filter(peer -> !module.isKeeper(topic, peer))
        .toList();
  }

  private void scheduleCheck() {
    if (!isCheckPending && !warned.get() && !subscribers().isEmpty()) {
      isCheckPending = true;
      var unused =
          self.tools()
              .alarms()
              .in(IDENTIFY_MS, () -> ApiFutures.runCallback(this::checkSubscribers));
    }
  }

  /** Warns if subscribers may depend on forwarding that does not happen. */
  private synchronized void checkSubscribers() {
    isCheckPending = false;
    if (isClosed || pubSub.state(topic).joined()) {
      return;
    }
    if (module.forwardsLive(topic)) {
      if (!module.lists().mayForward(topic, self.id()) && !warned.getAndSet(true)) {
        LOG.warn(
            "forward-live has no effect on the restricted topic {}, because this keeper is not"
                + " among its subscribers; add {} to {} at all its peers, and list its publishers"
                + " there if it restricts them",
            topic,
            self.id(),
            ConfigUtil.joinPath("kaiku", "streams", "topics", topic, "subscribers"));
      }
      return;
    }
    List<PeerId> subscribers = subscribers();
    var unused =
        self.peerstore()
            .ask(
                (store, nowMs) ->
                    subscribers.stream()
                        .flatMap(peer -> store.info(peer, nowMs).stream())
                        .filter(info -> info.addresses().isEmpty())
                        .findAny())
            .thenAccept(found -> found.ifPresent(info -> warnOf(info.peer())));
  }

  private void warnOf(PeerId subscriber) {
    if (!warned.getAndSet(true)) {
      LOG.warn(
          "the subscriber {} of topic {} has no known address, so it can miss the live events of"
              + " publishers that it cannot dial; to forward them, give this keeper the topic's"
              + " access lists and set {} = on",
          subscriber,
          topic,
          ConfigUtil.joinPath("kaiku", "durable", "topics", topic, "forward-live"));
    }
  }

  private void join() {
    try {
      joined = topics.get(topic).join();
    } catch (KaikuException.TopicRefused e) {
      if (!warned.getAndSet(true)) {
        LOG.warn(
            "this keeper cannot forward the live events of topic {}: {}", topic, e.getMessage());
      }
    }
  }
}
