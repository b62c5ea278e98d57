package io.kaiku.gossipsub.core;

import io.kaiku.gossipsub.core.GossipsubEvent.Refusal;
import io.kaiku.gossipsub.core.LocalTopics.LocalTopic;
import io.kaiku.gossipsub.core.PeerScore.Conduct;
import io.kaiku.gossipsub.core.PeerTable.Neighbour;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.MessageAuthor;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Prune;
import io.kaiku.gossipsub.core.rpc.Rpc.Subscription;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.Outbox;
import io.kaiku.kernel.machine.PeerLink;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The gossipsub router of one peer, {@code /meshsub/1.1.0} and {@code /meshsub/1.0.0}: hands each
 * thing that happens to the part that knows what to do.
 */
public final class Gossipsub
    implements Machine<GossipsubCommand, Rpc, GossipsubTimer, GossipsubEvent> {
  /**
   * The protocol ids that it speaks, preferred first. The first is 1.1.0 with receipts, which Kaiku
   * peers speak among themselves ({@code actors/node/docs/receipts.md}).
   */
  public static final List<String> PROTOCOLS =
      List.of("/kaiku/meshsub/1.1.0", "/meshsub/1.1.0", "/meshsub/1.0.0");

  /** How often a peer may change its mind between two heartbeats, for each of our topics. */
  private static final int CHURN = 16;

  private static final int MIN_TOPICS = 25;

  /** How long a new peer may take to name its topics before we name ours, if they are many. */
  private static final long LISTEN_MS = 300;

  private static final int MAX_SHARED = 1_000;

  final Context context;
  final Mesh mesh;
  final Gossip gossip;
  private final Publisher publisher;
  private final Intake intake;

  /** What a new peer is told; null when we have joined or left a topic since. */
  private @Nullable List<Rpc> greeting;

  private boolean beating;

  /**
   * A router without peers and topics.
   *
   * @param author writes and signs what the local user publishes
   * @param random chooses among peers
   */
  public Gossipsub(
      PeerId self,
      GossipsubConfig config,
      MessageAuthor author,
      PeerScore score,
      RandomGenerator random) {
    this.context = new Context(self, config, score, random);
    this.gossip = new Gossip(context);
    this.mesh = new Mesh(context, gossip);
    this.publisher = new Publisher(context, author);
    this.intake = new Intake(context, gossip, publisher);
  }

  @Override
  public void handle(
      In<GossipsubCommand, Rpc, GossipsubTimer> in,
      long nowMs,
      Outbox<Rpc, GossipsubTimer, GossipsubEvent> out) {
    context.outflow.begin(out);
    beginToBeat();
    switch (in) {
      case In.Do(var command) -> asked(command, nowMs);
      case In.Received(var from, var rpc) -> received(from, rpc, nowMs);
      case In.Fired(var timer) -> fired(timer, nowMs);
      case In.PeerUp(var peer, var link) -> up(peer, link, nowMs);
      case In.PeerDown(var peer) -> down(peer, nowMs);
      default -> throw in.unexpected();
    }
    context.topics.changed().forEach(publisher::changed);
    context.topics.tellChanges(context.outflow);
    context.outflow.flush();
  }

  /** The peers in our mesh of a topic, in the order in which they entered it. */
  public Set<PeerId> meshOf(String topic) {
    LocalTopic local = context.topics.get(topic);
    return local == null ? Collections.emptySet() : Collections.unmodifiableSet(local.mesh);
  }

  /** The connected peers that subscribe to a topic. */
  public List<PeerId> peersOf(String topic) {
    LocalTopic local = context.topics.get(topic);
    return context.peers.ids(
        local == null
            ? context.otherTopics.of(
                topic, context.peers.all(context.topics.configOf(topic).access()::maySubscribe))
            : local.peers);
  }

  private void asked(GossipsubCommand command, long nowMs) {
    switch (command) {
      case GossipsubCommand.Configure(var topic, var config) -> configure(topic, config, nowMs);
      case GossipsubCommand.Subscribe(var topics) -> subscribe(topics, nowMs);
      case GossipsubCommand.Unsubscribe(var topics) -> unsubscribe(topics, nowMs);
      case GossipsubCommand.Greet(var peer) -> greetAgain(peer);
      case GossipsubCommand.Retire() -> retire(nowMs);
      case GossipsubCommand.Publish publish -> publisher.publish(publish, nowMs);
      case GossipsubCommand.Resend resend -> publisher.resend(resend, nowMs);
      case GossipsubCommand.Expect(var company) -> publisher.expect(company, nowMs);
      case GossipsubCommand.Judge(var ticket, var verdict) -> intake.judged(ticket, verdict, nowMs);
    }
  }

  /** Rules that come late close the door behind those who should never have come in. */
  private void configure(String name, TopicConfig config, long nowMs) {
    LocalTopic topic = context.topics.get(name);
    TopicAccess before = topic == null ? config.access() : topic.config.access();
    TopicAccess now = config.access();
    context.topics.configure(name, config);
    if (topic == null || before.equals(now)) {
      return;
    }
    greeting = null;
    context
        .peers
        .all(peer -> !now.maySubscribe(peer))
        .forEach(peer -> changed(topic, peer, false, nowMs));
    if (topic.joined) {
      context.outflow.announce(
          context.peers.all(peer -> before.mayKnow(peer) && !now.mayKnow(peer)),
          List.of(new Subscription(name, false)));
    }
  }

  private void subscribe(List<String> names, long nowMs) {
    List<LocalTopic> joined = new ArrayList<>(names.size());
    for (String name : names) {
      LocalTopic topic = context.topics.use(name, nowMs);
      if (!topic.joined) {
        topic.joined = true;
        mesh.join(topic, nowMs);
        joined.add(topic);
      }
    }
    announce(joined);
  }

  private void unsubscribe(List<String> names, long nowMs) {
    List<LocalTopic> left = new ArrayList<>(names.size());
    for (String name : names) {
      LocalTopic topic = context.topics.joined(name);
      if (topic != null) {
        mesh.leave(topic, nowMs);
        topic.joined = false;
        topic.usedMs = nowMs;
        left.add(topic);
      }
    }
    announce(left);
  }

  private void retire(long nowMs) {
    List<LocalTopic> joined = context.topics.all().stream().filter(topic -> topic.joined).toList();
    for (LocalTopic topic : joined) {
      List.copyOf(topic.mesh).forEach(peer -> mesh.disappeared(topic, peer, nowMs));
      topic.joined = false;
      topic.usedMs = nowMs;
    }
    announce(joined);
  }

  /** Tells all peers at once of topics that all may know of, and each of the others it may. */
  private void announce(List<LocalTopic> changed) {
    if (changed.isEmpty()) {
      return;
    }
    greeting = null;
    context.outflow.announce(
        context.peers.all(), subscriptions(changed.stream().filter(Gossipsub::isOpen)));
    List<LocalTopic> others = changed.stream().filter(topic -> !isOpen(topic)).toList();
    if (!others.isEmpty()) {
      for (Neighbour peer : context.peers.all()) {
        context.outflow.announce(
            List.of(peer),
            subscriptions(others.stream().filter(topic -> topic.config.access().mayKnow(peer.id))));
      }
    }
  }

  private static boolean isOpen(LocalTopic topic) {
    return topic.config.access().subscribers() == null;
  }

  private static List<Subscription> subscriptions(Stream<LocalTopic> topics) {
    return topics.map(topic -> new Subscription(topic.name, topic.joined)).toList();
  }

  private void received(PeerId from, Rpc rpc, long nowMs) {
    Neighbour neighbour = context.peers.get(from);
    if (neighbour == null) {
      context.refuse(from, Refusal.UNKNOWN_PEER, 1, "", nowMs);
      return;
    }
    if (context.score.of(from) < context.score.thresholds().graylist()) {
      context.refuse(from, Refusal.GRAYLISTED, 1, "", nowMs);
      return;
    }
    changes(neighbour, rpc, nowMs);
    for (Prune prune : rpc.control().prune()) {
      mesh.onPrune(neighbour, prune, nowMs);
    }
    for (GossipMessage message : rpc.messages()) {
      intake.received(from, message, nowMs);
    }
    gossip.onIHave(neighbour, rpc.control().ihave(), nowMs);
    gossip.onIWant(neighbour, rpc.control().iwant(), nowMs);
  }

  /**
   * Subscriptions and GRAFTs. Those of topics that we use are work, of which a peer may make so
   * much between two heartbeats: more than one of ours does that joins and leaves as many all the
   * time.
   */
  private void changes(Neighbour from, Rpc rpc, long nowMs) {
    int most = CHURN * Math.max(MIN_TOPICS, context.topics.all().size());
    int churn = 0;
    int unnamed = 0;
    int forgotten = 0;
    for (Subscription subscription : rpc.subscriptions()) {
      String name = subscription.topic();
      LocalTopic topic = context.topics.get(name);
      if (topic != null) {
        if (++from.changes <= most) {
          boolean subscribes =
              subscription.subscribe() && topic.config.access().maySubscribe(from.id);
          changed(topic, from, subscribes, nowMs);
        } else {
          churn++;
        }
      } else if (!subscription.subscribe()) {
        context.otherTopics.remove(from, name);
      } else if (!context.config.limits().peer().isTopicName(name)) {
        unnamed++;
      } else if (!context.otherTopics.add(from, name)) {
        forgotten++;
      }
    }
    if (!rpc.subscriptions().isEmpty()) {
      greet(from);
    }
    for (String name : rpc.control().graft()) {
      LocalTopic topic = context.topics.joined(name);
      if (topic != null && topic.config.access().maySubscribe(from.id)) {
        if (++from.changes <= most) {
          mesh.onGraft(from, topic, nowMs);
        } else {
          churn++;
        }
      }
    }
    context.refuse(from.id, Refusal.CHURN, churn, "", nowMs);
    context.refuse(from.id, Refusal.TOPIC_NAME, unnamed, "", nowMs);
    context.refuse(from.id, Refusal.TOPIC_LIMIT, forgotten, "", nowMs);
  }

  private void changed(LocalTopic topic, Neighbour from, boolean subscribes, long nowMs) {
    topic.peers.set(from.number, subscribes);
    context.topics.touch(topic);
    if (!subscribes) {
      mesh.disappeared(topic, from.id, nowMs);
    } else if (topic.joined) {
      mesh.appeared(topic, from.id, nowMs);
    }
  }

  private void up(PeerId peer, PeerLink link, long nowMs) {
    down(peer, nowMs);
    context.score.saw(peer, Conduct.CONNECTED, "", nowMs);
    Neighbour neighbour = context.peers.up(peer, link);
    if (greeting().size() <= 1 || link.protocol().equals(PROTOCOLS.getFirst())) {
      greet(neighbour);
    } else {
      context.outflow.after(LISTEN_MS, GossipsubTimer.GREETING);
    }
  }

  /**
   * Tells a new peer which topics we have joined. If they are many, those that it has named itself
   * come first: of one peer js-libp2p remembers about 1,000 topics, and rust-libp2p 100. For Kaiku
   * peers, which remember all, we need not wait until they have named theirs.
   */
  private void greet(Neighbour neighbour) {
    if (neighbour.greeted) {
      return;
    }
    neighbour.greeted = true;
    PeerId peer = neighbour.id;
    if (greeting().size() > 1) {
      context
          .outflow
          .announcement(
              subscriptions(joined(topic -> topic.peers.get(neighbour.number)).limit(MAX_SHARED)))
          .forEach(rpc -> context.outflow.send(peer, rpc));
    }
    greeting().forEach(rpc -> context.outflow.send(peer, rpc));
    context
        .outflow
        .announcement(
            subscriptions(joined(topic -> !isOpen(topic) && topic.config.access().mayKnow(peer))))
        .forEach(rpc -> context.outflow.send(peer, rpc));
  }

  private void greetAgain(PeerId peer) {
    Neighbour neighbour = context.peers.get(peer);
    if (neighbour != null) {
      neighbour.greeted = false;
      greet(neighbour);
    }
  }

  private List<Rpc> greeting() {
    if (greeting == null) {
      greeting = context.outflow.announcement(subscriptions(joined(Gossipsub::isOpen)));
    }
    return greeting;
  }

  private Stream<LocalTopic> joined(Predicate<LocalTopic> which) {
    return context.topics.all().stream().filter(topic -> topic.joined && which.test(topic));
  }

  private void down(PeerId peer, long nowMs) {
    Neighbour gone = context.peers.down(peer);
    if (gone == null) {
      return;
    }
    context.otherTopics.forget(gone);
    for (LocalTopic topic : context.topics.all()) {
      if (topic.peers.get(gone.number)) {
        topic.peers.clear(gone.number);
        mesh.disappeared(topic, peer, nowMs);
        context.topics.touch(topic);
      }
    }
    context.score.saw(peer, Conduct.DISCONNECTED, "", nowMs);
  }

  private void fired(GossipsubTimer timer, long nowMs) {
    switch (timer) {
      case HEARTBEAT -> heartbeat(nowMs);
      case GREETING -> context.peers.all().forEach(this::greet);
    }
  }

  private void heartbeat(long nowMs) {
    context.peers.heartbeat();
    context.score.decay(nowMs);
    mesh.backoffs.expire(nowMs);
    intake.heartbeat(nowMs);
    for (LocalTopic topic : context.topics.all()) {
      if (topic.joined) {
        mesh.maintain(topic, nowMs);
      } else if (!topic.fanout.isEmpty()) {
        publisher.maintainFanout(topic);
      }
    }
    publisher.heartbeat(nowMs);
    gossip.heartbeat(nowMs);
    context.topics.expire(nowMs);
    context.outflow.after(context.config.timing().heartbeatMs(), GossipsubTimer.HEARTBEAT);
  }

  /**
   * The first heartbeat comes at a random moment, so that peers started together do not beat so.
   */
  private void beginToBeat() {
    if (!beating) {
      beating = true;
      long firstMs = 1 + context.random.nextLong(context.config.timing().heartbeatMs());
      context.outflow.after(firstMs, GossipsubTimer.HEARTBEAT);
    }
  }
}
