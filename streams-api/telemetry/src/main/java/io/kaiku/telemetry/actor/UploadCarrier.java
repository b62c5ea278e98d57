package io.kaiku.telemetry.actor;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.error.ErrorCode;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.KeyType;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.net.Dial;
import io.kaiku.kernel.net.SubstreamHandler;
import io.kaiku.kernel.net.Transport;
import io.kaiku.kernel.net.TransportException;
import io.kaiku.node.PeerHandle;
import io.kaiku.node.carrier.FramedStream;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.telemetry.core.TaskConfig;
import io.kaiku.telemetry.core.TelemetryCodec;
import io.kaiku.telemetry.core.TelemetryMessage;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Sends each upload over a connection of its own, under a new PeerId. The connection is outside the
 * peer's swarm and serves no protocol, so the leader gets no identify response, no topics and no
 * listen port. The peer's proxy, network key and access lists apply.
 */
final class UploadCarrier implements Carrier<TelemetryMessage> {
  private static final long RESPONSE_TIMEOUT_MS = 30_000;

  /** The number of addresses of a DNS name that one upload tries. */
  private static final int MAX_ADDRESSES = 4;

  private final PeerHandle peer;
  private final List<TaskConfig> tasks;
  private final Set<Transport> inUse = ConcurrentHashMap.newKeySet();

  UploadCarrier(PeerHandle peer, List<TaskConfig> tasks) {
    this.peer = peer;
    this.tasks = tasks;
  }

  @Override
  public CompletionStage<TelemetryMessage> ask(PeerId leader, TelemetryMessage upload) {
    Bytes taskId = ((TelemetryMessage.Upload) upload).taskId();
    TaskConfig task = tasks.stream().filter(one -> one.id().equals(taskId)).findAny().orElseThrow();
    Multiaddr address = task.leader().address().withoutPeerId();
    List<Transport> transports =
        peer.newTransports(Identity.generate(KeyType.ED25519, peer.tools().random()));
    inUse.addAll(transports);
    return resolve(address)
        .thenCompose(found -> dialAny(transports, address, found, leader))
        .thenCompose(connection -> exchange(connection, upload))
        .whenComplete((response, failure) -> transports.forEach(this::close));
  }

  @Override
  public void stop() {
    inUse.forEach(this::close);
  }

  private void close(Transport transport) {
    inUse.remove(transport);
    var unused = transport.close();
  }

  /** Resolves a DNS name, unless a proxy does that. */
  private CompletionStage<List<Multiaddr>> resolve(Multiaddr address) {
    return peer.swarm().isProxied()
        ? CompletableFuture.completedFuture(List.of(address))
        : peer.behind(address);
  }

  private CompletionStage<Connection> dialAny(
      List<Transport> transports, Multiaddr name, List<Multiaddr> addresses, PeerId leader) {
    CompletionStage<Connection> dialed =
        CompletableFuture.failedFuture(new IOException(name + " resolves to no address"));
    for (Multiaddr address : addresses.subList(0, Math.min(MAX_ADDRESSES, addresses.size()))) {
      dialed = dialed.exceptionallyCompose(failure -> dial(transports, address, leader));
    }
    return dialed;
  }

  private CompletionStage<Connection> dial(
      List<Transport> transports, Multiaddr address, PeerId leader) {
    if (!peer.swarm().mayDial(address, leader)) {
      return CompletableFuture.failedFuture(
          new IOException("this peer's access rules forbid dialing the leader at " + address));
    }
    return transports.stream()
        .filter(transport -> transport.dials(address))
        .findFirst()
        .map(transport -> transport.dial(Dial.to(address).expecting(leader)).connection())
        .orElseGet(
            () -> CompletableFuture.failedFuture(new TransportException.Unsupported(address)));
  }

  private CompletionStage<TelemetryMessage> exchange(
      Connection connection, TelemetryMessage upload) {
    connection.accept(SubstreamHandler.REJECT_ALL);
    return connection
        .open(List.of(TelemetryCodec.UPLOAD_PROTOCOL))
        .thenCompose(
            substream -> {
              var stream = new FramedStream(substream, TelemetryCodec.MAX_RESPONSE_BYTES);
              var unused = stream.deadline(peer.tools().alarms(), RESPONSE_TIMEOUT_MS);
              stream.write(TelemetryCodec.encode(upload));
              stream.closeWrite();
              return stream.read(TelemetryCodec::decodeResponse);
            })
        .whenComplete(
            (response, failure) -> connection.close(ErrorCode.NO_ERROR, "the upload has ended"));
  }
}
