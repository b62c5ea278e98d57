package io.kaiku.nat.dcutr.core;

import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.nat.proto.HolePunch;
import io.kaiku.reach.Port;
import io.kaiku.reach.nat.Nat;
import io.kaiku.reach.nat.Nat.Filtering;
import io.kaiku.reach.nat.Nat.Mapping;
import io.kaiku.reach.nat.StunMessage;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** A message with which two peers coordinate a hole punch (libp2p specs: relay/DCUtR.md). */
public sealed interface HolePunchMessage {
  /** The protocol id. */
  String ID = "/libp2p/dcutr";

  /** The maximum size of a message. */
  int MAX_BYTES = 4_096;

  /** The size of a token, which serves as a STUN transaction id. */
  int TOKEN_BYTES = StunMessage.ID_BYTES;

  /** An external address of the sender, and the NAT type that the sender reports for it. */
  record Candidate(Multiaddr address, Nat nat) {}

  /**
   * The CONNECT message. The NAT types, the token and the flag are Kaiku extensions.
   *
   * @param token identifies connectivity checks that are sent to the sender of this message; empty
   *     for other implementations
   * @param opened whether the sender has already created mappings for the receiver in its own NAT.
   *     The receiver can then dial immediately, without the risk that this NAT rejects its packets
   */
  record Connect(List<Candidate> candidates, Bytes token, boolean opened)
      implements HolePunchMessage {
    private static final int TYPE = 100;
    private static final int MAX_CANDIDATES = 16;

    /**
     * The mapping behaviors, indexed by their value on the wire. The next list does the same for
     * the filtering behaviors.
     */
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

    /** Returns whether the sender is a Kaiku peer, which responds to connectivity checks. */
    public boolean isKaiku() {
      return token.size() == TOKEN_BYTES;
    }

    @Override
    public Bytes encode() {
      HolePunch.Builder message = HolePunch.newBuilder().setType(TYPE).setOpened(opened);
      byte[] nats = new byte[candidates.size()];
      for (int i = 0; i < nats.length; i++) {
        Nat nat = candidates.get(i).nat;
        nats[i] =
            (byte) (MAPPINGS.indexOf(nat.mapping()) << 4 | FILTERINGS.indexOf(nat.filtering()));
        message.addObsAddrs(ProtoBytes.toByteString(candidates.get(i).address.bytes()));
      }
      message.setNats(ProtoBytes.toByteString(Bytes.wrap(nats)));
      return ProtoBytes.encode(message.setToken(ProtoBytes.toByteString(token)).build());
    }

    /** Converts a parsed message, keeping only plain TCP and QUIC addresses. */
    private static Connect of(HolePunch message) {
      Map<Multiaddr, Candidate> candidates = new LinkedHashMap<>();
      Bytes nats = ProtoBytes.fromByteString(message.getNats());
      for (int i = 0; i < message.getObsAddrsCount() && candidates.size() < MAX_CANDIDATES; i++) {
        Multiaddr address = decodeAddress(ProtoBytes.fromByteString(message.getObsAddrs(i)));
        if (Port.Kind.of(address).isPresent()) {
          int code = i < nats.size() ? nats.unsignedAt(i) : 0;
          Nat nat =
              new Nat(valueOrUnknown(MAPPINGS, code >> 4), valueOrUnknown(FILTERINGS, code & 15));
          candidates.putIfAbsent(address, new Candidate(address, nat));
        }
      }
      Bytes token = ProtoBytes.fromByteString(message.getToken());
      return new Connect(List.copyOf(candidates.values()), token, message.getOpened());
    }

    /** Decodes an address and removes the PeerId that rust-libp2p appends. */
    private static Multiaddr decodeAddress(Bytes encoded) {
      try {
        return Multiaddr.fromBytes(encoded).withoutPeerId();
      } catch (MalformedException unknownTransport) {
        return Multiaddr.EMPTY;
      }
    }

    private static <T> T valueOrUnknown(List<T> values, int index) {
      return values.get(index < values.size() ? index : 0);
    }
  }

  /** The SYNC message, on whose receipt the hole punch starts. */
  record Sync() implements HolePunchMessage {
    private static final int TYPE = 300;

    @Override
    public Bytes encode() {
      return ProtoBytes.encode(HolePunch.newBuilder().setType(TYPE).build());
    }
  }

  /** Returns the wire encoding. */
  Bytes encode();

  /** Decodes a message after checking its size limits. */
  static HolePunchMessage decode(Bytes bytes) throws MalformedException {
    HolePunch message = DcutrLimits.HOLE_PUNCH.parse(bytes, HolePunch.parser());
    return switch (message.getType()) {
      case Connect.TYPE -> Connect.of(message);
      case Sync.TYPE -> new Sync();
      default -> throw new MalformedException("unknown DCUtR message type " + message.getType());
    };
  }
}
