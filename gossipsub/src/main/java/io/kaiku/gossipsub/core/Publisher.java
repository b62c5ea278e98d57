package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubCommand.Company;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.NeighbourTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.Extension;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/** Publishes our own messages, and keeps those that nobody is there for until somebody comes. */
final class Publisher {
  /** How long a message of ours that nobody was there for is kept for the first who comes. */
  private static final long UNHEARD_TTL_MS = 10_000;

  /** How long the first publish to a topic waits for its first peer if others are connected. */
  private static final long FIRST_PEER_MS = 1_000;

  private final RouterContext context;
  private final MessageForwarder routes;

  /** Topics with messages that nobody has heard. */
  private final Set<LocalTopic> waiting = new LinkedHashSet<>();

  private Company company = Company.NOBODY;
  private long unheardBytes;

  /** A message of ours on its way to a first peer. */
  static final class Unheard {
    private final long token;
    private final MessageCache.Entry entry;
    private final long sinceMs;
    private boolean answered;

    Unheard(long token, MessageCache.Entry entry, long sinceMs) {
      this.token = token;
      this.entry = entry;
      this.sinceMs = sinceMs;
    }
  }

  Publisher(RouterContext context, MessageForwarder routes) {
    this.context = context;
    this.routes = routes;
  }

  void publish(GossipsubCommand.Publish command, long nowMs) {
    GossipMessage message = command.message();
    String name = message.topic();
    LocalTopic topic = context.topics.use(name, nowMs);
    if (topic.createdMs == nowMs) {
      context.topics.markChanged(topic);
    }
    int maxBytes = topic.config.maxDataBytes();
    if (message.data().size() > maxBytes) {
      refuse(
          command,
          "the payload has "
              + message.data().size()
              + " bytes, the topic carries "
              + maxBytes
              + ": split it or raise max-data-bytes");
      return;
    }
    if (!topic.config.access().mayPublish(context.self.bytes())) {
      refuse(
          command,
          "this peer is not among the publishers of the topic: add "
              + context.self
              + " at all peers");
      return;
    }
    if (!topic.config.policy().allows(message)) {
      refuse(command, "the rules of the topic have changed meanwhile: publish it again");
      return;
    }
    Bytes id = topic.config.idOf(message);
    if (id == null) {
      refuse(command, "the topic's id function gives this message no id: mend the function");
      return;
    }
    if (!topic.seen.add(id, nowMs) && !command.again()) {
      refuse(
          command,
          "a message with the same id was published or received before: make payloads differ, or"
              + " sign them");
      return;
    }
    var entry = new MessageCache.Entry(id, message, context.self, Extension.Served.EMPTY, nowMs);
    context.cache.put(entry);
    if (!command.again()) {
      context.out.emit(new GossipsubEvent.Delivered(id, message, context.self));
    }
    offer(topic, new Unheard(command.token(), entry, nowMs));
  }

  void resend(GossipsubCommand.Resend command, long nowMs) {
    LocalTopic topic = context.topics.use(command.message().topic(), nowMs);
    context.topics.markChanged(topic);
    MessageCache.Entry entry = context.cache.get(topic.name, command.id());
    if (entry == null) { // send queues hold a message for longer than the cache does
      entry =
          new MessageCache.Entry(
              command.id(), command.message(), context.self, Extension.Served.EMPTY, nowMs);
      context.cache.put(entry);
    }
    offer(topic, new Unheard(command.token(), entry, nowMs));
  }

  /** Says for whom publishes that nobody hears wait. */
  void expect(Company now, long nowMs) {
    company = now;
    waiting.forEach(topic -> answerInVain(topic, nowMs));
  }

  /** Gives what nobody has heard to the peers of the topic, if there are some now. */
  void changed(LocalTopic topic) {
    List<Neighbour> targets = topic.unheard.isEmpty() ? List.of() : routes.firstHop(topic);
    while (!targets.isEmpty() && !topic.unheard.isEmpty()) {
      send(topic, forgetFirst(topic), targets);
    }
  }

  /** Gives up what nobody came for in time. */
  void heartbeat(long nowMs) {
    for (LocalTopic topic : List.copyOf(waiting)) {
      changed(topic);
      while (!topic.unheard.isEmpty() && nowMs - topic.unheard.element().sinceMs > UNHEARD_TTL_MS) {
        answer(topic, forgetFirst(topic), List.of());
        context.out.emit(new GossipsubEvent.Unclaimed(topic.name));
      }
      answerInVain(topic, nowMs);
    }
  }

  /** Answers those that wait for nobody any more; they are still kept. */
  private void answerInVain(LocalTopic topic, long nowMs) {
    boolean expected =
        switch (company) {
          case NOBODY -> false;
          case SOMEBODY -> nowMs - topic.createdMs < FIRST_PEER_MS;
          case NETWORK -> true;
        };
    if (!expected) {
      topic.unheard.forEach(one -> answer(topic, one, List.of()));
    }
  }

  private void offer(LocalTopic topic, Unheard message) {
    List<Neighbour> targets = topic.unheard.isEmpty() ? routes.firstHop(topic) : List.of();
    if (!targets.isEmpty()) {
      send(topic, message, targets);
      return;
    }
    topic.unheard.add(message);
    waiting.add(topic);
    unheardBytes += message.entry.message.encodedSize();
    answerInVain(topic, message.sinceMs);
    while (unheardBytes > context.config.limits().maxPendingBytes()) {
      evictOldest(waiting.iterator().next());
    }
  }

  /** Drops a pending message before its time; a publish that is still waiting for a peer fails. */
  private void evictOldest(LocalTopic topic) {
    Unheard oldest = forgetFirst(topic);
    context.out.emit(
        oldest.answered
            ? new GossipsubEvent.Unclaimed(topic.name)
            : new GossipsubEvent.PublishRejected(
                oldest.token,
                topic.name,
                "the buffer for messages that wait for a first subscriber is full: wait until the"
                    + " topic is ready, or raise kaiku.gossipsub.limits.max-pending-bytes"));
  }

  private Unheard forgetFirst(LocalTopic topic) {
    Unheard first = topic.unheard.remove();
    unheardBytes -= first.entry.message.encodedSize();
    if (topic.unheard.isEmpty()) {
      waiting.remove(topic);
    }
    return first;
  }

  private void send(LocalTopic topic, Unheard message, List<Neighbour> targets) {
    routes.publish(topic, message.entry, targets);
    answer(topic, message, NeighbourTable.ids(targets));
  }

  private void answer(LocalTopic topic, Unheard message, List<PeerId> peers) {
    if (!message.answered) {
      message.answered = true;
      context.out.emit(
          new GossipsubEvent.Published(message.token, message.entry.id, topic.name, peers));
    }
  }

  private void refuse(GossipsubCommand.Publish command, String remedy) {
    context.out.emit(
        new GossipsubEvent.PublishRejected(command.token(), command.message().topic(), remedy));
  }
}
