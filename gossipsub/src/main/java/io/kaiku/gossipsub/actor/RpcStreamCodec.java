package io.kaiku.gossipsub.actor;

import io.kaiku.gossipsub.core.Gossipsub;
import io.kaiku.gossipsub.core.rpc.GossipMessage;
import io.kaiku.gossipsub.core.rpc.Rpc;
import io.kaiku.gossipsub.core.rpc.Rpc.Priority;
import io.kaiku.gossipsub.core.rpc.RpcCodec;
import io.kaiku.gossipsub.core.rpc.StreamControl;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.node.carrier.CompressingCodec;
import io.kaiku.node.carrier.LinkCodec.Frame;
import io.kaiku.node.carrier.LoopAffinity;
import io.kaiku.node.carrier.SparseAcks;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the RPCs on the streams to remote peers, using {@link RpcCodec}. Only locally
 * published messages and repairs request a send outcome.
 */
final class RpcStreamCodec implements CompressingCodec<Rpc>, LoopAffinity, SparseAcks {
  private final RpcCodec codec;

  private final PubSub pubSub;
  private final String dataCentre;
  private final Predicate<GossipMessage> dropIfDuplicate;

  RpcStreamCodec(PubSub pubSub, Predicate<GossipMessage> dropIfDuplicate) {
    this.pubSub = pubSub;
    this.dataCentre = pubSub.settings().router().dataCentre();
    this.dropIfDuplicate = dropIfDuplicate;
    this.codec = new RpcCodec(pubSub.settings().rpcCeilingBytes());
  }

  @Override
  public @Nullable Rpc decode(PeerId from, String protocol, Bytes message)
      throws MalformedException {
    Rpc rpc = codec.decode(message);
    GossipMessage single = rpc.singleMessage();
    return single != null && dropIfDuplicate.test(single) ? null : rpc;
  }

  @Override
  public Bytes preamble(String protocol) {
    return Gossipsub.hello(protocol, dataCentre).map(Rpc::framed).orElse(Bytes.EMPTY);
  }

  @Override
  public @Nullable Object flowOf(Rpc rpc) {
    // A repair names the head of its stream, so it must not overtake the batches of its topic.
    return rpc.priority() == Priority.URGENT ? Priority.URGENT : topicOf(rpc);
  }

  /** Returns the topic of an RPC that has only events of one publisher, or else null. */
  private static @Nullable String topicOf(Rpc rpc) {
    if (rpc.priority() == Priority.REPAIR
        && rpc.extensions().getFirst() instanceof StreamControl repair) {
      return repair.topic();
    }
    GossipMessage single = rpc.singleMessage();
    return single == null ? null : single.topic();
  }

  @Override
  public boolean mayRunOn(Executor loop) {
    return pubSub.mayRunOn(loop);
  }

  @Override
  public long ackIntervalMs() {
    return pubSub.batches.demand.isAbsent() ? ResultDemand.ACK_INTERVAL_MS : 0;
  }

  @Override
  public boolean isExpendable(Frame frame) {
    return false;
  }

  @Override
  public boolean hasDataCentre() {
    return !dataCentre.isEmpty();
  }

  @Override
  public @Nullable String remoteDataCentreOf(PeerId peer) {
    return pubSub.remoteDataCentreOf(peer);
  }

  @Override
  public List<Bytes> sectionsOf(Rpc rpc, Bytes encoded) {
    String topic = topicOf(rpc);
    return topic != null && pubSub.compresses(topic) ? List.of(encoded) : List.of();
  }

  @Override
  public Frame encode(Rpc rpc, String protocol) {
    Priority priority = rpc.priority();
    boolean confirmed = priority == Priority.PUBLISH || priority == Priority.REPAIR;
    if (confirmed && !isSingleEvent(rpc)) {
      pubSub.batches.demand.onUrgent();
    }
    return new Frame(rpc.framed(), priority.level, priority.ttlMs, rpc.messageId(), confirmed);
  }

  private static boolean isSingleEvent(Rpc rpc) {
    GossipMessage message = rpc.singleMessage();
    return message != null && message.isBatch() && message.publishedEvents() == 1;
  }
}
