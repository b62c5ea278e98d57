package io.kaiku.reach.dcutr;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.proto.ProtoLimits;
import io.kaiku.nat.proto.HolePunch;
import io.kaiku.reach.Port;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import io.kaiku.reach.nat.StunMessage;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** What two peers say over a relay to agree on a punch (libp2p specs: relay/DCUtR.md). */
public sealed interface DcutrMessage {
  /** Its protocol. */
  String ID = "/libp2p/dcutr";

  /** The longest message, in bytes. */
  int MAX_BYTES = 4_096;

  /** The size of a token, which is that of a STUN transaction id. */
  int TOKEN_BYTES = StunMessage.ID_BYTES;

  /** An address to punch towards, and the NAT that its owner says it is behind. */
  record Offer(Multiaddr address, Nat nat) {}

  /**
   * Where its sender is to be found.
   *
   * @param token that packets to the sender bear; empty if it is no Kaiku peer
   * @param opened whether the sender has opened its NAT, so that nothing can come too early
   */
  record Connect(List<Offer> offers, Bytes token, boolean opened) implements DcutrMessage {
    private static final int TYPE = 100;
    private static final int MAX_OFFERS = 16;

    /** By their numbers on the wire. */
    private static final List<Mapping> MAPPINGS =
        List.of(
            Mapping.UNKNOWN,
            Mapping.NONE,
            Mapping.ENDPOINT_INDEPENDENT,
            Mapping.SEQUENTIAL,
            Mapping.ENDPOINT_DEPENDENT);

    private static final List<Filtering> FILTERINGS =
        List.of(
            Filtering.UNKNOWN,
            Filtering.ENDPOINT_INDEPENDENT,
            Filtering.ADDRESS_DEPENDENT,
            Filtering.PORT_DEPENDENT);

    private static final ProtoLimits LIMITS =
        ProtoLimits.message("HolePunch")
            .maxBytes(MAX_BYTES)
            .scalar(1)
            .repeatedBytes(2, 128, Multiaddr.MAX_SIZE)
            .bytes(7001, TOKEN_BYTES)
            .bytes(7002, 128)
            .scalar(7003)
            .build();

    /** Whether its sender answers introductions. */
    public boolean isKaiku() {
      return token.size() == TOKEN_BYTES;
    }

    @Override
    public Bytes encoded() {
      HolePunch.Builder message = HolePunch.newBuilder().setType(TYPE).setOpened(opened);
      byte[] nats = new byte[offers.size()];
      for (int i = 0; i < nats.length; i++) {
        Nat nat = offers.get(i).nat;
        nats[i] =
            (byte) (MAPPINGS.indexOf(nat.mapping()) << 4 | FILTERINGS.indexOf(nat.filtering()));
        message.addObsAddrs(ProtoBytes.toByteString(offers.get(i).address.bytes()));
      }
      message.setNats(ProtoBytes.toByteString(Bytes.wrap(nats)));
      return ProtoBytes.encode(message.setToken(ProtoBytes.toByteString(token)).build());
    }

    /** Keeps addresses of plain TCP and QUIC only; rust-libp2p ends them in its PeerId. */
    private static Connect of(HolePunch message) {
      Map<Multiaddr, Offer> offers = new LinkedHashMap<>();
      Bytes nats = ProtoBytes.fromByteString(message.getNats());
      for (int i = 0; i < message.getObsAddrsCount() && offers.size() < MAX_OFFERS; i++) {
        Multiaddr address = addressOf(ProtoBytes.fromByteString(message.getObsAddrs(i)));
        if (Port.Kind.of(address).isPresent()) {
          int nat = i < nats.size() ? nats.unsignedAt(i) : 0;
          offers.putIfAbsent(
              address,
              new Offer(address, new Nat(known(MAPPINGS, nat >> 4), known(FILTERINGS, nat & 15))));
        }
      }
      Bytes token = ProtoBytes.fromByteString(message.getToken());
      return new Connect(List.copyOf(offers.values()), token, message.getOpened());
    }

    private static Multiaddr addressOf(Bytes encoded) {
      try {
        return Multiaddr.fromBytes(encoded).withoutPeerId();
      } catch (MalformedException ofAnUnknownTransport) {
        return Multiaddr.EMPTY;
      }
    }

    private static <T> T known(List<T> values, int number) {
      return values.get(number < values.size() ? number : 0);
    }
  }

  /** Punch now. */
  record Sync() implements DcutrMessage {
    private static final int TYPE = 300;

    @Override
    public Bytes encoded() {
      return ProtoBytes.encode(HolePunch.newBuilder().setType(TYPE).build());
    }
  }

  /** As it stands on the wire. */
  Bytes encoded();

  /** Reads one, within limits. */
  static DcutrMessage decode(Bytes bytes) throws MalformedException {
    HolePunch message = Connect.LIMITS.parse(bytes, HolePunch.parser());
    return switch (message.getType()) {
      case Connect.TYPE -> Connect.of(message);
      case Sync.TYPE -> new Sync();
      default -> throw new MalformedException("DCUtR has no message of type " + message.getType());
    };
  }
}
