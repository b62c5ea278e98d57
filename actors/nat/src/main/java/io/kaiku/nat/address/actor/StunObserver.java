package io.kaiku.nat.address.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.addr.Protocol;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.nat.address.core.NatDetector;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.protocol.Registration;
import io.kaiku.reach.Port;
import io.kaiku.reach.nat.StunMessage;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;

/** Queries STUN servers for the external addresses of the QUIC listening ports. Thread-safe. */
final class StunObserver {
  private record Query(Multiaddr listener, Multiaddr server) {}

  private final ProtocolContext context;
  private final List<Multiaddr> servers;

  /** The unanswered queries by transaction id. */
  private final Map<Bytes, Query> pending = new ConcurrentHashMap<>();

  StunObserver(ProtocolContext context, List<Multiaddr> servers) {
    this.context = context;
    this.servers = servers;
  }

  /** Passes responses to a consumer, on the socket's event loop, until the result is closed. */
  Registration listen(Consumer<NatDetector.StunResponse> consumer) {
    return context
        .swarm()
        .stunPorts()
        .<Registration>map(
            ports -> ports.receive((from, packet) -> decode(packet).ifPresent(consumer))::run)
        .orElse(() -> {});
  }

  /** Queries every server from the port of a listener, and abandons its earlier queries. */
  void query(Multiaddr listener) {
    pending.values().removeIf(query -> query.listener.equals(listener));
    for (Multiaddr server : servers) {
      var unused =
          StunClient.resolve(context.swarm().names(), server, listener.has(Protocol.IP4))
              .thenAccept(resolved -> resolved.ifPresent(address -> send(listener, address)));
    }
  }

  private void send(Multiaddr listener, Multiaddr server) {
    Bytes id = StunMessage.newId(context.tools().random());
    pending.put(id, new Query(listener, server));
    Bytes packet = new StunMessage.Request(id).encoded();
    context
        .swarm()
        .stunPorts()
        .ifPresent(ports -> ports.send(Port.numberOf(listener), server, packet, 0));
  }

  private Optional<NatDetector.StunResponse> decode(Bytes packet) {
    return StunMessage.read(packet).orElse(null) instanceof StunMessage.Response response
        ? Optional.ofNullable(pending.remove(response.id()))
            .map(
                query ->
                    new NatDetector.StunResponse(query.server, query.listener, response.mapped()))
        : Optional.empty();
  }
}
