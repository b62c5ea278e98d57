package io.kaiku.kernel.addr;

import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.crypto.Sha256;
import io.kaiku.kernel.id.PeerId;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The address by which a peer states that it is reached through the border nodes of its site.
 *
 * <p>It is a circuit address whose relay is a PeerId without a key, derived from the site's label.
 * Every protocol that spreads addresses therefore spreads it too, other implementations skip it,
 * and it does not change when a border node is replaced.
 */
public final class SiteAddress {
  /** The header of a SHA2-256 multihash, and the first 10 bytes in place of a digest. */
  private static final Bytes PREFIX = Bytes.fromHex("1220").concat(Bytes.utf8("kaiku-site"));

  private static final int HASH_BYTES = 22;
  private static final Multiaddr CIRCUIT = Multiaddr.of("/p2p-circuit");

  private SiteAddress() {}

  /** Returns the address of the site with a data centre label. */
  public static Multiaddr of(String label) {
    Bytes multihash = PREFIX.concat(Sha256.of(Bytes.utf8(label)).slice(0, HASH_BYTES));
    try {
      return Multiaddr.EMPTY.withPeerId(PeerId.fromBytes(multihash)).encapsulate(CIRCUIT);
    } catch (MalformedException e) {
      throw new IllegalStateException("the ID of a site is not a valid multihash", e);
    }
  }

  /** Returns whether an address is that of a site, with or without a destination at its end. */
  public static boolean is(Multiaddr address) {
    List<Component> parts = address.components();
    return parts.size() >= 2
        && parts.get(0).protocol() == Protocol.P2P
        && parts.get(1).protocol() == Protocol.P2P_CIRCUIT
        && address.withoutPeerId().components().size() == 2
        && address
            .decapsulate(Protocol.P2P_CIRCUIT)
            .peerId()
            .filter(site -> site.bytes().startsWith(PREFIX))
            .isPresent();
  }

  /**
   * Returns the address of a peer's site, if the peer may be dialed only through border nodes.
   *
   * @param known the peer's addresses, the most recently learned last
   * @param home the address of the site whose border nodes the dialer uses, or null for none
   */
  public static Optional<Multiaddr> foreign(List<Multiaddr> known, @Nullable Multiaddr home) {
    return home == null
        ? Optional.empty()
        : known.reversed().stream()
            .filter(SiteAddress::is)
            .findFirst()
            .filter(site -> !site.equals(home));
  }

  /**
   * Returns the addresses at which to dial a peer. For a peer of another site that is only its site
   * address, because its other addresses may belong to different hosts here.
   *
   * @see #foreign
   */
  public static List<Multiaddr> dialable(List<Multiaddr> known, @Nullable Multiaddr home) {
    return foreign(known, home)
        .map(List::of)
        .orElseGet(() -> known.stream().filter(address -> !is(address)).toList());
  }
}
