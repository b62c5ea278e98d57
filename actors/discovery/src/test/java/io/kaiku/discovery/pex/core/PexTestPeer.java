package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.PeerRecord;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.IntStream;

/** A peer with a key, for tests; equal numbers are equal peers. */
record PexTestPeer(int number, Identity identity) {
  /** 8 connections, 1,024 peers. */
  static final PeerExchangeConfig CONFIG = new PeerExchangeConfig(8, 1_024);

  static PexTestPeer number(int number) {
    return new PexTestPeer(
        number, Identity.ed25519(Bytes.wrap(ByteBuffer.allocate(32).putInt(number).array())));
  }

  PeerId id() {
    return identity.peerId();
  }

  PeerRecord record(long seq) {
    return new PeerRecord(id(), seq, List.of(Multiaddr.of("/ip4/127.0.0.1/tcp/" + (1 + number))));
  }

  PeerMetadata card(long seq, String network, String dataCentre) {
    return new PeerMetadata(id(), seq, network, dataCentre);
  }

  PexEntry entry(long seq, String network, String dataCentre) {
    return new PexEntry(
        record(seq).seal(identity).encoded(), card(seq, network, dataCentre).seal(identity));
  }

  /** An entry that names so many addresses. */
  PexEntry entryAt(int addresses) {
    var record =
        new PeerRecord(
            id(),
            1,
            IntStream.rangeClosed(1, addresses)
                .mapToObj(port -> Multiaddr.of("/ip4/127.0.0.1/tcp/" + port))
                .toList());
    return new PexEntry(record.seal(identity).encoded(), card(1, "acme", "eu").seal(identity));
  }

  PexEntry entry() {
    return entry(1, "acme", "eu");
  }
}
