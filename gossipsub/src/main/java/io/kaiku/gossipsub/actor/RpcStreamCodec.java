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
import io.kaiku.node.carrier.LinkCodec;
import io.kaiku.node.carrier.LinkCodec.Frame;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Encodes and decodes the RPCs on the streams to remote peers, using {@link RpcCodec}. Only locally
 * published messages and repairs request a send outcome.
 */
final class RpcStreamCodec implements LinkCodec<Rpc> {
  private final RpcCodec codec;

  private final String dataCentre;
  private final Predicate<GossipMessage> dropIfDuplicate;

  RpcStreamCodec(int maxRpcBytes, String dataCentre, Predicate<GossipMessage> dropIfDuplicate) {
    this.dataCentre = dataCentre;
    this.dropIfDuplicate = dropIfDuplicate;
    this.codec = new RpcCodec(maxRpcBytes);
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
    GossipMessage single = rpc.singleMessage();
    return switch (rpc.priority()) {
      case URGENT -> Priority.URGENT;
      // A repair names the head of its stream, so it must not overtake the batches of its topic.
      case REPAIR ->
          rpc.extensions().getFirst() instanceof StreamControl repair ? repair.topic() : null;
      default -> single == null ? null : single.topic();
    };
  }

  @Override
  public Frame encode(Rpc rpc, String protocol) {
    Priority priority = rpc.priority();
    return new Frame(
        rpc.framed(),
        priority.level,
        priority.ttlMs,
        rpc.messageId(),
        priority == Priority.PUBLISH || priority == Priority.REPAIR);
  }
}
