package io.kaiku.discovery.standby.core;

import com.google.protobuf.ByteString;
import io.kaiku.discovery.standby.proto.AdvertPayload;
import io.kaiku.kernel.addr.Multiaddr;
import io.kaiku.kernel.bytes.Bytes;
import io.kaiku.kernel.bytes.MalformedException;
import io.kaiku.kernel.id.Identity;
import io.kaiku.kernel.id.PeerId;
import io.kaiku.kernel.proto.ProtoBytes;
import io.kaiku.kernel.record.SignedEnvelope;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.ToIntFunction;

/**
 * A standby's advertisement of its state in one role, which it signs into an envelope (libp2p RFC
 * 0002). Addresses and successors beyond the limits are dropped.
 *
 * @param network the standby's network name; may be empty
 * @param seq the sequence number; the greater one wins
 * @param successors the dedicated servers to which the users of a draining standby should move
 */
public record Advert(
    PeerId peer,
    String network,
    StandbyRole role,
    RoleState state,
    long seq,
    List<Multiaddr> addresses,
    List<Successor> successors) {
  static final int MAX_SUCCESSORS = 2;
  static final int MAX_ADDRESSES = 6;
  static final int MAX_ADDRESS_BYTES = 300;
  private static final String DOMAIN = "kaiku-standby-advert";
  private static final Bytes PAYLOAD_TYPE = Bytes.utf8("kaiku/standby");

  /** A dedicated server and its addresses. */
  public record Successor(PeerId peer, List<Multiaddr> addresses) {
    public Successor {
      addresses = limited(addresses);
    }
  }

  public Advert {
    addresses = limited(addresses);
    successors = successors.stream().limit(MAX_SUCCESSORS).toList();
  }

  /** Signs the advert with the standby's key, and returns the encoded envelope. */
  public Bytes seal(Identity identity) {
    var payload =
        AdvertPayload.newBuilder()
            .setNetwork(network)
            .setRole(role.code)
            .setState(state.code)
            .setSeq(seq)
            .addAllAddresses(encode(addresses));
    for (Successor successor : successors) {
      payload.addSuccessors(
          AdvertPayload.Successor.newBuilder()
              .setPeerId(ProtoBytes.toByteString(successor.peer.bytes()))
              .addAllAddresses(encode(successor.addresses)));
    }
    return SignedEnvelope.seal(identity, DOMAIN, PAYLOAD_TYPE, ProtoBytes.encode(payload.build()))
        .encoded();
  }

  /**
   * Verifies and decodes an envelope.
   *
   * @throws MalformedException if it has another type or a wrong signature, exceeds a limit, or has
   *     an unknown role or state
   */
  public static Advert open(Bytes envelope) throws MalformedException {
    var opened = SignedEnvelope.open(envelope, DOMAIN);
    if (!opened.payloadType().equals(PAYLOAD_TYPE)) {
      throw new MalformedException("the envelope does not contain the advert of a standby");
    }
    var payload = StandbyLimits.ADVERT_PAYLOAD.parse(opened.payload(), AdvertPayload.parser());
    List<Successor> successors = new ArrayList<>();
    for (var successor : payload.getSuccessorsList()) {
      successors.add(
          new Successor(
              PeerId.fromBytes(ProtoBytes.fromByteString(successor.getPeerId())),
              decode(successor.getAddressesList())));
    }
    return new Advert(
        opened.signer(),
        payload.getNetwork(),
        byCode("role", StandbyRole.values(), role -> role.code, payload.getRole()),
        byCode("state", RoleState.values(), state -> state.code, payload.getState()),
        payload.getSeq(),
        decode(payload.getAddressesList()),
        successors);
  }

  private static <T> T byCode(String field, T[] values, ToIntFunction<T> codeOf, int code)
      throws MalformedException {
    return Arrays.stream(values)
        .filter(value -> codeOf.applyAsInt(value) == code)
        .findFirst()
        .orElseThrow(
            () -> new MalformedException("the advert has the unknown " + field + " " + code));
  }

  private static List<Multiaddr> limited(List<Multiaddr> addresses) {
    return addresses.stream()
        .filter(address -> address.bytes().size() <= MAX_ADDRESS_BYTES)
        .limit(MAX_ADDRESSES)
        .toList();
  }

  private static List<ByteString> encode(List<Multiaddr> addresses) {
    return addresses.stream().map(address -> ProtoBytes.toByteString(address.bytes())).toList();
  }

  private static List<Multiaddr> decode(List<ByteString> encoded) {
    List<Multiaddr> addresses = new ArrayList<>();
    for (ByteString address : encoded) {
      try {
        addresses.add(Multiaddr.fromBytes(ProtoBytes.fromByteString(address)));
      } catch (MalformedException e) {
        // Skip the address: it may use a transport of a later release.
      }
    }
    return addresses;
  }
}
