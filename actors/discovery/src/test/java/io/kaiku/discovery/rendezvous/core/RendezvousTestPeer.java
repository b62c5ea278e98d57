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

/** A test peer whose identity is derived from a number. */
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

  Rendezvous.Command.SetSelf self() {
    return new Rendezvous.Command.SetSelf(
        record().sealAsInRfc(identity).encoded(), record().seal(identity).encoded());
  }

  /** Returns this peer's registration as a point decodes it. */
  RendezvousRpc.Register register(String namespace, long ttlSeconds) {
    var sent =
        new RendezvousRpc.Register(namespace, self().rfcRecord(), Optional.empty(), ttlSeconds);
    return (RendezvousRpc.Register) roundTrip(sent);
  }

  /** Encodes and decodes a message, which verifies its records. */
  static RendezvousRpc roundTrip(RendezvousRpc message) {
    try {
      return message instanceof RendezvousRpc.NoResponse
          ? message
          : RendezvousRpc.decode(message.encoded(), RendezvousRpc.MAX_REGISTRATIONS);
    } catch (MalformedException e) {
      throw new AssertionError(e);
    }
  }
}
