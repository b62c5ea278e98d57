package io.kaiku.discovery.pex.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.record.PeerRecord;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.stream.IntStream;

/** A test peer whose identity is derived from a number. */
record PexTestPeer(int number, Identity identity) {
  /** The default settings. */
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

  PeerMetadata metadata(long seq, String network, String dataCentre) {
    return new PeerMetadata(id(), seq, network, dataCentre);
  }

  PexEntry entry(long seq, String network, String dataCentre) {
    return new PexEntry(
        record(seq).seal(identity).encoded(), metadata(seq, network, dataCentre).seal(identity));
  }

  PexEntry entryWithAddresses(int addresses) {
    var record =
        new PeerRecord(
            id(),
            1,
            IntStream.rangeClosed(1, addresses)
                .mapToObj(port -> Multiaddr.of("/ip4/127.0.0.1/tcp/" + port))
                .toList());
    return new PexEntry(record.seal(identity).encoded(), metadata(1, "acme", "eu").seal(identity));
  }

  PexEntry entry() {
    return entry(1, "acme", "eu");
  }
}
