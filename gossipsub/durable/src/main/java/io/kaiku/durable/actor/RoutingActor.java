package io.kaiku.durable.actor;

import io.kaiku.durable.core.consume.CoalescedHeartbeat;
import io.kaiku.durable.core.group.CatalogueConfig;
import io.kaiku.durable.core.rpc.DurableMessage;
import io.kaiku.durable.core.rpc.DurableMessage.Ack;
import io.kaiku.durable.core.rpc.DurableMessage.Description;
import io.kaiku.durable.core.rpc.DurableMessage.Manage;
import io.kaiku.durable.core.rpc.DurableMessage.Managed;
import io.kaiku.durable.core.rpc.Envelope;
import io.kaiku.durable.core.rpc.Mailbox;
import io.kaiku.gossipsub.actor.GossipsubModule;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.machine.In;
import io.kaiku.kernel.machine.Machine;
import io.kaiku.kernel.machine.PeerLink;
import io.kaiku.node.carrier.FrameReader;
import io.kaiku.node.carrier.LinkCarrier;
import io.kaiku.node.carrier.LinkConfig;
import io.kaiku.node.carrier.LoopAffinity;
import io.kaiku.node.concurrent.ActorThreads;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.Incarnation;
import io.kaiku.node.protocol.StateMachineAdapter;
import java.time.Duration;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.WeakHashMap;
import java.util.concurrent.Executor;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import org.apache.pekko.actor.typed.DispatcherSelector;
import org.apache.pekko.actor.typed.Props;
import org.apache.pekko.actor.typed.SupervisorStrategy;
import org.apache.pekko.actor.typed.javadsl.ActorContext;
import org.apache.pekko.actor.typed.javadsl.Behaviors;
import org.jspecify.annotations.Nullable;

/**
 * The root actor of durable topics. It owns the links to other peers, starts a child for the keeper
 * and for each client, and passes each message to the child that it is for.
 */
final class RoutingActor extends StateMachineAdapter<DurableModule.Command, Envelope, Void, Void> {
  private static final SupervisorStrategy RESTART =
      SupervisorStrategy.restartWithBackoff(Duration.ofMillis(100), Duration.ofSeconds(10), 0.2);
  private static final long RESPAWN_MS = 100;

  /** What may wait for the children from one peer. It also limits what one sync covers. */
  private static final FrameReader.Credit CREDIT =
      new FrameReader.Credit(Envelope.MAX_BYTES, 256, 2 << 20);

  /**
   * The batches in one message. G1 allocates larger arrays outside the young generation of a small
   * heap.
   */
  private static final int PART_BYTES = 420 << 10;

  /**
   * The same on a limited relay circuit, which usually ends after 128 KiB, also within a message.
   */
  private static final int CIRCUIT_PART_BYTES = 32 << 10;

  /** After a start, all topics and their dead letters poll another member and answer its polls. */
  private static final int MAX_QUEUED_MESSAGES = 8 * CatalogueConfig.Limits.DEFAULT.topics();

  /** Keeps the connections to the keepers in use from being pruned. */
  private static final int KEEPER_VALUE = 100;

  private final DurableModule module;
  private final ActorContext<?> actor;
  private final LinkCarrier<Envelope> carrier;
  private final Set<TopicClient<?, ?, ?>> spawned = Collections.newSetFromMap(new WeakHashMap<>());
  private final Set<PeerId> valued = new HashSet<>();
  private Runnable credit = RoutingActor::noCredit;
  private long lastChild;
  private boolean isRenewing;

  RoutingActor(DurableModule module, Incarnation<DurableModule.Command, Envelope> incarnation) {
    super(incarnation);
    this.module = module;
    this.actor = incarnation.actor();
    GossipsubModule gossipsub = module.gossipsub;
    LinkConfig limits = LinkConfig.of(protocols(), Envelope.MAX_BYTES);
    this.carrier =
        LinkCarrier.onDemand(
            new LinkConfig(
                protocols(),
                limits.maxQueueBytes(),
                MAX_QUEUED_MESSAGES,
                CREDIT,
                2 * limits.maxInboundBytes()),
            new EnvelopeCodec(gossipsub == null ? null : gossipsub.pubSub(context)));
    onStart(this::begin);
    onStop(() -> valued.forEach(peer -> context.swarm().value(peer, 0)));
  }

  /** Stands in for the credit of an input that has not come over a link. */
  private static void noCredit() {}

  private void begin() {
    module.clients.root = this;
    KeeperActor keeper = module.keeper;
    if (keeper != null) {
      spawn("keeper", keeper, this::send, DispatcherSelector.blocking());
    }
    module.clients.all.forEach(this::spawn);
  }

  /** Starts the actor of a new client. Thread-safe. */
  void onOpened(TopicClient<?, ?, ?> client) {
    execute(() -> spawn(client));
  }

  private void spawn(TopicClient<?, ?, ?> client) {
    if ((client instanceof SubscriptionClient || client instanceof OwnerClient) && !isRenewing) {
      isRenewing = true;
      renew();
    }
    if (spawned.add(client)) {
      context.self().withhold(DurableModule.PROTOCOL, false);
      spawn(
          client.role + "-" + ++lastChild,
          client,
          (to, message) ->
              send(
                  to,
                  new Envelope(message instanceof Manage ? Envelope.GROUP : client.topic, message)),
          Props.empty());
    }
  }

  @SuppressWarnings("unchecked") // The actor accepts the module's commands.
  private <M> void spawn(
      String name, ChildActor<?, M, ?, ?> child, BiConsumer<PeerId, M> sender, Props props) {
    ((ActorContext<DurableModule.Command>) actor)
        .watchWith(
            actor.spawn(
                Behaviors.supervise(child.behavior(context, sender)).onFailure(RESTART),
                name,
                props),
            new DurableModule.ChildEnded(child, () -> spawn(name, child, sender, props)));
  }

