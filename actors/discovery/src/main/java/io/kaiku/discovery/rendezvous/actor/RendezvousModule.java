package io.kaiku.discovery.rendezvous.actor;

import io.kaiku.discovery.rendezvous.core.Rendezvous;
import io.kaiku.discovery.rendezvous.core.RendezvousRpc;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.net.Connection;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.kernel.record.SignedRecord;
import io.kaiku.node.carrier.Requests;
import io.kaiku.node.carrier.Requests.Frames;
import io.kaiku.node.protocol.Carrier;
import io.kaiku.node.protocol.MachineModule;
import io.kaiku.node.protocol.ProtocolContext;
import io.kaiku.node.swarm.LocalPeer;
import io.kaiku.swarm.peers.Provenance;
import io.kaiku.swarm.peers.RecordSource;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;

/**
 * Meets strangers at rendezvous points for a peer, or is one (docs/finding-peers.md). Its actor is
 * told nothing: it looks after itself. One instance serves one peer.
 */
public final class RendezvousModule
    extends MachineModule<Rendezvous.Command, RendezvousRpc, Rendezvous.Timer, Rendezvous.Event> {
  /** Where peers without a network are listed. */
  private static final String NAMESPACE = "kaiku";

  private final RendezvousSettings settings;
  private volatile Runnable left = () -> {};

  /** A module with these settings. */
  public RendezvousModule(RendezvousSettings settings) {
    super("rendezvous", Rendezvous.Command.class, List.of(Rendezvous.PROTOCOL));
    this.settings = settings;
  }

  /** Numbers of registrations follow the clock, so that a cookie of a former life is no later. */
  @Override
  protected Rendezvous machine(ProtocolContext context) {
    LocalPeer self = context.self();
    for (Multiaddr point : settings.points()) {
      PeerId peer = point.peerId().orElseThrow();
      context
          .peerstore()
          .update((store, now) -> store.add(peer, List.of(point), Provenance.SEED, now));
    }
    String network = self.network().isEmpty() ? NAMESPACE : self.network();
    long nowMs = context.tools().clock().nowMs();
    return new Rendezvous(
        self.id(),
        new Rendezvous.Config(
            settings.namespace().isEmpty() ? network : settings.namespace(),
            settings.points().stream()
                .flatMap(point -> point.peerId().stream())
                .distinct()
                .toList(),
            settings.bounds()),
        nowMs << Short.SIZE,
        new SplittableRandom(context.tools().random().nextLong()),
        nowMs);
  }

  @Override
  protected Carrier<RendezvousRpc> carrier() {
    return new Requests<>(settings.requests(), List.of(new OnTheWire(settings.serves())));
  }

  @Override
  protected boolean isServed() {
    return settings.serves();
  }

  /** Who asks a point need not be one. */
  @Override
  protected boolean isForAll() {
    return true;
  }

  @Override
  protected Rendezvous.Command whenSelfChanges(ProtocolContext context) {
    LocalPeer self = context.self();
    if (self.advertisedAddresses().isEmpty()) {
      return new Rendezvous.Command.Own(Bytes.EMPTY, Bytes.EMPTY);
    }
    Bytes deployed = self.signedRecord();
    try {
      PeerRecord record = SignedRecord.open(deployed).record();
      return new Rendezvous.Command.Own(record.sealAsInRfc(self.identity()).encoded(), deployed);
    } catch (MalformedException e) {
      throw new IllegalStateException("our own record cannot be read", e);
    }
  }

  @Override
  public Optional<Rendezvous.Command> farewell(Runnable flushed) {
    left = flushed;
    return Optional.of(new Rendezvous.Command.Leave());
  }

  @Override
  protected void happened(Rendezvous.Event event, Life<Rendezvous.Command, RendezvousRpc> life) {
    ProtocolContext context = life.context();
    switch (event) {
      case Rendezvous.Event.Found(PeerId point, SignedRecord record) ->
          context
              .peerstore()
              .update(
                  (store, nowMs) -> store.accept(record, new RecordSource.Requested(point), nowMs));
      case Rendezvous.Event.Refused(PeerId point, String why) ->
          context
              .tools()
              .log()
              .warn("rendezvous.refused", point, () -> "nobody is met at this point: " + why);
      case Rendezvous.Event.Left() -> left.run();
    }
  }

  /** A message each way; nothing answers one that ends a registration. */
  private record OnTheWire(boolean isServed) implements Requests.Protocol<RendezvousRpc> {
    @Override
    public String id() {
      return Rendezvous.PROTOCOL;
    }

    @Override
    public Frames question() {
      return Frames.one(RendezvousRpc.MAX_QUESTION);
    }

    @Override
    public Frames answer(RendezvousRpc question) {
      return question instanceof RendezvousRpc.Unregister
          ? Frames.NONE
          : Frames.one(RendezvousRpc.MAX_ANSWER);
    }

    @Override
    public List<Bytes> encode(RendezvousRpc message) {
      return message instanceof RendezvousRpc.Heard ? List.of() : List.of(message.encoded());
    }

    @Override
    public RendezvousRpc readQuestion(Connection way, List<Bytes> frames)
        throws MalformedException {
      if (frames.isEmpty()) {
        throw new MalformedException("the substream ended before the question");
      }
      return RendezvousRpc.decode(frames.getFirst(), 0);
    }

    @Override
    public RendezvousRpc readAnswer(Connection way, List<Bytes> frames) throws MalformedException {
      return frames.isEmpty()
          ? new RendezvousRpc.Heard()
          : RendezvousRpc.decode(frames.getFirst(), Rendezvous.PAGE);
    }
  }
}
