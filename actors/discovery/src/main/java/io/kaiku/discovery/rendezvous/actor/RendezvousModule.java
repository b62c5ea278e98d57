package io.kaiku.discovery.rendezvous.actor;

import io.kaiku.discovery.rendezvous.core.Rendezvous;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.kernel.record.SignedRecord;
import io.kaiku.node.carrier.UnaryProtocol;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.swarm.peers.Provenance;
import io.kaiku.swarm.peers.RecordSource;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/** Runs the {@link Rendezvous} client and server in a peer. One instance serves one peer. */
public final class RendezvousModule
    extends MachineModule<Rendezvous.Command, RendezvousRpc, Rendezvous.Timer, Rendezvous.Event> {
  private final RendezvousSettings settings;
  private volatile Runnable onUnregistered = () -> {};

  /** Creates the module. */
  public RendezvousModule(RendezvousSettings settings) {
    super("rendezvous", Rendezvous.Command.class, List.of(Rendezvous.PROTOCOL));
    this.settings = settings;
  }

  @Override
  protected Rendezvous machine(ProtocolContext context) {
    for (Multiaddr point : settings.points()) {
      PeerId peer = point.peerId().orElseThrow();
      context
          .peerstore()
          .update((store, nowMs) -> store.add(peer, List.of(point), Provenance.SEED, nowMs));
    }
    long nowMs = context.tools().clock().nowMs();
    // Sequence numbers start from the clock, so that cookies of an earlier run are lower.
    long lastSeq = nowMs << Short.SIZE;
    var random = new SplittableRandom(context.tools().random().nextLong());
    return new Rendezvous(
        context.localPeer(), settings.config(context.self().network()), lastSeq, random, nowMs);
  }

  @Override
  protected Carrier<RendezvousRpc> carrier() {
    return UnaryProtocol.of(
            Rendezvous.PROTOCOL,
            RendezvousRpc.MAX_REQUEST_BYTES,
            RendezvousRpc::encoded,
            (connection, bytes) -> RendezvousRpc.decode(bytes, 0))
        .responses(
            RendezvousRpc.MAX_RESPONSE_BYTES,
            (connection, bytes) -> RendezvousRpc.decode(bytes, Rendezvous.PAGE_SIZE))
        .emptyResponse(new RendezvousRpc.NoResponse(), RendezvousRpc.Unregister.class::isInstance)
        .served(isServed())
        .carrier(settings.requests());
  }

  @Override
  protected boolean isServed() {
    return settings.isServer();
  }

  /** Returns true, because clients and discovered peers do not advertise the protocol. */
  @Override
  protected boolean isForAll() {
    return true;
  }

  @Override
  protected Rendezvous.Command whenSelfChanges(ProtocolContext context) {
    LocalPeer self = context.self();
    if (self.advertisedAddresses().isEmpty()) {
      return new Rendezvous.Command.SetSelf(Bytes.EMPTY, Bytes.EMPTY);
    }
    Bytes signed = self.signedRecord();
    try {
      PeerRecord record = SignedRecord.open(signed).record();
      return new Rendezvous.Command.SetSelf(record.sealAsInRfc(self.identity()).encoded(), signed);
    } catch (MalformedException e) {
      throw new IllegalStateException("the local signed peer record is malformed", e);
    }
  }

  @Override
  public Optional<Rendezvous.Command> farewell(Runnable flushed) {
    onUnregistered = flushed;
    return Optional.of(new Rendezvous.Command.Shutdown());
  }

  @Override
  protected void happened(
      Rendezvous.Event event, Life<Rendezvous.Command, RendezvousRpc> incarnation) {
    ProtocolContext context = incarnation.context();
    switch (event) {
      case Rendezvous.Event.PeerDiscovered(PeerId point, SignedRecord record) ->
          context
              .peerstore()
              .update(
                  (store, nowMs) -> store.accept(record, new RecordSource.Requested(point), nowMs));
      case Rendezvous.Event.RequestFailed(PeerId point, String reason) ->
          context
              .tools()
              .log()
              .warn(
                  "rendezvous.refused",
                  point,
                  () ->
                      "the request to this rendezvous point failed and will be retried: " + reason);
      case Rendezvous.Event.Unregistered() -> onUnregistered.run();
    }
  }
}
