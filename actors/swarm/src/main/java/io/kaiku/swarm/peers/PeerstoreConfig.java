package io.kaiku.swarm.peers;

import java.time.Duration;

/**
 * Limits of a {@link Peerstore} ({@code kaiku.swarm.peerstore}). Constructors throw {@link
 * IllegalArgumentException} for invalid values.
 *
 * @param maxPeers maximum peers; beyond it the least recently used are evicted
 * @param maxBytes maximum estimated heap size; each connected or configured peer may add up to 1
 *     KiB
 * @param perPeer limits for each peer
 * @param ttls how long addresses stay valid
 */
public record PeerstoreConfig(int maxPeers, long maxBytes, PerPeer perPeer, Ttls ttls) {

  public PeerstoreConfig {
    require(maxPeers >= 16, "max-peers", "at least 16", maxPeers);
    require(maxBytes >= perPeer.maxBytes(), "max-bytes", "at least per-peer.max-bytes", maxBytes);
  }

  /**
   * Returns the defaults: 10,000 peers in 64 MiB. Each peer may use 64 KiB, with up to 100
   * addresses of 512 bytes and 1,024 protocols (as in go-libp2p) of 256 characters.
   *
   * <p>The TTLs are 10 minutes, 1 hour (go-libp2p's AddressTTL) and 24 hours. go-libp2p keeps a
   * disconnected peer for only 15 minutes, but a data centre must be found again after a partition
   * of several hours. The limits on peers and bytes keep that cheap.
   */
  public static PeerstoreConfig defaults() {
    return new PeerstoreConfig(
        10_000,
        64L << 20,
        new PerPeer(100, 512, 1_024, 256, 64 << 10),
        new Ttls(Duration.ofMinutes(10), Duration.ofHours(1), Duration.ofHours(24)));
  }

  /**
   * Limits for one peer.
   *
   * @param maxAddresses maximum addresses; beyond it the least trusted one that expires first is
   *     evicted
   * @param maxAddressBytes maximum size of one address
   * @param maxProtocols maximum protocol IDs
   * @param maxTextLength maximum characters in a protocol ID or version string
   * @param maxBytes maximum estimated heap size of the peer's entry
   */
  public record PerPeer(
      int maxAddresses, int maxAddressBytes, int maxProtocols, int maxTextLength, int maxBytes) {

    public PerPeer {
      require(maxAddresses > 0, "per-peer.max-addresses", "positive", maxAddresses);
      require(maxAddressBytes > 0, "per-peer.max-address-bytes", "positive", maxAddressBytes);
      require(maxProtocols > 0, "per-peer.max-protocols", "positive", maxProtocols);
      require(maxTextLength > 0, "per-peer.max-text-length", "positive", maxTextLength);
      require(maxBytes >= 16 << 10, "per-peer.max-bytes", "at least 16384", maxBytes);
    }
  }

  /**
   * How long addresses stay valid while their peer is not connected. They never expire while it is.
   *
   * @param unsigned for unsigned addresses from third parties
   * @param claimed for addresses that the peer itself reported or signed
   * @param met for all addresses of a peer, from when its last connection closes
   */
  public record Ttls(Duration unsigned, Duration claimed, Duration met) {

    public Ttls {
      require(unsigned.isPositive(), "ttl.unsigned", "positive", unsigned);
      require(claimed.isPositive(), "ttl.self-reported", "positive", claimed);
      require(met.isPositive(), "ttl.recently-connected", "positive", met);
    }

    long ofMs(Provenance provenance) {
      return switch (provenance) {
        case PEER_EXCHANGE -> unsigned.toMillis();
        case IDENTIFY, SIGNED_RECORD -> claimed.toMillis();
        case CONNECTION -> met.toMillis();
        case SEED, USER -> KnownAddress.NEVER;
      };
    }
  }

  private static void require(boolean condition, String key, String rule, Object value) {
    if (!condition) {
      throw new IllegalArgumentException(
          "kaiku.swarm.peerstore." + key + " must be " + rule + ", not " + value);
    }
  }
}
