package io.kaiku.discovery.rendezvous.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.PeerRecord;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Optional;

/** A peer with a key, for tests; equal numbers are equal peers. */
record RendezvousTestPeer(int number, Identity identity) {
  static RendezvousTestPeer number(int number) {
    return new RendezvousTestPeer(
        number, Identity.ed25519(Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array())));
  }

  PeerId id() {
    return identity.peerId();
  }

  PeerRecord record() {
    return new PeerRecord(id(), 1, List.of(Multiaddr.of("/ip4/10.0.0.1/tcp/" + (1 + number))));
  }

  Rendezvous.Command.Own own() {
    return new Rendezvous.Command.Own(
        record().sealAsInRfc(identity).encoded(), record().seal(identity).encoded());
  }

  /** As a point reads it. */
  RendezvousRpc.Register register(String namespace, long ttlSeconds) {
    var sent = new RendezvousRpc.Register(namespace, own().record(), Optional.empty(), ttlSeconds);
    return (RendezvousRpc.Register) coded(sent);
  }

  /** What the other side reads. */
  static RendezvousRpc coded(RendezvousRpc message) {
    try {
      return message instanceof RendezvousRpc.Heard
          ? message
          : RendezvousRpc.decode(message.encoded(), RendezvousRpc.MAX_REGISTRATIONS);
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }
}