  private void renew() {
    schedule(CoalescedHeartbeat.INTERVAL_MS, this::renew);
    module.heartbeat.tick(
        context.tools().clock().nowMs(),
        (keeper, request) -> send(keeper, new Envelope(Envelope.GROUP, request)),
        keeper -> {
          var unused = context.swarm().dial(keeper);
        });
  }

  /** Sends a message of a child. Thread-safe. */
  private void send(PeerId to, Envelope envelope) {
    if (to.equals(context.localPeer())) {
      deliver(to, envelope, RoutingActor::noCredit);
    } else {
      Executor loop = isSmall(envelope) ? carrier.eventLoopOf(to) : null;
      ActorThreads.send(loop, () -> execute(() -> sendInParts(to, envelope)));
    }
  }

  /** Other kinds of messages can be large without having batches. */
  private static boolean isSmall(Envelope envelope) {
    if (envelope.message() instanceof DurableMessage.Renewed response) {
      return response.declined().isEmpty();
    }
    if (!(envelope.message() instanceof Ack
        || envelope.message() instanceof DurableMessage.Append)) {
      return false;
    }
    long bytes = 0;
    for (Bytes batch : envelope.batches()) {
      bytes += batch.size();
    }
    return bytes <= LoopAffinity.MAX_BYTES;
  }

  private void sendInParts(PeerId to, Envelope envelope) {
    for (Envelope part : isSmall(envelope) ? List.of(envelope) : envelope.split(partBytesFor(to))) {
      carrier.send(to, part);
      carrier.handOver();
    }
  }

  /** A peer is briefly disconnected between two circuits. */
  private int partBytesFor(PeerId peer) {
    return context
            .swarm()
            .peer(peer)
            .filter(state -> !state.connections().getFirst().limited())
            .isPresent()
        ? PART_BYTES
        : CIRCUIT_PART_BYTES;
  }

  private void deliver(PeerId from, Envelope envelope, Runnable release) {
    TopicClient<?, ?, ?> client = clientOf(envelope);
    KeeperActor keeper = module.keeper;
    if (client != null) {
      client.receive(from, envelope.message(), release);
    } else if (envelope.message() instanceof DurableMessage.Renewed response) {
      module.heartbeat.onRenewed(from, response, context.tools().clock().nowMs());
      release.run();
    } else if (keeper != null && !isFromBarredMember(from, envelope.message())) {
      keeper.offer(new In.Received<>(from, envelope), release);
    } else {
      release.run();
    }
  }

  /** A member of a group that has lost the right to keep must not speak for other peers. */
  private boolean isFromBarredMember(PeerId from, DurableMessage message) {
    return (message instanceof DurableMessage.Forwarded
            || message instanceof DurableMessage.Announce)
        && module.memberRights.denialOf(from) != null;
  }

  private @Nullable TopicClient<?, ?, ?> clientOf(Envelope envelope) {
    TopicClient<?, ?, ?> client =
        switch (envelope.message()) {
          case DurableMessage.Response response -> module.clients.routes.get(response.client());
          case Ack ack ->
              module.clients.publishers.get(
                  new ClientRegistry.Destination(envelope.topic(), Mailbox.ofEpoch(ack.epoch())));
          default -> null;
        };
    return client != null
            && (client.topic.equals(envelope.topic()) || envelope.message() instanceof Managed)
        ? client
        : null;
  }

  private void route(In<DurableModule.Command, Envelope, Void> in) {
    switch (in) {
      case In.Received(PeerId from, Envelope envelope) -> {
        if (envelope.message() instanceof Description
            && clientOf(envelope) != null
            && valued.add(from)) {
          context.swarm().value(from, KEEPER_VALUE);
        }
        Runnable release = credit;
        credit = RoutingActor::noCredit;
        deliver(from, envelope, release);
      }
      case In.PeerUp(PeerId peer, PeerLink link) ->
          forEachChild(child -> child.offer(new In.PeerUp<>(peer, link), RoutingActor::noCredit));
      case In.PeerDown(PeerId peer) -> {
        if (valued.remove(peer)) {
          context.swarm().value(peer, 0);
        }
        forEachChild(child -> child.offer(new In.PeerDown<>(peer), RoutingActor::noCredit));
      }
      case In.Do(DurableModule.Flush(Runnable flushed)) -> carrier.flush(flushed);
      case In.Do(DurableModule.ChildEnded(var child, Runnable respawn)) -> {
        if (!child.isFinished()) {
          schedule(RESPAWN_MS, respawn);
        }
      }
      default -> throw in.unexpected();
    }
  }

  private void forEachChild(Consumer<ChildActor<?, ?, ?, ?>> action) {
    module.clients.all.forEach(action);
    Optional.ofNullable(module.keeper).ifPresent(action);
  }

  /** Lets {@link #route} pass the credit of a message on to the child that handles it. */
  @Override
  public void received(Runnable handle, Runnable release) {
    credit = release;
    handle.run();
  }

  @Override
  public Machine<DurableModule.Command, Envelope, Void, Void> machine() {
    return (in, nowMs, out) -> route(in);
  }

  @Override
  public Carrier<Envelope> carrier() {
    return carrier;
  }

  @Override
  public List<String> protocols() {
    return List.of(DurableModule.PROTOCOL);
  }

  /** A client need not wait for identify, because it knows which peers are keepers. */
  @Override
  public boolean isForAll() {
    return true;
  }

  @Override
  public void emitted(Void none) {}
}
