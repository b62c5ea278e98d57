package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.GossipsubCommand.Publish;
import io.kaiku.gossipsub.core.GossipsubEvent;
import io.kaiku.gossipsub.core.PublishResult;
import io.kaiku.gossipsub.core.rpc.DeviceEvents;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/**
 * Takes the place of the router in a peer that publishes through an uplink: it hands out the queued
 * publishes, and takes their results. It outlives the actor that uses it, and only that actor may
 * call its public methods.
 */
public final class Outlet {
  private final PubSub pubSub;
  private final Map<Long, GossipMessage> taken = new HashMap<>();
  private volatile Runnable wake = () -> {};
  private volatile List<PeerId> servers = List.of();
  private volatile String problem = "the uplink is starting";

  /** A signed message in its wire encoding, and the token (request id) of its publish. */
  public record Outgoing(long token, Bytes message, boolean hasAttributes) {}

  Outlet(PubSub pubSub) {
    this.pubSub = pubSub;
  }

  /**
   * Connects a new incarnation of the actor, and returns all publishes that have no result.
   *
   * @param onPublish called on any thread when {@link #poll} should be called
   */
  public List<Outgoing> attach(Runnable onPublish) {
    wake = onPublish;
    taken.clear();
    refresh();
    return take(pubSub.publishQueue.pollAll());
  }

  /** Returns the new publishes. Those that their topic does not allow fail here. */
  public List<Outgoing> poll() {
    refresh();
    Publish publish = pubSub.publishQueue.poll();
    return publish == null ? List.of() : take(List.of(publish));
  }

  /**
   * Completes a publish that these uplink servers have confirmed, or none if its topic has no
   * subscriber.
   */
  public void complete(long token, List<PeerId> confirmedBy) {
    GossipMessage message = Objects.requireNonNull(taken.remove(token));
    Bytes id =
        Objects.requireNonNullElse(
            pubSub.publishConfig(message.topic()).idOf(message), Bytes.EMPTY);
    pubSub.counters().of(message.topic()).published.increment();
    pubSub.completePublish(
        new GossipsubEvent.Published(
            token, new PublishResult(message.topic(), id, confirmedBy, List.of(), List.of())));
  }

  /** Fails a publish that must not be repeated as it is. */
  public void reject(long token, String reason) {
    taken.remove(token);
    pubSub.publishQueue.fail(token, topic -> new PublishException.Rejected(topic, reason));
  }

  /** Fails a publish whose outcome is unknown. */
  public void giveUp(long token, String reason) {
    taken.remove(token);
    pubSub.publishQueue.fail(token, topic -> new PublishException.Unconfirmed(reason));
  }

  /**
   * Sets the uplink servers that have accepted the uplink. They count as the peers of every topic.
   *
   * @param status describes the state of all uplink servers, for error messages
   */
  public void setServers(List<PeerId> accepted, String status) {
    servers = List.copyOf(accepted);
    problem = status;
    pubSub.watchers.watchedTopics().forEach(topic -> pubSub.watchers.update(stateOf(topic)));
  }

  /** Returns whether the peer has begun to stop. */
  public boolean isDraining() {
    return pubSub.draining;
  }

  TopicState stateOf(String topic) {
    return new TopicState(topic, false, servers, List.of(), List.of());
  }

  String describe(int wanted) {
    return servers.size()
        + " uplink servers have accepted the uplink, of "
        + wanted
        + " wanted ("
        + problem
        + ")";
  }

  void wake() {
    wake.run();
  }

  private void refresh() {
    pubSub.clearWakeFlag();
    pubSub.topics.pollChanged().forEach(topic -> pubSub.watchers.update(stateOf(topic)));
  }

  private List<Outgoing> take(List<Publish> publishes) {
    List<Outgoing> outgoing = new ArrayList<>();
    for (Publish publish : publishes) {
      long token = publish.firstToken();
      for (GossipMessage message : publish.messages()) {
        String refusal =
            Rebroadcaster.refusalOf(
                pubSub.authorizer(), pubSub.publishConfig(message.topic()), pubSub.self, message);
        if (refusal == null) {
          taken.put(token, message);
          outgoing.add(new Outgoing(token, message.encoded(), DeviceEvents.hasAttributes(message)));
        } else {
          reject(token, refusal);
        }
        token++;
      }
    }
    return outgoing;
  }
}
