package io.kaiku.identify.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.PeerRecord;
import io.kaiku.kernel.record.SignedRecord;
import java.nio.ByteBuffer;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** A test peer whose identity is derived from a number. */
record IdentifyTestPeer(int number, Identity identity) {
  static IdentifyTestPeer number(int number) {
    return new IdentifyTestPeer(
        number, Identity.ed25519(Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array())));
  }

  PeerId id() {
    return identity.peerId();
  }

  Bytes key() {
    return identity.publicKey().encoded();
  }

  Multiaddr address() {
    return Multiaddr.of("/ip4/192.0.2." + number + "/tcp/4001");
  }

  SignedRecord record(long seq) {
    try {
      return SignedRecord.open(sealed(seq));
    } catch (MalformedException impossible) {
      throw new AssertionError(impossible);
    }
  }

  Bytes sealed(long seq) {
    return new PeerRecord(id(), seq, List.of(address())).seal(identity).encoded();
  }

  /** Returns a message with every field set. */
  IdentifyMessage message(long seq) {
    return new IdentifyMessage(
        key(),
        List.of(address()),
        List.of(Identify.ID, Identify.PUSH),
        Multiaddr.of("/ip4/198.51.100.1/tcp/5"),
        "ipfs/0.1.0",
        "agent/" + number,
        sealed(seq));
  }

  /** Returns a partial push that contains only protocols. */
  static IdentifyMessage protocols(String... protocols) {
    return new IdentifyMessage(null, List.of(), List.of(protocols), null, null, null, null);
  }

  static IdentifyMessage key(@Nullable Bytes key) {
    return new IdentifyMessage(key, List.of(), List.of(), null, null, null, null);
  }

  static IdentifyMessage record(@Nullable Bytes envelope) {
    return new IdentifyMessage(null, List.of(), List.of(), null, null, null, envelope);
  }

  static IdentifyMessage addresses(List<Multiaddr> addresses) {
    return new IdentifyMessage(null, addresses, List.of(), null, null, null, null);
  }

  IdentifyMessage localMessage(String... protocols) {
    return new IdentifyMessage(
        key(),
        List.of(address()),
        List.of(protocols),
        null,
        "ipfs/0.1.0",
        "kaiku/0.1.0",
        sealed(1));
  }
}
